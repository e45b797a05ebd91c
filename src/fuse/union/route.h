/* SPDX-License-Identifier: MIT */
/* route.h - an operation on names, carried out in the tree that it belongs to (trees.h) */
#ifndef ROUTE_H
#define ROUTE_H

#include "fuse/union/unionfs_impl.h"

/*
 * host_step() of EV_MAKE, EV_LINK, EV_UNLINK, EV_RMDIR or EV_RENAME, in directories as the kernel
 * has them.  ERR_XDEV: an entry would have to go to the other tree, and nothing was done.  From a
 * request's thread, without the lock.
 */
enum err route_step(struct unionfs *u, struct event *ev) MUST_USE;

/* The same for an EV_UNLINK or EV_RMDIR. */
enum err route_remove_name(struct unionfs *u, const struct event *asked) MUST_USE;

/* Return true if a directory is shared, and no ignored entry or whiteout hides a name in it. */
bool route_is_only_shared(struct unionfs *u, struct inode_id dir);

/* Return true if the calling thread has given up a name a moment ago, as it does in a save. */
bool route_is_made_again(struct unionfs *u, struct inode_id dir, struct bytes name);

/* Return true if a name is that of an editor's swap or backup file, and its subject is ignored, or
 * would be if it were made now. */
bool route_is_editor_file_of_ignored(struct unionfs *u, struct inode_id dir, struct bytes name);

/* Return true if rsync could receive such a subject under this name. */
bool route_is_rsync_name_of_ignored(struct unionfs *u, struct inode_id dir, struct bytes name);

/* Return true if a file waits for a rule file (undecided.h).  The caller holds the lock. */
bool route_is_undecided(struct unionfs *u, struct inode_id inode);
/* Set or remove that mark of an ignored file.  A failure leaves the file on this device. */
void route_set_undecided(struct unionfs *u, struct inode_id inode, bool is_undecided);
/* Set it if need be, after cross_step() has made a copy for an EV_LINK. */
void route_note_linked(struct unionfs *u, const struct event *ev, struct inode_id copy);

/* Note that the private tree has a directory at this place of the shared tree. */
void route_watch(struct unionfs *u, struct inode_id dir, struct bytes name);
/* If twins are in local build output, watch for any entry that another device makes there. */
void route_watch_build(struct unionfs *u, const struct twins *in);
/* Return true if a name is a .trashinfo for another device's entry.  Also watch for such an entry.
 */
bool route_check_trashinfo(struct unionfs *u, struct inode_id dir, struct bytes name);
/* Set u->may_be_misplaced if a change of the shared tree concerns such a place. */
void route_changed(struct unionfs *u, const struct change *c);

/* Until route_end(), twins are neither made nor removed by others. */
void route_begin(struct unionfs *u);
/* dir, or its twin in the tree asked for, which is made if need be.  The errors of EV_MAKE. */
enum err route_dir(struct unionfs *u, struct inode_id dir, bool private,
		   struct inode_id *ret) MUST_USE;
/* Name in dir has changed, or has not: twins that hold nothing any more go. */
void route_end(struct unionfs *u, struct inode_id dir, struct bytes name);

#endif
