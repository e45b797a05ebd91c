/* SPDX-License-Identifier: MIT */
/*
 * gateway_link.h - the records of links for outsiders, and whether a link still has its entry
 *
 * A link's record has these keys:
 *
 *	id, url, path_hex, type, expires_ms
 *	folder_id, entry, arrived	the entry that had the path, as "file_info" describes it
 *	login				of its maker, unless the command has made it
 *	limit, umask			if it receives files
 *
 * That record is never rewritten, so nothing can bring back a link that was revoked.  Whatever
 * changes is in a further record with the same id.  key is as in web_state.h.
 *
 * No record says that a link is suspended.  That follows from the folder's history, so it does not
 * matter when the changes arrive, or whether somebody looks in the middle of a save.
 */
#ifndef PEERFS_GATEWAY_LINK_H
#define PEERFS_GATEWAY_LINK_H

#include "base/err.h"
#include "base/ids.h"
#include <jansson.h>

#define GATEWAY_LINK_ID_LEN 32
#define GATEWAY_LINK_KIND "links"
#define GATEWAY_LINK_RECEIVED "received" /* the kind of the further record that counts uploads */
#define GATEWAY_LINK_METHOD "file_trace"

enum gateway_link_state {
	GATEWAY_LINK_WORKS,
	GATEWAY_LINK_UNKNOWN, /* The daemon or the folder is not running. */
	GATEWAY_LINK_EXPIRED,
	/* In these states, it is suspended. */
	GATEWAY_LINK_ABSENT,
	GATEWAY_LINK_RETURNED,
	GATEWAY_LINK_OTHER,
};

/* Return the record of a link, or NULL.  One that has expired is still found for a while. */
json_t *gateway_link_load(const struct hash *key, const char *id);

bool gateway_link_is_expired(const json_t *link);

/* Return an array of the records that have not expired. */
json_t *gateway_link_list(const struct hash *key);

/* Store a further record of a link. */
enum err gateway_link_put(const struct hash *key, const json_t *link, const char *kind,
			  const json_t *record) MUST_USE;

enum err gateway_link_remove(const struct hash *key, const json_t *link);

/* Return the parameters of GATEWAY_LINK_METHOD for a link. */
json_t *gateway_link_question(const json_t *link);

/* Decide on a link.  trace is the daemon's answer to that question, a failure, or NULL. */
enum gateway_link_state gateway_link_decide(const json_t *link, const json_t *trace,
					    int64_t now_ms);

/* Remember the entry that a link has followed to, because the history that leads there expires. */
void gateway_link_remember(const struct hash *key, const json_t *link, const json_t *trace);

/* Let a link give the entry of a trace from now on. */
enum err gateway_link_resume(const struct hash *key, const json_t *link,
			     const json_t *trace) MUST_USE;

/* The words for a link that is suspended. */
struct gateway_link_suspension {
	const char *id; /* in JSON */
	const char *reason; /* "it" is the entry */
	const char *purpose; /* introduces the command that resumes the link */
};

/* Return those words, or NULL if the state is no suspension. */
const struct gateway_link_suspension *gateway_link_suspension(enum gateway_link_state state);

#endif
