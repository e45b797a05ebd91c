/* SPDX-License-Identifier: MIT */
/* unionfs_tracked.h - share the files that git has begun to track in a local build directory */
#ifndef UNIONFS_TRACKED_H
#define UNIONFS_TRACKED_H

#include "base/ids.h"

struct unionfs;

/* Move such files of one repository to the shared tree.  Call this without the folder lock, from
 * the request in which git has replaced its index.  A file that cannot be moved stays on this
 * device, and "status" names it. */
void unionfs_tracked_share(struct unionfs *u, struct inode_id git_dir);

#endif
