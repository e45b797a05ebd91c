// SPDX-License-Identifier: MIT
/*
 * early_thread.c - see early_thread.h
 *
 * A follower only does sooner what the writer would do at the end of the window.  The replica
 * checks its manifest like any other, and the writer still ends and removes the segment.  So no
 * rule about flushes involves this thread, and nobody has to tell it of a truncation, an overwrite
 * or a removal.  Its next read or its report is refused.
 *
 *	IDLE -> FOLLOWING -> FINISHING or CANCELLED -> IDLE
 *
 * An error leads to IDLE from any state.
 *
 * I1  a follower reads only up to a size that its writer has told, and those sizes never fall
 * I2  it makes a manifest only in FINISHING, while the writer waits for that
 * I3  it waits for nothing but the writer's next size, and at most for its patience
 * I4  the state is IDLE only after the follower's last report
 */
#include "store/early_thread.h"
#include "os/clock.h"
#include "replica/content/early.h"
#include "store/cores.h"
#include "store/pool.h"
#include <errno.h>
#include <stdlib.h>

enum state { IDLE, FOLLOWING, FINISHING, CANCELLED };

struct early_thread {
	struct ingestion_context *context;
	bool has_second_core;
	pthread_mutex_t mutex; /* for the rest */
	pthread_cond_t changed; /* the state or the size has */
	struct pool *pool; /* of one thread; NULL until it is first needed */
	bool is_stopped;
	enum state state;
	struct early_job job; /* it changes only in IDLE, so the follower reads it freely */
	unsigned patience_ms;
	uint64_t size; /* I1 */
	uint64_t last_accepted; /* the last follower whose manifest the replica has taken */
};

struct early_thread *early_thread_new(struct ingestion_context *context)
{
	struct early_thread *t = calloc(1, sizeof(*t));

	if (!t)
		return nullptr;
	t->context = context;
	t->has_second_core = cores_usable() > 1;
	(void)pthread_mutex_init(&t->mutex, nullptr);
	clock_cond_init(&t->changed);
	return t;
}

void early_thread_stop(struct early_thread *t)
{
	if (!t)
		return;
	(void)pthread_mutex_lock(&t->mutex);
	t->is_stopped = true;
	(void)pthread_mutex_unlock(&t->mutex);
	early_thread_cancel(t, EARLY_THREAD_ANY_DRAFT);
}

void early_thread_free(struct early_thread *t)
{
	if (!t)
		return;
	early_thread_stop(t);
	pool_free(t->pool);
	assert(t->state == IDLE);
	(void)pthread_cond_destroy(&t->changed);
	(void)pthread_mutex_destroy(&t->mutex);
	free(t);
}

/* ---- under the mutex ---- */

static void set_state(struct early_thread *t, enum state next)
{
	assert(next != FOLLOWING || t->state == IDLE);
	assert(next == FOLLOWING || next == IDLE || t->state == FOLLOWING);
	t->state = next;
	(void)pthread_cond_broadcast(&t->changed);
}

static bool is_following(const struct early_thread *t, uint64_t no)
{
	return t->state == FOLLOWING && t->job.no == no;
}

static void await_end(struct early_thread *t, uint64_t no)
{
	while (t->state != IDLE && t->job.no == no)
		(void)pthread_cond_wait(&t->changed, &t->mutex);
}

/* ---- the follower ---- */

static enum err await_writer(void *thread, uint64_t *size, bool *ret_is_final)
{
	struct early_thread *t = thread;

	(void)pthread_mutex_lock(&t->mutex);
	const struct timespec until = clock_in_ms(t->patience_ms);
	bool has_time = true;

	assert(t->state != IDLE && *size <= t->size); /* I1 */
	while (t->state == FOLLOWING && t->size == *size) {
		if (has_time)
			has_time =
				pthread_cond_timedwait(&t->changed, &t->mutex, &until) != ETIMEDOUT;
		else
			set_state(t, CANCELLED); /* I3 */
	}
	const enum state state = t->state;

	*size = t->size;
	(void)pthread_mutex_unlock(&t->mutex);
	*ret_is_final = state == FINISHING; /* I2 */
	return state == CANCELLED ? ERR_CANCELED : ERR_OK;
}

static void follow(void *thread)
{
	struct early_thread *t = thread;
	const struct ingestion_hooks hooks = {.arg = t, .await_writer = await_writer};
	const enum err e = ingestion_run_early(t->context, &t->job, hooks);

	(void)pthread_mutex_lock(&t->mutex);
	assert(e || t->state == FINISHING); /* I2 */
	if (!e)
		t->last_accepted = t->job.no;
	set_state(t, IDLE); /* I4 */
	(void)pthread_mutex_unlock(&t->mutex);
}

/* ---- other threads ---- */

bool early_thread_is_free(struct early_thread *t)
{
	(void)pthread_mutex_lock(&t->mutex);
	const bool is_free = t->has_second_core && !t->is_stopped && t->state == IDLE;

	(void)pthread_mutex_unlock(&t->mutex);
	return is_free;
}

bool early_thread_start(struct early_thread *t, const struct early_job *job, unsigned patience_ms)
{
	(void)pthread_mutex_lock(&t->mutex);
	set_state(t, FOLLOWING);
	t->job = *job;
	t->size = job->size;
	t->patience_ms = patience_ms;
	enum err e = t->is_stopped ? ERR_CLOSED : ERR_OK;

	if (!e && !t->pool)
		e = pool_new("early", 1, &t->pool);
	if (!e)
		e = pool_submit(t->pool, follow, t);
	if (e)
		set_state(t, IDLE);
	(void)pthread_mutex_unlock(&t->mutex);
	return !e;
}

void early_thread_extend(struct early_thread *t, uint64_t no, uint64_t size)
{
	(void)pthread_mutex_lock(&t->mutex);
	if (is_following(t, no) && size > t->size) {
		t->size = size;
		(void)pthread_cond_broadcast(&t->changed);
	}
	(void)pthread_mutex_unlock(&t->mutex);
}

bool early_thread_finish(struct early_thread *t, uint64_t no, uint64_t size)
{
	assert(no);
	(void)pthread_mutex_lock(&t->mutex);
	if (is_following(t, no)) {
		t->size = MAX(t->size, size); /* I1; a smaller draft refuses the manifest */
		set_state(t, FINISHING);
	}
	await_end(t, no);
	const bool is_accepted = t->last_accepted == no;

	(void)pthread_mutex_unlock(&t->mutex);
	return is_accepted;
}

void early_thread_cancel(struct early_thread *t, uint64_t draft)
{
	(void)pthread_mutex_lock(&t->mutex);
	if (draft == EARLY_THREAD_ANY_DRAFT || draft == t->job.draft) {
		if (t->state == FOLLOWING)
			set_state(t, CANCELLED);
		await_end(t, t->job.no);
	}
	(void)pthread_mutex_unlock(&t->mutex);
}
