/* SPDX-License-Identifier: MIT */
/*
 * last_deletions.h - what a removed device deleted in all folders before it left unreadable files
 *
 * A move between folders is a copy and a deletion.  If the device was lost during the upload, the
 * originals are still in the history of the other folder.
 */
#ifndef LAST_DELETIONS_H
#define LAST_DELETIONS_H

#include "daemon/folders.h"
#include <jansson.h>

#define LAST_DELETIONS_FILES_MAX 10

/*
 * Add "last_deletions" (peerfs-json(5)) to an object, if a former member wrote one of these
 * unreadable files of a folder.  Only the first LAST_DELETIONS_FILES_MAX files are examined.  This
 * reads the recent history of all folders.  Call it without a lock.
 */
void last_deletions_add(struct daemon *d, struct folder *f, const struct inode_id *files,
			size_t count, json_t *to);

#endif
