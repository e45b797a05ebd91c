/* SPDX-License-Identifier: MIT */
/* gitstack.h - keep git's stacks of reftables and commit graphs complete */
#ifndef GITSTACK_H
#define GITSTACK_H

#include "replica/tree/git/gitscan.h"

/* Restore the reftables that the lists in gitdir name, and set g->undecided_t.  gitdir may be that
 * of a linked worktree.  Return false if the reader has to load a list first. */
bool gitstack_merge_tables(struct gitscan *g, const struct gitscan_reader *reader,
			   struct inode_id gitdir);

/* Do the same for the commit graphs below the directory objects/info. */
bool gitstack_merge_graphs(struct gitscan *g, const struct gitscan_reader *reader,
			   struct inode_id info);

/* Return true if a repository has a conflict copy of a list of reftables. */
bool gitstack_is_undecided(struct view *v, struct inode_id repo);

#endif
