/* SPDX-License-Identifier: MIT */
/* roster_warning.h - the changes of members about which an admin should decide */
#ifndef PEERFS_ROSTER_WARNING_H
#define PEERFS_ROSTER_WARNING_H

#include "replica/members/roster.h"

enum warning_kind {
	WARNING_VOID, /* a grant is void, and has no effect */
	WARNING_VOID_IN_FORCE, /* a grant is void, but an older release has accepted it */
	WARNING_SKIPPED, /* a grant is sound, but a concurrent record has cancelled it */
	WARNING_REMOVED, /* an admin that was being revoked has removed or demoted the device */
	WARNING_KEY_REMOVED, /* another admin has removed or demoted a recovery key */
	WARNING_KINDS
};

struct roster_warning {
	enum warning_kind kind;
	struct hash record;
	struct device_id device, author; /* of that record */
	enum role role; /* that an approval gives the device */
	enum role present; /* its role now */
	bool is_recovery_key;
	char name[MEMBER_NAME_MAX + 1], author_name[MEMBER_NAME_MAX + 1];
};

/*
 * Get the next warning.  *cursor starts at 0.  A device has at most one, and it ends when an admin
 * gives that device a role, or removes it.
 */
bool roster_warning_next(struct roster *r, uint32_t *cursor, struct roster_warning *ret);

/* Get the warning about a device, if there is one. */
bool roster_warning_find(struct roster *r, const struct device_id *device,
			 struct roster_warning *ret);

/*
 * Describe the next device whose admissions were all skipped, as a former member.  It is not among
 * those of roster_at(), but its changes may have been accepted.  *cursor starts at 0.
 */
bool roster_warning_next_skipped(const struct roster *r, uint32_t *cursor,
				 struct roster_member *ret);

/* Return true if a device is not a member, and a revocation would still change something. */
bool roster_warning_is_revocable(struct roster *r, const struct device_id *device);

/* Get the next member that an admin has admitted or promoted, except this device.  *cursor starts
 * at 0. */
const struct roster_member *
roster_warning_next_granted(struct roster *r, const struct device_id *admin, uint32_t *cursor);

#endif
