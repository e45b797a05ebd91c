/* SPDX-License-Identifier: MIT */
/*
 * unionfs_tracked.h - share the local build output and .env files whose contents git has staged
 *
 * Call these functions from a request, without the folder lock.  A file that cannot be moved stays
 * on this device, and "status" names it.
 */
#ifndef UNIONFS_TRACKED_H
#define UNIONFS_TRACKED_H

#include "base/bytes.h"
#include "base/ids.h"

struct unionfs;

/* Note that a file has been renamed.  If it is an index or a .env now, move such files of its
 * repository to the shared tree. */
void unionfs_tracked_named(struct unionfs *u, struct inode_id dir, struct bytes name);

/* Do the same for a file that a program has written and closed. */
void unionfs_tracked_closed(struct unionfs *u, struct inode_id file);

#endif
