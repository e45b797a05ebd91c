/* SPDX-License-Identifier: MIT */
/* change_walk.h - the control method "changes": who changed what below a path */
#ifndef CHANGE_WALK_H
#define CHANGE_WALK_H

#include "daemon/folders.h"
#include <jansson.h>

struct change_walk_request {
	const char *path; /* absolute, and it may be gone; NULL: all mounted folders */
	const char *device; /* a DEVICE argument, or NULL for all */
	int64_t since_ms;
};

/* List the changes.  This reads the directories that may have changed, with the lock held for one
 * name at a time.  On an error, say has the message. */
enum exits change_walk_list(struct daemon *d, const struct change_walk_request *request,
			    json_t **ret, struct folders_say *say);

#endif
