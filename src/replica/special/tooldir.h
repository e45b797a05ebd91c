/* SPDX-License-Identifier: MIT */
/*
 * tooldir.h - recognize a tool's directory by the marker that the tool has put into it
 *
 * toolfile.h lists the names of such directories.  Markers cover those that the user has named.
 * Adoption asks about a directory on a disk, and alerts ask about one in the tree.
 */
#ifndef PEERFS_TOOLDIR_H
#define PEERFS_TOOLDIR_H

#include "base/bytes.h"

struct tooldir_marker {
	const char *name;
	bool is_dir;
	const char *signature; /* the file starts with this text; or NULL */
	/* For an environment: the entries that installers make, separated by spaces.  People keep
	 * their own files beside them, as after "python -m venv project".  Otherwise NULL. */
	const char *parts;
	bool may_hold_results; /* the user names the directory, and runs programs in it */
};

/* Return true if the directory that arg describes has a marker. */
typedef bool tooldir_has(void *arg, const struct tooldir_marker *marker);

/* Return the marker that says which tool has made a directory, or NULL if it has none. */
const struct tooldir_marker *tooldir_find(tooldir_has *has, void *arg);

/* Return true if an entry of a directory with this marker belongs to the tool. */
bool tooldir_owns(const struct tooldir_marker *marker, struct bytes entry);

#endif
