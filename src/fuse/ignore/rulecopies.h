/* SPDX-License-Identifier: MIT */
/*
 * rulecopies.h - find the conflict copies of a rule file
 *
 * Only the shared tree has conflicts.  The caller holds the lock of its host.  The name of an entry
 * that is returned ends with a NUL.
 */
#ifndef PEERFS_RULECOPIES_H
#define PEERFS_RULECOPIES_H

#include "replica/tree/view/view.h"

/* Return true for the name of such a copy, even if its conflict has been resolved. */
bool rulecopies_is_name(struct bytes name);

/* Return false if no name in a directory can be that of a copy. */
bool rulecopies_may_exist(struct view *v, struct inode_id dir);

/* Step *entry, which starts zeroed, to the next copy in a directory.  Returns false at the end. */
bool rulecopies_next(struct view *v, struct inode_id dir, struct shown *entry);

/* Find the copy that has this id.  Returns false if there is none. */
bool rulecopies_find(struct view *v, struct inode_id id, struct shown *ret);

#endif
