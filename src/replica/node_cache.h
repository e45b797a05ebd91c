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

#include "replica/retention/cache.h"
#include "replica/retention/helper_cache.h"

struct node;

/* Return true if a requested block is to be stored.  usage is a new measurement, or NULL. */
bool node_cache_place(struct node *n, const struct hash *name, uint32_t bytes,
		      const struct cache_usage *usage);

/* Return true if the replica waits for an EV_POLICY with a new measurement. */
bool node_cache_wants_usage(const struct node *n);

/* Return true while room is being made, or is about to be. */
bool node_cache_is_busy(const struct node *n);

/* ---- for the other parts of the node ---- */

struct node_cache {
	struct cache limits;
	enum { ROUND_IDLE, ROUND_COLLECTS, ROUND_EVICTS } round;
	uint64_t goal; /* the bytes that the round is to free */
	uint64_t freed_before; /* the total of freed bytes when the round began */
	uint64_t unused_bytes; /* that the working set asks for, from files outside the set */
	bool spares_used; /* the round is for the working set, or its space has not come back yet */
	bool is_collected; /* no version was superseded since the collector was last asked */
	bool evict_collects; /* the collector works for "peerfs evict" */
	uint64_t collects_usec; /* when the round asked it */
	int64_t fetch_began_ms; /* of the running "peerfs fetch" */
	struct bytes relayed; /* the block of the running EV_STREAMED */
	struct helper_cache helper;
	bool has_skipped; /* this helper had no room for a block that it was offered */
};

/* Returns false if there is no memory. */
bool node_cache_init(struct node *n);
void node_cache_configure(struct node *n, const struct cache_policy *policy);

/* On a helper, hold the blocks of an EV_OFFER until enough keepers have them. */
enum err node_cache_hold(struct node *n, const struct device_id *by,
			 const struct event *offer) MUST_USE;

/* Load the held blocks at a start, once the keepers are known; save them at the end of a step. */
enum err node_cache_load(struct node *n) MUST_USE;
enum err node_cache_save(struct node *n) MUST_USE;

/* Tell which limit keeps reads from being stored, or on a helper new blocks. */
enum cache_streaming node_cache_streaming(const struct node *n);

/* Report that a file of "peerfs fetch" is examined.  Returns true.  For struct duty_config. */
bool node_cache_fetches(void *node, struct inode_id id);

/* Return true if the running round must leave a file alone, although it could be evicted. */
bool node_cache_spares(struct node *n, struct inode_id file);

/* Report that a keeper has become reachable, unreachable or silent. */
void node_cache_keepers_changed(struct node *n);

/* Drop all superseded versions that may go, for "peerfs evict". */
void node_cache_drop_superseded(struct node *n);

/* Make room and evict.  This also runs on a full disk. */
enum err node_cache_tick(struct node *n) MUST_USE;
uint64_t node_cache_deadline(const struct node *n);

/* Call this before and after the handler of each event. */
void node_cache_begin_step(struct node *n, const struct event *ev);
void node_cache_end_step(struct node *n);

#endif
