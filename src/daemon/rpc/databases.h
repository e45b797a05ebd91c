/* SPDX-License-Identifier: MIT */
/*
 * databases.h - report the SQLite databases that need a journal on this device
 *
 * Call all functions without the folder lock.
 */
#ifndef DATABASES_H
#define DATABASES_H

#include "daemon/folders.h"
#include "folder/host.h"
#include <jansson.h>

/* Return the value of "databases" in a folder's status: a list of "path" and "state". */
json_t *databases_json(struct host *h);

/* Return the value of "outdated_databases": the "path" of each that is open on an old version. */
json_t *databases_outdated_json(struct host *h);

/* Return the entry of "blocks" for a file in the answer to "why", or NULL if there is none. */
const char *databases_block(struct host *h, const struct shown *file);

/*
 * Return whether a database has commits that cannot be published.  Only the given file counts, or
 * with {0, 0} any.  If so, say has a message that starts with "cannot ACTION".
 */
bool databases_are_stuck(struct host *h, struct inode_id file, const char *action,
			 struct folders_say *say);

/* Return whether a path in the folder leads to a journal file that stays on this device. */
bool databases_is_journal(struct host *h, const char *path_in_folder);

#endif
