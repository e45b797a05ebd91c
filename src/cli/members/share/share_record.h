/* SPDX-License-Identifier: MIT */
/*
 * share_record.h - remember which folder is a copy of what, and whether it is finished
 *
 * The record of a copy is the file DATA/copies/FOLDER-ID, with the suffix ".unfinished" until all
 * files are in the folder.  It is a series of texts, each with a NUL.  The first is the origin: the
 * ID of the original folder, a slash, and the path in it.  Each other one is the key of an entry
 * that was to be copied.  The texts are only compared, and never used as paths.
 *
 * A folder is given as its entry in "status".
 */
#ifndef PEERFS_SHARE_RECORD_H
#define PEERFS_SHARE_RECORD_H

#include "base/map.h"
#include "cli/adopt/adopt_walk.h"
#include "config/exits.h"
#include <jansson.h>

enum share_state { SHARE_NO_COPY, SHARE_UNFINISHED, SHARE_FINISHED };

struct share_record {
	enum share_state state;
	char *origin;
	struct map *keys; /* NULL for SHARE_NO_COPY */
};

/* Read the record of a folder.  One that cannot be read counts as absent. */
struct share_record share_record_load(const json_t *folder);
void share_record_fini(struct share_record *record);

/* Save an unfinished record durably.  keys may be NULL.  Errors are reported. */
enum exits share_record_begin(const json_t *folder, const char *origin, const struct map *keys);

/* Mark it as finished, durably.  Errors are reported. */
enum exits share_record_finish(const json_t *folder);

/* Add an entry's key to a set.  The key has its path and, for a file, its size and time.  Returns
 * false if memory runs out. */
bool share_record_add_key(struct map *keys, const struct adopt_entry *entry);

/* Return true if a set, which may be NULL, has the key of an entry. */
bool share_record_has_key(const struct map *keys, const struct adopt_entry *entry);

#endif
