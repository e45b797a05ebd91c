/* SPDX-License-Identifier: MIT */
/*
 * arrivals.h - received blocks that wait to be hashed and stored, in batches
 *
 * The queue also tells its users when to start a job and when a job may end.  Any thread.
 */
#ifndef ARRIVALS_H
#define ARRIVALS_H

#include "base/multihash.h"
#include <pthread.h>

#define ARRIVALS_BATCH MULTIHASH_MAX
#define ARRIVALS_BYTES_MAX (64u << 20) /* of all peers */

struct arrived_block {
	struct arrived_block *next;
	uint64_t session;
	size_t len;
	uint8_t sealed[];
};
struct arrivals {
	pthread_mutex_t mutex;
	struct arrived_block *first, *last;
	size_t waiting; /* blocks in the list */
	size_t jobs; /* queued or running */
	size_t bytes; /* of the blocks that are waiting or taken */
};
struct arrivals_batch {
	size_t count;
	struct arrived_block *at[ARRIVALS_BATCH];
};

void arrivals_init(struct arrivals *q);
void arrivals_fini(struct arrivals *q); /* All jobs must have ended. */

enum arrivals_result {
	ARRIVALS_REFUSED, /* the queue is full, or there is no memory */
	ARRIVALS_QUEUED,
	ARRIVALS_NEEDS_JOB, /* queued, and the caller must start a job */
};
/* Queue a copy of a block. */
enum arrivals_result arrivals_add(struct arrivals *q, uint64_t session, struct bytes sealed);
/* Take the oldest blocks for a job.  There may be none. */
void arrivals_take(struct arrivals *q, struct arrivals_batch *ret);
/* Free the blocks of a batch.  Return true if the job must take another; otherwise it has ended. */
bool arrivals_finish(struct arrivals *q, struct arrivals_batch *batch);

#endif
