/* SPDX-License-Identifier: MIT */
/* node_full.h - which keeper has been full for so long that held history may go */
#ifndef PEERFS_NODE_FULL_H
#define PEERFS_NODE_FULL_H

#include "replica/parts/core/part.h"
#include "replica/retention/room_search.h"

/*
 * Note which keepers are full, and find the one whose warning period ends first.  Returns the
 * milliseconds that are left of that period, which may be 0, or -1 if no keeper is full.
 */
int64_t node_full_find(struct node *n, struct full_keeper *ret);
/* Begin a keeper's warning period again, because room has just been made for it. */
void node_full_restart(struct node *n, const struct device_id *keeper);

#endif
