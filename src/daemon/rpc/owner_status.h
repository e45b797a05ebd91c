/* SPDX-License-Identifier: MIT */
/* owner_status.h - a folder's owner key, as JSON; see peerfs-json(5) */
#ifndef PEERFS_OWNER_STATUS_H
#define PEERFS_OWNER_STATUS_H

#include "folder/loop/loop.h"
#include <jansson.h>

/* Add "owner_key", "owner_key_possible" and "other_owner_keys" to a folder's object. */
void owner_status_add(const struct folder *f, json_t *folder);

/* Return true if a device is the folder's owner key. */
bool owner_status_is_key(const struct folder *f, const struct device_id *device);

#endif
