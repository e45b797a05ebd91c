/* SPDX-License-Identifier: MIT */
/* folder_moves.h - recognize files that a device has moved from one folder to another */
#ifndef PEERFS_FOLDER_MOVES_H
#define PEERFS_FOLDER_MOVES_H

#include "daemon/rpc/history/change_list.h"
#include "folder/loop/loop.h"

struct folder_moves;

struct folder_moves *folder_moves_new(void); /* NULL: no memory */
void folder_moves_free(struct folder_moves *m); /* accepts NULL */

/* Take note of the files that a finished and complete list of one folder has created and removed.
 * Call it without the lock.  Returns false without memory. */
bool folder_moves_add(struct folder_moves *m, const struct folder *f,
		      const struct change_list *list);

struct folder_moves_query { /* the files that a device has removed below a directory */
	const char *dir;
	struct device_id device;
	int64_t from_ms, until_ms;
	uint64_t files; /* They are at least so many. */
};

/* Return the directory of another folder that now has all those files, as a new string; or NULL. */
char *folder_moves_find(const struct folder_moves *m, const struct folder_moves_query *query);

#endif
