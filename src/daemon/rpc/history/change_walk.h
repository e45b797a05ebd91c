/* SPDX-License-Identifier: MIT */
/* change_walk.h - the changes of one device in a folder, as the method "changes" finds them */
#ifndef CHANGE_WALK_H
#define CHANGE_WALK_H

#include "daemon/folders.h"
#include "daemon/rpc/history/change_list.h"
#include "daemon/rpc/history/folder_moves.h"

/*
 * Fill a zeroed list with the changes that a device has made since a time, and finish it.  Paths
 * begin with the mount point, or else with the folder's name.  Call it without the lock.  Returns
 * false if the history cannot be read.  The caller frees the list in any case.
 */
bool change_walk_list(struct daemon *d, struct folder *f, const struct device_id *device,
		      int64_t since_ms, struct change_list *ret);

/* Find the files that may have been moved between folders since a time.  Folders with very many
 * changes are left out.  Call it without any lock.  Returns NULL without memory. */
struct folder_moves *change_walk_find_moves(struct daemon *d, int64_t since_ms);

#endif
