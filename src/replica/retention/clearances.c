// SPDX-License-Identifier: MIT
/* clearances.c - see clearances.h */
#include "replica/retention/clearances.h"
#include <assert.h>
#include <string.h>

/* A restart keeps the versions without a clearance until the absent members return.  This limits
 * them to a small part of the room, while a folder whose history is small needs no notices. */
constexpr uint64_t ROOM_PARTS = 16;

enum clearance_verdict clearances_decide(const struct clearance_facts *f, struct clearance *ret)
{
	if (!f->absent_obey) /* It could change a version while it catches up. */
		return CLEARANCE_OLD_MEMBER;
	if (!f->all_answered) /* Nobody knows what that member has passed on. */
		return CLEARANCE_SILENT_MEMBER;
	if (!f->writer) /* The same holds for the author. */
		return CLEARANCE_AUTHOR_ABSENT;
	if (f->noticed <= f->exposed) /* A later bundle could arrive without a warning. */
		return CLEARANCE_UNNOTICED;
	if (f->acknowledged <= f->exposed) /* A present member may have a later version open. */
		return CLEARANCE_UNACKNOWLEDGED;
	*ret = (struct clearance){.log = f->log,
				  .writer = f->writer,
				  .after = f->exposed,
				  .until = MIN(f->noticed, f->acknowledged)};
	return CLEARANCE_GIVEN;
}

static bool includes(const struct clearance *outer, const struct clearance *inner)
{
	if (outer->log != inner->log || outer->writer != inner->writer)
		return false;
	return outer->after <= inner->after && inner->until <= outer->until;
}

bool clearances_include(const struct clearances *all, const struct clearance *clearance)
{
	for (uint32_t k = 0; k < all->count; k++)
		if (includes(&all->at[k], clearance))
			return true;
	return false;
}

/* Clearances that only overlap stay apart.  A version that begins in one and ends in the other may
 * have been sent in between. */
bool clearances_add(struct clearances *all, const struct clearance *clearance)
{
	uint32_t kept = 0;

	assert(clearance->after < clearance->until);
	if (clearances_include(all, clearance))
		return false;
	for (uint32_t k = 0; k < all->count; k++)
		if (!includes(clearance, &all->at[k]))
			all->at[kept++] = all->at[k];
	if (kept == CLEARANCES_MAX) {
		kept--;
		memmove(all->at, all->at + 1, kept * sizeof(*all->at));
	}
	all->at[kept] = *clearance;
	all->count = kept + 1;
	return true;
}

bool clearances_cover(const struct clearances *all, uint64_t writer, struct where first,
		      struct where last)
{
	assert(first.inc == last.inc && first.seq <= last.seq);
	if (!first.seq) /* The bundle is not known. */
		return false;
	return clearances_include(all,
				  &(struct clearance){first.inc, writer, first.seq - 1, last.seq});
}

bool clearances_are_due(uint64_t bytes, uint64_t room)
{
	return bytes > room / ROOM_PARTS;
}

void clearances_encode(struct wr *w, const struct clearances *all)
{
	for (const struct clearance *c = all->at; c < all->at + all->count; c++) {
		wr_u64(w, c->log);
		wr_u64(w, c->writer);
		wr_u64(w, c->after);
		wr_u64(w, c->until);
	}
}

void clearances_decode(struct bytes encoded, struct clearances *ret)
{
	struct rd r = rd_of(encoded);

	for (ret->count = 0; rd_left(&r) && ret->count < CLEARANCES_MAX; ret->count++) {
		struct clearance *c = &ret->at[ret->count];

		c->log = rd_u64(&r);
		c->writer = rd_u64(&r);
		c->after = rd_u64(&r);
		c->until = rd_u64(&r);
	}
	if (!rd_done(&r))
		ret->count = 0;
}
