// SPDX-License-Identifier: MIT
/*
 * cache.c - the limits cache_size and keep_free: what may be stored, and when to make room
 *
 * Both limits apply to the disk space of all packs.  A round frees superseded versions and then
 * evicts files.  It begins when the requested blocks would leave less than half of the headroom, so
 * usually before they arrive.  A block that arrives too early may use the slack above cache_size.
 * Otherwise it is streamed.  A sequential read of a file that is larger than the cache makes no
 * room: it would displace everything, and the file would still not be here.
 *
 * I1  Only blocks that are FETCH_REQUIRED are stored below keep_free: the base of an edit, a
 *     repair, the ignore rules, and manifest nodes that garbage collection needs.
 * I2  Reads leave a gap above keep_free, so they never stop a background download.
 * I3  The slack is used only while rounds are quick and reach their goal, so the cache soon returns
 *     to cache_size.
 * I4  A round that fell short is not repeated until something has changed.
 * I5  A keeper treats the space that it must leave to others (disk_reserve.h) like keep_free.
 * I6  Its small files may take twice as much as they leave, so that a large file which has stopped
 *     the keeper does not cost them their copy.
 * I7  The user's own fetches and pins may use that space.  It causes a round only while it is in
 *     the way of a read or a keeper.
 */
#include "replica/retention/cache.h"
#include "base/duration.h"
#include "replica/retention/disk_reserve.h"

#define UNLIMITED (INT64_MAX / 4) /* sums of such amounts do not overflow */
#define GAP_BYTES (3 * (int64_t)CACHE_BLOCK_BYTES) /* I2; several threads store blocks at once */

static int64_t amount(uint64_t bytes)
{
	return (int64_t)MIN(bytes, (uint64_t)UNLIMITED);
}

/* Return the room below cache_size.  It is negative above the limit. */
static int64_t size_room(const struct cache_policy *policy)
{
	return policy->size ? amount(policy->size) - amount(policy->usage.stored) : UNLIMITED;
}

/* Return the free space that this folder may use.  It is negative below the limit. */
static int64_t disk_room(const struct cache_policy *policy)
{
	if (!policy->keep_free)
		return UNLIMITED;
	return amount(policy->usage.available) - amount(policy->keep_free) -
	       amount(policy->withheld); /* I5 */
}

static int64_t trusted_disk_room(const struct cache *cache)
{
	const int64_t room = disk_room(&cache->policy);

	return cache->refused_usec ? MIN(room, (int64_t)0) : room;
}

/* Return the free space that a fetch or a pin may use (I7). */
static int64_t requested_room(const struct cache *cache)
{
	if (cache->is_helper || cache->refused_usec)
		return trusted_disk_room(cache);
	return disk_room(&cache->policy) + amount(cache->policy.withheld);
}

static int64_t small_file_room(const struct cache *cache)
{
	if (!cache->is_keeper || cache->refused_usec)
		return trusted_disk_room(cache);
	return disk_room(&cache->policy) + amount(cache->taken) / 2; /* I6 */
}

static int64_t room_of(const struct cache_policy *policy)
{
	return MIN(size_room(policy), disk_room(policy) - GAP_BYTES);
}

uint64_t cache_room(const struct cache_policy *policy)
{
	return (uint64_t)MAX(room_of(policy), (int64_t)0);
}

uint64_t cache_capacity(const struct cache_policy *policy)
{
	return (uint64_t)MAX(room_of(policy) + amount(policy->usage.stored), (int64_t)0);
}

uint64_t cache_headroom(const struct cache_policy *policy)
{
	return MIN(cache_capacity(policy) / 16, CACHE_HEADROOM_MAX);
}

static uint64_t above_keep_free(const struct cache_policy *policy)
{
	return policy->usage.available - MIN(policy->usage.available, policy->keep_free);
}

static void update_withheld(struct cache *cache)
{
	struct cache_policy *policy = &cache->policy;
	const uint64_t room = above_keep_free(policy);

	cache->taken = disk_reserve_limit_taken(policy->reserve, room, cache->taken);
	if (room >= policy->reserve)
		cache->has_started_over = false;
	policy->withheld = (cache->is_keeper ? cache->taken : 0) + cache->leaves;
}

void cache_measured(struct cache *cache, const struct cache_usage *usage)
{
	const uint64_t before = cache->policy.usage.stored;

	if (usage->stored < before)
		cache->taken -= MIN(cache->taken, before - usage->stored);
	else if (cache->is_keeper)
		cache->taken += usage->stored - before;
	cache->policy.usage = *usage;
	update_withheld(cache);
}

void cache_set_keeper(struct cache *cache, bool is_keeper)
{
	cache->is_keeper = is_keeper;
	update_withheld(cache);
}

void cache_set_taken(struct cache *cache, uint64_t taken, bool has_started_over)
{
	cache->taken = taken;
	cache->has_started_over = has_started_over;
	update_withheld(cache);
}

void cache_start_over(struct cache *cache)
{
	if (!cache->has_started_over)
		cache_set_taken(cache, 0, true);
}

void cache_set_leaves(struct cache *cache, uint64_t leaves)
{
	cache->leaves = leaves;
	update_withheld(cache);
}

void cache_configure(struct cache *cache, const struct cache_policy *policy, uint64_t now)
{
	/* The first measurement with a reserve shows no growth. */
	const struct cache_usage before =
		cache->policy.reserve ? cache->policy.usage : policy->usage;

	cache->policy = *policy;
	cache->policy.usage = before;
	cache_measured(cache, &policy->usage);
	cache->is_stale = false;
	if (cache->refused_usec <= now)
		cache->refused_usec = 0;
	if (cache_room(&cache->policy) > cache_headroom(&cache->policy) / 2)
		cache->overflowed = false;
}

void cache_stored(struct cache *cache, uint32_t bytes)
{
	struct cache_usage usage = cache->policy.usage;

	usage.stored += bytes;
	usage.available -= MIN(usage.available, (uint64_t)bytes);
	cache_measured(cache, &usage);
}

void cache_refused(struct cache *cache, uint64_t now)
{
	cache->refused_usec = now + CACHE_RETRY_USEC;
}

bool cache_disk_is_low(const struct cache *cache)
{
	return trusted_disk_room(cache) < CACHE_BLOCK_BYTES;
}

bool cache_is_at_keep_free(const struct cache *cache)
{
	return requested_room(cache) < CACHE_BLOCK_BYTES;
}

bool cache_has_room_for_small_files(const struct cache *cache)
{
	return small_file_room(cache) >= CACHE_BLOCK_BYTES;
}

bool cache_keeper_has_stopped(const struct cache *cache)
{
	return cache->is_keeper && !cache->policy.backlog && cache_disk_is_low(cache);
}

uint64_t cache_keeper_room(const struct cache *cache)
{
	return disk_reserve_capacity(cache->policy.reserve, above_keep_free(&cache->policy),
				     cache->taken);
}

uint64_t cache_room_for(const struct cache *cache, uint64_t bytes)
{
	return disk_reserve_room_for(cache->policy.reserve, cache->taken, (uint64_t)amount(bytes));
}

uint64_t cache_shortfall(const struct cache *cache, uint64_t bytes)
{
	const struct cache_policy *policy = &cache->policy;
	const int64_t needed = amount(cache_room_for(cache, bytes)) + amount(cache->leaves);
	const int64_t room = amount(policy->usage.available) - amount(policy->keep_free);

	if (cache->refused_usec && room >= needed) /* A quota hides the real limit. */
		return MAX(bytes, (uint64_t)1);
	return (uint64_t)MAX(needed - room, (int64_t)1);
}

/* ---- blocks ---- */

static bool fits(const struct cache *cache, enum fetch_use use, int64_t bytes, int64_t slack)
{
	if (use == FETCH_REQUIRED) /* I1 */
		return !cache->refused_usec;
	if (use == FETCH_TO_HOLD)
		return bytes <= requested_room(cache);
	if (use == FETCH_TO_KEEP || use == FETCH_TO_ANTICIPATE)
		return bytes <= trusted_disk_room(cache);
	if (use == FETCH_TO_KEEP_SMALL)
		return bytes <= small_file_room(cache);
	const int64_t disk =
		use == FETCH_TO_CACHE ? requested_room(cache) : trusted_disk_room(cache);

	return bytes <= disk - GAP_BYTES && bytes <= size_room(&cache->policy) + slack;
}

enum fetch_verdict cache_admit(const struct cache *cache, enum fetch_use use, uint32_t bytes,
			       uint64_t in_flight)
{
	if (fits(cache, use, amount(in_flight) + bytes, 0))
		return FETCH_NOW;
	if (use == FETCH_TO_KEEP || use == FETCH_TO_KEEP_SMALL || use == FETCH_TO_HOLD)
		return FETCH_LATER;
	if (fits(cache, use, bytes, 0))
		return FETCH_LATER;
	if (use != FETCH_TO_CACHE)
		return FETCH_NO_SPACE;
	return !cache->fell_short || cache->is_stale || cache->policy.usage.freeing
		       ? FETCH_LATER
		       : FETCH_NO_SPACE;
}

static bool is_scan(const struct cache *cache, const struct cache_demand *demand)
{
	return demand->scanned > cache_capacity(&cache->policy);
}

bool cache_place(struct cache *cache, const struct cache_demand *demand, enum fetch_use use,
		 uint32_t bytes)
{
	const bool scans = use == FETCH_TO_READ && is_scan(cache, demand);
	int64_t slack = 0;

	if (use == FETCH_TO_READ && demand->can_evict && !cache->fell_short && !cache->is_slow)
		slack = MAX(amount(cache->policy.size) / 20, (int64_t)CACHE_SLACK_MIN); /* I3 */
	if (fits(cache, use, bytes, scans ? -amount(cache_headroom(&cache->policy)) : slack))
		return true;
	cache->overflowed |= !scans;
	return false;
}

/* ---- rounds ---- */

/* Return the free space by which a round is planned (I7). */
static int64_t room_for_demand(const struct cache *cache, const struct cache_demand *demand)
{
	if (demand->kept || demand->keeper_waits || cache->leaves)
		return trusted_disk_room(cache);
	if (demand->read || cache->overflowed)
		return trusted_disk_room(cache);
	return requested_room(cache);
}

uint64_t cache_excess(const struct cache *cache, const struct cache_demand *demand)
{
	const struct cache_policy *policy = &cache->policy;
	const int64_t freeing = amount(policy->usage.freeing);
	const int64_t size = size_room(policy) + freeing;
	const int64_t disk = room_for_demand(cache, demand) + freeing;
	const int64_t held = amount(demand->held) + amount(demand->kept);
	const int64_t headroom = amount(cache_headroom(policy));
	/* A request does not displace most of the cache before any of it has arrived. */
	const int64_t max_cached = amount(cache_capacity(policy)) / 2 + CACHE_BLOCK_BYTES;
	const int64_t read = is_scan(cache, demand) ? 0 : amount(demand->read);
	const int64_t wanted = MIN(read + amount(demand->fetched), max_cached);
	const int64_t left = MIN(size - wanted, disk - GAP_BYTES - wanted - held);
	const bool is_over = size < 0 || disk < CACHE_BLOCK_BYTES;
	const bool is_filling = wanted || held || cache->overflowed;

	if (policy->backlog)
		return 0;
	if (!is_over && !(is_filling && left < headroom / 2))
		return 0;
	return (uint64_t)(headroom - left);
}

uint64_t cache_deadline(const struct cache *cache, const struct cache_demand *demand)
{
	if (cache->is_stale || (cache->fell_short && !cache->changed)) /* I4 */
		return UINT64_MAX;
	return cache_excess(cache, demand) ? cache->next_usec : UINT64_MAX;
}

void cache_round_began(struct cache *cache, uint64_t now)
{
	cache->began_usec = now;
	cache->changed = false;
}

/* A round may walk the whole tree, so a rest follows it.  Rounds that find too little take at most
 * a tenth of the time. */
void cache_round_ended(struct cache *cache, bool fell_short, uint64_t now)
{
	const uint64_t took =
		MIN(now - cache->began_usec, 60 * SECOND_USEC); /* it may have been frozen */
	const uint64_t rest =
		fell_short ? MAX(MIN(20 * took + SECOND_USEC / 10, 2 * SECOND_USEC), 9 * took)
			   : MIN(4 * took, SECOND_USEC);

	cache->fell_short = fell_short;
	cache->overflowed &= fell_short;
	cache->is_slow = took > 2 * SECOND_USEC;
	cache->next_usec = MAX(now + rest, cache->refused_usec);
}

enum cache_streaming cache_streaming(const struct cache *cache)
{
	const int64_t block =
		MIN(amount(cache_headroom(&cache->policy)) / 2, (int64_t)CACHE_BLOCK_BYTES);

	if (cache_disk_is_low(cache))
		return CACHE_STREAMS_DISK;
	if (!cache->fell_short)
		return CACHE_STORES;
	if (trusted_disk_room(cache) - GAP_BYTES < block)
		return CACHE_STREAMS_DISK;
	return size_room(&cache->policy) < block ? CACHE_STREAMS_SIZE : CACHE_STORES;
}
