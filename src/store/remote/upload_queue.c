// SPDX-License-Identifier: MIT
/*
 * upload_queue.c - upload the local packs, several at a time
 *
 * The table of the packs is the queue.  A pack from before the bucket was set can be large, or
 * mostly holes.  It is first rewritten into new packs, one such pack at a time, so that the uploads
 * begin at once and need little memory.
 */
#include "store/remote/upload_queue.h"
#include "os/rand.h"
#include "store/pool.h"
#include "store/remote/upload.h"

#define UPLOADS 4 /* at a time */
#define SPLIT_BYTES (32u << 20) /* a larger pack is rewritten */
#define HOLES_BYTES (1u << 20) /* and so is one with more holes, if they are half of it */
#define NO_END UINT32_MAX

struct upload_queue {
	struct upload_queue_config c;
	struct usage *usage;
	uint8_t salt[UPLOAD_SALT_LEN];
	struct pool *pool;
	pthread_mutex_t mutex;
	pthread_cond_t changed;
	unsigned running;
	enum err error;
};

struct job {
	struct upload_queue *q;
	uint32_t no;
};

static enum err upload(struct upload_queue *q, uint32_t no)
{
	const enum err e = upload_pack(q->c.remote, no, q->salt);

	if (e)
		return e;
	(void)offload_make_room(remote_offload(q->c.remote), 0);
	q->c.uploaded(q->c.arg);
	return ERR_OK;
}

static void run_job(void *arg)
{
	const struct job job = *(struct job *)arg;
	struct upload_queue *q = job.q;

	free(arg);
	const enum err e = upload(q, job.no);

	(void)pthread_mutex_lock(&q->mutex);
	if (e && (!q->error || q->error == ERR_AGAIN))
		q->error = e;
	q->running--;
	(void)pthread_cond_signal(&q->changed);
	(void)pthread_mutex_unlock(&q->mutex);
}

/* Under the mutex. */
static void start_job(struct upload_queue *q, uint32_t no)
{
	struct job *job = malloc(sizeof(*job));

	if (job)
		*job = (struct job){q, no};
	if (job && !pool_submit(q->pool, run_job, job)) {
		q->running++;
		return;
	}
	free(job);
	q->error = fail(ERR_NOMEM);
}

static bool needs_split(const struct usage_pack *p)
{
	const uint64_t holes = p->size - MIN(p->size, p->allocated);

	return p->size > SPLIT_BYTES || (holes > HOLES_BYTES && holes > p->size / 2);
}

/* Find the next finished pack after *after and below end for which needs_split() is as given. */
static bool find_next(struct upload_queue *q, uint32_t *after, uint32_t end, bool is_large)
{
	struct usage_pack p, later;

	for (; usage_next(q->usage, *after, &p) && p.no < end; *after = p.no) {
		if (!usage_next_any(q->usage, p.no, &later))
			return false; /* it is being written */
		if (needs_split(&p) == is_large) {
			*after = p.no;
			return true;
		}
	}
	return false;
}

/* Upload the packs below end, except those that need a split. */
static enum err upload_small(struct upload_queue *q, uint32_t end)
{
	uint32_t no = 0;

	(void)pthread_mutex_lock(&q->mutex);
	q->error = ERR_OK;
	for (;;) {
		const enum upload_queue_advice advice = q->c.advise(q->c.arg);
		const bool yields = advice == UPLOAD_YIELD && end == NO_END && no;

		if (advice == UPLOAD_STOP && !q->error)
			q->error = ERR_AGAIN;
		if (!q->error && !yields && q->running < UPLOADS && find_next(q, &no, end, false))
			start_job(q, no);
		else if (q->running)
			(void)pthread_cond_wait(&q->changed, &q->mutex);
		else
			break;
	}
	const enum err e = q->error;

	(void)pthread_mutex_unlock(&q->mutex);
	return e;
}

/* A pack that cannot be split, for lack of space or because of damage, is uploaded whole. */
static enum err split(struct upload_queue *q, uint32_t no)
{
	const enum err e = upload_split(q->c.remote, no);

	return e == ERR_NOSPC || e == ERR_DAMAGED || e == ERR_IO ? upload(q, no) : e;
}

enum err upload_queue_finished(struct upload_queue *q)
{
	const enum err e = upload_small(q, NO_END);
	uint32_t no = 0;

	return e || !find_next(q, &no, NO_END, true) ? e : split(q, no);
}

static enum err end_last_pack(struct upload_queue *q)
{
	struct files *files = q->c.remote->folder.files;
	struct packs *packs = files_packs(files);
	struct usage_pack last;
	enum err e;

	if (!usage_get(q->usage, packs_last(packs), &last) || !last.size)
		return ERR_OK;
	files_reserve_begin(files);
	while ((e = packs_roll(packs)) == ERR_NOSPC && files_reserve_release(files))
		continue;
	files_reserve_end(files);
	return e;
}

/* A split moves blocks to later packs, so the end is determined again after each. */
enum err upload_queue_all(struct upload_queue *q)
{
	for (;;) {
		struct usage_pack left;
		enum err e = end_last_pack(q);
		const uint32_t end = packs_last(remote_packs(q->c.remote));

		if (!e)
			e = upload_small(q, end);
		if (e || !usage_next(q->usage, 0, &left) || left.no >= end)
			return e;
		e = split(q, left.no);
		if (e)
			return e;
	}
}

void upload_queue_wake(struct upload_queue *q)
{
	(void)pthread_mutex_lock(&q->mutex);
	(void)pthread_cond_signal(&q->changed);
	(void)pthread_mutex_unlock(&q->mutex);
}

enum err upload_queue_new(const struct upload_queue_config *c, struct upload_queue **ret)
{
	struct upload_queue *q = calloc(1, sizeof(*q));

	if (!q || pool_new("bucket-upload", UPLOADS, &q->pool)) {
		free(q);
		return fail(ERR_NOMEM);
	}
	q->c = *c;
	q->usage = remote_usage(c->remote);
	rand_seed(q->salt);
	(void)pthread_mutex_init(&q->mutex, NULL);
	(void)pthread_cond_init(&q->changed, NULL);
	*ret = q;
	return ERR_OK;
}

void upload_queue_free(struct upload_queue *q)
{
	if (!q)
		return;
	pool_free(q->pool);
	(void)pthread_cond_destroy(&q->changed);
	(void)pthread_mutex_destroy(&q->mutex);
	free(q);
}
