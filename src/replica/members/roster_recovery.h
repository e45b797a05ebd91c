/* SPDX-License-Identifier: MIT */
/*
 * roster_recovery.h - how well a folder survives the loss of an admin, and who may have its paper
 *
 * No device can revoke the owner key.  If a revoked device has made that key, its thief may have
 * the words.  The roster cannot show that, so the key is in doubt until an admin confirms that the
 * paper is in the right hands, or replaces the key.
 *
 * A maker that retires takes the words along too, unless its user has only replaced a computer.
 */
#ifndef PEERFS_ROSTER_RECOVERY_H
#define PEERFS_ROSTER_RECOVERY_H

#include "replica/members/roster_people.h"

enum recovery_cover {
	RECOVERY_NO_KEY,
	RECOVERY_REVOCABLE, /* any admin can cancel all keys, so a stolen one can too */
	RECOVERY_OWNER_KEY,
};

enum recovery_cover roster_recovery_cover(const struct roster *r);

/* Return true if a team depends on one computer to add and remove devices.  A team has three
 * members, of which two can read.  Recovery keys are not counted. */
bool roster_recovery_lacks_second_admin(const struct roster *r);

/* If several apply, the last counts. */
enum doubt_cause {
	DOUBT_NONE,
	DOUBT_IF_SELF_LEAVES, /* This device is the maker, or has taken its place. */
	DOUBT_RETIRED_FOR_SELF, /* It has named this device, which satisfies only the others. */
	DOUBT_RETIRED,
	DOUBT_REVOKED,
};

struct owner_doubt { /* from DOUBT_RETIRED_FOR_SELF on */
	const struct roster_member *key; /* the owner key that this device trusts */
	const struct roster_member *maker; /* it is no member */
	struct hash approval; /* a PEOPLE_APPROVE record with this hash ends the doubt */
};

/* Find the strongest doubt about the owner key.  A key can have several makers, so ask again after
 * an approval.  The result is valid until the roster changes. */
enum doubt_cause roster_recovery_find_doubt(struct roster *r, const struct people *p,
					    struct owner_doubt *ret);

/* Get the hash that a device approves before it leaves, to say that its user stays on another. */
void roster_recovery_name_heir(const struct device_id *leaver, const struct device_id *heir,
			       struct hash *ret);

#endif
