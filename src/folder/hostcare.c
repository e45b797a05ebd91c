// SPDX-License-Identifier: MIT
/*
 * hostcare.c - a folder's policy at work: limits by the hour, the size of its cache, the scrub
 *
 * Part of host.h.  The loop's thread looks at disk and clock now and then, and tells the node what
 * follows; whatever reads or writes packs is a job of the pool.
 *
 * I1  a piece is called damaged only when its bytes are not those of its name
 */
#include "base/duration.h"
#include "base/escape.h"
#include "folder/host_impl.h"
#include "folder/hostbucket.h"
#include "folder/hosterase.h"
#include "folder/hosthistory.h"
#include "folder/hostscrub.h"
#include "os/clock.h"
#include "replica/node_absent.h"
#include "replica/node_cache.h"
#include "replica/tree/notes.h"
#include <limits.h>
#include <stdio.h>
#include <time.h>

#define CARE_USEC (600 * SECOND_USEC) /* others fill the disk, too */
#define KEEP_FREE_MAX (UINT64_C(2) << 30) /* unless it is configured: a twentieth of the disk */
#define KEEP_FREE_MIN (UINT64_C(1) << 20) /* for the journal and the index */
#define WATCH_DISK_USEC (2 * SECOND_USEC) /* while downloads wait for space */
#define MAKE_ROOM_MS 10000 /* a write waits so long for an eviction */
#define LARGE_DOWNLOAD_BYTES (UINT64_C(16) << 20) /* for the working set */
#define LOGGED_COMMAND_MAX 600 /* bytes; a longer one would be cut off in the log */

static void due_at(struct host *h, uint64_t usec)
{
	h->care.usec = MIN(h->care.usec, usec);
	host_schedule_tick(h, usec);
}

void host_set_policy(struct host *h, const struct host_policy *p)
{
	host_lock(h);
	h->care.dial |= h->care.policy.paused && !p->paused;
	h->care.policy = *p;
	eventcount_signal(&h->changes);
	due_at(h, 0);
	host_unlock(h);
}

void host_dial_again(struct host *h)
{
	host_lock(h);
	h->care.dial = true;
	due_at(h, 0);
	host_unlock(h);
}

/* ---- giving up bytes ---- */

void hostcare_stepped(struct host *h, const struct event *ev, const struct actions *a)
{
	struct host_care *c = &h->care;

	hostgit_stepped(h, ev);
	hostcards_stepped(h, ev);
	hostbucket_stepped(h, ev, a);
	for (uint32_t k = 0; k < a->count; k++) {
		const struct action *act = &a->at[k];
		if (act->kind != ACT_FREE)
			continue;
		const struct pack_piece p = {act->stored.addr, act->stored.len, act->stored.name};
		reclaim_add(h->reclaim, &p);
	}
	const uint64_t erase_usec = hosterase_stepped(h, ev->now_usec);

	if (erase_usec != UINT64_MAX)
		due_at(h, erase_usec);
	if (c->evicting || ev->kind == EV_EVICT) {
		struct node_keeping k;
		node_keeping(h->node, &k);
		c->evicting = k.evicting;
		if (!c->evicting && h->reclaim)
			reclaim_hurry(h->reclaim);
	}
	if (node_cache_wants_usage(h->node) && h->reclaim) {
		reclaim_hurry(h->reclaim);
		due_at(h, 0);
	} else if (ev->kind == EV_SEALED && c->policy.cache_size) {
		due_at(h, ev->now_usec + SECOND_USEC);
	}
}

void hostcare_reclaimed(void *host)
{
	struct host *h = host;

	hostbucket_reclaimed(h);
	host_lock(h);
	eventcount_signal(&h->changes);
	due_at(h, 0);
	host_unlock(h);
}

struct reclaim *host_reclaimer(struct host *h)
{
	return h->reclaim;
}

bool host_is_evicting(struct host *h)
{
	host_lock(h);
	const bool is = h->care.evicting || reclaim_is_busy(h->reclaim);

	host_unlock(h);
	return is;
}

/* ---- older versions ---- */

bool host_older_command(struct host *h, struct inode_id file, const char *path, char *ret,
			size_t size)
{
	char word[PATH_MAX], date[32];
	int64_t ms = 0;
	struct tm tm;

	host_lock(h);
	const bool found = node_absent_older_version(h->node, file, &ms);

	host_unlock(h);
	const time_t seconds = (time_t)(ms / 1000);

	if (!found || escape_shell(path, word, sizeof(word)) >= sizeof(word) ||
	    !gmtime_r(&seconds, &tm) || !strftime(date, sizeof(date), "%FT%T", &tm))
		return false;
	return (size_t)snprintf(ret, size, "peerfs restore %s --at %s.%03dZ --to \"$(mktemp -d)\"",
				word, date, (int)(ms % 1000)) < size;
}

bool hostcare_report_older(struct host *h, struct inode_id file, const char *failure)
{
	char inside[LOGGED_COMMAND_MAX], path[2 * LOGGED_COMMAND_MAX], command[LOGGED_COMMAND_MAX];

	if (inode_none(file))
		return false;
	host_lock(h);
	const bool has_path = h->front.dir &&
			      !view_path(node_view(h->node), file, inside, sizeof(inside)) &&
			      (size_t)snprintf(path, sizeof(path), "%s/%s", h->front.dir,
					       inside + (inside[0] == '/')) < sizeof(path);

	host_unlock(h);
	if (!has_path || !host_older_command(h, file, path, command, sizeof(command)))
		return false;
	report(REPORT_WARN, "%s. An older version is on this device. To open it, run: %s", failure,
	       command);
	return true;
}

/* ---- verifying ---- */

/* ERR_DAMAGED, and the node is told; ERR_NOENT: it has been evicted meanwhile.  I1 */
static enum err verify(struct host *h, const struct pack_piece *p)
{
	struct event ev = {.kind = EV_DAMAGED, .piece = {.name = p->name, .addr = p->addr}};
	uint8_t *b = malloc(p->len);
	struct hash is = {{0}};

	errno = 0;
	enum err e = b ? files_pack_read(h->files, p->addr, b, p->len) : fail(ERR_NOMEM);
	const bool bad = e == ERR_DAMAGED || (e == ERR_IO && errno == EIO);

	if (!e)
		hash_blake((struct bytes){b, p->len}, &is);
	free(b);
	if ((e && !bad) || memcmp(&is, &p->name, sizeof(is)) == 0)
		return e;
	e = host_step(h, &ev);
	return e ? e : ERR_DAMAGED;
}

bool hostcare_unreadable(void *host, const struct piece *p)
{
	struct host *h = host;
	const enum err e =
		h->looking
			? ERR_OK
			: verify(h, &(struct pack_piece){p->addr, p->entry.stored, p->entry.name});

	return e == ERR_DAMAGED || e == ERR_NOENT;
}

/* After the blocks on the disk, the position is the greatest hash, ending in a pack's number. */
static enum err scrub_bucket(struct host *h, struct host_scrub *s)
{
	const size_t at = HASH_LEN - sizeof(uint64_t);
	struct hash first;

	memset(first.b, 0xff, at);
	uint32_t pack = memcmp(s->after.b, first.b, at) ? 0 : bytes_get_u32(s->after.b + at);

	s->done = s->samples;
	if (s->samples) {
		hostbucket_scrub_sample(h);
		return ERR_OK;
	}
	const enum err e = hostbucket_scrub(h, &pack, s);

	if (!s->done) {
		memcpy(s->after.b, first.b, at);
		bytes_put_u64(s->after.b + at, pack);
	}
	return e;
}

enum err host_scrub(struct host *h, struct host_scrub *s, uint64_t bytes)
{
	struct offload *offload = packs_offload(files_packs(h->files));
	struct pack_piece *at = malloc(HOSTSCRUB_BLOCKS * sizeof(*at));
	size_t count = 0;
	enum err e = at ? hostscrub_next(h, s, bytes, at, &count) : fail(ERR_NOMEM);

	s->done = false;
	if (!e && !count)
		e = scrub_bucket(h, s);
	for (size_t k = 0; k < count && !e; k++) {
		if (offload_is_remote(offload, (uint32_t)(at[k].addr >> 32)))
			continue;
		e = verify(h, &at[k]);
		s->pieces += e != ERR_NOENT;
		s->bytes += e != ERR_NOENT ? at[k].len : 0;
		s->damaged += e == ERR_DAMAGED;
		e = e == ERR_NOENT || e == ERR_DAMAGED || e == ERR_AGAIN ? ERR_OK : e;
	}
	free(at);
	if (!s->done)
		return e;
	host_lock(h);
	e = notes_set_scrub(index_kv(h->index), &(struct notes_scrub){.ended_ms = clock_wall_ms()});
	host_unlock(h);
	return e;
}

/* Under the lock.  A store that has never been scrubbed counts from now. */
static struct notes_scrub scrub_state(struct host *h)
{
	struct notes_scrub s = {.ended_ms = clock_wall_ms()};

	if (notes_scrub(index_kv(h->index), &s) == ERR_NOENT)
		(void)!notes_set_scrub(index_kv(h->index), &s);
	return s;
}

int64_t host_scrubbed_ms(struct host *h)
{
	host_lock(h);
	const int64_t ms = scrub_state(h).ended_ms;

	host_unlock(h);
	return ms;
}

static void scrub_job(void *arg)
{
	struct host *h = arg;

	host_lock(h);
	struct notes_scrub state = scrub_state(h);

	host_unlock(h);
	struct host_scrub s = {.after = state.after, .samples = true};
	enum err e = host_scrub(h, &s, HOST_SCRUB_RATE / 4);

	if (!e && s.done)
		e = host_step(h, &(struct event){.kind = EV_HEAL});
	state.after = s.after;
	host_lock(h);
	if (!e && !s.done)
		e = notes_set_scrub(index_kv(h->index), &state);
	h->care.scrubbing = false;
	h->care.scrub_usec =
		clock_usec() +
		(e ? CARE_USEC : (s.bytes + s.pieces * 4096) * SECOND_USEC / HOST_SCRUB_RATE);
	due_at(h, h->care.scrub_usec);
	host_unlock(h);
}

/* ---- looking ---- */

/* Whether the limits hold now; *next: seconds until that may change. */
static bool is_limited(const struct host_policy *p, uint64_t *next)
{
	const time_t t = (time_t)(clock_wall_ms() / 1000);
	struct tm tm;

	if (!p->free_hours || !localtime_r(&t, &tm))
		return true;
	*next = MIN(*next, (uint64_t)(3601 - tm.tm_min * 60 - tm.tm_sec));
	return !(p->free_hours >> tm.tm_hour & 1);
}

static uint64_t available(const struct files_space *s)
{
	return s->blocks ? s->avail * s->block : UINT64_MAX; /* some file systems have no size */
}

/* Put the limits and the usage into an EV_POLICY.  The store of ignored files has no cache. */
static void measure(struct host *h, const struct host_policy *p, uint64_t write_bytes,
		    struct event *ev)
{
	struct cache_policy *cache = &ev->policy.cache;
	struct files_space s;

	if (files_space(h->files, &s))
		return;
	const uint64_t keep_free = p->keep_free == HOST_KEEP_FREE_AUTO
					   ? MIN(s.blocks * s.block / 20, KEEP_FREE_MAX)
					   : p->keep_free;

	if (h->c.is_private) {
		reclaim_set_limits(h->reclaim, 0, keep_free);
		return;
	}
	h->care.keep_free = MAX(keep_free, KEEP_FREE_MIN);
	cache->size = p->cache_size;
	cache->keep_free = s.blocks ? h->care.keep_free + MAX(h->unsealed, write_bytes) : 0;
	cache->usage = host_usage_of(h, &s);
	hostbucket_apply_policy(h, ev);
	ev->policy.working_set.free_bytes = cache_room(cache);
	ev->policy.working_set.total_bytes = cache_capacity(cache);
	/* Dead space must come back before the limit is reached, or live files would go instead. */
	reclaim_set_limits(h->reclaim, cache->size - MIN(cache->size, cache_headroom(cache) / 2),
			   cache->keep_free + CACHE_BLOCK_BYTES);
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
	const bool busy = !h->dead && (h->care.looks < w->looks || node_cache_is_busy(h->node));

	host_unlock(h);
	const bool freeing =
		host_is_evicting(h) || offload_awaits_answer(packs_offload(files_packs(h->files)));

	w->fits = !files_space(h->files, &s) && available(&s) >= w->need;
	return w->fits || (!busy && !freeing);
}

bool hostcare_make_room(struct host *h, const struct files_space *s, uint64_t need)
{
	struct room_wait w = {.host = h->parent ? h->parent : h, .need = need};
	struct host_care *c = &w.host->care;
	const bool waits = available(s) < need;

	if (!c->keep_free || available(s) >= c->keep_free + need)
		return false;
	host_lock(w.host);
	w.looks = c->looks + 1 + c->is_looking;
	c->write_bytes += waits ? need : 0;
	due_at(w.host, 0);
	host_unlock(w.host);
	if (!waits)
		return false;
	(void)host_wait(w.host, (struct eventcount_limits){.timeout_ms = MAKE_ROOM_MS},
			room_wait_is_over, &w);
	host_lock(w.host);
	c->write_bytes -= need;
	host_unlock(w.host);
	return w.fits;
}

/* Under the lock. */
static void start_jobs(struct host *h, uint64_t now)
{
	struct host_care *c = &h->care;
	const int64_t days = c->policy.scrub_days;

	/* The last scrub is in the future if the clock was ahead then. */
	if (!days || c->scrubbing || c->policy.paused ||
	    llabs(clock_wall_ms() - scrub_state(h).ended_ms) < days * DAY_MS)
		return;
	if (c->scrub_usec <= now)
		c->scrubbing = !pool_submit(h->pool, scrub_job, h);
	else
		due_at(h, c->scrub_usec);
}

void hostcare_look(struct host *h, uint64_t now)
{
	struct host_care *c = &h->care;
	struct event policy = {.kind = EV_POLICY};
	uint64_t seconds = CARE_USEC / SECOND_USEC;
	struct node_keeping keeping = {.no_room = false};

	host_lock(h);
	const struct host_policy p = c->policy;
	const uint64_t write_bytes = c->write_bytes;

	policy.policy.dial = c->dial;
	c->dial = false;
	c->usec = UINT64_MAX;
	c->is_looking = true;
	host_unlock(h);
	if (is_limited(&p, &seconds)) {
		memcpy(policy.policy.up, p.up, sizeof(p.up));
		memcpy(policy.policy.down, p.down, sizeof(p.down));
	}
	measure(h, &p, write_bytes, &policy);
	hosthistory_note_retention(h, p.keep_ms);
	policy.policy.keep_ms = p.keep_ms;
	policy.policy.no_relay = p.no_relay;
	policy.policy.relay_rate = p.relay_rate;
	policy.policy.working_set.window_ms = p.working_set_days * DAY_MS;
	policy.policy.working_set.large_bytes = LARGE_DOWNLOAD_BYTES;
	if (host_step(h, &policy))
		return;
	host_lock(h);
	c->is_looking = false;
	c->looks++;
	eventcount_signal(&h->changes);
	node_keeping(h->node, &keeping);
	start_jobs(h, now);
	due_at(h, now + (keeping.no_room ? WATCH_DISK_USEC : seconds * SECOND_USEC));
	host_unlock(h);
}
