// SPDX-License-Identifier: MIT
/*
 * hosttime.c - what a folder does because time has passed: part of host.h
 *
 * The owner's timer is set for what is due next, and not at all if nothing is: a folder that nobody
 * uses wakes nobody.  Besides the node's deadline there are chores, which follow whatever wrote
 * or read much: what found no room is tried again, and disk and memory that are not needed any more
 * are given back.
 *
 * After a write was refused for lack of space, a job looks for space once a second.  It gives back
 * the data log and refills the reserve, and it ends the waits that the full disk has caused.
 *
 * I1  a data log segment is removed when no row needs it, no write to it still awaits its step, and
 *     the index has committed that: so neither memory nor a replay refers to it
 */
#include "folder/host_impl.h"
#include "folder/hostbucket.h"
#include "folder/hostjournal.h"
#include "folder/hostplain.h"
#include "os/clock.h"
#include "os/watchers.h"
#include "replica/content/content.h"
#include "replica/node_clock.h"
#include "replica/node_collect.h"
#include <limits.h>
#include <malloc.h>

#define CHORES_USEC 5000000
#define GIVE_BACK_EVERY 12 /* chores of a busy host: or what its worst moment took would stay */
#define BUSY_LOCKS 100 /* between two rounds of them */
#define SPARE_USEC 30000000 /* a write between data log and step takes no longer */
#define SPARE_BYTES_MIN (1u << 20) /* of the last segment: less is not worth the wake-ups */
#define RETRY_USEC 1000000
#define FREEING_RETRY_USEC 2000
#define SEALING_WAIT_MS 10000 /* a write that lacks space waits this long for the sealer */
#define LOW_SPACE_FACTOR                                                                           \
	4 /* with less free space than so many data logs, it is trimmed at once                    \
	   */

static void want_chores(struct host *h, uint64_t now)
{
	if (!h->chores_usec)
		h->chores_usec = now + CHORES_USEC;
}

static bool was_busy(const struct host *h)
{
	return h->went > h->chores_went && h->went - h->chores_went > BUSY_LOCKS;
}

void hosttime_entered(struct host *h)
{
	if (h->chores_usec || !was_busy(h))
		return;
	want_chores(h, clock_usec());
	host_schedule_tick(h, h->chores_usec);
}

static uint64_t next_due(const struct host *h)
{
	if (h->dead)
		return UINT64_MAX;
	const uint64_t deadline = node_deadline(h->node),
		       care = h->space_usec ? MIN(h->care.usec, h->space_usec) : h->care.usec,
		       node = MIN(MAX(deadline, h->retry_usec), care);

	const uint64_t due = h->journal.due_usec ? MIN(node, h->journal.due_usec) : node;

	return h->chores_usec ? MIN(due, h->chores_usec) : due;
}

void hosttime_stepped(struct host *h, uint64_t now, bool writes)
{
	if (writes)
		want_chores(h, now);
	if (h->health.no_space && !h->space_usec)
		h->space_usec = now + RETRY_USEC;
	atomic_store_explicit(&h->unsealed, node_unsealed(h->node), memory_order_relaxed);
	watchers_signal();
	host_schedule_tick(h, next_due(h));
}

void hosttime_refused(struct host *h)
{
	host_lock(h);
	h->health.no_space = true;
	hosttime_stepped(h, clock_usec(), false);
	host_unlock(h);
}

/* Not until they have caught up: behind a large file that may take minutes. */
bool host_pace(struct host *h, size_t bytes)
{
	const bool behind =
		sealer_is_behind(h->sealer) || index_is_behind(h->index) ||
		(h->unsealed >= CONTENT_BUSY_BYTES && sealer_is_outrun(h->sealer, bytes));

	if (behind)
		(void)nanosleep(&(struct timespec){.tv_nsec = HOST_PACE_MS * 1000000L}, NULL);
	return (bytes && hostbucket_pace(h)) || behind;
}

/* A former member that joins again dials its inviter as a joiner, whatever the replica says. */
static bool is_inviter(struct host *h, const struct device_id *device)
{
	host_lock(h);
	const bool is = h->joining && device_equal(device, &h->c.join.inviter);

	host_unlock(h);
	return is;
}

static void keep_told(struct host *h)
{
	(void)pthread_mutex_lock(&h->small);
	struct kept *list = h->kept;

	h->kept = NULL;
	(void)pthread_mutex_unlock(&h->small);
	const bool paused = list && host_policy(h).paused;

	while (list) {
		struct kept *next = list->next;
		enum err e = ERR_OK;
		const bool dials = h->c.link && !is_inviter(h, &list->device);

		if (dials && list->addr[0] && !paused)
			e = link_keep(h->c.link, h->c.folder_no, &list->device, list->addr, false);
		else if (dials)
			link_forget(h->c.link, h->c.folder_no, &list->device);
		if (e)
			report(REPORT_WARN, "cannot connect to %s: %s", list->addr, err_text(e));
		free(list);
		list = next;
	}
}

struct trim {
	struct host *h;
	bool hurry; /* the disk is short of space */
	bool awaits_commit; /* result: a segment can go after the next index commit */
};

/* Whether segment must stay (I1). */
static bool segment_needed(void *arg, uint64_t segment)
{
	struct trim *t = arg;
	struct host *h = t->h;
	const uint64_t now = clock_usec();
	struct spare_segment *s = h->spare, *const end = s + h->spare_count;

	host_lock(h);
	const bool no_writers = t->hurry && !h->staging;
	const bool used = h->dead || node_segment_in_use(h->node, segment);
	const uint64_t commit = index_commit_due(h->index);

	if (!used)
		want_chores(h, now);
	host_unlock(h);
	while (s < end && s->no != segment)
		s++;
	if (s == end) {
		if (used || h->spare_count == TRIM_SEGMENTS_MAX)
			return true;
		h->spare[h->spare_count++] =
			(struct spare_segment){.no = segment, .since_usec = now};
	}
	if (!s->rested) {
		s->rested = no_writers || now >= s->since_usec + SPARE_USEC;
		s->commit = commit;
	}
	if (!used && (!s->rested || index_commits(h->index) < s->commit)) {
		t->awaits_commit |= s->rested;
		return true;
	}
	*s = h->spare[--h->spare_count];
	return used;
}

/* Fresh pages are dear, so only chores give memory back; and malloc_trim(3) leaves the ends of all
 * arenas but the first. */
void host_keep_memory(void)
{
	(void)mallopt(M_MMAP_THRESHOLD, 32 << 20);
	(void)mallopt(M_TRIM_THRESHOLD, 256 << 20);
	(void)mallopt(M_ARENA_MAX, 1);
}

/* Returns true if more can go after an index commit. */
static bool trim_data(struct host *h, bool hurry)
{
	struct trim t = {.h = h, .hurry = hurry};

	(void)pthread_mutex_lock(&h->trim_lock);
	host_lock(h);
	const bool used = h->dead || node_segment_in_use(h->node, files_data_segment(h->files));
	host_unlock(h);
	if (!used)
		files_data_end_segment(h->files, hurry ? 1 : SPARE_BYTES_MIN);
	files_data_trim(h->files, files_data_segment(h->files), segment_needed, &t);
	(void)pthread_mutex_unlock(&h->trim_lock);
	return t.awaits_commit;
}

static uint64_t data_log_bytes(struct host *h)
{
	struct files_space s;

	return files_space(h->files, &s) ? 0 : s.data_bytes;
}

uint64_t host_trim_data_log(struct host *h)
{
	const uint64_t before = data_log_bytes(h);

	if (h->looking || !before)
		return 0;
	/* A segment that is not synced stays open, and cannot be removed. */
	if (!files_sync(h->files) && trim_data(h, true) && !index_flush(h->index))
		(void)trim_data(h, true);
	const uint64_t after = data_log_bytes(h);

	if (after < before)
		files_update_space(h->files);
	return before - MIN(before, after);
}

uint64_t host_erase_unsealed(struct host *h)
{
	const uint64_t before = data_log_bytes(h);

	if (host_step(h, &(struct event){.kind = EV_EXPIRE_DRAFTS}))
		return 0;
	if (host_lacks_space(h))
		(void)sealer_wait(h->sealer, SEALING_WAIT_MS);
	(void)host_trim_data_log(h);
	const uint64_t after = data_log_bytes(h);

	return before - MIN(before, after);
}

/* A sync removes the plain files that were discarded. */
static void remove_plain_files(struct host *h)
{
	if (plaindir_has_discarded(files_plain(h->files)) && !files_sync(h->files))
		files_update_space(h->files);
}

void hosttime_await_data_log(struct host *h)
{
	remove_plain_files(h);
	if (!h->health.no_space) /* only the first refusal is slow */
		(void)sealer_wait(h->sealer, SEALING_WAIT_MS);
	if (data_log_bytes(h) > h->unsealed)
		(void)host_trim_data_log(h);
}

/* A job of the pool. */
static void look_for_space(void *host)
{
	struct host *h = host;

	remove_plain_files(h);
	if (!host_trim_data_log(h))
		files_update_space(h->files);
	const bool full = !hosthealth_refill(h);

	host_lock(h);
	const uint64_t now = clock_usec();

	h->health.no_space = full;
	h->space_usec = full ? now + RETRY_USEC : 0;
	if (!full) {
		h->retry_usec = h->care.usec = 0;
		h->chores_usec = now;
		eventcount_signal(&h->changes);
		watchers_signal();
	}
	host_schedule_tick(h, next_due(h));
	host_unlock(h);
}

/* Call it under the lock. */
static void start_looking_for_space(struct host *h, uint64_t now)
{
	if (!h->dead && h->space_usec && h->space_usec <= now)
		h->space_usec =
			pool_submit(h->pool, look_for_space, h) ? now + RETRY_USEC : UINT64_MAX;
}

/* Trim the data log as a chore.  If it is large for the free space, leave that to the job. */
static void trim_data_later(struct host *h, uint64_t now)
{
	struct files_space s;

	(void)trim_data(h, false);
	if (files_space(h->files, &s) || !s.blocks || s.data_bytes <= h->unsealed ||
	    s.avail * s.block / LOW_SPACE_FACTOR >= s.data_bytes)
		return;
	host_lock(h);
	if (!h->space_usec)
		h->space_usec = now;
	host_unlock(h);
}

static void chores(struct host *h, uint64_t now, bool busy)
{
	const uint64_t end = files_journal_end(h->files);
	const bool quiet = end == h->chores_journal && !busy;
	const bool give_back = quiet || ++h->chores_busy % GIVE_BACK_EVERY == 0;

	h->chores_journal = end;
	sealer_retry(h->sealer);
	trim_data_later(h, now);
	(void)hosthealth_refill(h);
	host_lock(h);
	h->chores_went = h->went;
	const bool rested = !give_back || h->dead || index_rest(h->index);
	if (!quiet || !rested)
		want_chores(h, now);
	host_unlock(h);
	if (quiet) {
		reader_forget(h->reader);
		if (h->downloads)
			downloads_forget(h->downloads);
		pool_forget();
	}
	if (give_back)
		(void)malloc_trim(0);
}

int host_timeout(struct host *h)
{
	host_lock(h);
	(void)pthread_mutex_lock(&h->small);
	const uint64_t due = h->timer_usec = h->kept ? 0 : next_due(h);

	(void)pthread_mutex_unlock(&h->small);
	host_unlock(h);
	const uint64_t now = clock_usec();

	if (due == UINT64_MAX)
		return -1;
	return due <= now ? 0 : (int)MIN((due - now + 999) / 1000, (uint64_t)INT_MAX);
}

static void tick_node(struct host *h, uint64_t now)
{
	struct event ev = {.kind = EV_TICK};
	const enum err e = host_step(h, &ev);

	host_lock(h);
	host_yield(h); /* the next tick may be due at once, and must not overtake a request */
	if (!e) {
		host_unlock(h);
		return;
	}
	/* A full disk: not in circles, but work that frees space goes on. */
	const bool frees = !h->dead && (h->care.evicting || node_collect_is_busy(h->node));

	h->retry_usec = now + (frees ? FREEING_RETRY_USEC : RETRY_USEC);
	host_unlock(h);
	ev = (struct event){.kind = EV_TICK};
	ev.tick.full = true; /* but reads that waited long enough end all the same */
	if (host_step(h, &ev))
		report(REPORT_DEBUG, "%s: a tick failed", h->store);
}

void host_check_clocks(struct host *h)
{
	if (host_step(h, &(struct event){.kind = EV_CLOCK}))
		report(REPORT_DEBUG, "%s: cannot check the clocks", h->store);
}

/* Under the lock. */
static bool clock_has_jumped(const struct host *h)
{
	return !h->dead &&
	       node_clock_has_jumped(h->node, clock_usec() + clock_slept_usec(), clock_wall_ms());
}

int64_t host_wall_ms(struct host *h)
{
	host_lock(h);
	if (clock_has_jumped(h)) {
		host_unlock(h);
		host_check_clocks(h);
		host_lock(h);
	}
	const int64_t correction_ms = h->dead ? 0 : node_clock_correction_ms(h->node);

	host_unlock(h);
	return clock_wall_ms() + correction_ms;
}

void host_tick(struct host *h)
{
	const uint64_t now = clock_usec();

	keep_told(h);
	host_lock(h);
	const bool node_due = !h->dead && node_deadline(h->node) <= now && h->retry_usec <= now;
	const bool chores_due = h->chores_usec && h->chores_usec <= now;
	const bool care_due = !h->dead && h->care.usec <= now;
	const bool journal_due = h->journal.due_usec && h->journal.due_usec <= now;
	const bool busy = was_busy(h), jumped = clock_has_jumped(h);

	start_looking_for_space(h, now);
	if (chores_due) {
		h->chores_usec = 0;
		h->chores_went = UINT64_MAX; /* their own looks count for nothing */
	}
	host_unlock(h);
	if (jumped)
		host_check_clocks(h);
	if (node_due)
		tick_node(h, now);
	if (care_due || chores_due) {
		hostcare_look(h, now);
		hostplain_look(h, now);
	}
	if (journal_due || chores_due)
		hostjournal_look(h, now);
	if (chores_due)
		chores(h, now, busy);
}
