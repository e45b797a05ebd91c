/* SPDX-License-Identifier: MIT */
/*
 * joined.h - directories that a rename has merged with another one
 *
 * The merge shows all directories of one name as one.  That is what users want if two of them have
 * created it.  It mixes unrelated files if somebody has given the name to an existing directory.
 */
#ifndef PEERFS_JOINED_H
#define PEERFS_JOINED_H

#include "replica/tree/row_types.h"

constexpr uint32_t JOINED_PARTS_MAX = 16; /* further parts of a directory are not examined */

struct joined_part { /* a renamed directory */
	struct inode_id dir;
	uint64_t renamer; /* the incarnation */
	struct spot from;
};
struct joined {
	uint32_t count;
	struct joined_part at[JOINED_PARTS_MAX];
};

/*
 * Find the parts of a shown directory whose renames have joined two directories with entries.
 * Returns false if there is none.  The result is the same on all members.  Any later record that
 * places a part, such as that of "resolve", takes it out of the result.
 */
bool joined_find(struct view *v, struct inode_id dir, struct joined *ret);

#endif
