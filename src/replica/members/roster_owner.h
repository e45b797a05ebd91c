/* SPDX-License-Identifier: MIT */
/* roster_owner.h - queries about the owner key, and the records that make and use it */
#ifndef PEERFS_ROSTER_OWNER_H
#define PEERFS_ROSTER_OWNER_H

#include "codec/owner_record.h"
#include "replica/members/roster.h"

struct owner_key {
	struct hash record;
	const struct roster_member *key, *author; /* NULL if this device does not list them */
};

/* Get the owner key that this device trusts.  Returns false if there is none. */
bool roster_owner_key(const struct roster *r, struct owner_key *ret);

/* Return true if a device is that key. */
bool roster_owner_is(const struct roster *r, const struct device_id *device);

/* Return the time at which this device began to trust it.  That is 0 if the key is no news here,
 * because this device has made it, or has joined later. */
int64_t roster_owner_since_ms(const struct roster *r);

/* Get the next member that trusts another owner key, and that key.  *cursor starts at 0. */
const struct roster_member *roster_owner_next_rival(const struct roster *r, uint32_t *cursor,
						    struct owner_key *ret);

/* Return true if the trusted owner key has replaced this one, directly or not. */
bool roster_owner_has_replaced(const struct roster *r, const struct owner_key *other);

/*
 * Return true if replacing an exposed folder key would be useless.  An admin that trusts another
 * owner key lists other members, and gives each new key to them too.  So the key changes only once
 * for each change of members, until that admin agrees or is removed.
 */
bool roster_owner_defers_new_key(const struct roster *r, uint32_t epoch);

/* Get the next recovery key that is an admin, or NULL.  *cursor starts at 0. */
const struct roster_member *roster_owner_next_recovery_key(const struct roster *r,
							   uint32_t *cursor);

/* Get the next OWNER record, trusted or not, from the last to arrive.  *cursor starts at 0. */
bool roster_owner_next_record(const struct roster *r, uint32_t *cursor, struct owner_key *ret);

/* Return true if heir is the last of the successors that a former owner key has appointed. */
bool roster_owner_has_heir(const struct roster *r, const struct device_id *former,
			   const struct device_id *heir);

/* Find the only OWNER record whose hash starts with these bytes. */
bool roster_owner_find(const struct roster *r, struct bytes prefix, struct hash *ret);

/*
 * Return true if a device would trust another owner key than this one if it joined.  A thief that
 * knows the device's ID can admit it in advance, and a joiner inherits from its first admission.
 */
bool roster_owner_would_mislead(const struct roster *r, const struct device_id *device);

/* Return the role with which a recovery can bring a former member back, or ROLE_NONE. */
enum role roster_owner_restorable_role(const struct roster *r, const struct device_id *device);

/* Return true if a recovery counts that is not among the ancestors of head, which may be NULL. */
bool roster_owner_has_recovered_since(const struct roster *r, const struct hash *head);

/* ---- writing ---- */

enum owner_action {
	OWNER_FIRST, /* make a recovery key the folder's first owner key */
	OWNER_SUCCEED, /* the same, in place of the owner key that has appointed it */
	OWNER_REPLACE, /* the same without an appointment; it counts only where it is trusted */
	OWNER_TRUST, /* trust an OWNER record on this device */
	OWNER_RECOVER, /* as the owner key, sign the list of members */
};

enum owner_obstacle {
	OBSTACLE_NONE,
	OBSTACLE_NOT_ADMIN,
	OBSTACLE_HAS_OWNER, /* of OWNER_FIRST */
	OBSTACLE_NO_OWNER, /* of OWNER_SUCCEED */
	OBSTACLE_COMPATIBLE,
	OBSTACLE_OLD_MEMBER,
	OBSTACLE_NOT_SENIOR,
	OWNER_OBSTACLES
};

/* Return why this device cannot make an owner key.  *ret_member is the old member, the
 * longest-serving admin, or NULL. */
enum owner_obstacle roster_owner_obstacle(const struct roster *r, enum owner_action action,
					  const struct roster_member **ret_member);

/* Return true if a new record could not name all heads as its parents. */
bool roster_owner_has_many_heads(const struct roster *r);

/*
 * Append the OWNER record for o->key, a recovery key that is an admin.  Only OWNER_SUCCEED reads
 * o->appointment.  Returns ERR_REFUSED if there is an obstacle, ERR_INVAL for another key,
 * ERR_FORGED for a wrong appointment, and the errors of roster_write().
 */
enum err roster_owner_write_key(struct roster *r, enum owner_action action,
				const struct owner_record *o, int64_t wall_ms,
				struct wr *w) MUST_USE;

/* Append a RECOVER record.  Returns ERR_REFUSED unless this device is the owner key. */
enum err roster_owner_write_recovery(struct roster *r, struct bytes members, int64_t wall_ms,
				     struct wr *w) MUST_USE;

/* Return true if the roster does not say yet which owner key this device trusts. */
bool roster_owner_is_unstated(const struct roster *r);

/* Append a PIN record for an OWNER record.  Returns ERR_NOENT if there is no such record, ERR_EXIST
 * if its key has a successor, and the errors of roster_write(). */
enum err roster_owner_write_pin(struct roster *r, const struct hash *record, int64_t wall_ms,
				struct wr *w) MUST_USE;

#endif
