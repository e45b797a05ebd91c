/* SPDX-License-Identifier: MIT */
/* purge_shares.h - the shares with guests whose folders may have copies of what a purge erases */
#ifndef PEERFS_PURGE_SHARES_H
#define PEERFS_PURGE_SHARES_H

#include "daemon/folders.h"
#include <jansson.h>

/* Return a new array for the key "guests" of a plan.  path is the purged one, from the root of the
 * folder, and list has the plan's entries.  Call it without the folder lock. */
json_t *purge_shares_list(struct daemon *d, struct folder *f, const char *path, struct bytes list);

#endif
