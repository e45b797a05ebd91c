// SPDX-License-Identifier: MIT
/*
 * arrivals.c - gather received blocks into batches, which are cheaper to hash
 *
 * No block waits for a batch to fill: the first starts a job at once.  Those that arrive while it
 * runs form the next batch, and another job starts only when they are more than a batch.
 *
 * I1  waiting <= jobs * ARRIVALS_BATCH, so some job will take each block
 */
#include "folder/arrivals.h"

void arrivals_init(struct arrivals *q)
{
	*q = (struct arrivals){0};
	(void)pthread_mutex_init(&q->mutex, NULL);
}

void arrivals_fini(struct arrivals *q)
{
	assert(!q->jobs && !q->first); /* I1 */
	(void)pthread_mutex_destroy(&q->mutex);
}

static bool is_full(struct arrivals *q)
{
	(void)pthread_mutex_lock(&q->mutex);
	const bool full = q->bytes > ARRIVALS_BYTES_MAX;

	(void)pthread_mutex_unlock(&q->mutex);
	return full;
}

enum arrivals_result arrivals_add(struct arrivals *q, uint64_t session, struct bytes sealed)
{
	struct arrived_block *a = is_full(q) ? NULL : malloc(sizeof(*a) + sealed.len);

	if (!a)
		return ARRIVALS_REFUSED;
	*a = (struct arrived_block){.session = session, .len = sealed.len};
	memcpy(a->sealed, sealed.at, sealed.len);

	(void)pthread_mutex_lock(&q->mutex);
	*(q->first ? &q->last->next : &q->first) = a;
	q->last = a;
	q->waiting++;
	q->bytes += sealed.len;
	const bool needs_job = q->waiting > q->jobs * ARRIVALS_BATCH; /* I1 */

	q->jobs += needs_job;
	(void)pthread_mutex_unlock(&q->mutex);
	return needs_job ? ARRIVALS_NEEDS_JOB : ARRIVALS_QUEUED;
}

void arrivals_take(struct arrivals *q, struct arrivals_batch *ret)
{
	(void)pthread_mutex_lock(&q->mutex);
	for (ret->count = 0; ret->count < ARRIVALS_BATCH && q->first; q->first = q->first->next)
		ret->at[ret->count++] = q->first;
	q->waiting -= ret->count;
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
