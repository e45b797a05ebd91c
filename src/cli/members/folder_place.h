/* SPDX-License-Identifier: MIT */
/*
 * folder_place.h - choose the name and the directory of a folder that comes to this computer
 *
 * Only folder_place_inspect() looks at the file system.  The decisions get what they know from the
 * caller.
 *
 * I1  Names come from the sender.  So a directory is directly in the parent, and is not hidden.
 * I2  Another person does not choose the place.  Their folder does not go where programs would run
 *     its files, or would save private ones.
 */
#ifndef PEERFS_FOLDER_PLACE_H
#define PEERFS_FOLDER_PLACE_H

#include "cli/term/audience.h"
#include "codec/pairing.h"
#include "config/conf.h"
#include "os/paths.h"

enum place_state { PLACE_ABSENT, PLACE_EMPTY, PLACE_HAS_FILES, PLACE_UNUSABLE };

struct place_facts {
	enum audience audience;
	bool is_by_code;
	bool is_unattended; /* an offer is kept without a question */
	bool is_own; /* the sender is the user's computer */
	bool is_known; /* an empty directory may be left from this folder's earlier mount */
	bool can_merge; /* the user will be asked about a directory with files */
	const char *parent; /* absolute, without a final slash */
	const char *name; /* of the folder on this computer */
	const char *typed, *sent; /* the user's and the sender's name for the directory, or NULL */
	const char *search_path; /* the value of $PATH, or NULL */
	enum place_state (*inspect)(const struct place_facts *facts, const char *dir);
	const void *arg; /* for inspect() */
};

enum place_reason {
	PLACE_NONE, /* there is no place under this name */
	PLACE_AS_TYPED,
	PLACE_AS_SENT,
	PLACE_AS_NAMED,
	PLACE_BESIDE, /* with a number, because the usual place is taken or reserved */
};

enum place_reason folder_place_choose(const struct place_facts *facts, char ret[PATHS_MAX]);

/* Find a vacant directory whose name is that of another, with a number.  Returns false if there is
 * none. */
bool folder_place_find_beside(const struct place_facts *facts, const char *other,
			      char ret[PATHS_MAX]);

/* Return the path beside which folder_place_find_beside() has found dir. */
void folder_place_without_number(const char *dir, char ret[PATHS_MAX]);

/* Find the first of NAME, NAME-2, NAME-3 and so on that is free.  Returns false if none is. */
bool folder_place_find_name(const char *name, bool (*is_free)(void *arg, const char *name),
			    void *arg, char ret[CONF_FOLDER_NAME_MAX + 1]);

/* Return the one offer that a directory of this name means, or NULL if it means their parent. */
const struct offer *folder_place_match(const struct offers *offers, const char *typed);

/* Say what is at an absolute path, where the folder facts->name is to be mounted. */
enum place_state folder_place_inspect(const struct place_facts *facts, const char *dir);

/* Return true if a name from another device may name a directory (I1). */
bool folder_place_is_valid_name(const char *name);

/*
 * Read a path that was typed at a prompt, or that a file manager has dropped there.  A leading "~"
 * is home, which may be NULL.  Quotes count as in a shell if the path starts with one, and are
 * ordinary characters otherwise.  Returns false if a quote is not closed, if "~" cannot be
 * expanded, or if the result is too long.
 */
bool folder_place_parse_typed(const char *typed, const char *home, char ret[PATHS_MAX]);

#endif
