/* SPDX-License-Identifier: MIT */
/* readable_choice.h - the versions that "restore --unreadable" tries for a file, in order */
#ifndef PEERFS_READABLE_CHOICE_H
#define PEERFS_READABLE_CHOICE_H

#include "replica/plans/version_choice.h"

/*
 * List the earlier versions of a file.  The first one that can be fetched is to be restored.  The
 * list includes the newest version that is complete on this device, if there is one.  After a
 * rename, a version may have had another path.  *ret must be empty.  Free it even after an error.
 */
enum err readable_choice_list(const struct plan_context *cx, struct inode_id file,
			      struct past_versions *ret) MUST_USE;

/* Return the fragment that the user may prefer to the entry of such a list that was restored. */
struct passed_over readable_choice_passed_over(struct node *n, const struct past_versions *list,
					       uint32_t restored);

#endif
