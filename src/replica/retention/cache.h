/* SPDX-License-Identifier: MIT */
/*
 * cache.h - the limits cache_size and keep_free: what may be stored, and when to make room
 *
 * This module only calculates.  node_cache.c runs the rounds that it asks for.
 */
#ifndef CACHE_H
#define CACHE_H

#include "replica/transfer/fetch.h"

#define CACHE_BLOCK_BYTES (ENTRY_STORED_MAX + 4096) /* the most that one block adds to a pack */
#define CACHE_SLACK_MIN (8u << 20) /* half of the tolerance; the rest is for pack rewrites */
#define CACHE_HEADROOM_MAX (UINT64_C(1) << 30)
#define CACHE_RETRY_USEC (UINT64_C(2) * 1000 * 1000) /* after the disk has refused a block */

enum cache_streaming {
	CACHE_STORES, /* reads are stored */
	CACHE_STREAMS_SIZE, /* contents that cannot be evicted fill cache_size */
	CACHE_STREAMS_DISK /* the disk has no more free space than keep_free */
};

struct cache { /* zeroed: there are no limits */
	struct cache_policy policy;
	bool is_keeper; /* so the reserve applies */
	bool is_helper; /* so its FETCH_TO_CACHE is no user's request, and the reserve applies */
	uint64_t leaves; /* to a keeper that goes first */
	uint64_t evictable; /* an estimate, for disk_order.h */
	bool can_yield; /* and an eviction of that much may succeed now */
	/* These two must survive a restart: */
	uint64_t taken; /* of the reserve, as a keeper */
	bool has_started_over; /* since the reserve was last free */

	bool is_stale; /* space was freed, and the usage has not been measured since */
	bool fell_short; /* the last round freed less than its goal */
	bool changed; /* more may be evictable than when the last round began */
	bool overflowed; /* a block did not fit, and no room has been made since */
	bool is_slow; /* a round takes too long to rely on the slack */
	uint64_t began_usec, next_usec; /* of the last round; the earliest time of the next */
	uint64_t refused_usec; /* the disk counts as full until a measurement after this; or 0 */
};

struct cache_demand { /* what is about to be stored, and whether room can be made for it */
	uint64_t read, fetched; /* bytes that are requested for reads, and for "peerfs fetch" */
	uint64_t held, kept; /* bytes that are requested for pins and edits, and for keeper duty */
	bool keeper_waits; /* for space to request more */
	uint64_t scanned; /* the size of the file that is being read sequentially, or 0 */
	bool can_evict; /* there is another keeper */
};

/* Return the bytes that may be added to the cache within both limits. */
uint64_t cache_room(const struct cache_policy *policy);

/* Return the size that the cache can reach within both limits. */
uint64_t cache_capacity(const struct cache_policy *policy);

/* Return the room that a round leaves.  A round begins when less than half of it is left. */
uint64_t cache_headroom(const struct cache_policy *policy);

/* Set the limits and the measured usage. */
void cache_configure(struct cache *cache, const struct cache_policy *policy, uint64_t now);

/* Set only the usage. */
void cache_measured(struct cache *cache, const struct cache_usage *usage);

/* Set the fields of these names. */
void cache_set_keeper(struct cache *cache, bool is_keeper);
void cache_set_taken(struct cache *cache, uint64_t taken, bool has_started_over);
void cache_set_leaves(struct cache *cache, uint64_t leaves);

/* Forget what this keeper has taken of the reserve, so that it may take half of what a larger
 * folder has left.  This works only once until the whole reserve is free again. */
void cache_start_over(struct cache *cache);

/* Account for a block that was stored, or that the disk refused although it seemed to fit. */
void cache_stored(struct cache *cache, uint32_t bytes);
void cache_refused(struct cache *cache, uint64_t now);

/* Return true if a keeper's downloads must wait for free space on the disk. */
bool cache_disk_is_low(const struct cache *cache);

/* Return true if pins must wait, too. */
bool cache_is_at_keep_free(const struct cache *cache);

/* Return true if a keeper can store a block of a small file.  That may hold on a low disk, too. */
bool cache_has_room_for_small_files(const struct cache *cache);

/* Return true if a low disk has stopped a keeper whose contents stay on the disk. */
bool cache_keeper_has_stopped(const struct cache *cache);

/* Return how much more this folder could store as a keeper. */
uint64_t cache_keeper_room(const struct cache *cache);

/* Return the free space above keep_free that a keeper needs in order to store so many bytes. */
uint64_t cache_room_for(const struct cache *cache, uint64_t bytes);

/* Return how much must be freed before a stopped keeper can store so many bytes; at least 1. */
uint64_t cache_shortfall(const struct cache *cache, uint64_t bytes);

/* Decide whether a block that cannot be streamed is requested now.  in_flight is the number of
 * bytes that are requested already. */
enum fetch_verdict cache_admit(const struct cache *cache, enum fetch_use use, uint32_t bytes,
			       uint64_t in_flight);

/* Decide whether a block that has arrived is stored. */
bool cache_place(struct cache *cache, const struct cache_demand *demand, enum fetch_use use,
		 uint32_t bytes);

/* Return the bytes that should be freed now, or 0. */
uint64_t cache_excess(const struct cache *cache, const struct cache_demand *demand);

/* Return when the next round is due, or UINT64_MAX. */
uint64_t cache_deadline(const struct cache *cache, const struct cache_demand *demand);

/* Record the beginning and the end of a round. */
void cache_round_began(struct cache *cache, uint64_t now);
void cache_round_ended(struct cache *cache, bool fell_short, uint64_t now);

enum cache_streaming cache_streaming(const struct cache *cache);

#endif
