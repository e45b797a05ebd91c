// SPDX-License-Identifier: MIT
/*
 * sealer.c - schedule the ingestions of committed drafts, and let them share flushes
 *
 * Submitted files are collected in a round, which one thread takes.  It ingests the small files one
 * after the other and flushes them together.  Large files go back to the pool, so that they delay
 * no small one.  If the budget for flushes is spent (base/batching.h), the thread first waits for
 * the round to fill.
 *
 * I1  a job with new blocks is reported after the flush that covers them
 * I2  the blocks of an import are flushed before another file uses them
 * I3  a committed draft is ingested after the last report of its follower, whose blocks it reuses
 */
#include "store/sealer.h"
#include "base/batching.h"
#include "os/clock.h"
#include "os/eventcount.h"
#include "store/early_thread.h"
#include "store/imports.h"
#include "store/pool.h"
#include <stdatomic.h>

#define GROUP_BYTES (4u << 20) /* of large files that share a flush */

struct round {
	struct sealer *s;
	struct seal_job *unflushed, **unflushed_last; /* ingested jobs, in order */
	uint32_t count;
	uint64_t works[];
};
struct seal_job {
	struct ingestion *ingestion;
	struct round *round; /* valid while the job is being ingested */
	struct seal_job *next;
	bool is_postponed; /* it starts again after the flush of its round */
};
struct sealer {
	struct ingestion_config c;
	struct ingestion_context *context;
	struct imports *imports;
	struct early_thread *early;
	struct pool *pool;
	atomic_uint jobs; /* submitted, and not yet told */
	atomic_uint held_count; /* those among them that are in held */
	struct eventcount ended; /* a job has ended or is held */
	_Atomic uint64_t written; /* sealer_is_outrun() */
	pthread_mutex_t mutex; /* all below */
	struct round *open; /* the round that new files join; or NULL */
	pthread_cond_t closed; /* that round takes no more files */
	struct batching budget;
	bool syncing;
	struct seal_job *done, **done_last; /* sealed, not yet synced */
	struct seal_job *held; /* their step found no room */
};

/* ---- jobs ---- */

static void job_free(struct seal_job *j)
{
	ingestion_free(j->ingestion);
	free(j);
}

/* Report a job and free it, or else hold it for sealer_retry(). */
static void job_give(struct sealer *s, struct seal_job *j)
{
	if (ingestion_report(j->ingestion)) {
		job_free(j);
		s->jobs--;
	} else {
		(void)pthread_mutex_lock(&s->mutex);
		j->next = s->held;
		s->held = j;
		s->held_count++;
		(void)pthread_mutex_unlock(&s->mutex);
	}
	eventcount_signal(&s->ended);
}

/* Sync and tell; what is finished meanwhile by other threads shares the next sync. */
static void round_flush(struct round *r)
{
	struct sealer *s = r->s;

	if (!r->unflushed)
		return;
	(void)pthread_mutex_lock(&s->mutex);
	*s->done_last = r->unflushed;
	s->done_last = r->unflushed_last;
	r->unflushed = NULL;
	r->unflushed_last = &r->unflushed;
	while (!s->syncing && s->done) {
		struct seal_job *list = s->done;

		s->done = NULL;
		s->done_last = &s->done;
		s->syncing = true;
		(void)pthread_mutex_unlock(&s->mutex);
		enum err e = files_pack_sync(s->c.files);

		/* the next sync may run while these are told */
		(void)pthread_mutex_lock(&s->mutex);
		s->syncing = false;
		(void)pthread_mutex_unlock(&s->mutex);
		while (list) {
			struct seal_job *next = list->next;

			ingestion_fail(list->ingestion, e); /* I1 */
			job_give(s, list);
			list = next;
		}
		(void)pthread_mutex_lock(&s->mutex);
	}
	(void)pthread_mutex_unlock(&s->mutex);
}

/* The replica finds only the duplicates that were reported, which happens after their flush.  So a
 * job that repeats an unflushed one of its round is postponed, or else flushes the round. */
static enum err before_lookup(void *job, const struct ingestion *ingestion)
{
	struct seal_job *j = job;
	const struct seal_job *other = j->round->unflushed;

	while (other && !ingestion_repeats(ingestion, other->ingestion))
		other = other->next;
	if (!other)
		return ERR_OK;
	j->is_postponed = ingestion_is_cheap_to_repeat(ingestion);
	if (j->is_postponed)
		return ERR_CANCELED;
	round_flush(j->round);
	return ERR_OK;
}

static struct seal_job *job_new(struct round *r)
{
	struct seal_job *j = malloc(sizeof(*j));

	if (!j)
		return nullptr;
	const struct ingestion_hooks hooks = {.arg = j, .before_lookup = before_lookup};

	*j = (struct seal_job){.ingestion = ingestion_new(r->s->context, hooks), .round = r};
	if (j->ingestion)
		return j;
	free(j);
	return nullptr;
}

/* Ingest one file.  If it has stored new pieces, it then waits for round_flush(). */
static void job_run(struct round *r, uint64_t work)
{
	struct seal_job *j = job_new(r);

	if (!j) {
		struct event ev = {.kind = EV_SEALED};

		ev.sealed.work = work;
		ev.sealed.err = fail(ERR_NOMEM);
		(void)r->s->c.step(r->s->c.arg, &ev);
		r->s->jobs--;
		return;
	}
	early_thread_cancel(r->s->early, work); /* I3 */
	ingestion_run(j->ingestion, work);
	if (j->is_postponed) {
		r->works[r->count++] = work;
		job_free(j);
		return;
	}
	if (!ingestion_has_new_blocks(j->ingestion)) {
		if (ingestion_reuses_blocks(j->ingestion))
			ingestion_fail(j->ingestion, imports_flush(r->s->imports)); /* I2 */
		job_give(r->s, j);
		return;
	}
	*r->unflushed_last = j;
	r->unflushed_last = &j->next;
}

/* ---- ingestions on the caller's thread ---- */

enum err sealer_import(struct sealer *s, uint64_t file, uint64_t size)
{
	return imports_begin(s->imports, file, size);
}

enum err sealer_write(struct sealer *s, uint64_t file, uint64_t off, struct bytes data)
{
	return s ? imports_write(s->imports, file, off, data) : ERR_NOTSUP;
}

enum err sealer_finish_import(struct sealer *s, uint64_t file)
{
	return imports_finish(s->imports, file);
}

void sealer_end_import(struct sealer *s, uint64_t file)
{
	if (s)
		imports_end(s->imports, file);
}

enum err sealer_flush_imports(struct sealer *s)
{
	return imports_flush(s->imports);
}

enum err sealer_ingest_early(struct sealer *s, const struct early_job *early)
{
	return ingestion_run_early(s->context, early, (struct ingestion_hooks){0});
}

struct early_thread *sealer_early_thread(struct sealer *s)
{
	return s->early;
}

/* ---- rounds ---- */

/* Submit a round with count files.  If ret is given, more can join it.  run() frees the round. */
static enum err round_submit(struct sealer *s, const uint64_t *works, uint32_t count,
			     void (*run)(void *arg), struct round **ret)
{
	struct round *r = malloc(sizeof(*r) + (ret ? SEALER_ROUND : count) * sizeof(*works));

	if (!r)
		return fail(ERR_NOMEM);
	*r = (struct round){.s = s, .unflushed_last = &r->unflushed, .count = count};
	memcpy(r->works, works, count * sizeof(*works));
	const enum err e = pool_submit(s->pool, run, r);

	if (e)
		free(r);
	else if (ret)
		*ret = r;
	return e;
}

/* Postponed files return to the round for another pass.  The first of a pass is never postponed. */
static void round_ingest(struct round *r)
{
	while (r->count) {
		const uint32_t count = r->count;

		r->count = 0;
		for (uint32_t k = 0; k < count; k++)
			job_run(r, r->works[k]);
		assert(r->count < count);
		round_flush(r);
	}
}

static void run_large(void *round)
{
	round_ingest(round);
	free(round);
}

/* Let no more files join the open round.  Call it under the mutex. */
static void close_round(struct sealer *s)
{
	s->open = NULL;
	(void)pthread_cond_broadcast(&s->closed);
}

static void round_await_files(struct round *r)
{
	struct sealer *s = r->s;

	(void)pthread_mutex_lock(&s->mutex);
	while (s->open == r) {
		const uint64_t until = batching_ready_usec(&s->budget);
		const struct timespec at = clock_at(until);

		if (clock_usec() >= until)
			close_round(s);
		else
			(void)pthread_cond_timedwait(&s->closed, &s->mutex, &at);
	}
	(void)pthread_mutex_unlock(&s->mutex);
}

struct group { /* of large files */
	uint64_t works[GROUP_BYTES / INGESTION_SMALL];
	uint64_t bytes;
	uint32_t count;
};

/* Give a group a round of its own, and empty it.  If that fails, its files return to r. */
static void group_pass_on(struct group *g, struct round *r)
{
	if (g->count && round_submit(r->s, g->works, g->count, run_large, NULL))
		for (uint32_t k = 0; k < g->count; k++)
			r->works[r->count++] = g->works[k];
	g->bytes = g->count = 0;
}

/* Move the large files to other rounds.  Return true if any file, large or not, needs a flush. */
static bool round_pass_on_large(struct round *r)
{
	const struct ingestion_config *c = &r->s->c;
	const uint32_t count = r->count;
	struct group large = {.count = 0};
	bool needs_flush = false;

	r->count = 0;
	c->lock(c->arg);
	for (uint32_t k = 0; k < count; k++) {
		const uint64_t work = r->works[k], size = node_work_size(c->node, work);

		needs_flush |= size > INLINE_BYTES_MAX;
		if (size <= INGESTION_SMALL) {
			r->works[r->count++] = work;
			continue;
		}
		if (large.bytes + size > GROUP_BYTES)
			group_pass_on(&large, r);
		assert(large.count < ARRAY_LEN(large.works));
		large.works[large.count++] = work;
		large.bytes += size;
	}
	c->unlock(c->arg);
	group_pass_on(&large, r);
	return needs_flush;
}

static void run_round(void *round)
{
	struct round *r = round;
	struct sealer *s = r->s;

	round_await_files(r);
	if (round_pass_on_large(r)) {
		(void)pthread_mutex_lock(&s->mutex);
		batching_spend(&s->budget, clock_usec());
		(void)pthread_mutex_unlock(&s->mutex);
	}
	round_ingest(r);
	free(r);
}

enum err sealer_submit(struct sealer *s, uint64_t work)
{
	enum err e = ERR_OK;

	(void)pthread_mutex_lock(&s->mutex);
	if (s->open) {
		s->open->works[s->open->count++] = work;
		if (s->open->count == SEALER_ROUND)
			close_round(s);
	} else {
		e = round_submit(s, &work, 1, run_round, &s->open);
	}
	s->jobs += !e;
	(void)pthread_mutex_unlock(&s->mutex);
	return e;
}

void sealer_hurry(struct sealer *s)
{
	(void)pthread_mutex_lock(&s->mutex);
	batching_refill(&s->budget);
	close_round(s);
	(void)pthread_mutex_unlock(&s->mutex);
}

void sealer_remote_change(struct sealer *s)
{
	(void)pthread_mutex_lock(&s->mutex);
	batching_remote_change(&s->budget, s->open != NULL, clock_usec());
	(void)pthread_mutex_unlock(&s->mutex);
}

static bool is_idle(void *sealer)
{
	const struct sealer *s = sealer;

	return s->jobs <= s->held_count;
}

bool sealer_wait(struct sealer *s, unsigned timeout_ms)
{
	if (timeout_ms)
		sealer_hurry(s);
	return is_idle(s) ||
	       (timeout_ms &&
		eventcount_wait(&s->ended, (struct eventcount_limits){.timeout_ms = timeout_ms},
				is_idle, s));
}

bool sealer_is_behind(const struct sealer *s)
{
	return s->jobs >= SEALER_BEHIND;
}

bool sealer_is_outrun(struct sealer *s, size_t bytes)
{
	if (!s->jobs)
		return false;
	const int64_t lead = ingestion_context_add_lead(s->context, bytes);
	const uint64_t written = atomic_fetch_add(&s->written, bytes) + bytes;
	return lead >= SEALER_LEAD && written % SEALER_LEAD < bytes;
}

void sealer_retry(struct sealer *s)
{
	(void)pthread_mutex_lock(&s->mutex);
	struct seal_job *list = s->held;

	s->held = NULL;
	s->held_count = 0;
	(void)pthread_mutex_unlock(&s->mutex);
	while (list) {
		struct seal_job *next = list->next;

		job_give(s, list);
		list = next;
	}
}

enum err sealer_new(const struct ingestion_config *c, struct sealer **ret)
{
	struct sealer *s = calloc(1, sizeof(*s));

	if (!s)
		return fail(ERR_NOMEM);
	s->c = *c;
	s->context = ingestion_context_new(c);
	s->imports = imports_new(s->context, c->files);
	s->early = early_thread_new(s->context);
	s->done_last = &s->done;
	(void)pthread_mutex_init(&s->mutex, NULL);
	clock_cond_init(&s->closed);
	eventcount_init(&s->ended);
	const enum err e = s->context && s->imports && s->early
				   ? pool_new("ingest", SEALER_THREADS, &s->pool)
				   : fail(ERR_NOMEM);

	if (e) {
		sealer_free(s);
		return e;
	}
	*ret = s;
	return ERR_OK;
}

void sealer_stop(struct sealer *s)
{
	if (!s)
		return;
	if (s->context)
		ingestion_context_stop(s->context);
	early_thread_stop(s->early);
	sealer_hurry(s);
	pool_stop(s->pool);
}

void sealer_free(struct sealer *s)
{
	if (!s)
		return;
	sealer_stop(s);
	pool_free(s->pool);
	early_thread_free(s->early);
	imports_free(s->imports);
	while (s->held) { /* never told: the journal has the writes, the next start seals again */
		struct seal_job *j = s->held;

		s->held = j->next;
		job_free(j);
	}
	ingestion_context_free(s->context);
	eventcount_destroy(&s->ended);
	(void)pthread_cond_destroy(&s->closed);
	(void)pthread_mutex_destroy(&s->mutex);
	free(s);
}
