/* SPDX-License-Identifier: MIT */
/* node_ctimes.h - a change from another device gets the ctime of its arrival */
#ifndef NODE_CTIMES_H
#define NODE_CTIMES_H

#include "replica/node.h"
#include "replica/tree/notes.h"

/* Note the arrival of a record.  This is the view's hook "applied". */
void node_ctimes_applied(void *tree_state, const struct record *r);

/* Note the inodes that a rebuilt tree will change.  *cursor starts zeroed.  Returns ERR_AGAIN until
 * all of them have been compared. */
enum err node_ctimes_compare(struct node *n, struct view *rebuilt,
			     struct inode_id *cursor) MUST_USE;

/* Give a directory an mtime and ctime on this device only, until it changes again. */
enum err node_ctimes_touch(struct node *n, struct inode_id dir, int64_t ns) MUST_USE;

/* Reduce the notes of an inode to the arrivals that stat(2) shows.  The others become 0. */
void node_ctimes_select(struct node *n, struct inode_id inode, struct notes_times *t);

/* Return the arrival that stat(2) does not show because the inode is in a git work tree, or 0. */
int64_t node_ctimes_hidden(struct node *n, struct inode_id inode);

#endif
