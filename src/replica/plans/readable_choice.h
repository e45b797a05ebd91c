/* SPDX-License-Identifier: MIT */
/* readable_choice.h - the versions that "restore --unreadable" tries for a file, in order */
#ifndef PEERFS_READABLE_CHOICE_H
#define PEERFS_READABLE_CHOICE_H

#include "replica/plans/plan_context.h"
#include "replica/tree/query/past.h"

/*
 * List the earlier versions of a file.  The first one that can be fetched is to be restored.  The
 * list ends with the newest version that is complete on this device, if there is one.  After a
 * rename, a version may have had another path.  *ret must be empty.  Free it even after an error.
 */
enum err readable_choice_list(const struct plan_context *cx, struct inode_id file,
			      struct past_versions *ret) MUST_USE;

#endif
