/* SPDX-License-Identifier: MIT */
/* web_password.h - the shared password, and the limits on guesses */
#ifndef WEB_PASSWORD_H
#define WEB_PASSWORD_H

#include "base/ids.h"
#include "config/exits.h"

#define WEB_PASSWORD_FILE "web-password" /* in the data directory */

/* In all of these, path is the file with the hash, or NULL for that of the device. */

/* Ask for a new password, or read it from a file unless that is NULL, and store its hash.  Errors
 * are reported. */
enum exits web_password_set(const char *file, const char *path);

/* Get the key that signs logins.  It changes whenever a password is set.  Returns false if there is
 * no valid password file. */
bool web_password_key(const char *path, struct hash *ret);

/* Call gateway_password_note_upgrade() if this device seems to have a password. */
void web_password_note_upgrade(void);

/* Check a guess.  Returns the HTTP status: 200 with the password's key, 403, or 429. */
unsigned web_password_check(const char *path, const char *guess, const char *client,
			    struct hash *ret);

/* Log an attempt to log in.  outcome starts with "succeeded" or "failed", for fail2ban. */
void web_password_log(const char *client, const char *outcome);

#endif
