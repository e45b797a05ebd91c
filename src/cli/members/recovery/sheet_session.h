/* SPDX-License-Identifier: MIT */
/*
 * sheet_session.h - act for a moment as the device that a recovery key stands for
 *
 * The command opens a temporary store with the key, and gets the roster from a device that has
 * survived.  The daemon never sees the key.  Errors are reported.
 */
#ifndef PEERFS_SHEET_SESSION_H
#define PEERFS_SHEET_SESSION_H

#include "config/exits.h"
#include "folder/loop/loop.h"
#include "os/paths.h"

#define SHEET_SESSION_WAIT_MS 20000

struct sheet_session {
	const struct paths *paths;
	const char *at; /* the survivor's normalized address */
	struct folder_id id;
	struct sign_pair key;
	/* Runs on a thread of its own, once the survivor has accepted the key as an admin. */
	enum exits (*work)(struct sheet_session *s);
	void *arg;
	bool hears_survivor_only; /* Otherwise it also connects to the other members. */

	struct loop *loop; /* these two are valid during work() */
	struct folder *f;
	_Atomic bool is_interrupted; /* It stays set, and later runs fail at once. */
	bool is_survivor_too_old; /* The same, until the caller clears it for another address. */
	enum exits exit;
};

/* Connect, call work(), and remove the store.  Returns the result of work(), or an earlier error.
 */
enum exits sheet_session_run(struct sheet_session *s);

/* Wait for a condition.  Returns false after ms, or after a signal. */
bool sheet_session_await_for(struct sheet_session *s, bool (*is_so)(struct sheet_session *s),
			     uint64_t ms);

/* Wait for a condition for up to SHEET_SESSION_WAIT_MS. */
bool sheet_session_await(struct sheet_session *s, bool (*is_so)(struct sheet_session *s));

/* Return true if the survivor has the same roster. */
bool sheet_session_is_in_step(struct sheet_session *s);

enum role sheet_session_role(struct sheet_session *s, const struct device_id *device);

#endif
