/* SPDX-License-Identifier: MIT */
/*
 * namehistory.h - ask the history of the shared tree about a name
 *
 * Call these functions without the lock of the trees.
 */
#ifndef PEERFS_NAMEHISTORY_H
#define PEERFS_NAMEHISTORY_H

#include "fuse/ignore/trees.h"

/* Return true if a shared file has a path, or had it a moment ago, as during a save.
 * The path is as trees_path() writes it.  Only a removal after the wall time since_ms counts. */
bool namehistory_was_shared(struct trees *t, struct bytes path, int64_t since_ms);

/* Return true if a file on this device only has a path, or was the last file that had it.  A
 * personal file of which this device can open a sealed copy counts as such a file. */
bool namehistory_was_local(struct trees *t, struct bytes path);

/* Return true if the last file that had a name in a shared directory was empty in the end. */
bool namehistory_was_empty(struct trees *t, struct inode_id dir, const char *name);

#endif
