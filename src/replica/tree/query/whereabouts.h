/* SPDX-License-Identifier: MIT */
/* whereabouts.h - whether a file belongs to a path, now or before it was moved or removed */
#ifndef PEERFS_WHEREABOUTS_H
#define PEERFS_WHEREABOUTS_H

#include "replica/tree/view/view.h"

#define WHEREABOUTS_MAX 256

struct whereabouts_list {
	struct whereabouts_entry {
		struct inode_id inode;
		size_t len; /* of the beginning of the path that leads to it */
	} at[WHEREABOUTS_MAX];
	uint32_t count;
	bool has_overflowed;
};

struct whereabouts { /* private */
	struct view *view;
	struct bytes path;
	struct whereabouts_list moved; /* away from the path, or from a beginning of it */
};

/* Prepare questions about a path, which is relative to the root and is borrowed.  The tree must not
 * change while they are asked. */
void whereabouts_init(struct whereabouts *w, struct view *v, struct bytes path);

/*
 * Return true if a file is at or below the path, was removed from there, or has lately left it
 * because one of the path's names was renamed.  A conflict copy counts as its original, and the
 * reverse.  If in doubt, the result is true.
 */
bool whereabouts_include(const struct whereabouts *w, struct inode_id file);

#endif
