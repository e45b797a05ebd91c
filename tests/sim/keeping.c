// SPDX-License-Identifier: MIT
/*
 * keeping.c - see keeping.h
 */
#include "keeping.h"
#include "helping.h"
#include "replica/node_impl.h"
#include "replica/parts/keeping/node_cache.h"
#include "replica/parts/keeping/node_stores.h"
#include "replica/parts/keeping/node_vouch.h"
#include "vouching.h"
#include "world.h"

#define KEEP_FREE (UINT64_C(64) << 20)
#define METERED_LARGE_BYTES 2048

/* The root as a rule; else something below it. */
static struct inode_id somewhere(struct simnode *n)
{
	struct view *v = node_view(n->node);
	struct inode_id at = INODE_ROOT;
	struct shown s = {.type = TYPE_DIR};

	while (s.type == TYPE_DIR && world_chance(n->w, 2)) {
		struct shown next = {.name_len = 0};
		for (uint64_t k = world_below(n->w, 4) + 1; k > 0; k--) {
			s = next;
			if (view_next(v, at, (struct bytes){s.name, s.name_len}, &next))
				break;
		}
		if (!next.name_len)
			break;
		s = next;
		at = s.type == TYPE_DIR ? s.id : s.file;
	}
	return at;
}

void keeping_item(struct simnode *n, enum item_kind kind)
{
	struct world *w = n->w;
	struct event ev = {.kind = kind == ITEM_KEEP  ? EV_KEEP
				   : kind == ITEM_PIN ? EV_PIN
						      : EV_EVICT};

	if (!n->node || n->dying || n->joining)
		return;
	ev.hold.inode = somewhere(n);
	ev.hold.yes = kind == ITEM_KEEP ? !world_chance(w, 3) : world_chance(w, 2);
	ev.hold.bytes = UINT64_MAX;
	n->has_kept |= kind == ITEM_KEEP && ev.hold.yes;
	n->has_forced |= ev.kind == EV_EVICT && ev.hold.yes;
	helping_check_promise(n);
	const enum err e = simnode_step(n, &ev);
	world_say(w, "node %u: %s %llx.%llu %s: %s", n->no, plan_kind_text(kind),
		  (unsigned long long)ev.hold.inode.inc, (unsigned long long)ev.hold.inode.op,
		  ev.hold.yes ? "yes" : "no", err_text(e));
	if (e && e != ERR_REFUSED && e != ERR_NOSPC && e != ERR_NODATA && e != ERR_BUSY)
		world_fail(w, "node %u: to %s says %s", n->no, plan_kind_text(kind), err_text(e));
}

static uint32_t cache_limit(const struct simnode *n)
{
	return n->w->p->nodes[n->no].cache;
}

/* Give a keeper's disk a reserve, in which it stops at half of its limit. */
static void add_reserve(const struct simnode *n, struct cache_policy *cache)
{
	cache->reserve = cache_limit(n) + CACHE_BLOCK_BYTES;
	cache->usage.available += CACHE_BLOCK_BYTES;
}

/* Describe another folder that waits on the disk.  A cache leaves it half of the limit. */
static struct disk_claim waiting_folder(const struct simnode *n)
{
	const uint64_t lacks = cache_limit(n) / 8;

	return (struct disk_claim){.lacks = lacks,
				   .room = lacks,
				   .for_all = {lacks, lacks},
				   .goal = KEEP_FREE + cache_limit(n) / 2};
}

/* On nodes with an even number the limit is the disk's, and otherwise it is cache_size. */
static struct cache_policy measure(const struct simnode *n)
{
	const uint64_t limit = cache_limit(n);
	struct cache_policy cache = {.usage.available = UINT64_C(1) << 40};

	for (uint32_t k = 0; k < n->disk.pieces_count; k++)
		if (n->disk.pieces[k].state == SIMPIECE_STORED)
			cache.usage.stored += n->disk.pieces[k].len;
	if (n->no % 2) {
		cache.size = limit;
		return cache;
	}
	cache.keep_free = KEEP_FREE;
	cache.usage.available = KEEP_FREE + limit - MIN(cache.usage.stored, KEEP_FREE + limit);
	if (n->has_kept && n->w->p->seed % 2)
		add_reserve(n, &cache);
	if (n->w->p->seed % 4 == 3 && !n->w->healed)
		cache.disk.others = waiting_folder(n);
	if (n->w->healed) /* the user has made room, so that keepers can finish */
		cache.usage.available += UINT64_C(1) << 30;
	return cache;
}

/* Return true if a keeper may have stopped on a disk. */
static bool is_short(const struct cache_policy *disk)
{
	if (disk->disk.others.for_all.any)
		return true;
	return disk->keep_free &&
	       disk->usage.available < disk->keep_free + disk->reserve + CACHE_BLOCK_BYTES;
}

bool keeping_may_be_full(const struct simnode *n)
{
	return n->has_kept && cache_limit(n) && n->no % 2 == 0;
}

bool keeping_travels(const struct simnode *n)
{
	return n->w->p->metered && n->no % 3 == n->w->p->seed / 5 % 3;
}

/* A traveller's connection is metered until the world heals.  Now and then a command waits. */
static struct metered_policy metering(const struct simnode *n)
{
	return (struct metered_policy){.is_metered = keeping_travels(n) && !n->w->quiet,
				       .command_waits = n->w->now / SIM_SECOND % 8 == 7,
				       .large_bytes = METERED_LARGE_BYTES};
}

/* The working set is on, as in the daemon.  Every third node soon has no space for it. */
void keeping_set_policy(struct simnode *n)
{
	const uint64_t space = n->no % 3 == 2 ? 256 << 10 : UINT64_C(1) << 40;
	struct event ev = {.kind = EV_POLICY};

	n->measures = false;
	if (cache_limit(n))
		ev.policy.cache = measure(n);
	n->was_short |= is_short(&ev.policy.cache);
	ev.policy.working_set =
		(struct working_set_policy){INT64_C(14) * 86400000, space, 4 * space, 64 << 10};
	ev.policy.metered = metering(n);
	if (n->w->p->patches &&
	    n->w->p->seed % 2) /* With a limit, nearby peers make patches too. */
		ev.policy.down[RATELIMIT_LAN] = 1u << 30;
	if (n->node && !n->dying && simnode_step(n, &ev))
		world_fail(n->w, "node %u: the policy is refused", n->no);
	if (n->node && !n->dying && node_stores_wants_check(n->node))
		(void)simnode_step(n, &(struct event){.kind = EV_STORE_CHECKED, .hold.yes = true});
	vouching_read(n);
}

void keeping_step(struct simnode *n)
{
	const bool wants_usage = cache_limit(n) && node_cache_wants_usage(n->node);
	const bool wants_disk = node_stores_wants_check(n->node) || node_vouch_is_asked(n->node);

	if (n->measures || (!wants_usage && !wants_disk))
		return;
	n->measures = true;
	(void)world_timer_of(n, TIMER_MEASURE, world_about(n->w, SIM_SECOND / 20));
}

bool keeping_stores(struct simnode *n, const struct hash *name, uint32_t bytes)
{
	if (!cache_limit(n))
		return node_cache_place(n->node, name, bytes, NULL);
	const struct cache_policy cache = measure(n);

	return node_cache_place(n->node, name, bytes, &cache.usage);
}
