/* SPDX-License-Identifier: MIT */
/*
 * people_record.h - the body of a MEMBER_PEOPLE roster record, and the key of an invitation
 *
 * Releases up to 0.4.0 store and relay these records without reading them.  An invalid body
 * therefore does not make its record malformed; the record just has no effect.
 */
#ifndef PEERFS_PEOPLE_RECORD_H
#define PEERFS_PEOPLE_RECORD_H

#include "codec/member.h"

#define PEOPLE_SESSION_HASH_LEN 64

enum people_action {
	PEOPLE_INVITE = 1, /* the author has issued an invitation */
	PEOPLE_CANCEL = 2, /* an invitation admits no further device */
	PEOPLE_LABEL = 3, /* a device belongs to a person, or to nobody */
	PEOPLE_APPROVE = 4, /* an admin has dismissed a warning about a member */
	PEOPLE_SUPPORT = 5, /* it changes nothing, but follows the records that its author has */
	PEOPLE_UNTIL = 6, /* the access of a device, or of an invitation's users, has a date */
	PEOPLE_FOREIGN = 7, /* a device, or each user of an invitation, is another person's */
	PEOPLE_TEAM = 8, /* a folder was created like another, or its hand-over has advanced */
};

/* The first stage is recorded in the model, and names the new folder.  The others are recorded in
 * the new folder, and name the model. */
enum people_stage {
	PEOPLE_STAGE_CREATED,
	PEOPLE_STAGE_OFFERED, /* by its creator */
	PEOPLE_STAGE_TAKEN, /* over by an admin of the model, which has repeated the offers */
	PEOPLE_STAGE_DONE,
};

struct people_record {
	enum people_action action;
	struct hash id; /* INVITE, CANCEL: the secret's hash; UNTIL, FOREIGN: that, or a device */
	enum people_stage stage; /* TEAM, whose id is the other folder's */
	int64_t until_ms; /* UNTIL: the last moment of access, or 0 for no end */
	struct hash approved; /* APPROVE: the hash of the record that the warning is about */
	struct device_id device; /* LABEL */
	char person[MEMBER_NAME_MAX + 1]; /* INVITE, LABEL; it may be empty */
	/* INVITE: */
	struct device_id key; /* people_record_key(), or the device of an offer */
	enum role role;
	int64_t expires_ms;
	uint32_t uses; /* 1 to 65,536 */
	bool is_late; /* an older version issued it, at an unknown point before this record */
	bool is_offer; /* only the device with that key can use it */
};

/* Decode a body.  Returns ERR_MALFORMED if it is invalid or has an unknown action. */
enum err people_record_decode(struct bytes from, struct people_record *ret) MUST_USE;
void people_record_encode(struct wr *w, const struct people_record *p);

/* Return true if two labels name one person.  The case of ASCII letters does not matter. */
bool people_record_is_same_person(const char *a, const char *b);

/* Return the public key that is derived from an invitation's secret. */
struct device_id people_record_key(const uint8_t secret[KEY_LEN]);

/* Prove that a device has an invitation's secret.  The proof is valid only in one session. */
void people_record_sign(const uint8_t secret[KEY_LEN],
			const uint8_t session[PEOPLE_SESSION_HASH_LEN],
			const struct device_id *joiner, uint8_t ret[SIG_LEN]);
bool people_record_verify(const struct device_id *key,
			  const uint8_t session[PEOPLE_SESSION_HASH_LEN],
			  const struct device_id *joiner, const uint8_t signature[SIG_LEN]);

#endif
