// SPDX-License-Identifier: MIT
/*
 * crew.c - who waits for the next request
 *
 * The kernel wakes those who wait in read(2) in turn.  With a dozen waiting, each request runs on
 * another thread, with cold caches and on the other processor: that costs three to six times the
 * request itself.  So one thread waits, carries the request, and waits again; the others sleep.
 * Another is woken when nobody is left waiting and
 *
 *	- several programs are at work, and the request in hand may take long or more are there, or
 *	- it may take long, and more are there or will come, as the kernel reads ahead, or
 *	- the request in hand has turned out to take long: the watch looks every WATCH_MS.
 *
 * One program alone waits for each answer but those to RELEASE and FORGET, which are soon given: to
 * look for more, and wake somebody for them, would make a create take a quarter longer.
 *
 * A thread is started if none is asleep, and those that sleep end after REST_MS without a request.
 *
 * After a short request of one program alone, the thread polls before it sleeps (busypoll.h).
 *
 * Whoever comes back from such a long request waits beside one other, so that a stream of them does
 * not put threads to sleep and wake them all the time.
 *
 * close(2) returns before its RELEASE is answered, but the kernel has queued the request by then.
 * The program's next request must not overtake it, or the change would be published before the
 * file.  So a request waits for each RELEASE of a written file that was read before it.  That order
 * is known only if one thread reads at a time, which is the rule while a file is open for writing.
 *
 * The end comes in two ways.  Unmounted: read(2) says ENODEV to everybody; the last one out calls
 * ended().  Stopped: who waits in read(2) is called out of it by a signal.  A thread that is
 * cancelled there could take a request along that nobody would answer then, when the mount goes on
 * with the next daemon.  All other signals are blocked here: they are the program's.
 *
 * I1  waiting counts the threads in read(2), or about to be; those are marked
 * I2  only a thread that is marked is called: no other call of the kernel is interrupted
 */
#include "fuse/crew.h"
#include "fuse/busypoll.h"
#include "fuse/past/pastnodes.h"
#include "os/clock.h"
#include "os/memory.h"
#include "os/thread.h"
#include "store/suspect.h"
#include <fcntl.h>
#include <linux/fuse.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <sys/mman.h>
#include <unistd.h>

#define THREADS 32
#define WATCH_MS 5
#define REST_MS 2000 /* without a request: what large ones took of the buffers is given back */
#define COMPANY 64 /* after so many requests of one thread in a row it is alone */
#define LONG_READ 16384
#define LONG_WRITE 65536
#define BUFFER_READY 65536
#define QUEUE_MAX 1024 /* requests that may be ahead of a RELEASE */
#define DRAIN_USEC 200
#define CALL SIGUSR1
#define CALL_MS 1 /* once more, to whoever was called just before it began to read */

struct hand {
	struct crew *c;
	pthread_t thread;
	_Atomic enum { HAND_UNUSED, HAND_RUNNING, HAND_ENDED } state;
	bool waits;
	uint64_t after; /* its request runs once this many closes are done */
};
struct crew {
	struct crew_config c;
	pthread_mutex_t lock;
	pthread_cond_t needed; /* somebody must wait for requests */
	pthread_cond_t watched; /* requests come again; when stopping: nobody waits for one */
	pthread_cond_t closed; /* closes_done has risen */
	struct hand hand[THREADS];
	void *spare[THREADS]; /* buffers of those who sleep; the one used last on top */
	unsigned spare_count;
	pthread_t watch;
	unsigned running, waiting;
	uint64_t taken; /* requests */
	uint64_t ran_dry; /* reads that have found no request */
	uint64_t closes_taken, closes_done; /* RELEASE requests of files open for writing */
	uint32_t asker, in_a_row; /* the thread that asked last, and how often; up to COMPANY */
	bool watching, resting; /* the watch runs; it sleeps until a request comes */
	bool shrinking; /* sleeping threads are to end */
	bool ended, stopping;
};

static void ensure_sleeper(struct crew *c);

static bool takes_long(const struct fuse_buf *buf)
{
	const struct fuse_in_header *h = buf->mem;

	switch (h->opcode) {
	case FUSE_FSYNC:
	case FUSE_FSYNCDIR:
	case FUSE_READDIR:
	case FUSE_READDIRPLUS:
		return true;
	case FUSE_WRITE:
		return buf->size > LONG_WRITE;
	case FUSE_READ: {
		const struct fuse_read_in *in = (const void *)(h + 1);
		return buf->size >= sizeof(*h) + sizeof(*in) && in->size > LONG_READ;
	}
	default:
		return false;
	}
}

static bool closes_written_file(const struct fuse_in_header *h)
{
	const struct fuse_release_in *in = (const void *)(h + 1);

	return h->opcode == FUSE_RELEASE && (in->flags & O_ACCMODE) != O_RDONLY;
}

/* Return true for the frequent requests that make no change, and fix no instant of the past. */
static bool only_reads(const struct fuse_in_header *h)
{
	return h->opcode == FUSE_READ || h->opcode == FUSE_GETATTR || h->opcode == FUSE_INTERRUPT ||
	       (h->opcode == FUSE_LOOKUP && h->nodeid != PASTNODES_AT);
}

static bool more_are_there(void *crew)
{
	const struct crew *c = crew;
	struct pollfd p = {.fd = fuse_session_fd(c->c.session), .events = POLLIN};

	return poll(&p, 1, 0) > 0;
}

/* Become one of at most `most` who wait; false: the end.  Threads are woken in turn: were
 * buffers their own, the pages of all would come into use. */
static bool wait_turn(struct hand *h, unsigned most, struct fuse_buf *buf)
{
	struct crew *c = h->c;

	pthread_mutex_lock(&c->lock);
	if (buf->mem) /* a new thread's buffer is there already */
		c->spare[c->spare_count++] = buf->mem;
	while (!c->ended && !c->stopping && !c->shrinking && c->waiting >= most)
		pthread_cond_wait(&c->needed, &c->lock);
	buf->mem = c->spare[--c->spare_count];
	bool go = !c->ended && !c->stopping && c->waiting < most;
	c->waiting += go;
	h->waits = go;
	pthread_mutex_unlock(&c->lock);
	return go;
}

/* A request is in hand, or NULL.  Whether nobody waits any more. */
static bool took(struct hand *h, const struct fuse_in_header *in, bool *alone)
{
	struct crew *c = h->c;
	const uint32_t asker = in ? in->pid : 0; /* 0: the kernel */

	pthread_mutex_lock(&c->lock);
	h->waits = false;
	bool none = --c->waiting == 0;
	c->taken++;
	c->ran_dry += !in;
	h->after = in && c->closes_done < c->closes_taken && !only_reads(in) ? c->closes_taken : 0;
	c->closes_taken += in && closes_written_file(in);
	if (asker) {
		c->in_a_row = asker == c->asker ? MIN(c->in_a_row + 1, COMPANY) : 0;
		c->asker = asker;
	}
	*alone = c->in_a_row == COMPANY;
	if (c->resting || (c->stopping && none))
		pthread_cond_signal(&c->watched);
	pthread_mutex_unlock(&c->lock);
	return none;
}

static void over(struct crew *c)
{
	pthread_mutex_lock(&c->lock);
	c->ended = true;
	pthread_cond_broadcast(&c->needed);
	pthread_cond_signal(&c->watched);
	pthread_mutex_unlock(&c->lock);
}

static void carry_in_order(struct hand *h, const struct fuse_buf *buf)
{
	struct crew *c = h->c;
	const bool closes = closes_written_file(buf->mem);

	if (h->after) {
		pthread_mutex_lock(&c->lock);
		while (c->closes_done < h->after)
			pthread_cond_wait(&c->closed, &c->lock);
		pthread_mutex_unlock(&c->lock);
	}
	c->c.carry(c->c.arg, buf);
	if (!closes)
		return;
	pthread_mutex_lock(&c->lock);
	c->closes_done++;
	pthread_cond_broadcast(&c->closed);
	pthread_mutex_unlock(&c->lock);
}

static void serve(struct hand *h, struct fuse_buf *buf)
{
	struct crew *c = h->c;
	struct busypoll polling = {0};
	bool may_poll = false;
	unsigned most = 1;

	while (wait_turn(h, most, buf)) {
		if (may_poll)
			busypoll_wait(&polling, more_are_there, c);
		int n = fuse_session_receive_buf(c->c.session, buf);
		const struct fuse_in_header *in = buf->mem;
		bool alone;
		const bool none = took(h, n > 0 ? in : NULL, &alone);
		if (n == -EINTR || n == -EAGAIN)
			continue;
		if (n <= 0) {
			over(c);
			break;
		}
		const bool slow =
			takes_long(buf) && (!alone || in->opcode == FUSE_READ || more_are_there(c));
		if (none && (slow || (!alone && more_are_there(c)))) {
			pthread_mutex_lock(&c->lock);
			ensure_sleeper(c);
			pthread_mutex_unlock(&c->lock);
			pthread_cond_signal(&c->needed); /* not under the lock that it needs */
		}
		may_poll = alone && none && !slow;
		carry_in_order(h, buf);
		most = slow && !c->c.has_writers(c->c.arg) ? 2 : 1;
	}
}

static void *crew_thread(void *arg)
{
	struct hand *h = arg;
	struct crew *c = h->c;
	struct fuse_buf buf = {.mem = NULL};
	sigset_t call;

	thread_name("fuse");
	memory_mark_foreground();
	sigemptyset(&call);
	sigaddset(&call, CALL);
	pthread_sigmask(SIG_UNBLOCK, &call, NULL);
	serve(h, &buf);
	free(buf.mem);
	pthread_mutex_lock(&c->lock);
	h->state = HAND_ENDED;
	bool last = --c->running == 0 && c->ended && !c->stopping;
	pthread_mutex_unlock(&c->lock);
	if (last && c->c.ended)
		c->c.ended(c->c.arg);
	return NULL;
}

/* Start a thread unless one is asleep.  After a failure, the watch tries again.  Call it under the
 * lock. */
static void ensure_sleeper(struct crew *c)
{
	struct hand *h = c->hand;

	if (c->spare_count || c->running == THREADS || c->ended || c->stopping)
		return;
	while (h->state == HAND_RUNNING)
		h++;
	if (h->state == HAND_ENDED)
		pthread_join(h->thread, NULL);
	*h = (struct hand){.c = c};
	void *buffer = malloc(c->c.write_max + BUFFER_READY);

	if (!buffer || !suspect_thread(&h->thread, crew_thread, h)) {
		free(buffer);
		return;
	}
	/* A thread that is killed gets no new pages: the request that it was taking would fail. */
	memset(buffer, 0, BUFFER_READY);
	c->spare[c->spare_count++] = buffer;
	h->state = HAND_RUNNING;
	c->running++;
}

/* Under the lock; false: the time is over. */
static bool watch_for(struct crew *c, uint64_t ms)
{
	const struct timespec until = clock_in_ms(ms);

	return pthread_cond_timedwait(&c->watched, &c->lock, &until) != ETIMEDOUT;
}

static void give_back(struct crew *c)
{
	const size_t page = (size_t)sysconf(_SC_PAGESIZE);

	for (unsigned k = 0; k < c->spare_count; k++) {
		const uintptr_t from = ((uintptr_t)c->spare[k] + BUFFER_READY) / page * page + page;
		(void)madvise((void *)from, c->c.write_max - page, MADV_DONTNEED);
	}
	c->c.rested(c->c.arg);
}

/* Until a request comes, or the end. */
static void rest(struct crew *c)
{
	const uint64_t seen = c->taken;

	c->resting = true;
	if (!watch_for(c, REST_MS) && c->taken == seen && !c->ended && !c->stopping) {
		give_back(c);
		c->shrinking = true;
		pthread_cond_broadcast(&c->needed);
		pthread_cond_wait(&c->watched, &c->lock);
	}
	c->resting = c->shrinking = false;
}

static void *watch_thread(void *arg)
{
	struct crew *c = arg;
	uint64_t seen = 0;

	thread_name("fuse-watch");
	pthread_mutex_lock(&c->lock);
	while (!c->ended && !c->stopping) {
		bool idle = c->taken == seen;
		seen = c->taken;
		if (idle && c->waiting > 0) {
			rest(c);
			continue;
		}
		if (idle) {
			ensure_sleeper(c);
			pthread_cond_signal(&c->needed);
		}
		(void)watch_for(c, WATCH_MS);
	}
	pthread_mutex_unlock(&c->lock);
	return NULL;
}

static void called(int number)
{
	(void)number;
}

/* Until none is left that waits for a request. */
static void call_in(struct crew *c)
{
	pthread_mutex_lock(&c->lock);
	while (c->waiting) {
		for (unsigned k = 0; k < THREADS; k++)
			if (c->hand[k].waits) /* I2 */
				pthread_kill(c->hand[k].thread, CALL);
		(void)watch_for(c, CALL_MS);
	}
	pthread_mutex_unlock(&c->lock);
}

/* The kernel's queue is first in, first out, and a read is interrupted only if it is empty.  The
 * first such read may have ended before this call, so it takes two. */
void crew_await_closes(struct crew *c)
{
	pthread_mutex_lock(&c->lock);
	const uint64_t dry = c->ran_dry + 2, enough = c->taken + QUEUE_MAX;

	while (c->ran_dry < dry && c->taken < enough && !c->ended && !c->stopping &&
	       c->c.has_writers(c->c.arg)) {
		for (unsigned k = 0; k < THREADS; k++)
			if (c->hand[k].waits) /* I2 */
				pthread_kill(c->hand[k].thread, CALL);
		pthread_mutex_unlock(&c->lock);
		clock_sleep_until(clock_usec() +
				  DRAIN_USEC); /* a signal can come before the read */
		pthread_mutex_lock(&c->lock);
	}
	for (const uint64_t closes = c->closes_taken; c->closes_done < closes;)
		pthread_cond_wait(&c->closed, &c->lock);
	pthread_mutex_unlock(&c->lock);
}

void crew_stop(struct crew *c)
{
	if (!c)
		return;
	pthread_mutex_lock(&c->lock);
	c->stopping = true;
	pthread_cond_broadcast(&c->needed);
	pthread_cond_signal(&c->watched);
	pthread_mutex_unlock(&c->lock);
	call_in(c);
	for (unsigned k = 0; k < THREADS; k++)
		if (c->hand[k].state != HAND_UNUSED)
			pthread_join(c->hand[k].thread, NULL);
	if (c->watching)
		pthread_join(c->watch, NULL);
	pthread_cond_destroy(&c->needed);
	pthread_cond_destroy(&c->closed);
	pthread_cond_destroy(&c->watched);
	pthread_mutex_destroy(&c->lock);
	free(c);
}

enum err crew_start(const struct crew_config *config, struct crew **ret)
{
	struct crew *c = calloc(1, sizeof(*c));
	const struct sigaction call = {.sa_handler = called};

	if (!c)
		return fail(ERR_NOMEM);
	c->c = *config;
	pthread_mutex_init(&c->lock, NULL);
	pthread_cond_init(&c->needed, NULL);
	pthread_cond_init(&c->closed, NULL);
	clock_cond_init(&c->watched);
	(void)sigaction(CALL, &call, NULL);
	pthread_mutex_lock(&c->lock);
	ensure_sleeper(c);
	c->watching = c->running && suspect_thread(&c->watch, watch_thread, c);
	c->stopping = !c->watching;
	pthread_mutex_unlock(&c->lock);
	if (!c->watching) {
		crew_stop(c);
		return fail(ERR_NOMEM);
	}
	*ret = c;
	return ERR_OK;
}
