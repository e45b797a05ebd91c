/* SPDX-License-Identifier: MIT */
/*
 * revival.h - whether a change that is held or quarantined would bring a removed file back
 *
 * A version or a name always does.  A removal does if it has not seen a version of the file, and no
 * discard record has (peerfs-merge(7), rule 3).  The file's last versions must then stay, because a
 * member can accept the change at any time.  Other held removals keep nothing.
 *
 * has_old_member says that a member skips discard records.  Failures are in v->bad.
 */
#ifndef PEERFS_REVIVAL_H
#define PEERFS_REVIVAL_H

#include "replica/tree/cells.h"

/* Return true if a held change would bring back a file that has no name. */
bool revival_is_possible(struct view *v, const struct inode_row *file, bool has_old_member);

/* Forget the held removals that would not.  Call this before the file's registers are deleted. */
void revival_prune(struct view *v, const struct inode_row *file, bool has_old_member);

/* Return true if a held change would bring back a file whose registers are deleted. */
bool revival_was_possible(struct view *v, struct inode_id file);

#endif
