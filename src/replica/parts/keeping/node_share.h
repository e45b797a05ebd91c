/* SPDX-License-Identifier: MIT */
/* node_share.h - estimate the evictable contents, for the default limit of the cache */
#ifndef PEERFS_NODE_SHARE_H
#define PEERFS_NODE_SHARE_H

#include "replica/parts/core/part.h"

/* Return false on a helper, on a keeper of everything, and in a folder without other keepers. */
bool node_share_can_evict(const struct node *n);

/* Return the bytes that count against the limit. */
uint64_t node_share_evictable(const struct node *n);

/* Return how much of the stored bytes a full disk could evict, if keepers are reachable. */
uint64_t node_share_reclaimable(const struct node *n, uint64_t stored);

/* Report whether the folder is safe only with the contents that count now.  If so, they stop
 * counting.  Later downloads count again, so a folder that grows is examined again. */
void node_share_set_safe(struct node *n, bool is_safe);

/* Report that any of the stored files may count now. */
void node_share_doubt_all(struct node *n);

/* Update the estimate before and after the handler of each event. */
void node_share_begin_step(struct node *n, const struct event *ev);
void node_share_end_step(struct node *n, const struct event *ev);

#endif
