/* SPDX-License-Identifier: MIT */
/*
 * access_date.h - the rules for a member's access that ends on a date
 *
 * A date is the last millisecond of access, counted from 1970.  It changes no role, key or cutoff,
 * so it has no part in which changes are accepted.  It only decides with whom a device holds a
 * session.  Nothing is recorded when it passes, so a later date or a corrected clock undoes that.
 */
#ifndef PEERFS_ACCESS_DATE_H
#define PEERFS_ACCESS_DATE_H

#include "base/duration.h"
#include "codec/member.h"

#define ACCESS_DATE_NEVER 0
#define ACCESS_DATE_NOTICE_MS (7 * DAY_MS)

enum access_state {
	ACCESS_UNLIMITED,
	ACCESS_LIMITED, /* the date is more than ACCESS_DATE_NOTICE_MS ahead */
	ACCESS_ENDING,
	ACCESS_ENDED,
	ACCESS_STATES
};

enum access_refusal { ACCESS_DATE_OK, ACCESS_DATE_FOR_ADMIN, ACCESS_DATE_IN_PAST };

struct access_facts {
	enum role role;
	int64_t until_ms; /* or ACCESS_DATE_NEVER */
	int64_t now_ms; /* the folder's time on the device that decides */
};

/* Decide whether a device has access. */
enum access_state access_date_judge(struct access_facts facts);

/* Decide whether a device may be given this role and this date together. */
enum access_refusal access_date_check(struct access_facts facts);

/* Return the date that wins if two were set without knowledge of each other. */
int64_t access_date_later(int64_t a_ms, int64_t b_ms);

#endif
