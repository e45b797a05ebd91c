/* SPDX-License-Identifier: MIT */
/*
 * bases.h - choose the stored blocks against which a missing one is requested as a patch
 *
 * The bases are the blocks that a neighbouring version of the same file has at the same range.  The
 * receiver chooses them, because only it knows which versions it has: it may have missed many.
 * They are only a guess.  With a poor one, the sender answers with the whole block.
 */
#ifndef PEERFS_BASES_H
#define PEERFS_BASES_H

#include "replica/transfer/fetch.h"
#include "replica/tree/view/view.h"

constexpr uint32_t BASES_VERSIONS_MAX = 256; /* of one file, newest first, that are searched */

/* The blocks of a version are requested one after another, so the last search is remembered. */
struct bases { /* zeroed at first */
	struct inode_id file;
	struct manifest target; /* the version of the last block; its size is 0 if there is none */
	struct manifest source; /* the version that had bases for it; the same holds */
	uint32_t misses; /* blocks of the target in a row for which that version did not suffice */
};

/* List the bases of a block.  There are none if it has no stored neighbours, or after an error. */
void bases_find(struct bases *b, struct view *view, struct kv *kv, const struct missing *block,
		struct fetch_origin origin, struct patch_bases *ret);

#endif
