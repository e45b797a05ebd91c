/* SPDX-License-Identifier: MIT */
/*
 * node_cache.h - keep the store within cache_size and keep_free
 *
 * The caller sends the limits and the measured usage in EV_POLICY, and again whenever
 * node_cache_wants_usage() is true or freed space has reached the file system.  For each block that
 * arrives, it asks node_cache_place() whether to store it (EV_PIECE) or not (EV_STREAMED).
 */
#ifndef NODE_CACHE_H
#define NODE_CACHE_H

#include "replica/parts/core/part.h"
#include "replica/retention/cache.h"
#include "replica/retention/helper_cache.h"

/* Return true if a requested block is to be stored.  usage is a new measurement, or NULL. */
bool node_cache_place(struct node *n, const struct hash *name, uint32_t bytes,
		      const struct cache_usage *usage);

/* Return true if the replica waits for an EV_POLICY with a new measurement. */
bool node_cache_wants_usage(const struct node *n);

/* Return true while room is being made, or is about to be. */
bool node_cache_is_busy(const struct node *n);

/* ---- for the other parts of the node ---- */

void node_cache_configure(struct node *n, const struct cache_policy *policy);

/* Reduce the room of the working set to that within the default limit. */
struct working_set_policy node_cache_limit_working_set(const struct node *n,
						       struct working_set_policy set);

/* On a helper, hold the blocks of an EV_OFFER until enough keepers have them. */
enum err node_cache_hold(struct node *n, const struct device_id *by,
			 const struct event *offer) MUST_USE;

/* Tell which limit keeps reads from being stored, or on a helper new blocks. */
enum cache_streaming node_cache_streaming(const struct node *n);

/* Report that a file of "peerfs fetch" is examined.  Returns true.  For struct duty_config. */
bool node_cache_fetches(void *node, struct inode_id id);
/* Do the same for a file that the daemon needs itself.  It does not become exempt. */
bool node_cache_daemon_fetches(void *node, struct inode_id id);

/* Return true if this keeper has space for more blocks of such a file.  For struct duty_config. */
bool node_cache_can_keep(void *node, bool is_small_file);
bool node_cache_can_pin(void *node, bool is_small_file); /* the same for a pinned file */

/* Return true if the running round must leave a file alone, although it could be evicted. */
bool node_cache_spares(struct node *n, struct inode_id file);

/* Drop all superseded versions that may go, for "peerfs evict". */
void node_cache_drop_superseded(struct node *n);

/* Make room and evict.  This also runs on a full disk. */
enum err node_cache_tick(struct node *n) MUST_USE;
uint64_t node_cache_deadline(const struct node *n);

/* Ask for room for the working set, from the files outside it. */
void node_cache_want_room(struct node *n, uint64_t bytes);
/* Report that the disk had no space for a block. */
void node_cache_refused(struct node *n);
/* Return the least state of the keepers on which the collector may rely. */
enum keepers_state node_cache_keeper_state(const struct node *n);

/* Return the limits, and the usage as far as it is known. */
const struct cache *node_cache_limits(const struct node *n);

/* Return true if this keeper has stopped for lack of space, and the folder can do without it. */
bool node_cache_is_outgrown(const struct node *n);

extern const struct part node_cache_part;

#endif
