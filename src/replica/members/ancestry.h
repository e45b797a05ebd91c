/* SPDX-License-Identifier: MIT */
/*
 * ancestry.h - facts about roster records that depend only on their ancestors
 *
 * Devices may trust different owner keys, and then disagree about roles.  They still agree on every
 * fact here, so these facts decide which records they all accept.
 *
 * A decision is a FOUND, ADD, ROLE, REMOVE or RETIRE record.  A list is an OWNER or RECOVER record.
 * Records and devices are numbers, which members/roster gives in their order of arrival.
 */
#ifndef PEERFS_ANCESTRY_H
#define PEERFS_ANCESTRY_H

#include "codec/owner_record.h"

#define ANCESTRY_NONE UINT32_MAX
#define ANCESTRY_LANDMARKS 64 /* the bits of a mask */

struct ancestry_record {
	/* The caller of ancestry_add() sets these. */
	uint32_t parents[MEMBER_PARENTS_MAX], parents_count;
	uint32_t author, subject; /* the subject of a list is the owner key */
	uint8_t kind; /* ancestry_add() sets 0 for a list or pin that can have no effect */
	enum role role; /* that a decision gives or leaves */
	bool admits_sheet;
	uint32_t under; /* of a list or pin: the OWNER record that it names, or ANCESTRY_NONE */
	struct bytes members; /* of a list; borrowed */
	bool is_appointed; /* of an OWNER record: the previous key has signed it */
	bool is_sound; /* of a first OWNER record: its ancestors permit it */

	uint32_t earlier; /* the previous decision about this subject, or the previous list */
	uint32_t covers; /* all records with lower numbers are ancestors */
	bool follows_owner; /* an ancestor is a sound OWNER record */
	bool by_possible_admin; /* ancestry_highest_role() of its author is ROLE_ADMIN */

	/* These belong to ancestry_precedes().  A landmark is in both of its own masks. */
	bool is_marked;
	uint64_t landmarks_before, landmarks_after;
};

struct ancestry_device {
	struct device_id id;
	uint32_t last_decision; /* of those that some owner key could allow */
};

struct ancestry {
	struct ancestry_record *at;
	struct ancestry_device *devices;
	uint32_t count, devices_count;
	uint32_t last_list;
	uint32_t *landmarks_made; /* on the heap, because queries change it */
};
#define ANCESTRY_EMPTY ((struct ancestry){.last_list = ANCESTRY_NONE})

void ancestry_fini(struct ancestry *a);

/* Set the capacity, in records and devices.  Nothing else here allocates. */
bool ancestry_reserve(struct ancestry *a, uint32_t records, uint32_t devices) MUST_USE;
void ancestry_add_device(struct ancestry *a, const struct device_id *id);

/* Append a record.  follows_all means that all other records are its ancestors. */
void ancestry_add(struct ancestry *a, const struct ancestry_record *record, bool follows_all);

bool ancestry_is_decision(uint8_t kind);
bool ancestry_precedes(const struct ancestry *a, uint32_t earlier, uint32_t later);
bool ancestry_is_concurrent(const struct ancestry *a, uint32_t one, uint32_t other);

/* Return true if a record with these parents would descend from a sound OWNER record. */
bool ancestry_follows_owner(const struct ancestry *a, const uint32_t *parents, uint32_t count);

/*
 * Return the highest role that a device has had under any owner key, according to these records and
 * their ancestors.  Removals are ignored.  ROLE_NONE means that no admin has ever admitted it.
 */
enum role ancestry_highest_role(const struct ancestry *a, const uint32_t *records, uint32_t count,
				uint32_t device);

/* Return the role that a list gives a device.  It is never higher than the device has had. */
enum role ancestry_listed_role(const struct ancestry *a, uint32_t list, uint32_t device);

#endif
