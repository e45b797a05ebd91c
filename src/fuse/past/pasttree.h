/* SPDX-License-Identifier: MIT */
/*
 * pasttree.h - lookups and listings in the history
 *
 * These functions use the queries with which "peerfs restore --at" walks a directory, so a past
 * tree is what a restore of the whole folder would write.  They fail with ERR_NODATA if the history
 * no longer has the answer.  Call them without the folder lock, which they take for one name at a
 * time.
 */
#ifndef PASTTREE_H
#define PASTTREE_H

#include "folder/host.h"
#include "fuse/cache/lists.h"
#include "fuse/past/pastnodes.h"

/* A folder, and the nodes whose attributes need not be computed again. */
struct pasttree {
	struct host *host;
	struct pastnodes *nodes;
};

/* Get the root of the tree for a time, which has this name in .peerfs/at. */
enum err pasttree_root(const struct pasttree *t, struct bytes name, int64_t time_ms,
		       struct pastnode *ret) MUST_USE;

enum err pasttree_lookup(const struct pasttree *t, const struct pastnode *dir, struct bytes name,
			 struct pastnode *ret) MUST_USE;

/* List a directory.  The caller releases *ret with lists_unref(). */
enum err pasttree_list(const struct pasttree *t, const struct pastnode *dir,
		       struct list **ret) MUST_USE;

/* Add the names of .peerfs/at to a list: today, and the recent days whose end is in the history. */
enum err pasttree_list_days(const struct pasttree *t, struct list *list) MUST_USE;

#endif
