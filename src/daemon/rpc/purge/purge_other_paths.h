/* SPDX-License-Identifier: MIT */
/*
 * purge_other_paths.h - the other paths of purged files, where related history stays
 *
 * An editor that saves by renaming makes a new inode each time, so only the path connects the
 * versions.  After a rename, some of them belong to a path that the purge does not cover.  They may
 * also be unrelated, as when a log is rotated, so the user must decide.
 */
#ifndef PEERFS_PURGE_OTHER_PATHS_H
#define PEERFS_PURGE_OTHER_PATHS_H

#include "folder/host.h"
#include <jansson.h>

/*
 * Add "other_paths" and "other_paths_more" to a plan.  list has the entries of the plan, and
 * earlier those of the purges that are under way.  Call it without the folder lock.
 */
void purge_other_paths_add(struct host *h, struct bytes list, struct bytes earlier, json_t *plan);

#endif
