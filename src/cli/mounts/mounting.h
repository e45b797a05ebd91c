/* SPDX-License-Identifier: MIT */
/* mounting.h - mount one folder or all of them.  The daemon must be running. */
#ifndef MOUNTING_H
#define MOUNTING_H

#include "config/exits.h"
#include "os/paths.h"
#include <jansson.h>

struct mount_request {
	const char *name;
	const char *dir; /* NULL: where the folder was last mounted */
	const char *options; /* from mount(8), or NULL if the user ran peerfs */
	bool adopt; /* merge the files in the mount point into the folder */
	bool removes_originals; /* afterwards, those that adoptions have left */
	bool force; /* even if the folder is not safe */
};

/* Mount a folder.  It is not an error if the folder is already mounted there. */
enum exits mounting_mount(const struct paths *p, const struct mount_request *request);

struct mount_selection {
	bool unmounted_too; /* include the folders that the user unmounted */
	bool quiet; /* print only problems */
	bool adopt;
	bool omits_unopened; /* say nothing about the folders that cannot be opened */
	bool spare_reserved; /* leave out a folder whose mount point is point_is_reserved() */
	const char *except; /* a folder to leave out, or NULL */
	const json_t *only; /* an object whose keys are the folders to mount; NULL: all */
};

/*
 * Mount the selected folders where they were last mounted.  A folder that fails is reported and
 * does not stop the others; the result is then EXIT_PARTLY.  A folder whose disk is missing is
 * mounted in the background when the disk appears.
 */
enum exits mounting_restore(const struct paths *p, const struct mount_selection *selection);

/* Change the options of the mount on dir. */
enum exits mounting_change(const char *dir, const char *options);

#endif
