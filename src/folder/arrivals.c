// SPDX-License-Identifier: MIT
/*
 * arrivals.c - gather received blocks into batches, which are cheaper to hash
 *
 * A line delivers blocks one by one, and one block alone takes six times as long to hash as one in
 * a batch.  The first block starts a job, which waits for a full batch if arrivals_pace() allows.
 * Blocks that arrive while it runs form the next batch, and another job starts only when they are
 * more than a batch.
 *
 * I1  waiting <= jobs * ARRIVALS_BATCH, so some job will take each block
 * I2  due <= waiting
 */
#include "folder/arrivals.h"
#include "os/clock.h"

enum arrivals_pace arrivals_pace(const struct outlook *peer, size_t waiting_bytes,
				 size_t taken_bytes)
{
	if (peer->is_urgent)
		return ARRIVALS_AWAITED;
	/* A long read always awaits its next block, because it is faster than the line.  It ends no
	 * later for a wait, as long as further read-ahead is queued for that line. */
	if (peer->is_awaited && peer->queued_ahead < ARRIVALS_BATCH)
		return ARRIVALS_AWAITED;
	if (peer->rate < ARRIVALS_RATE_MIN)
		return ARRIVALS_SLOW_LINE;
	/* Only a stored block makes room for a request, so the line would go idle if more blocks
	 * waited than follow.  For the same reason, the last block of a transfer never waits. */
	if (peer->owed_bytes <= taken_bytes + 2 * waiting_bytes)
		return ARRIVALS_FEW_FOLLOW;
	return ARRIVALS_GATHER;
}

void arrivals_init(struct arrivals *q)
{
	*q = (struct arrivals){0};
	(void)pthread_mutex_init(&q->mutex, NULL);
	clock_cond_init(&q->ready);
}

void arrivals_fini(struct arrivals *q)
{
	assert(!q->jobs && !q->first); /* I1 */
	(void)pthread_cond_destroy(&q->ready);
	(void)pthread_mutex_destroy(&q->mutex);
}

static bool is_full(struct arrivals *q)
{
	(void)pthread_mutex_lock(&q->mutex);
	const bool full = q->bytes > ARRIVALS_BYTES_MAX;

	(void)pthread_mutex_unlock(&q->mutex);
	return full;
}

/* Return true if a job should wait for further blocks.  The caller holds the mutex. */
static bool is_gathering(const struct arrivals *q)
{
	assert(q->due <= q->waiting); /* I2 */
	return q->first && !q->due && q->waiting < ARRIVALS_BATCH;
}

enum arrivals_result arrivals_add(struct arrivals *q, uint64_t session, struct bytes sealed,
				  const struct outlook *peer)
{
	struct arrived_block *a = is_full(q) ? NULL : malloc(sizeof(*a) + sealed.len);

	if (!a)
		return ARRIVALS_REFUSED;
	*a = (struct arrived_block){.session = session,
				    .deadline = clock_usec() + ARRIVALS_WAIT_USEC,
				    .len = sealed.len};
	memcpy(a->sealed, sealed.at, sealed.len);

	(void)pthread_mutex_lock(&q->mutex);
	*(q->first ? &q->last->next : &q->first) = a;
	q->last = a;
	q->waiting++;
	q->waiting_bytes += sealed.len;
	q->bytes += sealed.len;
	if (arrivals_pace(peer, q->waiting_bytes, q->bytes - q->waiting_bytes) != ARRIVALS_GATHER)
		q->due = q->waiting;
	if (!is_gathering(q))
		(void)pthread_cond_broadcast(&q->ready);
	const bool needs_job = q->waiting > q->jobs * ARRIVALS_BATCH; /* I1 */

	q->jobs += needs_job;
	(void)pthread_mutex_unlock(&q->mutex);
	return needs_job ? ARRIVALS_NEEDS_JOB : ARRIVALS_QUEUED;
}

void arrivals_take(struct arrivals *q, struct arrivals_batch *ret)
{
	(void)pthread_mutex_lock(&q->mutex);
	while (is_gathering(q) && clock_usec() < q->first->deadline) {
		const struct timespec deadline = clock_at(q->first->deadline);

		(void)pthread_cond_timedwait(&q->ready, &q->mutex, &deadline);
	}
	for (ret->count = 0; ret->count < ARRIVALS_BATCH && q->first; q->first = q->first->next) {
		ret->at[ret->count++] = q->first;
		q->waiting_bytes -= q->first->len;
	}
	q->waiting -= ret->count;
	q->due -= MIN(q->due, ret->count);
	(void)pthread_mutex_unlock(&q->mutex);
}

bool arrivals_finish(struct arrivals *q, struct arrivals_batch *batch)
{
	size_t bytes = 0;

	for (size_t k = 0; k < batch->count; k++) {
		bytes += batch->at[k]->len;
		free(batch->at[k]);
	}
	batch->count = 0;

	(void)pthread_mutex_lock(&q->mutex);
	assert(q->jobs);
	q->bytes -= bytes;
	const bool continues = q->waiting > (q->jobs - 1) * ARRIVALS_BATCH; /* I1 */

	q->jobs -= !continues;
	(void)pthread_mutex_unlock(&q->mutex);
	return continues;
}
