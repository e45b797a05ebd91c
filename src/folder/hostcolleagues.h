/* SPDX-License-Identifier: MIT */
/*
 * hostcolleagues.h - whether a member or invitee of a folder is known to be another person
 *
 * The daemon decides that from all of its folders (person/colleagues.h), and the mount needs it for
 * new names.  Any thread may call these functions, with or without the lock.
 */
#ifndef PEERFS_HOSTCOLLEAGUES_H
#define PEERFS_HOSTCOLLEAGUES_H

#include "folder/host.h"

enum colleagues {
	COLLEAGUES_UNKNOWN, /* for a moment after the folder has opened */
	COLLEAGUES_NONE,
	COLLEAGUES_SOME
};

void hostcolleagues_set(struct host *h, bool has_colleagues);
enum colleagues hostcolleagues_get(const struct host *h);

#endif
