/* SPDX-License-Identifier: MIT */
/* roster_dates.h - the dates on which members' access ends, computed from a roster */
#ifndef PEERFS_ROSTER_DATES_H
#define PEERFS_ROSTER_DATES_H

#include "replica/members/roster.h"

struct roster_date {
	struct device_id device;
	enum role role;
	int64_t until_ms; /* never ACCESS_DATE_NEVER */
};

/* Append a struct roster_date for each member that has a date.  The caller checks list->bad. */
void roster_dates_list(struct roster *r, struct wr *list);

/* Do the same for former members, with the date that each had.  It limits nothing any more. */
void roster_dates_list_former(struct roster *r, struct wr *list);

#endif
