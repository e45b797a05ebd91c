/* SPDX-License-Identifier: MIT */
/*
 * locate.h - find a folder of this device by its name or by a path inside it
 *
 * These functions read the configuration and the data directory, so they work without the daemon.
 * They print nothing.
 */
#ifndef LOCATE_H
#define LOCATE_H

#include "config/conf.h"
#include "os/paths.h"
#include <jansson.h>

struct located {
	char name[CONF_FOLDER_NAME_MAX + 1];
	char dir[PATHS_MAX]; /* where it is or was last mounted, or "" */
};

/* Call a control method without parameters, if the daemon is running.  Returns the answer, to be
 * released, or NULL. */
json_t *locate_ask_daemon(const char *method);

/* Call visit for each folder of this device, until it returns true.  Returns true if it did. */
bool locate_each(bool (*visit)(void *arg, const struct located *folder), void *arg);

/* Return true if this device has a folder. */
bool locate_any(void);

/* Find the folder with this name. */
bool locate_by_name(const char *name, struct located *ret);

/* Find where the store of a folder belongs.  It need not exist. */
bool locate_store(const char *name, char ret[PATHS_MAX]);

/* Find the folder that is mounted on path or above it, or else the only one that last was.  The
 * path need not exist. */
bool locate_by_path(const char *path, struct located *ret);

/*
 * Find the folder that a FOLDER argument means.  A name takes precedence.  Commands such as leave
 * act on the whole folder, so a mistake must not select one: any other word without a slash must be
 * ".",
 * ".." or a mount point, and a path in a mounted folder must exist.
 */
bool locate_folder(const char *arg, struct located *ret);

/* Return true if a FOLDER argument is a path below the top of its folder, and find that folder. */
bool locate_is_inside(const char *arg, struct located *ret);

/* If a PATH argument means FOLDER[/PATH], return the part after the name, and otherwise NULL.
 * ret->dir is "" unless the folder is mounted now. */
const char *locate_named_path(const char *arg, struct located *ret);

#endif
