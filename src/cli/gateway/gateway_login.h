/* SPDX-License-Identifier: MIT */
/*
 * gateway_login.h - the logins of single phones
 *
 * A login's code and token are its id and a keyed hash of it, so its record has no secret:
 *
 *	name		whose it is, for messages
 *	created_ms
 *	role		the highest that it gives
 *	until_ms	its own last day, if it has one
 *	folders		the set of the ids of its folders, if it is limited to some
 *	devices		of a member: for the id of each device, the set of folders where it was hers
 *	person, is_device, owns_unlabelled	as in struct gateway_holder
 *	watched		a set of devices, as in struct gateway_member
 *	baseline	see gateway_facts.h
 *	revoked		the name of a device whose revocation has ended it, or of a guest (G9)
 *	guest_of	the name of that guest's original folder
 *
 * A set is an object whose values are true.  key is that of web_state_own_key().
 */
#ifndef PEERFS_GATEWAY_LOGIN_H
#define PEERFS_GATEWAY_LOGIN_H

#include "base/err.h"
#include "base/ids.h"
#include <jansson.h>

#define GATEWAY_LOGIN_ID_LEN 16 /* hexadecimal digits, of which the first is not 0 */
#define GATEWAY_LOGIN_SHORT_ID_LEN 8 /* in messages */
#define GATEWAY_LOGIN_TOKEN_LEN 80
#define GATEWAY_LOGIN_CODE_LEN 48 /* so that the QR code stays small */
#define GATEWAY_LOGIN_CODE_MINUTES 10

struct gateway_login_secret {
	char text[GATEWAY_LOGIN_TOKEN_LEN + 1];
};

/* Give a record an "id" and its time, store it, and return its code. */
enum err gateway_login_create(const struct hash *key, json_t *login,
			      struct gateway_login_secret *ret_code) MUST_USE;

/*
 * Exchange a code for the token.  Only the first browser succeeds.  It may repeat the request if it
 * has named itself with a secret, because its answer can get lost.  Returns ERR_NOENT if the code
 * is wrong, used or too old.
 */
enum err gateway_login_redeem(const struct hash *key, const char *code, const char *browser,
			      struct gateway_login_secret *ret_token) MUST_USE;

/* Return true if a text is the token of a login, which may have ended. */
bool gateway_login_is_token(const struct hash *key, const char *text);

/* Return the record of a login, or NULL. */
json_t *gateway_login_load(const struct hash *key, const char *id);

/* Return an array of all records, the oldest first.  Each also says whether it was "used". */
json_t *gateway_login_list(const struct hash *key);

enum err gateway_login_end(const struct hash *key, const char *id);

enum gateway_login_state {
	LOGIN_VALID,
	LOGIN_UNKNOWN, /* The daemon or one of its folders is not running. */
	LOGIN_SUSPENDED, /* Its person's last day has passed, but an admin can give her more time.
			  */
	LOGIN_NOT_SERVED, /* This device has lost its folders (G10). */
	/* These are final. */
	LOGIN_NEVER_USED,
	LOGIN_EXPIRED,
	LOGIN_NO_MEMBER,
	LOGIN_REVOKED,
};

/*
 * Decide what a login may do now.  standing is as in gateway_facts.h, or NULL.  The object roles
 * gets "reader" or "writer" for the name of each of its folders, if it is valid.  A revocation is
 * noted in the record, and also on disk if the record has an id.
 */
enum gateway_login_state gateway_login_judge(const struct hash *key, json_t *login,
					     const json_t *standing, json_t *roles);

#endif
