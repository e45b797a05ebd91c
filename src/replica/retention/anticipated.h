/* SPDX-License-Identifier: MIT */
/*
 * anticipated.h - the blocks that have arrived ahead of their version
 *
 * A keeper fetches the chunks of a large file while another device still writes it.  No manifest
 * refers to them yet, so a collection would drop them.  A block is in this set until a version
 * relies on it.  If none does in time, the block is abandoned, and a collection is due.
 *
 * The set is only in memory.  Without it, a block is fetched twice, or collected later.
 */
#ifndef PEERFS_ANTICIPATED_H
#define PEERFS_ANTICIPATED_H

#include "base/ids.h"
#include "base/map.h"

/* About as many chunks cross a line of 1 Gbit/s between two versions of an open file. */
constexpr size_t ANTICIPATED_MAX = 65536;

struct anticipated { /* a zeroed struct is empty */
	struct map *blocks; /* name -> the end of its wait; NULL while there are none */
	uint64_t due_usec; /* of the next anticipated_expire() */
	uint64_t abandoned; /* how often blocks were given up */
};

void anticipated_fini(struct anticipated *set);
bool anticipated_is_empty(const struct anticipated *set);

/* Add a block.  A full set ignores it.  Returns ERR_NOMEM. */
enum err anticipated_add(struct anticipated *set, const struct hash *block,
			 uint64_t until_usec) MUST_USE;
/* Note that a version relies on a block, which need not be in the set. */
void anticipated_remove(struct anticipated *set, const struct hash *block);
/* Advance *block to the next one in the set.  Start with zeros.  Return false after the last. */
bool anticipated_next(const struct anticipated *set, struct hash *block);

/* Return when anticipated_expire() has work, or UINT64_MAX. */
uint64_t anticipated_deadline(const struct anticipated *set);
/* Give up the blocks whose wait has ended. */
void anticipated_expire(struct anticipated *set, uint64_t now_usec);
/* Give up all blocks. */
void anticipated_abandon(struct anticipated *set);

#endif
