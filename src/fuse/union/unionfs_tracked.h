/* SPDX-License-Identifier: MIT */
/*
 * unionfs_tracked.h - share the local build output, kept copies and .env files whose contents git
 * has staged, and unshare a .env that git stops tracking
 *
 * Call these functions from a request, without the folder lock.  A file that cannot be shared stays
 * on this device, and "status" names it.  A failure to unshare is logged.
 */
#ifndef UNIONFS_TRACKED_H
#define UNIONFS_TRACKED_H

#include "base/bytes.h"
#include "base/ids.h"
#include "base/wr.h"

struct unionfs;

/* Note that a name is about to be removed or replaced.  If it is an index, append its files to
 * *files, for unionfs_tracked_replaced().  They are also remembered until there is a new index. */
void unionfs_tracked_leaving(struct unionfs *u, struct inode_id dir, struct bytes name,
			     struct wr *files);

/* Move the .env files of such a list that the new index lacks to the ignored tree. */
void unionfs_tracked_replaced(struct unionfs *u, struct inode_id git_dir, struct bytes files);

/* Note that a file has been renamed.  If it is an index now, or an ignored file that git tracks,
 * move such files to the shared tree. */
void unionfs_tracked_named(struct unionfs *u, struct inode_id dir, struct bytes name);

/* Do the same for a file that a program has written and closed. */
void unionfs_tracked_closed(struct unionfs *u, struct inode_id file);

#endif
