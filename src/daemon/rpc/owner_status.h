/* SPDX-License-Identifier: MIT */
/* owner_status.h - a folder's owner key, as JSON; see peerfs-json(5) */
#ifndef PEERFS_OWNER_STATUS_H
#define PEERFS_OWNER_STATUS_H

#include "daemon/rpc/person_view.h"
#include <jansson.h>

/* Add the facts about the owner key and the other ways to recover to a folder's object. */
void owner_status_add(struct daemon *d, const struct folder *f, json_t *folder);

/* Add only "doubtful_owner_key" to the result of a removal.  It is null if there is no doubt,
 * neither here nor among the folder's other people. */
void owner_status_add_doubt(struct daemon *d, const struct folder *f, json_t *folder);

/* Add "heir" if leaving would raise a doubt, although one of the user's computers stays. */
void owner_status_add_heir(const struct person_view *view, const struct folder *f, json_t *folder);

/* Return true if a device is the owner key and is in doubt, and set the approval that ends that. */
bool owner_status_find_doubt(const struct folder *f, const struct device_id *key,
			     struct hash *ret_approval);

/* Return true if a device is the folder's owner key. */
bool owner_status_is_key(const struct folder *f, const struct device_id *device);

#endif
