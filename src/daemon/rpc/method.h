/* SPDX-License-Identifier: MIT */
/*
 * method.h - a request on the control socket, and the tables of methods that answer it
 *
 * A method runs on the client's thread, so it may wait for disk and network.  It checks each
 * parameter that its row does not cover; the code that it calls trusts them.  peerfs-control(5)
 * describes the parameters and answers.
 */
#ifndef METHOD_H
#define METHOD_H

#include "daemon/folders_impl.h"
#include "os/ctl.h"
#include "os/field.h"

struct unstored { /* a save that is no version yet */
	enum err error; /* the cause; ERR_OK if there is no such save */
	char text[NAME_BYTES_MAX + 128]; /* names the file, the cause and the remedy */
};

struct asked {
	struct daemon *d;
	struct ctl *client; /* or NULL */
	const char *method;
	json_t *parameters;
	int fd; /* passed along, or -1 */
	const char *name, *path; /* those parameters, or NULL */
	struct folder *folder; /* with BY_NAME or BY_PATH; the server releases it */
	const char *rest; /* the part of the path after the mount point or the folder's name */
	json_t *result; /* sent on EXIT_DONE, and always freed; NULL: {} */
	struct folders_say say; /* the message of a failure */
	struct unstored unstored; /* set by save_wait_for() */
	bool changes_tree; /* set it to delay the answer until the mounts show the change */
	char *bytes[3]; /* paths that are not UTF-8 */
	size_t bytes_count;
};

/* What the server does for a method.  One that takes the daemon's mutex must not be BY_NAME or
 * BY_PATH, because "leave" holds that mutex while it waits for the folder's users. */
enum method_flags {
	WITH_NAME = 1 << 0, /* require the parameter "name" */
	WITH_PATH = 1 << 1, /* require "path" or "path_hex" */
	WITH_FD = 1 << 2, /* require a descriptor */
	BY_NAME = 1 << 3, /* require "name", and find its folder */
	BY_PATH = 1 << 4, /* require a path, and find its folder */
	OR_ALL = 1 << 5, /* the name or path is optional; without it, the folder is NULL */
	NAMES_SKIPPED = 1 << 6, /* an answer about all folders names those that are not open */

	/* Every method declares with one of these whether it comes after earlier saves. */
	AT_ONCE = 1 << 7, /* it needs no version of a saved file, or reports the file as pending */
	AFTER_SAVES = 1 << 8, /* the server first waits for those at the path, or in the folder */
	OWN_WAIT = 1 << 9, /* it has several paths or a deadline, and so does its own waiting */
};

/* Every method declares whether it can destroy data.  Zero is a missing declaration. */
enum method_effect {
	/* It deletes no stored contents.  A version that it replaces stays in the history. */
	KEEPS_DATA = 1,
	/* It can delete stored contents, or end a device's duty to keep or supply them.  The method
	 * needs a row in tests/lib/copies/actions.py. */
	MAY_DESTROY,
};

struct method {
	const char *name; /* NULL ends a table */
	unsigned flags;
	enum exits (*run)(struct asked *a);
	enum method_effect effect;
};

/* The tables.  Each is at the end of the module that it is named after. */
extern const struct method activity_methods[], backlog_methods[], browse_methods[],
	bucket_methods[], change_walk_methods[], claim_methods[], conflicts_methods[],
	resolve_methods[], daemon_methods[], decide_methods[], leave_methods[], file_read_methods[],
	folder_methods[], ignore_methods[], invite_methods[], restore_unreadable_methods[],
	merge_methods[], purge_methods[], versions_methods[], restore_methods[], resident_methods[],
	seed_methods[], space_methods[], status_methods[], pending_methods[],
	waiting_edits_methods[], file_store_methods[], tidy_methods[], wait_methods[],
	retire_methods[], people_methods[], owner_methods[], pin_evict_methods[];

/* Return a string parameter, or NULL. */
const char *method_text(const struct asked *a, const char *key);
/* Return an integer parameter, or 0. */
json_int_t method_integer(const struct asked *a, const char *key);
/* Return the path in key or key_hex of an object, or NULL if it is missing or invalid.  The caller
 * frees *bytes. */
const char *method_path_of(const json_t *o, const char *key, char **bytes);
/* Return such a parameter.  A request has at most two besides "path". */
const char *method_path(struct asked *a, const char *key);
/* Take over the request's descriptor.  Otherwise the server closes it. */
int method_take_fd(struct asked *a);
/* Fail because a parameter is missing or invalid. */
enum exits method_lacks(struct asked *a, const char *key);

#endif
