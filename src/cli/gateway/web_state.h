/* SPDX-License-Identifier: MIT */
/*
 * web_state.h - the gateway's records, on disk
 *
 * Each is one file in DATA/web/KEY-ID/KIND, so several gateways can share them.  The key is that of
 * a password, which therefore starts without any records, or the device's own.  With a key of NULL,
 * the directory is DATA/web/KIND.  The caller checks a name that comes from a request.
 */
#ifndef WEB_STATE_H
#define WEB_STATE_H

#include "base/err.h"
#include "base/ids.h"
#include <jansson.h>

/* Get the key of the records that depend on no password.  It is created at its first use, and
 * changes when the computer is restored from a backup (G11).  Returns false if that fails. */
bool web_state_own_key(struct hash *ret);

/* Open the directory of a kind.  Returns -1 with errno set. */
int web_state_open(const struct hash *key, const char *kind, bool creates);

/* Return ERR_OK if a record exists, and ERR_NOENT if it does not. */
enum err web_state_find(const struct hash *key, const char *kind, const char *name);

/* Return the text of a record, to be freed, or NULL. */
char *web_state_get(const struct hash *key, const char *kind, const char *name);
json_t *web_state_get_json(const struct hash *key, const char *kind, const char *name);

/* Store a record durably. */
enum err web_state_put(const struct hash *key, const char *kind, const char *name,
		       const char *text);
enum err web_state_put_json(const struct hash *key, const char *kind, const char *name,
			    const json_t *record);

/* Store a record unless it exists.  Of several callers, all but one get ERR_EXIST. */
enum err web_state_add(const struct hash *key, const char *kind, const char *name,
		       const char *text);

/* Remove a record durably.  It is no error if there is none. */
enum err web_state_remove(const struct hash *key, const char *kind, const char *name);

#endif
