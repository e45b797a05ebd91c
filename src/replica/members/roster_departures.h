/* SPDX-License-Identifier: MIT */
/* roster_departures.h - who has admitted, removed and approved whom */
#ifndef PEERFS_ROSTER_DEPARTURES_H
#define PEERFS_ROSTER_DEPARTURES_H

#include "replica/members/roster.h"

/* Get the next revocation or retirement that a user has decided, and that no recovery has undone or
 * overruled.  Its subject may have joined again since.  *cursor starts at 0.  Returns NULL at the
 * end. */
const struct member_record *roster_departures_next(const struct roster *r, uint32_t *cursor,
						   struct hash *ret_hash);

/* Get the next record in which an admin dismisses the warning about another record, *ret_approved.
 * *cursor starts at 0.  Returns NULL at the end. */
const struct member_record *roster_departures_next_approval(const struct roster *r,
							    uint32_t *cursor,
							    struct hash *ret_approved);

/* Return the latest admission of a present or former member, or the founding record. */
const struct member_record *roster_departures_admission(const struct roster *r,
							const struct roster_member *m);

#endif
