/* SPDX-License-Identifier: MIT */
/* conflict_count.h - the conflicts of a folder in its status, and whom each of them concerns */
#ifndef PEERFS_CONFLICT_COUNT_H
#define PEERFS_CONFLICT_COUNT_H

#include "folder/host.h"
#include "replica/tree/query/conflicts.h"
#include <jansson.h>

/* Return the names of a conflict's authors as a new string, if it alerts only other people.
 * Otherwise return NULL.  Call it under the lock. */
json_t *conflict_count_others(struct node *n, const struct conflict *c);

/* Add "conflicts", "others_conflicts" and "others_conflicts_by" to a folder's status, unless the
 * tree cannot be read.  Call it without the lock. */
void conflict_count_add(struct host *h, json_t *folder);

#endif
