/* SPDX-License-Identifier: MIT */
/* adopt_aside.h - move a directory out of the way, so that a folder can be mounted in its place */
#ifndef ADOPT_ASIDE_H
#define ADOPT_ASIDE_H

#include "cli/adopt/adopt_record.h"
#include "config/exits.h"

enum adopt_occupant {
	ADOPT_DIR_VACANT, /* empty, missing, unreadable or not a directory */
	ADOPT_DIR_HAS_FILES,
	ADOPT_DIR_FOLDER, /* a peerfs folder is mounted on it */
	ADOPT_DIR_MOUNT_POINT, /* another file system is mounted on it */
};

/* Classify an absolute path.  A mount on it is not touched, so a dead one does no harm. */
enum adopt_occupant adopt_aside_inspect(const char *dir);

/* Refuse a directory that contains this device's configuration, key or stores, or the mount point
 * of another folder.  The reason is printed. */
enum exits adopt_aside_check(const char *dir);

/* Set r->source to the first of "STEM.suffix", "STEM.suffix-2", ... that does not exist.  Returns
 * false if that is too long or cannot be looked up. */
bool adopt_aside_choose_source(struct adopt_record *r, const char *stem, const char *suffix);

/* Rename r->dir to r->source durably, and make an empty r->dir with the same owner and mode.
 * Returns 0 or an errno value. */
int adopt_aside_rename(const struct adopt_record *r);

/* Tell the user if the working directory is at or below source, where it followed the rename. */
void adopt_aside_warn_cwd(const struct adopt_record *r);

#endif
