/* SPDX-License-Identifier: MIT */
/* file_load.h - fetch the blocks of an open file, and wait for them */
#ifndef PEERFS_FILE_LOAD_H
#define PEERFS_FILE_LOAD_H

#include "folder/host.h"

/* Fetch the blocks of an open file that are not here, or only its manifest nodes.  Return
 * ERR_UNREACHABLE if no block arrives within the timeout.  Call it without the folder lock. */
enum err file_load(struct host *h, uint64_t file, bool nodes_only,
		   struct eventcount_limits limits) MUST_USE;

/* Fetch the manifest nodes of a file.  Return true if all of them are here afterwards. */
bool file_load_nodes(struct host *h, struct inode_id inode);

/* Do the same for one version of a file, which may be in the history. */
bool file_load_version_nodes(struct host *h, struct inode_id inode, struct dot version);

#endif
