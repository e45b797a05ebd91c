// SPDX-License-Identifier: MIT
/*
 * hostcare.c - a folder's policy at work: limits by the hour, the size of its cache, the scrub
 *
 * Part of host.h.  The loop's thread looks at disk and clock now and then, and tells the node what
 * follows; whatever reads or writes packs is a job of the pool.
 */
#include "base/duration.h"
#include "folder/bucket/hostbucket.h"
#include "folder/disk_share.h"
#include "folder/host_impl.h"
#include "folder/hosthistory.h"
#include "folder/hostspace.h"
#include "folder/jobs/hostplain.h"
#include "folder/metering.h"
#include "os/clock.h"
#include "os/disk.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/keeping/node_cache.h"
#include "replica/parts/keeping/node_share.h"
#include "replica/retention/disk_reserve.h"
#include "replica/retention/rewritten.h"
#include "store/partial_upload.h"
#include <time.h>

#define CARE_USEC (600 * SECOND_USEC) /* others fill the disk, too */
#define KEEP_FREE_MIN (UINT64_C(1) << 20) /* for the journal and the index */
#define WATCH_DISK_USEC (2 * SECOND_USEC) /* while downloads wait for space */
#define UPLOAD_PAUSE_SECONDS 300 /* until an interrupted upload gives way to those downloads */
#define LARGE_DOWNLOAD_BYTES (UINT64_C(16) << 20) /* for the working set */
#define METERED_LARGE_BYTES (UINT64_C(16) << 20) /* see struct metered_policy */
#define AWAITED_USEC (2 * SECOND_USEC) /* a command counts as waiting so long after it said so */

struct care {
	bool lacks_room; /* for downloads, at the last look */
	bool dial; /* it was paused */
	uint64_t awaited_until; /* host_await_downloads() */
	uint64_t rewritten_until; /* host_await_rewritten() */
	bool lacks_network; /* host_set_network() */
	struct disk_share share;
	struct disk_claim told; /* to the other folders on the disk; under the lock */
	dev_t disk; /* "space" of the store's struct disk */
	bool has_quota; /* when that was found */
};

static struct care *state_of(const struct host *h)
{
	return jobs_state(h->jobs, JOB_CARE);
}

void host_set_policy(struct host *h, const struct host_policy *p)
{
	host_lock(h);
	state_of(h)->dial |= h->policy.paused && !p->paused;
	h->policy = *p;
	eventcount_signal(&h->changes);
	jobs_schedule(h->jobs, JOB_CARE, 0);
	host_unlock(h);
}

void host_review_policy(struct host *h)
{
	host_lock(h);
	jobs_schedule(h->jobs, JOB_CARE, 0);
	host_unlock(h);
}

void host_await_downloads(struct host *h)
{
	host_lock(h);
	const uint64_t now = clock_usec();

	if (state_of(h)->awaited_until <= now && metering_cause() != METERING_OFF)
		jobs_schedule(h->jobs, JOB_CARE, 0);
	state_of(h)->awaited_until = now + AWAITED_USEC;
	host_unlock(h);
}

void host_await_rewritten(struct host *h)
{
	host_lock(h);
	const uint64_t now = clock_usec();

	if (state_of(h)->rewritten_until <= now)
		jobs_schedule(h->jobs, JOB_CARE, 0);
	state_of(h)->rewritten_until = now + AWAITED_USEC;
	host_unlock(h);
}

void host_set_network(struct host *h, bool has_network)
{
	host_lock(h);
	if (state_of(h)->lacks_network == has_network)
		jobs_schedule(h->jobs, JOB_CARE, 0);
	state_of(h)->lacks_network = !has_network;
	host_unlock(h);
}

void host_dial_again(struct host *h)
{
	host_lock(h);
	state_of(h)->dial = true;
	jobs_schedule(h->jobs, JOB_CARE, 0);
	host_unlock(h);
}

static void stepped(struct host *h, const struct event *ev, const struct actions *a)
{
	hostbucket_stepped(h, ev, a);
	if (node_cache_wants_usage(h->node) && h->reclaim) {
		reclaim_hurry(h->reclaim);
		jobs_schedule(h->jobs, JOB_CARE, 0);
	} else if (ev->kind == EV_SEALED && h->policy.cache_size) {
		jobs_schedule(h->jobs, JOB_CARE, ev->now_usec + SECOND_USEC);
	} else if (ev->kind == EV_TICK || ev->kind == EV_POLICY) {
		const struct disk_claim claim = node_collect_claim(h->node);

		if (disk_share_is_news(&state_of(h)->told, &claim))
			jobs_schedule(h->jobs, JOB_CARE, 0);
		state_of(h)->told = claim;
	}
}

void hostcare_reclaimed(void *host)
{
	struct host *h = host;

	hostbucket_reclaimed(h);
	host_lock(h);
	eventcount_signal(&h->changes);
	jobs_schedule(h->jobs, JOB_CARE, 0);
	host_unlock(h);
}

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

static void look_soon(void *host)
{
	struct host *h = host;

	host_lock(h);
	jobs_schedule(h->jobs, JOB_CARE, 0);
	host_unlock(h);
}

/* A quota can give the store a space of its own, so the disk is found again when one appears. */
static void find_disk(struct host *h, bool has_quota)
{
	struct care *c = state_of(h);
	struct disk disk;

	if (c->share.changed && c->has_quota == has_quota)
		return;
	if (!c->share.changed)
		c->share = (struct disk_share){.changed = look_soon, .arg = h};
	disk_find(h->store, &disk);
	c->disk = disk.space;
	c->has_quota = has_quota;
}

/* Exchange the usage with the other folders on the store's disk. */
static struct cache_disk share_disk(struct host *h, const struct cache_usage *usage,
				    bool has_default_cache)
{
	struct care *c = state_of(h);
	struct disk_share_usage own = {.disk = c->disk, .available = usage->available};

	host_lock(h);
	own.claim = node_collect_claim(h->node);
	c->told = own.claim;
	if (has_default_cache && node_share_can_evict(h->node)) {
		own.stored = usage->stored;
		own.evictable = node_share_evictable(h->node);
	}
	host_unlock(h);
	const struct cache_disk disk = disk_share_update(&c->share, &own);

	return has_default_cache ? disk : (struct cache_disk){.others = disk.others};
}

/* The reserve is for the other folders.  Without them, a keep_free that the user has set is the
 * limit.  By default there is a reserve all the same, for the next folder. */
static uint64_t reserve_of(struct host *h, const struct host_policy *p, uint64_t keep_free)
{
	if (p->keep_free != HOST_KEEP_FREE_AUTO && disk_share_is_alone(&state_of(h)->share))
		return 0;
	return disk_reserve_size(keep_free);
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
					   ? disk_reserve_default_keep_free(s.blocks * s.block)
					   : p->keep_free;

	if (h->c.is_private) {
		reclaim_set_limits(h->reclaim, 0, keep_free);
		return;
	}
	h->keep_free = MAX(keep_free, KEEP_FREE_MIN);
	cache->size = p->cache_size;
	cache->keep_free = s.blocks ? h->keep_free + MAX(h->unsealed, write_bytes) : 0;
	cache->usage = host_usage_of(h, &s);
	hostbucket_apply_policy(h, ev);
	find_disk(h, s.quota > 0);
	if (s.blocks && !cache->backlog) {
		cache->disk = share_disk(h, &cache->usage, p->has_default_cache);
		cache->reserve = reserve_of(h, p, keep_free);
	} else { /* It claims nothing and gives nothing, but the others leave room for it. */
		const struct disk_share_usage present = {.disk = state_of(h)->disk};

		(void)disk_share_update(&state_of(h)->share, &present);
	}
	ev->policy.working_set.free_bytes = cache_room(cache);
	ev->policy.working_set.total_bytes = cache_capacity(cache);
	/* Dead space must come back before the limit is reached, or live files would go instead. */
	reclaim_set_limits(h->reclaim, cache->size - MIN(cache->size, cache_headroom(cache) / 2),
			   MAX(cache->keep_free + CACHE_BLOCK_BYTES, cache->disk.others.goal));
}

static enum err look(struct host *h)
{
	const uint64_t now = clock_usec();
	struct care *c = state_of(h);
	struct event policy = {.kind = EV_POLICY};
	uint64_t seconds = CARE_USEC / SECOND_USEC;
	struct node_keeping keeping = {.no_room = false};
	const struct host_policy p = h->policy;
	const uint64_t write_bytes = hostspace_awaited_bytes(h);

	policy.policy.metered =
		(struct metered_policy){.is_metered = metering_cause() != METERING_OFF,
					.command_waits = now < c->awaited_until,
					.large_bytes = METERED_LARGE_BYTES};
	policy.policy.rewritten = (struct rewritten_policy){
		.limit_bytes = REWRITTEN_LIMIT_BYTES, .command_waits = now < c->rewritten_until};
	policy.policy.is_offline = p.paused || c->lacks_network;
	policy.policy.dial = c->dial;
	c->dial = false;
	hostspace_review_quota(h);
	host_unlock(h);
	if (is_limited(&p, &seconds)) {
		memcpy(policy.policy.up, p.up, sizeof(p.up));
		memcpy(policy.policy.down, p.down, sizeof(p.down));
	}
	if (!h->c.is_private)
		partial_upload_expire(h->store, PARTIAL_UPLOAD_SECONDS);
	if (c->lacks_room)
		(void)partial_upload_give_way(h->store, UPLOAD_PAUSE_SECONDS);
	measure(h, &p, write_bytes, &policy);
	hosthistory_note_retention(h, p.keep_ms);
	policy.policy.keep_ms = p.keep_ms;
	policy.policy.no_purge_wait = p.no_purge_wait;
	policy.policy.no_relay = p.no_relay;
	policy.policy.relay_rate = p.relay_rate;
	policy.policy.working_set.window_ms = p.working_set_days * DAY_MS;
	policy.policy.working_set.large_bytes = LARGE_DOWNLOAD_BYTES;
	const enum err e = host_step(h, &policy);

	hostplain_look(h);
	host_lock(h);
	if (e)
		return e;
	eventcount_signal(&h->changes);
	node_keeping(h->node, &keeping);
	c->lacks_room = keeping.no_room;
	jobs_start(h->jobs, JOB_SCRUB);
	jobs_schedule(h->jobs, JOB_CARE,
		      now + (keeping.no_room ? WATCH_DISK_USEC : seconds * SECOND_USEC));
	if (policy.policy.metered.is_metered && policy.policy.metered.command_waits)
		jobs_schedule(h->jobs, JOB_CARE, c->awaited_until);
	if (policy.policy.rewritten.command_waits)
		jobs_schedule(h->jobs, JOB_CARE, c->rewritten_until);
	return ERR_OK;
}

static void fini(void *care)
{
	disk_share_leave(&((struct care *)care)->share);
}

const struct job_kind hostcare_job = {.run = look,
				      .stepped = stepped,
				      .state_size = sizeof(struct care),
				      .fini = fini,
				      .on_loop = true};
