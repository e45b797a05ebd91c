// SPDX-License-Identifier: MIT
/* disk_order.c - see disk_order.h */
#include "replica/retention/disk_order.h"
#include <assert.h>

#define HELPFUL_PART 10 /* own history yields if it covers this fraction of a shortfall */

/* Return the smaller of two amounts.  0 means that there is none. */
static uint64_t least(uint64_t a, uint64_t b)
{
	return a && b ? MIN(a, b) : MAX(a, b);
}

void disk_order_add(struct disk_claim *sum, const struct disk_claim *folder)
{
	if (least(sum->lacks, folder->lacks) != sum->lacks) {
		sum->lacks = folder->lacks;
		sum->room = folder->room;
	}
	sum->for_all.any = least(sum->for_all.any, folder->for_all.any);
	sum->for_all.supplied = least(sum->for_all.supplied, folder->for_all.supplied);
	sum->held += folder->held;
	sum->goal = least(sum->goal, folder->goal);
	sum->cached += folder->cached;
}

/* Decide how far one need justifies yielding, if the holds that may serve it keep so many bytes. */
static enum disk_yield yield_for(struct disk_shortfall need, uint64_t held)
{
	assert(need.any == least(need.any, need.supplied));

	if (!need.any) /* I1 */
		return YIELD_NOTHING;
	if (need.any > held) /* The holds would be spent, and the files would still not fit. */
		return YIELD_NOTHING;
	/* The warning runs while the author sleeps.  A desktop that is off at night would otherwise
	 * restart it for ever. */
	if (!need.supplied || need.supplied > held)
		return YIELD_HOLDS_LATER;
	return YIELD_HOLDS;
}

/* Return true if history closes the gap that the holds leave. */
static bool tips_balance(uint64_t need, uint64_t history, uint64_t held)
{
	return need > held && need - held <= history;
}

/* Return true if dropping a folder's own history is a real gain. */
static bool history_helps(const struct disk_need *own, const struct disk_claim *disk)
{
	if (!disk->for_all.any) /* I1 */
		return false;
	if (own->history * HELPFUL_PART >= disk->for_all.any)
		return true;
	if (own->for_file.any && own->history >= own->for_file.any)
		return true;
	if (tips_balance(disk->for_all.any, own->history, disk->held))
		return true;
	return tips_balance(own->for_file.any, own->history, own->claim.held);
}

/* Return the free space that a folder's cache must leave, or 0. */
static uint64_t goal_of_cache(const struct disk_need *own, const struct disk_claim *others)
{
	if (!others->for_all.supplied) /* I1 */
		return 0;
	if (others->goal > own->available + own->evictable + others->cached)
		return 0; /* The caches would be spent, and the folder would still not fit. */
	return others->goal;
}

static bool caches_suffice(const struct disk_claim *disk, uint64_t available)
{
	if (disk->goal <= available) /* A hidden quota has stopped the keeper. */
		return false;
	return disk->goal - available <= disk->cached;
}

struct disk_order disk_order_decide(const struct disk_need *own, const struct disk_claim *others)
{
	struct disk_order order = {.free_goal = goal_of_cache(own, others)};
	struct disk_claim disk = *others;

	assert(own->claim.cached <= own->evictable);
	disk_order_add(&disk, &own->claim);
	if (others->lacks && others->lacks < own->claim.lacks)
		order.leaves = others->room;
	order.goes_first = others->for_all.any > 0 && own->claim.lacks < others->lacks;
	order.wanted = own->deficit;
	if (caches_suffice(&disk, own->available))
		return order;
	if (history_helps(own, &disk))
		order.wanted = MAX(order.wanted, disk.for_all.any);
	if (own->may_thin)
		order.thins =
			disk.for_all.supplied - MIN(disk.for_all.supplied, own->freeing); /* I1 */
	if (!own->claim.held) /* There is nothing to warn about. */
		return order;
	const enum disk_yield for_folder = yield_for(disk.for_all, disk.held);
	/* A folder that can never fit gets only its own holds. */
	const enum disk_yield for_file = yield_for(own->for_file, own->claim.held);

	order.yield = MAX(for_folder, for_file);
	return order;
}
