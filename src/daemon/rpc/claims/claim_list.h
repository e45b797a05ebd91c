/* SPDX-License-Identifier: MIT */
/* claim_list.h - claims as JSON, with the keys of peerfs-json(5) */
#ifndef PEERFS_CLAIM_LIST_H
#define PEERFS_CLAIM_LIST_H

#include "daemon/folders.h"
#include "replica/claims.h"
#include <jansson.h>

/* Describe one claim of a list, or return NULL if c is.  The caller holds the folder lock. */
json_t *claim_list_describe(struct node *n, const struct claims *list, const struct claim *c);

/* Describe the result of claims_find().  Call this and the following without the lock. */
json_t *claim_list_at(struct host *h, struct inode_id dir, struct bytes name);

/* Return an array of the claims that count, and of this device's that were released by force. */
json_t *claim_list_folder(struct daemon *d, struct folder *f);

/* Return the same for the folder with that name, or for all if it is NULL. */
json_t *claim_list_all(struct daemon *d, const char *folder);

#endif
