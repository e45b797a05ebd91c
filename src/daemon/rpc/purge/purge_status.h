/* SPDX-License-Identifier: MIT */
/* purge_status.h - how far each member has come with the last purge, and what has come back */
#ifndef PURGE_STATUS_H
#define PURGE_STATUS_H

#include "folder/host.h"
#include <jansson.h>

/* Return the object "purge" of peerfs-json(5), or NULL if the folder has never had a purge.  Call
 * it without the folder lock. */
json_t *purge_status_json(struct host *h);
/* Return true unless a member has yet to finish a purge.  Call it without the folder lock. */
bool purge_status_is_erased(struct host *h);

#endif
