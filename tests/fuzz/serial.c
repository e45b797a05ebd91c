// SPDX-License-Identifier: MIT
/* serial.c - replace the threads, clocks and random seeds of a host: see serial.h */
#include "serial.h"
#include "site.h"
#include "store/index.h"
#include "store/pool.h"
#include "store/shelf.h"
#include <fcntl.h>
#include <pthread.h>

#define WALL_OFFSET_MS INT64_C(1792000000000)
#define TICKS_MAX 8
#define JOBS_MAX 1024

#define WRAP(type, name, ...)                                                                      \
	type __wrap_##name(__VA_ARGS__);                                                           \
	type __wrap_##name(__VA_ARGS__)

int __real_pthread_create(pthread_t *ret, const pthread_attr_t *attr, void *(*run)(void *arg),
			  void *arg);
int __real_pthread_join(pthread_t thread, void **ret);
int __real_shelf_open(const char *dir, struct shelf *ret);
int __real_fallocate64(int fd, int mode, off_t at, off_t len);

struct job {
	void (*run)(void *arg);
	void *arg;
};

static uint64_t now_usec;
static struct rng rng;
static bool is_opening;
static struct job jobs[JOBS_MAX]; /* a ring, shared by all pools */
static size_t jobs_done, jobs_submitted;

/* ---- time and randomness ---- */

void serial_reset(uint64_t usec)
{
	now_usec = usec;
	rng_init_number(&rng, usec);
}

WRAP(uint64_t, clock_usec, void)
{
	return now_usec;
}

WRAP(int64_t, clock_wall_ms, void)
{
	return WALL_OFFSET_MS + (int64_t)(now_usec / 1000);
}

WRAP(uint64_t, clock_slept_usec, void)
{
	return 0;
}

WRAP(void, rand_seed, uint8_t seed[32])
{
	rng_bytes(&rng, seed, 32);
}

void serial_wait(struct host *h, uint64_t usec)
{
	now_usec += usec;
	for (int k = 0; k < TICKS_MAX && host_timeout(h) == 0; k++) {
		host_tick(h);
		serial_run_jobs();
	}
}

/* ---- pools ---- */

void serial_run_jobs(void)
{
	while (jobs_done < jobs_submitted) {
		const struct job job = jobs[jobs_done++ % JOBS_MAX];

		job.run(job.arg);
	}
}

WRAP(enum err, pool_new, const char *name, unsigned threads, struct pool **ret)
{
	(void)name;
	(void)threads;
	*ret = (struct pool *)jobs;
	return ERR_OK;
}

WRAP(enum err, pool_submit, struct pool *p, void (*run)(void *arg), void *arg)
{
	(void)p;
	if (jobs_submitted - jobs_done == JOBS_MAX)
		return fail(ERR_NOMEM);
	jobs[jobs_submitted++ % JOBS_MAX] = (struct job){run, arg};
	return ERR_OK;
}

WRAP(enum err, pool_submit_first, struct pool *p, void (*run)(void *arg), void *arg)
{
	return __wrap_pool_submit(p, run, arg);
}

WRAP(void, pool_stop, struct pool *p)
{
	(void)p;
	serial_run_jobs();
}

WRAP(void, pool_free, struct pool *p)
{
	__wrap_pool_stop(p);
}

/* The real function would wait for the jobs. */
WRAP(bool, host_settle, struct host *h, unsigned timeout_ms)
{
	(void)timeout_ms;
	const enum err e = host_step(h, &(struct event){.kind = EV_CUT});

	serial_run_jobs();
	return !e;
}

/* ---- the store ---- */

struct host *serial_open(const struct host_config *c)
{
	struct host *h;

	is_opening = true;
	OK(host_open(c, &h));
	is_opening = false;
	serial_run_jobs();
	return h;
}

/* A thread that was not started has the id of the caller.  The fuzzer's threads do start. */
WRAP(int, pthread_create, pthread_t *ret, const pthread_attr_t *attr, void *(*run)(void *arg),
     void *arg)
{
	if (!is_opening)
		return __real_pthread_create(ret, attr, run, arg);
	*ret = pthread_self();
	return 0;
}

WRAP(int, pthread_join, pthread_t thread, void **ret)
{
	return pthread_equal(thread, pthread_self()) ? 0 : __real_pthread_join(thread, ret);
}

WRAP(enum err, index_flush, struct index *x)
{
	(void)x;
	return ERR_OK;
}

/* The database stays empty, so all hosts share one.  LMDB allocates 3 MiB when it opens one. */
WRAP(int, shelf_open, const char *dir, struct shelf *ret)
{
	static struct shelf shared;
	char path[PATHS_MAX];

	(void)dir;
	site_path("", path);
	const int e = shared.env ? 0 : __real_shelf_open(path, &shared);

	*ret = shared;
	return e;
}

WRAP(void, shelf_close, struct shelf *s)
{
	s->env = NULL;
}

/* On tmpfs, preallocation would clear several megabytes for each input. */
WRAP(int, fallocate64, int fd, int mode, off_t at, off_t len)
{
	return mode & FALLOC_FL_PUNCH_HOLE ? __real_fallocate64(fd, mode, at, len) : 0;
}
