/* SPDX-License-Identifier: MIT */
/*
 * hostcolleagues.h - whether a member or invitee of a folder may be another person
 *
 * The daemon decides that from all of its folders (person/coverage.h), and the mount needs it for
 * new names.  A new roster record may admit a colleague, so it ends the verdict that there is none.
 */
#ifndef PEERFS_HOSTCOLLEAGUES_H
#define PEERFS_HOSTCOLLEAGUES_H

#include "folder/host.h"

enum colleagues {
	COLLEAGUES_UNKNOWN, /* for a moment after the folder has opened, or its roster has grown */
	COLLEAGUES_NONE,
	COLLEAGUES_FORMER, /* none, but the folder has sealed copies of personal files */
	COLLEAGUES_SOME
};

/* Notice new roster records.  Call it under the lock, after each step. */
void hostcolleagues_note_roster(struct host *h);

/* Note that the next verdict will be about the present roster.  Call it under the lock. */
void hostcolleagues_begin_review(struct host *h);

/* Set and get the verdict.  Any thread may do that, with or without the lock. */
void hostcolleagues_set(struct host *h, enum colleagues colleagues);
enum colleagues hostcolleagues_get(const struct host *h);

static inline bool hostcolleagues_may_read(enum colleagues colleagues)
{
	return colleagues == COLLEAGUES_SOME || colleagues == COLLEAGUES_UNKNOWN;
}

#endif
