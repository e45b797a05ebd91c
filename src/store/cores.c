// SPDX-License-Identifier: MIT
/*
 * cores.c - see cores.h
 *
 * The caller lists its batch, wakes some helper threads, and takes shares like any of them.  A
 * helper that starts late finds nothing to do, and nobody has waited for it.  It counts as busy
 * until then, so a loaded machine gets fewer requests for help.
 *
 * I1  a batch is listed only while it has a share that nobody has taken
 * I2  a batch is on its caller's stack, so no thread uses it after its last share has ended
 */
#include "store/cores.h"
#include "store/pool.h"
#include <errno.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdlib.h>

struct batch {
	struct batch *next;
	cores_work *work;
	void *arg;
	size_t ends[CORES_MAX];
	unsigned shares, taken, ended;
};

struct cores {
	unsigned count;
	pthread_mutex_t mutex; /* for the rest, and for the batches */
	pthread_cond_t ended; /* the last share of a batch has */
	struct pool *helpers; /* NULL until they are first needed */
	struct batch *listed;
};

/* The callers and the requested helpers of all folders.  Parallel copies need no helpers. */
static atomic_uint busy_threads;

unsigned cores_usable(void)
{
	cpu_set_t set;

	if (sched_getaffinity(0, sizeof(set), &set) < 0) /* EINVAL: the set is too small. */
		return errno == EINVAL ? CORES_MAX : 1;
	return MIN((unsigned)CPU_COUNT(&set), CORES_MAX);
}

struct cores *cores_new(unsigned count)
{
	assert(count >= 1 && count <= CORES_MAX);
	struct cores *c = calloc(1, sizeof(*c));

	if (!c)
		return nullptr;
	c->count = count;
	(void)pthread_mutex_init(&c->mutex, nullptr);
	(void)pthread_cond_init(&c->ended, nullptr);
	return c;
}

void cores_free(struct cores *c)
{
	if (!c)
		return;
	pool_free(c->helpers);
	assert(!c->listed);
	(void)pthread_cond_destroy(&c->ended);
	(void)pthread_mutex_destroy(&c->mutex);
	free(c);
}

unsigned cores_divide(const struct bytes *blocks, size_t count, unsigned threads,
		      size_t ret_ends[CORES_MAX])
{
	size_t total = 0, before = 0, end = 0;

	assert(threads >= 1 && threads <= CORES_MAX);
	for (size_t k = 0; k < count; k++)
		total += blocks[k].len;
	const size_t worthwhile = MIN(count / CORES_SHARE_BLOCKS, total / CORES_SHARE_BYTES);
	const unsigned shares = (unsigned)MAX(MIN(worthwhile, (size_t)threads), (size_t)1);

	for (unsigned k = 1; k < shares; k++) {
		/* A block belongs to the share in which its middle is. */
		while (end < count && before + blocks[end].len / 2 < total / shares * k)
			before += blocks[end++].len;
		ret_ends[k - 1] = end;
	}
	ret_ends[shares - 1] = count;
	return shares;
}

/* Process the next share of a listed batch.  Call it under the mutex, which it releases meanwhile.
 */
static void run_share(struct cores *c, struct batch *b)
{
	assert(b->taken < b->shares); /* I1 */
	const unsigned k = b->taken++;

	if (b->taken == b->shares) {
		struct batch **link = &c->listed;

		while (*link != b)
			link = &(*link)->next;
		*link = b->next;
	}
	(void)pthread_mutex_unlock(&c->mutex);
	b->work(b->arg, k ? b->ends[k - 1] : 0, b->ends[k]);
	(void)pthread_mutex_lock(&c->mutex);
	if (++b->ended == b->shares)
		(void)pthread_cond_broadcast(&c->ended);
}

static void help(void *cores)
{
	struct cores *c = cores;

	(void)pthread_mutex_lock(&c->mutex);
	while (c->listed)
		run_share(c, c->listed);
	busy_threads--; /* before the caller resumes, so that its next batch gets help too */
	(void)pthread_mutex_unlock(&c->mutex);
}

/* Call it under the mutex. */
static void request_help(struct cores *c)
{
	if (!c->helpers && pool_new("compute", c->count - 1, &c->helpers))
		return;
	busy_threads++;
	if (pool_submit(c->helpers, help, c))
		busy_threads--;
}

static void run_with_help(struct cores *c, struct batch *b)
{
	(void)pthread_mutex_lock(&c->mutex);
	b->next = c->listed;
	c->listed = b;
	for (unsigned k = 1; k < b->shares; k++)
		request_help(c);
	while (b->taken < b->shares)
		run_share(c, b);
	while (b->ended < b->shares) /* I2 */
		(void)pthread_cond_wait(&c->ended, &c->mutex);
	assert(c->listed != b); /* I1 */
	(void)pthread_mutex_unlock(&c->mutex);
}

void cores_run(struct cores *c, const struct bytes *blocks, size_t count, cores_work *work,
	       void *arg)
{
	const unsigned others = busy_threads++;
	struct batch b = {.work = work, .arg = arg};

	b.shares = cores_divide(blocks, count, others < c->count ? c->count - others : 1, b.ends);
	if (b.shares == 1)
		work(arg, 0, count);
	else
		run_with_help(c, &b);
	busy_threads--;
}
