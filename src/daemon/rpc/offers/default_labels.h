/* SPDX-License-Identifier: MIT */
/*
 * default_labels.h - record in the rosters which computers are other people's (R28)
 *
 * The user's answers end with the computer that has them.  A label stays in its folder.
 */
#ifndef PEERFS_DEFAULT_LABELS_H
#define PEERFS_DEFAULT_LABELS_H

#include "daemon/rpc/person_view.h"

/* Label each member for which colleagues_needs_label() is true.  After a failure, the next review
 * tries again. */
void default_labels_review(struct daemon *d, const struct person_view *view);

/* Label the devices that will use an invitation, whichever admin admits them.  After a failure,
 * a review labels those that this computer admits. */
void default_labels_mark_invitation(struct daemon *d, const struct folder_id *folder,
				    const struct hash *token);

#endif
