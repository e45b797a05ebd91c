/* SPDX-License-Identifier: MIT */
/* last_path.h - the path at which a file is, or was last */
#ifndef PEERFS_LAST_PATH_H
#define PEERFS_LAST_PATH_H

#include "folder/host.h"
#include "os/paths.h"

/* Get the path at which a file is, or was last.  Return false if that is not known.  Call it under
 * the folder lock, which it may yield. */
bool last_path_find(struct host *h, struct inode_id id, char ret[PATHS_ENTRY_MAX]);
/* Do the same for an open file in the store of ignored files, which retains no history. */
bool last_path_find_ignored(struct host *ignored, struct inode_id id, char ret[PATHS_ENTRY_MAX]);

#endif
