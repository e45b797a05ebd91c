/* SPDX-License-Identifier: MIT */
/*
 * held_files.h - list the files that the held changes of a device create, change or remove
 *
 * Held bundles are in the journal but not in the tree, so this module reads their records.  It
 * keeps the last name of each inode, and finds its path through the other held records and then
 * through the tree.
 */
#ifndef HELD_FILES_H
#define HELD_FILES_H

#include "daemon/folders.h"
#include <jansson.h>

#define HELD_FILES_LISTED 100 /* paths of each kind, the latest first */

/*
 * Describe the unapplied bundles of the logs in incs.  *ret has "created", "changed" and "removed",
 * each with "count" and "paths".  Call this without the folder lock.  Returns ERR_NOMEM, ERR_IO or
 * ERR_DAMAGED.
 */
enum err held_files_list(struct host *h, const uint64_t *incs, uint32_t count,
			 json_t **ret) MUST_USE;

#endif
