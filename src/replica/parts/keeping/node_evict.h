/* SPDX-License-Identifier: MIT */
/* node_evict.h - which files may be evicted, and the evictions that the user asks for */
#ifndef PEERFS_NODE_EVICT_H
#define PEERFS_NODE_EVICT_H

#include "replica/parts/core/part.h"

/* Handle EV_EVICT.  Returns ERR_NODATA if no other device is a keeper, and ERR_BUSY if too many
 * evictions wait already. */
enum err node_evict_on_event(struct node *n, struct event *ev) MUST_USE;

/* Return true if a file is going to be evicted once its keepers can be reached. */
bool node_evict_is_deferred(struct node *n, struct inode_id file);

/* Return true if there is such a file.  Only the start of a long list is examined. */
bool node_evict_has_deferred(struct node *n);

/* Return true if a file lacks promises that reachable keepers can be expected to give. */
bool node_evict_expects_promises(struct node *n, struct inode_id file);

/* Return true if a running eviction waits for receipts, or briefly for a version to be sealed. */
bool node_evict_is_waiting(const struct node *n);

/* Return true if the last EV_EVICT left contents here for lack of promises or receipts. */
bool node_evict_lacked_copies(const struct node *n);

/* Return true if an eviction for space has made the folder unsafe, or has taken the second copy of
 * this device's own work, and that file still has one copy. */
bool node_evict_has_ended_safety(struct node *n);

/* Return true if an eviction for space has taken a file that was fetched within the last day, and
 * that file is still absent. */
bool node_evict_has_undone_fetch(struct node *n);

enum room_outlook { /* for a write that lacks space */
		    OUTLOOK_NEVER, /* this device keeps every file, or reaches too few keepers */
		    OUTLOOK_NONE, /* the last eviction has found nothing to wait for */
		    OUTLOOK_EVICTING, /* another one is running or due */
		    OUTLOOK_UPLOADING /* a file can be evicted once the keepers have confirmed it */
};
enum room_outlook node_evict_outlook(struct node *n);
/* Return a number that changes whenever contents are uploaded or evicted. */
uint64_t node_evict_activity(struct node *n);

extern const struct part node_evict_part;

#endif
