// SPDX-License-Identifier: MIT
/*
 * hostspace.c - disk space: credit for writes, reservations, evictions, and trimming the data log
 *
 * After a write was refused for lack of space, a job looks for space once a second.  It gives back
 * the data log and refills the reserve, and it ends the waits that the full disk has caused.
 *
 * Not every quota can be read (os/quota.h).  If a write is refused on a disk with room, a device
 * that can evict takes the size of its store for the size of the disk.  It drops that assumption
 * after a day, whenever the assumption itself would stop a write or a download, and if evictions
 * have not made room within it.
 *
 * I1  a data log segment is removed when no row needs it, no write to it still awaits its step, and
 *     the index has committed that: so neither memory nor a replay refers to it
 * I2  ignored files leave the space that shared files were promised, by a write or a reservation.
 *     Both stores spend the credit of the shared one.
 */
#include "folder/hostspace.h"
#include "base/duration.h"
#include "folder/host_impl.h"
#include "folder/hostsleep.h"
#include "os/clock.h"
#include "os/machine.h"
#include "os/watchers.h"
#include "replica/parts/keeping/node_cache.h"
#include "replica/parts/keeping/node_evict.h"
#include "replica/parts/keeping/node_share.h"
#include "store/partial_upload.h"

#define SEGMENTS_IN_FREE_SPACE 16
#define SEGMENT_BYTES_MIN (1u << 20)
#define CREDIT_MAX (1u << 20)
#define RESERVE_HOLES_MAX 32 /* of a plain file; the rest of the range counts as one hole */
#define SPARE_USEC 30000000 /* a write between data log and step takes no longer */
#define SPARE_BYTES_MIN (1u << 20) /* of the last segment: less is not worth the wake-ups */
#define SEALING_WAIT_MS 10000 /* a write that lacks space waits this long for the sealer */
#define MAKE_ROOM_MS 10000 /* a write waits so long for an eviction */
#define TRIM_SEGMENTS_MAX 256
/* With less free space than so many data logs, it is trimmed at once. */
#define LOW_SPACE_FACTOR 4
/* For writes that wait for a keeper: */
#define MARGIN_MAX (UINT64_C(64) << 20) /* or an eighth of a small disk */
#define SMALL_FILE_BYTES (512u << 10) /* such a file may use half of the margin */
#define STALLED_USEC (45 * SECOND_USEC) /* without an upload; a bucket may take 30 s to confirm */
#define WAIT_MAX_USEC (3600 * SECOND_USEC)
#define FUTILE_USEC (5 * SECOND_USEC) /* the margin is open for so long after a futile wait */
#define TRIM_USEC (SECOND_USEC / 2)
#define QUOTA_SETTLE_USEC (10 * SECOND_USEC) /* freed space may take so long to become usable */
#define NEW_STORE_BYTES                                                                            \
	(UINT64_C(6) << 20) /* its reserve, and the margins of journal and index                   \
			     */
#define QUOTA_LASTS_USEC (DAY_MS * UINT64_C(1000))

struct spare_segment { /* of the data log: seen without use */
	uint64_t no, since_usec;
	bool rested; /* for long enough */
	uint64_t commit; /* of the index, that was due then */
};

struct space {
	_Atomic uint64_t reserved; /* bytes, when EV_RESERVE was stepped last: no more are now */
	atomic_bool reserved_known;
	_Atomic int64_t
		credit; /* bytes that writers may write before the disk is looked at again */
	uint64_t write_bytes; /* that waiting writes need; this and the next are under the lock */
	bool evicting; /* for EV_EVICT */
	uint64_t quota_usec; /* when a refusal last limited the size of the disk */
	struct { /* of struct hostspace_wait; under the lock */
		uint32_t count;
		uint64_t base_bytes; /* that they need together, besides write_bytes */
		uint64_t futile_until_usec, trimmed_usec;
		bool has_stalled;
		uint64_t stalled_at; /* node_evict_activity() */
	} waits;
	pthread_mutex_t trim_lock; /* of the next two; taken before the node's */
	struct spare_segment spare[TRIM_SEGMENTS_MAX];
	uint32_t spare_count;
};

static struct space *state_of(const struct host *h)
{
	return jobs_state(h->jobs, JOB_SPACE);
}

static struct host *folder_of(struct host *h)
{
	return h->parent ? h->parent : h;
}

static _Atomic int64_t *credit_of(struct host *h)
{
	return &state_of(folder_of(h))->credit; /* I2 */
}

static uint64_t disk_free(const struct files_space *s)
{
	return s->blocks ? s->avail * s->block : UINT64_MAX; /* some tell no size */
}

struct cache_usage host_usage_of(struct host *h, const struct files_space *s)
{
	const uint64_t cached = usage_totals(packs_usage(files_packs(h->files))).cached;

	return (struct cache_usage){
		.stored = s->pack_bytes - MIN(s->pack_bytes, cached),
		.freeing = reclaim_is_busy(h->reclaim) ? reclaim_usage(h->reclaim).dead : 0,
		.available = disk_free(s)};
}

bool host_cache_usage(struct host *h, struct cache_usage *ret)
{
	struct files_space s;

	if (files_space(h->files, &s))
		return false;
	*ret = host_usage_of(h, &s);
	return true;
}

uint64_t host_cache_room(struct host *h)
{
	const uint64_t limit = host_policy(h).cache_size, keep_free = h->keep_free;
	struct cache_usage usage;

	if (!host_cache_usage(h, &usage))
		return 0;
	const uint64_t on_disk = usage.available - MIN(usage.available, keep_free);

	return limit ? MIN(on_disk, limit - MIN(limit, usage.stored)) : on_disk;
}

/* ---- quotas ---- */

/* Report that the file system has refused a write.  Call it under the lock. */
static void assume_quota(struct host *folder)
{
	struct space *c = state_of(folder);
	const uint64_t now = clock_usec();

	if (!node_share_can_evict(folder->node))
		return;
	if (files_is_limited(folder->files) && now < c->quota_usec + QUOTA_SETTLE_USEC)
		return;
	if (!files_limit_to_store(folder->files))
		return;
	c->quota_usec = now;
	c->credit = 0;
	jobs_schedule(folder->jobs, JOB_CARE, 0);
}

void hostspace_review_quota(struct host *h)
{
	const uint64_t since = state_of(h)->quota_usec, now = clock_usec();
	struct node_keeping keeping;
	struct files_space s;

	if (!files_is_limited(h->files))
		return;
	if (now < since + QUOTA_SETTLE_USEC) {
		jobs_schedule(h->jobs, JOB_CARE, since + QUOTA_SETTLE_USEC);
		return;
	}
	node_keeping(h->node, &keeping);
	const bool is_full =
		!files_space(h->files, &s) && disk_free(&s) < host_space_needed(h, &s, CREDIT_MAX);
	const bool is_freeing = node_cache_is_busy(h->node) || reclaim_is_busy(h->reclaim);

	if (((keeping.no_room || is_full) && !is_freeing) || now >= since + QUOTA_LASTS_USEC)
		files_end_limit(h->files);
}

/* End an assumed quota that is about to refuse something, because the real one may have been
 * raised.  Return true if there was one. */
static bool doubt_quota(struct host *h)
{
	const bool was_limited = files_is_limited(h->files);

	files_end_limit(h->files);
	return was_limited;
}

/* ---- giving up bytes ---- */

/* Delete an abandoned upload, because something does not fit.  Return false if there is none. */
static bool drop_upload(struct host *h)
{
	if (h->looking || !partial_upload_give_way(folder_of(h)->store, 0))
		return false;
	files_update_space(h->files);
	return true;
}

static void stepped(struct host *h, const struct event *ev, const struct actions *a)
{
	struct space *c = state_of(h);

	for (uint32_t k = 0; k < a->count; k++) {
		const struct action *act = &a->at[k];
		if (act->kind != ACT_FREE)
			continue;
		const struct pack_piece p = {act->stored.addr, act->stored.len, act->stored.name};
		reclaim_add(h->reclaim, &p);
	}
	if (ev->kind == EV_STREAMED && ev->piece.refused)
		assume_quota(h);
	if (ev->kind == EV_SEALED && ev->sealed.err == ERR_NOSPC)
		assume_quota(h);
	if (c->evicting || ev->kind == EV_EVICT) {
		struct node_keeping k;
		node_keeping(h->node, &k);
		c->evicting = k.evicting;
		if (!c->evicting && h->reclaim)
			reclaim_hurry(h->reclaim);
	}
}

bool hostspace_is_evicting(const struct host *h)
{
	return state_of(h)->evicting;
}

uint64_t hostspace_awaited_bytes(const struct host *h)
{
	const struct space *c = state_of(h);

	return c->write_bytes + (c->waits.count ? c->waits.base_bytes : 0);
}

bool host_is_evicting(struct host *h)
{
	host_lock(h);
	const bool is = state_of(h)->evicting || reclaim_is_busy(h->reclaim);

	host_unlock(h);
	return is;
}

struct room_wait {
	struct host *host;
	uint64_t need, looks;
	bool fits;
};

static bool room_wait_is_over(void *arg)
{
	struct room_wait *w = arg;
	struct host *h = w->host;
	struct files_space s;

	host_lock(h);
	const bool busy = !h->dead && (jobs_get(h->jobs, JOB_CARE)->successes < w->looks ||
				       node_cache_is_busy(h->node));

	host_unlock(h);
	const bool freeing =
		host_is_evicting(h) || offload_awaits_answer(packs_offload(files_packs(h->files)));

	w->fits = !files_space(h->files, &s) && disk_free(&s) >= w->need;
	return w->fits || (!busy && !freeing);
}

/*
 * Start an eviction if a write that needs that many bytes would go below keep_free.  If the write
 * does not fit into the free space, wait for the eviction, and return true if it fits then.  Call
 * it without the lock.
 */
static bool make_room(struct host *h, const struct files_space *s, uint64_t need)
{
	struct room_wait w = {.host = folder_of(h), .need = need};
	const struct job *care = jobs_get(w.host->jobs, JOB_CARE);
	struct space *c = state_of(w.host);
	const bool waits = disk_free(s) < need;

	if (!w.host->keep_free || disk_free(s) >= w.host->keep_free + need)
		return false;
	host_lock(w.host);
	w.looks = care->successes + 1 + care->is_running;
	c->write_bytes += waits ? need : 0;
	jobs_schedule(w.host->jobs, JOB_CARE, 0);
	host_unlock(w.host);
	if (!waits)
		return false;
	(void)hostsleep_wait(w.host, (struct eventcount_limits){.timeout_ms = MAKE_ROOM_MS},
			     room_wait_is_over, &w);
	host_lock(w.host);
	c->write_bytes -= need;
	host_unlock(w.host);
	return w.fits;
}

void hostspace_await_quota(struct host *h, size_t len)
{
	struct host *folder = folder_of(h);
	struct files_space s;

	host_lock(folder);
	if (!folder->dead)
		assume_quota(folder);
	host_unlock(folder);
	if (!files_is_limited(folder->files) || files_space(folder->files, &s))
		return;
	if (make_room(folder, &s, host_space_needed(folder, &s, len)))
		files_update_space(folder->files);
}

/* ---- the data log ---- */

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
	struct space *space = state_of(h);
	struct spare_segment *s = space->spare, *const end = s + space->spare_count;

	host_lock(h);
	const bool no_writers = t->hurry && !h->staging;
	const bool used = h->dead || node_segment_in_use(h->node, segment);
	const uint64_t commit = index_commit_due(h->index);

	if (!used)
		host_want_chores(h, now);
	host_unlock(h);
	while (s < end && s->no != segment)
		s++;
	if (s == end) {
		if (used || space->spare_count == TRIM_SEGMENTS_MAX)
			return true;
		space->spare[space->spare_count++] =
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
	*s = space->spare[--space->spare_count];
	return used;
}

/* Returns true if more can go after an index commit. */
static bool trim_data(struct host *h, bool hurry)
{
	struct trim t = {.h = h, .hurry = hurry};

	(void)pthread_mutex_lock(&state_of(h)->trim_lock);
	host_lock(h);
	const bool used = h->dead || node_segment_in_use(h->node, files_data_segment(h->files));
	host_unlock(h);
	if (!used)
		files_data_end_segment(h->files, hurry ? 1 : SPARE_BYTES_MIN);
	files_data_trim(h->files, files_data_segment(h->files), segment_needed, &t);
	(void)pthread_mutex_unlock(&state_of(h)->trim_lock);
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
	partial_upload_expire(h->store, 0);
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

static void await_sealer(struct host *h)
{
	for (unsigned ms = 0; ms < SEALING_WAIT_MS; ms += HOSTSLEEP_CHECK_MS)
		if (machine_is_suspending() || sealer_wait(h->sealer, HOSTSLEEP_CHECK_MS))
			return;
}

void hostspace_await_data_log(struct host *h)
{
	remove_plain_files(h);
	if (!h->health.no_space) /* only the first refusal is slow */
		await_sealer(h);
	const bool has_trimmed = data_log_bytes(h) > h->unsealed && host_trim_data_log(h) > 0;

	if (!has_trimmed && !h->health.no_space) /* Another program may just have freed space. */
		files_update_space(h->files);
}

void hostspace_look_soon(struct host *h)
{
	if (jobs_is_idle(h->jobs, JOB_SPACE))
		jobs_schedule(h->jobs, JOB_SPACE, 0);
}

void hostspace_trim(struct host *h)
{
	struct files_space s;

	(void)trim_data(h, false);
	if (files_space(h->files, &s) || !s.blocks || s.data_bytes <= h->unsealed ||
	    s.avail * s.block / LOW_SPACE_FACTOR >= s.data_bytes)
		return;
	host_lock(h);
	hostspace_look_soon(h);
	host_unlock(h);
}

void hostspace_refused(struct host *h)
{
	host_lock(h);
	hosthealth_set_full(h, true);
	hoststep_ended(h, clock_usec(), false);
	host_unlock(h);
}

/* ---- room for writes ---- */

/* Of the disk, for so many reserved bytes. */
static uint64_t room_for(uint64_t reserved)
{
	return reserved + MIN(reserved, HOST_TWICE_BYTES);
}

/* Return the space that ignored files leave for the reservations of shared files (I2). */
static uint64_t room_for_shared(struct host *h)
{
	const struct files_space written = {.data_bytes =
						    h->parent ? state_of(h->parent)->reserved : 0};

	return room_for(written.data_bytes) + files_ingestion_overhead(&written);
}

/* The other way round: how many can be reserved in all. */
static uint64_t reservable(struct host *h, const struct files_space *s)
{
	const uint64_t promised =
		h->parent ? host_space_needed(h, s, 0) + room_for_shared(h) : h->unsealed;
	const uint64_t have = disk_free(s) - MIN(disk_free(s), promised);

	return have - MIN(have / 2, HOST_TWICE_BYTES);
}

static enum err reserve(struct host *h, struct event *ev)
{
	struct actions a;

	enum err e = host_begin(h, ev, &a);
	if (!e) {
		state_of(h)->reserved = ev->reserve.unused;
		state_of(h)->reserved_known = true;
	}
	host_end(h, &a);
	return e;
}

static uint64_t reserved_now(struct host *h)
{
	struct event ev = {.kind = EV_RESERVE};

	if (state_of(h)->reserved_known && !state_of(h)->reserved)
		return 0;
	return reserve(h, &ev) ? 0 : ev.reserve.unused;
}

/* Bring room_for_shared() up to date, because writes use reservations up.  No lock. */
static void review_shared(struct host *h)
{
	if (h->parent)
		(void)reserved_now(h->parent);
}

/* The replica takes all of a plain file for a hole, so tell it which parts need room. */
static enum err reserve_holes(struct host *h, struct plain_id id, struct event *ev)
{
	const uint64_t end = ev->reserve.off + ev->reserve.len;
	uint64_t at = ev->reserve.off;
	enum err e = ERR_OK;

	for (unsigned k = 1; !e && at < end; k++) {
		e = plain_seek(h->plain, id, true, &at);
		if (at >= end || (e && e != ERR_NODATA))
			break;
		ev->reserve.off = at;
		if (k == RESERVE_HOLES_MAX || plain_seek(h->plain, id, false, &at))
			at = end;
		ev->reserve.len = MIN(at, end) - ev->reserve.off;
		e = reserve(h, ev);
	}
	return e;
}

static enum err try_reserve(struct host *h, uint64_t file, uint64_t off, uint64_t len)
{
	struct event ev = {.kind = EV_RESERVE, .reserve = {.file = file, .off = off, .len = len}};
	struct files_space s;
	struct plain_id id;

	enum err e = host_find_plain(h, file, &id);
	if (!e)
		e = files_space(h->files, &s);
	if (!e && len <= s.pack_bytes && make_room(h, &s, h->unsealed + room_for(len)))
		e = files_space(h->files, &s);
	if (e)
		return e;
	*credit_of(h) = 0;
	review_shared(h);
	ev.reserve.most = reservable(h, &s);
	return id.number ? reserve_holes(h, id, &ev) : reserve(h, &ev);
}

enum err host_reserve(struct host *h, uint64_t file, uint64_t off, uint64_t len)
{
	enum err e = try_reserve(h, file, off, len);

	while (e == ERR_NOSPC && (doubt_quota(h) || drop_upload(h)))
		e = try_reserve(h, file, off, len);
	return e;
}

/* Count bytes that are going to be given back as free space. */
static void add_free_bytes(struct files_space *s, uint64_t bytes)
{
	if (!s->blocks)
		return;
	s->free = MIN(s->free + bytes / s->block, s->blocks);
	s->avail = MIN(s->avail + bytes / s->block, s->free);
}

/* Reduce the free space of a disk to that which programs can use. */
static void deduct_commitments(struct host *h, struct files_space *s)
{
	if (!s->blocks)
		return;
	const uint64_t reserved = reserved_now(h), most = reservable(h, s);

	s->free -= MIN(s->free, reserved / s->block);
	s->avail = (most - MIN(most, reserved)) / s->block;
}

/* File managers refuse a copy that exceeds the available space.  While keepers take contents, a
 * write evicts the cache or waits for the data log, so neither of those is deducted. */
enum err host_space_left(struct host *h, struct files_space *ret)
{
	const enum err e = files_space(h->files, ret);

	if (e || !ret->blocks)
		return e;
	add_free_bytes(ret, partial_upload_usage(folder_of(h)->store).abandoned_bytes);
	const uint64_t stored = host_usage_of(h, ret).stored;

	host_lock(h);
	const bool can_evict = node_evict_outlook(h->node) != OUTLOOK_NEVER;
	const uint64_t evictable = node_share_reclaimable(h->node, stored) / ret->block;

	host_unlock(h);
	if (!can_evict) {
		deduct_commitments(h, ret);
		return ERR_OK;
	}
	const uint64_t committed = (h->unsealed + room_for(reserved_now(h))) / ret->block;

	ret->free = MIN(ret->free + evictable, ret->blocks);
	ret->avail = MIN(ret->avail + evictable, ret->free);
	ret->free -= MIN(ret->free, committed);
	ret->avail -= MIN(ret->avail, committed);
	return ERR_OK;
}

static bool has_reserved(struct host *h, struct inode_id inode)
{
	struct node_stat s;

	host_lock(h);
	const bool has = !node_stat(h->node, inode, 0, &s) && s.reserved;
	host_unlock(h);
	return has;
}

static enum err check_room(struct host *h, struct inode_id inode, size_t len)
{
	struct files_space s;

	if (!reserve_fill(files_reserve(h->files)))
		hostspace_await_quota(h, len);
	enum err e =
		reserve_fill(files_reserve(h->files)) ? files_space(h->files, &s) : fail(ERR_NOSPC);

	if (e)
		return e;
	review_shared(h);
	const uint64_t need = host_space_needed(h, &s, len) + room_for_shared(h);

	if (make_room(h, &s, need))
		e = files_space(h->files, &s);
	if (e)
		return e;
	const uint64_t have = disk_free(&s);
	const uint64_t left = have - MIN(have, need);
	const uint64_t before = room_for(state_of(h)->reserved);
	const uint64_t kept =
		state_of(h)->reserved_known && before <= left ? before : room_for(reserved_now(h));
	/* One unsealed write keeps its whole segment, so segments shrink with the free space. */
	if (have / SEGMENTS_IN_FREE_SPACE < DATA_SEGMENT_BYTES)
		files_data_end_segment(
			h->files, (uint32_t)MAX(have / SEGMENTS_IN_FREE_SPACE, SEGMENT_BYTES_MIN));
	*credit_of(h) = (int64_t)MIN((left - MIN(left, kept)) / 4, (uint64_t)CREDIT_MAX);
	return have < need || (left < kept && !has_reserved(h, inode)) ? fail(ERR_NOSPC) : ERR_OK;
}

enum err host_room(struct host *h, struct inode_id inode, size_t len)
{
	if (atomic_fetch_sub(credit_of(h), (int64_t)len) >= (int64_t)len)
		return ERR_OK;
	enum err e = check_room(h, inode, len);

	if (e != ERR_NOSPC)
		return e;
	hostspace_await_data_log(h);
	e = check_room(h, inode, len);
	if (e == ERR_NOSPC && doubt_quota(h))
		e = check_room(h, inode, len);
	while (e == ERR_NOSPC && drop_upload(h))
		e = check_room(h, inode, len);
	if (e == ERR_NOSPC)
		hostspace_refused(h);
	return e;
}

/* ---- writes that wait for a keeper ---- */

static uint64_t margin_of(const struct files_space *s)
{
	return MIN(s->blocks * s->block / 8, MARGIN_MAX);
}

/* Return the free space that earlier writes and reservations need. */
static uint64_t committed_bytes(struct host *h, const struct files_space *s)
{
	return host_space_needed(h, s, 0) + room_for(state_of(h)->reserved) + room_for_shared(h);
}

enum err hostspace_admit_private(struct host *folder)
{
	struct files_space s;

	if (!folder->unsealed && !reserved_now(folder))
		return ERR_OK;
	const enum err e = files_space(folder->files, &s);

	if (e)
		return e;
	*credit_of(folder) = 0;
	return disk_free(&s) < committed_bytes(folder, &s) + NEW_STORE_BYTES ? fail(ERR_NOSPC)
									     : ERR_OK; /* I2 */
}

/* Measure the disk, and return true if the write lacks space that evictions could provide. */
static bool lacks_room(struct hostspace_wait *w, struct files_space *s)
{
	if (files_space(w->host->files, s))
		return false;
	const bool is_small = w->range.off + w->range.len <= SMALL_FILE_BYTES;
	const uint64_t margin = is_small ? margin_of(s) / 2 : margin_of(s);
	const uint64_t own = room_for(w->range.len);

	if (disk_free(s) < committed_bytes(w->host, s) + own + margin) {
		(void)reserved_now(w->host); /* some may have been used */
		review_shared(w->host);
	}
	const uint64_t need = committed_bytes(w->host, s) + own;

	w->fits = disk_free(s) >= need;
	return disk_free(s) < need + margin && own < s->blocks * s->block;
}

static bool is_worth_waiting(struct host *folder, const struct hostspace_wait *w)
{
	const struct space *c = state_of(folder);
	const enum room_outlook outlook = node_evict_outlook(folder->node);

	if (outlook == OUTLOOK_NEVER)
		return false;
	if (c->waits.has_stalled && c->waits.stalled_at == node_evict_activity(folder->node))
		return false;
	return outlook == OUTLOOK_UPLOADING || !w->fits ||
	       w->began_usec >= c->waits.futile_until_usec;
}

bool hostspace_wait_begin(struct host *h, struct inode_id inode, struct span range,
			  struct hostspace_wait *ret)
{
	struct files_space s;

	if (*credit_of(h) >= (int64_t)range.len)
		return false;
	*ret = (struct hostspace_wait){.host = h, .range = range};
	if (!lacks_room(ret, &s) || has_reserved(h, inode))
		return false;
	struct host *folder = folder_of(h);
	struct space *c = state_of(folder);
	const struct job *care = jobs_get(folder->jobs, JOB_CARE);

	ret->began_usec = ret->active_usec = clock_usec();
	host_lock(folder);
	const bool waits = !folder->dead && is_worth_waiting(folder, ret);

	if (waits) {
		ret->looks = care->successes + 1 + care->is_running;
		c->waits.count++;
		c->waits.has_stalled = false;
		c->waits.base_bytes = committed_bytes(h, &s) + margin_of(&s);
		c->write_bytes += room_for(range.len);
		jobs_schedule(folder->jobs, JOB_CARE, 0);
	}
	host_unlock(folder);
	return waits;
}

/* Return true if room may still come in time.  Call it under the lock. */
static bool expects_room(struct host *folder, struct hostspace_wait *w, uint64_t now)
{
	struct space *c = state_of(folder);
	const uint64_t activity = node_evict_activity(folder->node);
	const enum room_outlook outlook = node_evict_outlook(folder->node);

	if (activity != w->activity)
		w->active_usec = now;
	w->activity = activity;
	if (outlook == OUTLOOK_NEVER || now >= w->began_usec + WAIT_MAX_USEC)
		return false;
	if (now >= w->active_usec + STALLED_USEC) {
		c->waits.has_stalled = true;
		c->waits.stalled_at = activity;
		return false;
	}
	if (outlook != OUTLOOK_NONE || jobs_get(folder->jobs, JOB_CARE)->successes < w->looks)
		return true;
	if (!sealer_wait(folder->sealer, 0) || reclaim_is_busy(folder->reclaim))
		return true;
	c->waits.futile_until_usec = now + FUTILE_USEC;
	return false;
}

bool hostspace_wait_is_over(void *wait)
{
	struct hostspace_wait *w = wait;
	struct host *folder = folder_of(w->host);
	struct space *c = state_of(folder);
	const uint64_t now = clock_usec();
	struct files_space s;

	if (!lacks_room(w, &s))
		return true;
	host_lock(folder);
	const bool goes_on = !folder->dead && expects_room(folder, w, now);
	const bool trims =
		s.data_bytes > w->host->unsealed && now >= c->waits.trimmed_usec + TRIM_USEC;

	c->waits.base_bytes = committed_bytes(w->host, &s) + margin_of(&s);
	if (trims)
		c->waits.trimmed_usec = now;
	host_unlock(folder);
	if (goes_on && trims && host_trim_data_log(w->host))
		return !lacks_room(w, &s);
	return !goes_on;
}

void hostspace_wait_end(const struct hostspace_wait *wait)
{
	struct host *folder = folder_of(wait->host);
	struct space *c = state_of(folder);

	host_lock(folder);
	assert(c->waits.count > 0);
	c->waits.count--;
	c->write_bytes -= room_for(wait->range.len);
	jobs_schedule(folder->jobs, JOB_CARE, clock_usec() + SECOND_USEC);
	host_unlock(folder);
}

void hostspace_wake_waits(struct host *h)
{
	eventcount_signal(&h->changes);
}

/* ---- uploads ---- */

/* Find the size of the largest upload that would fit if so many more bytes were free. */
static enum err find_room(struct host *h, const struct hostspace_upload *upload, uint64_t more,
			  uint64_t *ret)
{
	struct files_space s;
	const enum err e = files_space(h->files, &s);

	if (e)
		return e;
	add_free_bytes(&s, upload->partial_bytes + more);
	if (upload->keeps_free && s.blocks)
		s.avail -= MIN(s.avail, h->keep_free / s.block);
	deduct_commitments(h, &s);
	*ret = disk_free(&s);
	if (upload->size <= *ret)
		return ERR_OK;
	host_lock(h);
	const enum room_outlook outlook = node_evict_outlook(h->node);

	host_unlock(h);
	/* This is an upper bound.  The writes find out how much of it is pinned. */
	if (outlook != OUTLOOK_NEVER)
		*ret += s.pack_bytes + s.data_bytes;
	return ERR_OK;
}

static enum err check_size(struct host *h, const struct hostspace_upload *upload, uint64_t more)
{
	uint64_t room = 0;
	const enum err e = find_room(h, upload, more, &room);

	if (e)
		return e;
	return upload->size <= room ? ERR_OK : fail(ERR_NOSPC);
}

/* Return the most that other uploads can give back.  The data log takes its own size, and may have
 * been promised as much again for its ingestion. */
static uint64_t bytes_of_other_uploads(struct host *h, const struct hostspace_upload *upload)
{
	const struct partial_upload_usage usage = partial_upload_usage(h->store);

	return usage.abandoned_bytes + usage.running_bytes -
	       MIN(usage.running_bytes, upload->partial_bytes) + 2 * data_log_bytes(h);
}

enum err hostspace_admit_upload(struct host *h, const struct hostspace_upload *upload)
{
	enum err e = check_size(h, upload, 0);

	if (e == ERR_NOSPC && doubt_quota(h))
		e = check_size(h, upload, 0);
	if (e != ERR_NOSPC)
		return e;
	e = check_size(h, upload, bytes_of_other_uploads(h, upload));
	if (e) /* No upload gives way to one that cannot fit anyway. */
		return e;
	/* Ask this first: an upload that ends later leaves bytes that the trimming has missed. */
	const bool has_rival = partial_upload_usage(h->store).running > upload->has_partial;

	hostspace_await_data_log(h);
	do
		e = check_size(h, upload, 0);
	while (e == ERR_NOSPC && drop_upload(h));
	return e == ERR_NOSPC && has_rival ? fail(ERR_AGAIN) : e;
}

uint64_t hostspace_upload_room(struct host *h, const struct hostspace_upload *upload)
{
	uint64_t room = 0;

	if (find_room(h, upload, partial_upload_usage(h->store).abandoned_bytes, &room))
		return 0;
	return MIN(room, upload->size);
}

uint64_t hostspace_spare_bytes(struct host *h, const struct hostspace_upload *upload)
{
	struct files_space s;

	if (files_space(h->files, &s))
		return 0;
	const uint64_t margin = MAX(margin_of(&s), upload->keeps_free ? h->keep_free : 0);

	return disk_free(&s) - MIN(disk_free(&s), committed_bytes(h, &s) + margin);
}

bool hostspace_make_spare(struct host *h, const struct hostspace_upload *upload, uint64_t bytes)
{
	if (hostspace_spare_bytes(h, upload) < bytes)
		(void)host_trim_data_log(h);
	for (uint64_t spare; (spare = hostspace_spare_bytes(h, upload)) < bytes;) {
		if (partial_upload_usage(h->store).abandoned_bytes < bytes - spare)
			return false;
		if (!drop_upload(h))
			return false;
	}
	return true;
}

/* ---- the job ---- */

static enum err look_for_space(struct host *h)
{
	if (!h->dead && h->health.refused_usec > state_of(h)->quota_usec + QUOTA_SETTLE_USEC)
		assume_quota(h);
	host_unlock(h);
	remove_plain_files(h);
	const bool has_trimmed = host_trim_data_log(h) > 0;

	if (!has_trimmed)
		files_update_space(h->files);
	bool full = !hosthealth_refill(h);

	while (full && drop_upload(h))
		full = !hosthealth_refill(h);
	host_lock(h);
	const bool was_full = host_lacks_space(h);

	hosthealth_set_full(h, full);
	if (full)
		return ERR_NOSPC;
	if (!was_full && !has_trimmed)
		return ERR_OK; /* the chores would only start this job again */
	jobs_reset(h->jobs, JOB_TICK);
	jobs_schedule(h->jobs, JOB_CHORES, 0);
	eventcount_signal(&h->changes);
	watchers_signal();
	return ERR_OK;
}

static void init(void *state)
{
	(void)pthread_mutex_init(&((struct space *)state)->trim_lock, NULL);
}

static void fini(void *state)
{
	(void)pthread_mutex_destroy(&((struct space *)state)->trim_lock);
}

const struct job_kind hostspace_job = {.run = look_for_space,
				       .stepped = stepped,
				       .state_size = sizeof(struct space),
				       .init = init,
				       .fini = fini,
				       .retry_usec = HOST_RETRY_USEC};
