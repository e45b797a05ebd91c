/* SPDX-License-Identifier: MIT */
/* cross.h - a file that gets a name in the other tree (trees.h) */
#ifndef CROSS_H
#define CROSS_H

#include "fuse/union/unionfs_impl.h"

#define CROSS_ENTRIES_MAX 256 /* in and below a directory, for which all requests wait; and */
#define CROSS_BYTES_MAX (4u << 20)
/*
 * An EV_RENAME, or the EV_LINK of a file without a name, of which route_step() has said ERR_XDEV:
 * *copy takes its place, also for those who have it open.  ERR_XDEV: it is or has a socket, or a
 * file that has more names, is not all here, or changes meanwhile; or it is too large a directory.
 * On error nothing is done, but that an empty directory under the new name may be gone.  From a
 * request's thread, without the lock.
 */
enum err cross_step(struct unionfs *u, const struct event *ev, struct inode_id *copy) MUST_USE;
void cross_paged(struct unionfs *u, struct inode_id inode); /* a page of it was written back */
void cross_synced(struct unionfs *u,
		  struct inode_id inode); /* a program synced this ignored file */

#define CROSS_NAME_TEXT 32
void cross_any_name(char ret[CROSS_NAME_TEXT]); /* that is free, for what is to have none */

#endif
