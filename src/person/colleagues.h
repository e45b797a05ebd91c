/* SPDX-License-Identifier: MIT */
/*
 * colleagues.h - which members of a folder are known to be somebody else's (R18, R28)
 *
 * This only chooses questions and advice.  No access depends on it: see coverage.h.
 */
#ifndef PEERFS_COLLEAGUES_H
#define PEERFS_COLLEAGUES_H

#include "person/mine.h"

/* Return true if a current reader, writer or admin of a folder is known to be somebody else's. */
bool colleagues_are_in(const struct mine *m, const struct membership *folder);

/* Return true if a device counts as such a member in one of the folders. */
bool colleagues_include(const struct mine *m, const struct device_id *device);

/* Return true if a folder's labels show that a device is not the computer of the person who has
 * recovered this one (R28).  Unlike the functions above, this needs no answers. */
bool colleagues_is_labelled_foreign(const struct mine_facts *facts, const struct device_id *device);

/* Return true if this computer is to give a member a default label (R28). */
bool colleagues_needs_label(const struct mine *m, const struct membership *folder,
			    const struct membership_seat *seat);

#endif
