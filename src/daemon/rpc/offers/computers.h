/* SPDX-License-Identifier: MIT */
/* computers.h - what all folders of this device together say about another device */
#ifndef PEERFS_COMPUTERS_H
#define PEERFS_COMPUTERS_H

#include "daemon/folders.h"

/* If several apply, the last counts.  Offers need STANDING_MEMBER. */
enum standing {
	STANDING_UNKNOWN, /* to the open folders */
	STANDING_FORMER, /* it has shared a folder with this device */
	STANDING_MEMBER, /* it shares one */
	STANDING_REVOKED, /* in some folder, even if it is still a member of others */
};

struct computer {
	struct device_id device;
	enum standing standing;
	char name[MEMBER_NAME_MAX + 1];
	char folder[LOCAL_TEXT_MAX + 1]; /* the first that gives it this standing */
	enum role lowest_role, highest_role; /* in the shared folders */
};

/* This device itself and recovery keys have STANDING_UNKNOWN. */
struct computer computers_find(struct daemon *d, const struct device_id *device);

/* Stop counting the revocations of a device that are known now.  The admin of another person's
 * folder may have revoked a computer that its user still trusts. */
enum err computers_disregard_revocations(struct daemon *d, const struct device_id *device) MUST_USE;

/* Return true if this device is a member of an open folder with that ID. */
bool computers_has_joined(struct daemon *d, const struct folder_id *id);

#endif
