// SPDX-License-Identifier: MIT
/* disk_order.c - see disk_order.h */
#include "replica/retention/disk_order.h"
#include <assert.h>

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
}

/* Decide how far one need justifies yielding, if the holds that may serve it keep so many bytes. */
static enum disk_yield yield_for(struct disk_shortfall need, uint64_t held)
{
	assert(need.any == least(need.any, need.supplied));

	if (!need.any) /* I1 */
		return YIELD_NOTHING;
	if (need.any > held) /* The holds would be spent, and the files would still not fit. */
		return YIELD_OWN_HISTORY;
	/* The warning runs while the author sleeps.  A desktop that is off at night would otherwise
	 * restart it for ever. */
	if (!need.supplied || need.supplied > held)
		return YIELD_HOLDS_LATER;
	return YIELD_HOLDS;
}

struct disk_order disk_order_decide(const struct disk_need *own, const struct disk_claim *others)
{
	struct disk_claim disk = *others;

	disk_order_add(&disk, &own->claim);
	const enum disk_yield for_folder = yield_for(disk.for_all, disk.held);
	/* A folder that can never fit gets only its own holds. */
	const enum disk_yield for_file = yield_for(own->for_file, own->claim.held);
	struct disk_order order = {.yield = MAX(for_folder, for_file), .wanted = disk.for_all.any};

	if (!own->claim.held) /* There is nothing to warn about. */
		order.yield = MIN(order.yield, YIELD_OWN_HISTORY);
	if (others->lacks && others->lacks < own->claim.lacks)
		order.leaves = others->room;
	order.goes_first = others->for_all.any > 0 && own->claim.lacks < others->lacks;
	return order;
}
