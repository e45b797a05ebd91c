/* SPDX-License-Identifier: MIT */
/* undo.h - "peerfs versions" and "peerfs restore" */
#ifndef UNDO_H
#define UNDO_H

#include "config/exits.h"
#include <jansson.h>
#include <stdbool.h>

enum exits undo_versions(const char *path);
struct undo_options { /* each is NULL if it is not given */
	const char *at, *to, *from;
	json_t *papers; /* see personal_restore.h */
};
enum exits undo_restore(const char *path, const struct undo_options *options);
enum exits undo_restore_unreadable(const char *path);
/* Restore the version with an id of the form INODE:VERSION. */
enum exits undo_restore_version(const char *path, const char *id);

#endif
