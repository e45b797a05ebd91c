/* SPDX-License-Identifier: MIT */
/* keeping_impl.h - the states that all modules of this directory may read */
#ifndef KEEPING_IMPL_H
#define KEEPING_IMPL_H

#include "replica/retention/cache.h"
#include "replica/retention/cache_share.h"
#include "replica/retention/duty.h"
#include "replica/retention/evict.h"
#include "replica/retention/helper_cache.h"
#include "replica/retention/keepers.h"

enum { DUTY_ERRANDS, DUTY_PINS, DUTY_KEEPS, DUTY_DAEMON, DUTY_HISTORY, DUTIES };

struct node_promise { /* written by node_promise.c */
	struct ack_promise last; /* node_complete_promise(); owned */
	bool is_last_new; /* it was made since the start, and since the last damage */
	/* Of the last attempt to promise: */
	const struct vector *applied; /* owned; NULL: another attempt is due */
	uint64_t failed_changes, arrivals; /* see duty_state() and backlog_arrivals() */
	bool was_interim;
	uint64_t interim_usec; /* the earliest time of an interim part; 0: there is no backlog */
};

/* The files that are followed at once.  A program that opens more is no editor. */
#define FILES_IN_USE_MAX 64

struct files_in_use { /* written by node_in_use.c */
	struct file_in_use {
		uint64_t file; /* its number of EV_OPEN */
		struct inode_id inode;
		uint64_t open_usec; /* without the time that reads have waited */
		bool is_fetching;
	} at[FILES_IN_USE_MAX];
	uint32_t count;
	uint64_t sample_usec; /* when the next sample is due */
};

struct node_keep { /* written by node_keep.c */
	struct duty *duties[DUTIES]; /* the working set's download has the number DUTIES */
	bool is_local_step; /* the running step is an operation of this device */
	uint64_t pins, damaged; /* rows */
	bool keeps; /* this device does */
	bool united; /* directories were met that are shown as one: pins may have to follow */
	bool kept_united; /* the same for what this device keeps */
	struct wr recreated; /* pairs of ids: a directory, and the pinned or kept one it replaces */
	struct node_promise promise;
	struct files_in_use in_use;
	const struct vector
		*pins_noted; /* what was applied at the last record of the pins; owned */
	uint64_t review_usec; /* when to check that the awaited blocks are still needed; 0: never */
};

struct node_share { /* written by node_share.c */
	struct cache_share estimate;
	struct cache_share since_round; /* the part that the collector's running round cannot see */
	uint64_t rounds, evicted; /* the totals of the collector and of eviction that it includes */
	bool has_read; /* a block was cached since a file was last closed */
	bool may_have_missed_open; /* the last round may have taken an open file for a pinned one */
};

struct node_exempt { /* written by node_exempt.c, about the files that it was asked about */
	int64_t first_end_ms; /* when the first of their fetches stops counting; 0: none */
	bool has_originals;
};

struct node_single { /* written by node_single.c: the position of its search */
	struct inode_id file; /* zeros: before the first */
	uint64_t off;
	uint32_t slices; /* that it has examined in this file */
};

/* Which files an eviction for space may take.  Each includes those before it. */
enum cache_scope {
	/* For the default limit: */
	SCOPE_THIRD_COPIES, /* those that two keepers have, unless they are exempt */
	SCOPE_UNSAFE, /* all that are not exempt, because the folder is known not to be safe */
	/* For cache_size and keep_free: */
	SCOPE_NOT_EXEMPT,
	SCOPE_ALL
};

struct node_cache { /* written by node_cache.c */
	struct cache limits;
	uint64_t measured_usec; /* of the last EV_POLICY */
	struct node_share share;
	struct node_exempt exempt;
	struct node_single single;
	enum { ROUND_IDLE, ROUND_COLLECTS, ROUND_EVICTS, ROUND_SEARCHES } round;
	enum cache_scope scope; /* of the running or the last eviction */
	bool has_spared_second_copy; /* that eviction has, only because the folder may be safe */
	uint64_t goal; /* the bytes that the round is to free */
	uint64_t firm_goal; /* the part of that which cache_size or keep_free demands */
	bool is_exhausted; /* the last round has missed its firm goal */
	uint64_t freed_before; /* the total of freed bytes when the round began */
	uint64_t unused_bytes; /* for the working set, from files outside it; or a helper's reserve
				*/
	bool spares_used; /* the round is for the working set, or its space has not come back yet */
	bool is_collected; /* no version was superseded since the collector was last asked */
	bool evict_collects; /* the collector works for "peerfs evict" */
	uint64_t collects_usec; /* when the round asked it */
	uint64_t waits_usec; /* of the last step, if it ended waiting for receipts; or 0 */
	int64_t fetch_began_ms; /* of the running "peerfs fetch" */
	uint64_t free_goal; /* of struct disk_order, until a round begins to serve it */
	uint64_t served_until_usec; /* no further goal is accepted before this; or 0 */
	bool no_room; /* the disk is at keep_free, or a keeper's file waits at the reserve */
	bool is_outgrown; /* node_cache_is_outgrown() */
	struct helper_cache helper;
	bool has_skipped; /* this helper had no room for a block that it was offered */
	bool needs_reserve; /* this helper could not make room, because no keeper was there to ask
			     */
};

struct deferred_review {
	struct inode_id file; /* the last one that was reviewed */
	uint64_t files; /* that stay in the list */
	bool has_ready; /* one of them can be evicted now */
	bool follows_attempt;
};

struct node_evict { /* written by node_evict.c */
	struct wr waiting; /* of struct evict_request, for the end of the running eviction */
	bool lacked_copies; /* node_evict_lacked_copies() */
	struct inode_id unconfirmed; /* a file that an eviction left for lack of a promise */
	bool has_unconfirmed; /* the running eviction has found it */
	bool seeks_history; /* it starts the collector if it finds old versions below its path */
	/* The last exempt files (node_exempt.h) that cache_size or keep_free has evicted: */
	struct inode_id evicted_original, evicted_fetched;
	/* Deferred evictions: */
	enum { DEFERRED_IDLE, DEFERRED_REVIEW, DEFERRED_READY, DEFERRED_EVICTING } phase;
	bool has_deferred; /* false only if the list is empty */
	bool has_changed; /* since the last review began */
	bool is_attempt_complete; /* it has evicted all that it could of the files that are ready */
	uint32_t reachable; /* keepers */
	uint64_t rested_usec; /* no review begins before */
	struct deferred_review review;
};

#endif
