/* SPDX-License-Identifier: MIT */
/*
 * hostcolleagues.h - whether a member or invitee of a folder may be another person
 *
 * The daemon decides that from all of its folders (person/coverage.h), and the mount needs it for
 * new names.  Any thread may call these functions, with or without the lock.
 */
#ifndef PEERFS_HOSTCOLLEAGUES_H
#define PEERFS_HOSTCOLLEAGUES_H

#include "folder/host.h"

enum colleagues {
	COLLEAGUES_UNKNOWN, /* for a moment after the folder has opened */
	COLLEAGUES_NONE,
	COLLEAGUES_FORMER, /* none, but the folder has sealed copies of personal files */
	COLLEAGUES_SOME
};

void hostcolleagues_set(struct host *h, enum colleagues colleagues);
enum colleagues hostcolleagues_get(const struct host *h);

static inline bool hostcolleagues_may_read(enum colleagues colleagues)
{
	return colleagues == COLLEAGUES_SOME || colleagues == COLLEAGUES_UNKNOWN;
}

#endif
