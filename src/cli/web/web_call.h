/* SPDX-License-Identifier: MIT */
/*
 * web_call.h - a call that the gate has received, and what a login may do
 *
 * A login has an id of WEB_CALL_LOGIN_LEN hexadecimal digits.  It was made either with the shared
 * password, or for one person.
 */
#ifndef PEERFS_WEB_CALL_H
#define PEERFS_WEB_CALL_H

#include "cli/web/web_access.h"

#define WEB_CALL_LOGIN_LEN 16
#define WEB_CALL_PASSWORD "0000000000000000" /* a login that ends only with the password */

struct web_call {
	const struct web_backend *backend; /* leads to the daemon */
	const struct web_access *access;
	const char *method, *credential;
	json_t *parameters;
	int fd; /* or -1 */
	bool has_password;
	struct hash key; /* of the password; without one, it is random */
	struct hash own_key; /* see web_state_own_key() */
	json_t **standing; /* unless it is NULL, this keeps the daemon's answer for the call */
	bool only_looks; /* no gateway makes the call, so it records no end of the password */
	char login[WEB_CALL_LOGIN_LEN + 1]; /* the one whose token is the credential, or "" */
};

/* Return true if a login was made for one person. */
bool web_call_is_personal(const char *login);

/* Return the key of a login's signatures and records. */
const struct hash *web_call_key(const struct web_call *call, const char *login);

/*
 * Decide whether a login is valid now.  The object roles then gets "reader" or "writer" for each of
 * the gateway's folders that it reaches.  The errors are as below.
 */
enum exits web_call_roles(const struct web_call *call, const char *login, json_t *roles);

/* Return the name of a login's person as a JSON string, which is empty for the password. */
json_t *web_call_person(const struct web_call *call, const char *login);

/*
 * Decide whether this device may give a path to anybody now, or take changes of it (G10).  Returns
 * EXIT_REFUSED if it may not, and EXIT_NO_DAEMON if that cannot be known now.
 */
enum exits web_call_may_serve(const struct web_call *call, const char *path, bool writes);

/*
 * Decide whether a login may read a path now, or write to it.  The gateway's options are left to
 * the caller.  Returns EXIT_NO_SUCH if the login has ended or lacks that right, and EXIT_NO_DAEMON
 * if that cannot be known now.
 */
enum exits web_call_may(const struct web_call *call, const char *login, const char *path,
			bool writes);

#endif
