/* SPDX-License-Identifier: MIT */
/* last_readable.h - "peerfs restore --unreadable" */
#ifndef PEERFS_LAST_READABLE_H
#define PEERFS_LAST_READABLE_H

#include "daemon/folders.h"
#include <jansson.h>

/* Return the unreadable files at or below a path to their last readable version.  The answer counts
 * them as "restored", as "failed" if they have none, or as "waiting" for a keeper. */
enum exits last_readable_restore(struct daemon *d, const char *path, json_t **ret,
				 struct folders_say *say);

#endif
