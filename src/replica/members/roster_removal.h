/* SPDX-License-Identifier: MIT */
/* roster_removal.h - who has removed this device; roster.h has the module's other functions */
#ifndef PEERFS_ROSTER_REMOVAL_H
#define PEERFS_ROSTER_REMOVAL_H

#include "replica/members/roster.h"

struct removal_origin {
	char author[MEMBER_NAME_MAX + 1]; /* empty if this device was not removed by another */
	/*
	 * A member that obeys the removal, although its author is no longer an admin in this
	 * device's roster.  It is empty if the removal is valid here too.
	 */
	char refused_by[MEMBER_NAME_MAX + 1];
};

/* Tell who has removed this device, according to the roster or else to an untrusted notice. */
struct removal_origin roster_removal_origin(const struct roster *r, struct bytes notice);

#endif
