/* SPDX-License-Identifier: MIT */
/*
 * trash_path.h - parse the paths of a file manager's trash
 *
 * The freedesktop.org trash is .Trash-UID or .Trash/UID in the root, where UID is a number.  Its
 * subdirectories, such as "files" and "expunged", are *bins*.  Each *entry* of a bin was trashed by
 * one rename.  These answers are frozen, because tree/undo/untrash.c depends on them.
 */
#ifndef PEERFS_TRASH_PATH_H
#define PEERFS_TRASH_PATH_H

#include "base/bytes.h"

#define TRASH_PATH_PREFIX ".Trash" /* of both forms */
#define TRASH_PATH_FILES "files" /* the bin of trashed files */
#define TRASH_PATH_INFO "info" /* the bin that records where they came from */
#define TRASH_PATH_NAMES_MAX 4 /* later names do not change the level */

enum trash_level {
	TRASH_OUTSIDE,
	TRASH_TOP, /* .Trash-UID, .Trash or .Trash/UID */
	TRASH_BIN,
	TRASH_ENTRY, /* an entry, or anything below one */
};

struct trash_path { /* a zeroed struct is the folder's root */
	enum trash_level level;
	enum {
		TRASH_NEXT_TOP,
		TRASH_NEXT_UID,
		TRASH_NEXT_BIN,
		TRASH_NEXT_ENTRY,
		TRASH_DECIDED
	} state;
};

/* Return the result of appending one name to a path. */
struct trash_path trash_path_append(struct trash_path path, struct bytes name);

/* Return the level of a whole path from the root.  Slashes or NULs separate its names. */
enum trash_level trash_path_level(struct bytes path);

#endif
