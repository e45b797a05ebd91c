/* SPDX-License-Identifier: MIT */
/* personal_restore.h - "versions" and "restore" for the sealed copies of personal files */
#ifndef PEERFS_PERSONAL_RESTORE_H
#define PEERFS_PERSONAL_RESTORE_H

#include "config/exits.h"
#include <jansson.h>

struct personal_restore { /* All paths are absolute, or start with a folder's name. */
	const char *path;
	const char *to; /* a directory, or NULL */
	int64_t at_ms; /* 0: the previous version */
	const char *from; /* a computer, or NULL */
	json_t *papers; /* of personal_restore_read_paper(), or NULL */
	int64_t removed_ms; /* without at_ms: when the removal of the directory began, or 0 */
};

/* Read the words of recovery keys from a file.  The caller releases *ret. */
enum exits personal_restore_read_paper(const char *file, json_t **ret);

/* List the copies of a path, and any shared versions.  Returns false, and prints no result, if it
 * has no copies. */
bool personal_restore_versions(const char *path);

/* Restore the personal file at a path.  Returns false, and does nothing, if the request means a
 * shared file or directory. */
bool personal_restore_file(const struct personal_restore *r, enum exits *ret);

/* Restore the personal files below a directory, after its shared entries. */
enum exits personal_restore_below(const struct personal_restore *r);

#endif
