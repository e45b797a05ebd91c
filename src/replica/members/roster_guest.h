/* SPDX-License-Identifier: MIT */
/*
 * roster_guest.h - who may accept a mass deletion in a guest's folder
 *
 * The exchange passes an accepted deletion on to the original, so the guest must not be the one who
 * accepts it.  The inviting computer, which has founded his folder, marks the roster with a note.
 * From then on, only it and the admins decide, and those are the members' computers.
 */
#ifndef PEERFS_ROSTER_GUEST_H
#define PEERFS_ROSTER_GUEST_H

#include "replica/members/roster.h"

/* Return the id of the PEOPLE_TEAM record that is the mark. */
struct hash roster_guest_mark(void);

/* Return true if the founder has written the mark. */
bool roster_guest_is_marked(const struct roster *r);

/* Return true if a device may accept a mass deletion by an author. */
bool roster_guest_may_accept(const struct roster *r, const struct device_id *by,
			     const struct device_id *author);

#endif
