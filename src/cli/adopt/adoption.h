/* SPDX-License-Identifier: MIT */
/* adoption.h - make the files of an existing directory part of a folder */
#ifndef ADOPTION_H
#define ADOPTION_H

#include "cli/adopt/adopt_space.h"
#include "config/exits.h"
#include <jansson.h>

/* Import r->source into its folder, which is mounted on dir, and print the result.  size is that of
 * the source if the free space has been checked, otherwise NULL. */
enum exits adoption_run(struct adopt_record *r, const char *dir, const struct adopt_size *size);

/*
 * Adopt the files that were saved among a folder's originals, then remove each original that the
 * folder has, and print the result.  The folder is mounted on dir.
 *
 * Returns EXIT_REFUSED if the folder is not safe, unless force is set, and EXIT_PARTLY if an
 * original stays.
 */
enum exits adoption_remove_originals(const char *folder, const char *dir, bool force);

/*
 * List the directories whose files are not all in the folder yet, or return NULL if there are none.
 * Each item is {"state": "unfinished"|"running"|"stray", "source": path, "command": the fix}.
 * It does not need the daemon.  Records that are no longer needed are deleted.
 */
json_t *adoption_status(const char *folder);

/* Return the same list, but delete nothing. */
json_t *adoption_peek(const char *folder);

#endif
