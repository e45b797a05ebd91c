/* SPDX-License-Identifier: MIT */
/*
 * backups.h - ignored files that stay so under a longer form of their name
 *
 * No rule matches the new name of such a file, so the file stores the name that it had, its
 * *origin*.  That counts only while the present name is a longer form of it.  The origin can thus
 * be stored before the rename, and need never be removed.
 */
#ifndef PEERFS_BACKUPS_H
#define PEERFS_BACKUPS_H

#include "fuse/ignore/trees.h"

#define BACKUPS_RULE "backups of ignored files"

/* Return true if an ignored file has this name as a backup.  The caller holds the lock. */
bool backups_is_kept(struct trees *t, struct inode_id file, struct bytes name);

/* Make an ignored file a backup, if a new name is a longer form of its name or of its origin.
 * Returns true in that case.  The caller does not hold the lock. */
bool backups_keep(struct trees *t, const struct shown *file, struct bytes new_name);

#endif
