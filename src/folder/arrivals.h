/* SPDX-License-Identifier: MIT */
/*
 * arrivals.h - received blocks that wait to be hashed and stored, in batches
 *
 * The queue also tells its users when to start a job and when a job may end.  Any thread.
 */
#ifndef ARRIVALS_H
#define ARRIVALS_H

#include "base/multihash.h"
#include "replica/transfer/outlook.h"
#include <pthread.h>

#define ARRIVALS_BATCH MULTIHASH_MAX
#define ARRIVALS_BYTES_MAX (64u << 20) /* of all peers */
#define ARRIVALS_WAIT_USEC 12000 /* at most; a line of 1 Gbit/s brings a batch in that time */
#define ARRIVALS_RATE_MIN (25u << 20) /* bytes a second: three blocks in that time */

struct arrived_block {
	struct arrived_block *next;
	uint64_t session;
	uint64_t deadline; /* of its wait for a batch, by clock_usec() */
	size_t len;
	uint8_t sealed[];
};
struct arrivals {
	pthread_mutex_t mutex;
	pthread_cond_t ready; /* a job need no longer wait for its batch */
	struct arrived_block *first, *last;
	size_t waiting, waiting_bytes; /* blocks in the list */
	size_t due; /* the first blocks of the list, which must not wait for a batch */
	size_t jobs; /* queued or running */
	size_t bytes; /* of the blocks that are waiting or taken */
};
struct arrivals_batch {
	size_t count;
	struct arrived_block *at[ARRIVALS_BATCH];
};

/* Whether blocks may wait for a batch.  Each value after the first is a reason why they may not. */
enum arrivals_pace {
	ARRIVALS_GATHER,
	ARRIVALS_AWAITED,
	ARRIVALS_SLOW_LINE,
	ARRIVALS_FEW_FOLLOW,
};
/* Decide whether the blocks in the list may wait, after one has arrived from a peer.  taken_bytes
 * are those of the blocks that jobs are storing. */
enum arrivals_pace arrivals_pace(const struct outlook *peer, size_t waiting_bytes,
				 size_t taken_bytes);

void arrivals_init(struct arrivals *q);
void arrivals_fini(struct arrivals *q); /* All jobs must have ended. */

enum arrivals_result {
	ARRIVALS_REFUSED, /* the queue is full, or there is no memory */
	ARRIVALS_QUEUED,
	ARRIVALS_NEEDS_JOB, /* queued, and the caller must start a job */
};
/* Queue a copy of a block. */
enum arrivals_result arrivals_add(struct arrivals *q, uint64_t session, struct bytes sealed,
				  const struct outlook *peer);
/* Take the oldest blocks for a job, after a wait of at most ARRIVALS_WAIT_USEC.  There may be none.
 */
void arrivals_take(struct arrivals *q, struct arrivals_batch *ret);
/* Free the blocks of a batch.  Return true if the job must take another; otherwise it has ended. */
bool arrivals_finish(struct arrivals *q, struct arrivals_batch *batch);

#endif
