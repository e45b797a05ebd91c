/* SPDX-License-Identifier: MIT */
/*
 * departure.h - whether a former member has left with nothing unsent
 *
 * Such a retirement has one more mark in its vector (codec/member.h).  Older releases take it for
 * the tag of a bundle that they do not know, and so ignore it.
 */
#ifndef PEERFS_DEPARTURE_H
#define PEERFS_DEPARTURE_H

#include "replica/members/roster.h"

struct departure {
	int64_t ms; /* of the last retirement or revocation; INT64_MAX for a member */
	bool is_confirmed; /* the device had sent everything, and has not been revoked since */
};

struct departure departure_of(const struct roster *r, const struct device_id *device);
/* Mark the vector of a MEMBER_RETIRE record, which has its tags already.  Returns ERR_NOMEM. */
enum err departure_confirm(struct vector **vec) MUST_USE;

#endif
