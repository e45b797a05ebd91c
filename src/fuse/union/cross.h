/* SPDX-License-Identifier: MIT */
/* cross.h - a file that gets a name in the other tree (trees.h) */
#ifndef CROSS_H
#define CROSS_H

#include "fuse/union/unionfs_impl.h"

/*
 * An EV_RENAME or EV_LINK of which route_step() has said ERR_XDEV.  *copy takes the place of the
 * original, also for those who have it open, unless that keeps a name after a link.  ERR_XDEV: it
 * is or has a socket, or a file that has more names, is not all here, or changes meanwhile. On
 * error nothing is done, but that an empty directory under the new name may be gone.  From a
 * request's thread, without the lock.
 */
enum err cross_step(struct unionfs *u, const struct event *ev, struct inode_id *copy) MUST_USE;

/* Move entries other than directories from one tree to the other, under the same names.  Each gets
 * its result.  The caller holds no lock, and no request of its own concerns them. */
void cross_files_in_place(struct unionfs *u, const struct shown *entries, uint32_t count,
			  enum err *results);
/* The same for a directory: an ignored one before its entries, and a shared one after them. */
enum err cross_dir_in_place(struct unionfs *u, const struct shown *dir,
			    struct inode_id *copy) MUST_USE;

/* Report that an inode, or with NULL anything, has changed, so that a copy of it is out of date. */
void cross_changed(struct unionfs *u, const struct inode_id *inode);
void cross_synced(struct unionfs *u,
		  struct inode_id inode); /* a program synced this ignored file */

#define CROSS_NAME_TEXT 32
void cross_any_name(char ret[CROSS_NAME_TEXT]); /* that is free, for what is to have none */

#endif
