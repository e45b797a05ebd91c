/* SPDX-License-Identifier: MIT */
/*
 * owner_record.h - the bodies of the roster records MEMBER_OWNER, MEMBER_RECOVER and MEMBER_PIN
 *
 * Releases up to 0.5.0 store and relay these records without reading them.  An invalid body
 * therefore does not make its record malformed; the record just has no effect.
 */
#ifndef PEERFS_OWNER_RECORD_H
#define PEERFS_OWNER_RECORD_H

#include "codec/member.h"

#define OWNER_ENTRY_LEN (sizeof(struct device_id) + 1) /* a member in a list, and its role */

struct owner_record {
	/* The hash of an OWNER record: the one that this record follows, acts under or pins.  It is
	 * zeros in a folder's first OWNER record. */
	struct hash under;
	struct device_id key; /* OWNER */
	uint8_t appointment[SIG_LEN]; /* OWNER: from owner_record_appoint(), or zeros */
	struct bytes members; /* OWNER, RECOVER: entries in ascending order; borrowed */
};

/* Decode the body of a record of this kind.  Returns ERR_MALFORMED, also for any other kind. */
enum err owner_record_decode(uint8_t kind, struct bytes from, struct owner_record *ret) MUST_USE;
void owner_record_encode(struct wr *w, uint8_t kind, const struct owner_record *o);

/* Append an entry to a list of members.  Call owner_record_sort() after the last one. */
void owner_record_add_member(struct wr *members, const struct device_id *device, enum role role);
void owner_record_sort(struct wr *members);

/* Return the role that a list gives a device, or ROLE_NONE. */
enum role owner_record_role(struct bytes members, const struct device_id *device);

/*
 * Set o->appointment, with which the previous owner key appoints o->key.  It is valid only for
 * o->under, and only in a record by this author.
 */
void owner_record_appoint(struct owner_record *o, const struct device_id *author,
			  const struct sign_pair *previous);
bool owner_record_is_appointed(const struct owner_record *o, const struct device_id *author,
			       const struct device_id *previous);

#endif
