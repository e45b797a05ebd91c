/* SPDX-License-Identifier: MIT */
/* agreement.h - what the roster and the members' reports say about checkpoints */
#ifndef AGREEMENT_H
#define AGREEMENT_H

#include "replica/checkpoint/reports.h"
#include "replica/oplog/stable.h"

struct agreement { /* all borrowed */
	struct roster *roster;
	const struct reports *reports;
	const struct stable *stable;
	const struct device_id *self;
};

/* Step through the members that are devices, with *cursor 0 at first.  NULL ends the list. */
const struct roster_member *agreement_next(const struct agreement *a, uint32_t *cursor);
uint32_t agreement_members(const struct agreement *a);
bool agreement_is_self(const struct agreement *a, const struct roster_member *m);
/* Return true if the folder allows checkpoints, and all members support them. */
bool agreement_is_enabled(const struct agreement *a);
/* Return true if a member does not support checkpoints. */
bool agreement_has_old_member(const struct agreement *a);
/* Return true if a member reports that it has truncated its logs or loaded a checkpoint. */
bool agreement_has_floor(const struct agreement *a);
/* Return true if this device is the admin that makes checkpoints without being asked. */
bool agreement_leads(const struct agreement *a);
/* Return a number above that of every checkpoint which this device or an admin has named. */
uint64_t agreement_next_number(const struct agreement *a);
/* Return the lowest floor that a member has reported. */
uint64_t agreement_common_floor(const struct agreement *a);

/* Return true if a report says that its device has made, approved or adopted a checkpoint. */
bool agreement_vouches(const struct checkpoint_report *r, const struct checkpoint_id *id);
/* Return true if a member has done so, and knew no member then that this device does not know. */
bool agreement_has_approved(const struct agreement *a, const struct roster_member *m,
			    const struct checkpoint_id *id);
/* The same for having it as its base. */
bool agreement_has_adopted(const struct agreement *a, const struct roster_member *m,
			   const struct checkpoint_id *id);
typedef bool agreement_test(const struct agreement *a, const struct roster_member *m,
			    const struct checkpoint_id *id);
/* Return true if all other members pass one of the two tests above. */
bool agreement_all(const struct agreement *a, agreement_test *test, const struct checkpoint_id *id);
/* Return another member, with at least this role, that reports a mismatch; or NULL. */
const struct roster_member *agreement_objector(const struct agreement *a,
					       const struct checkpoint_id *id, enum role least);

struct agreement_choice {
	void *arg;
	bool (*is_usable)(void *arg, const struct checkpoint_id *id);
	struct checkpoint_id base; /* of this device */
	bool is_newcomer;
	bool follows_recovery; /* adopter_follows_recovery() */
	uint64_t lost; /* the number of a base that this device has given up, or 0 */
};
/* Return the newest usable checkpoint after the base that others have adopted, or number 0. */
struct checkpoint_id agreement_adopted(const struct agreement *a, const struct agreement_choice *c);
/* Return the newest usable proposal of an admin that has the same base, or number 0. */
struct checkpoint_id agreement_proposed(const struct agreement *a,
					const struct agreement_choice *c);

#endif
