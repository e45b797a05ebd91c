/* SPDX-License-Identifier: MIT */
/*
 * team_handover.h - carry out the steps of person/team.h
 *
 * The caller holds no folder's lock.
 */
#ifndef PEERFS_TEAM_HANDOVER_H
#define PEERFS_TEAM_HANDOVER_H

#include "daemon/rpc/person_view.h"
#include "person/team.h"

/* Work out the next step of a folder. */
enum team_step team_handover_next_step(struct daemon *d, const struct team *team);

/* Return true if a member keeps a full copy of a folder. */
bool team_handover_is_keeper(struct daemon *d, const struct membership *folder,
			     const struct device_id *device);

/* Record that this device has created a folder like a model. */
enum exits team_handover_announce(struct daemon *d, const struct membership *folder,
				  const struct membership *model, struct folders_say *say);

/* Make the creator's offers, unless that has been done. */
enum exits team_handover_offer(struct daemon *d, const char *name, struct folders_say *say);

/* Give a new guest's folder its owner key without waiting for a review.  Failures are logged. */
void team_handover_begin_guest(struct daemon *d, const char *name);

/* Take the steps that are this device's, in all folders.  Failures are logged. */
void team_handover_review(struct daemon *d, const struct person_view *view);

#endif
