// SPDX-License-Identifier: MIT
/*
 * spacewait.c - see spacewait.h
 *
 * One thread serves all waiting requests.  It is started for the first, which most mounts never
 * see.
 *
 * I1  Only that thread removes a request from the list.
 * I2  libfuse is never called under the lock, because it calls on_interrupt() under its own locks.
 * I3  No request waits while a suspend is announced (folder/hostsleep.h).
 */
#include "fuse/spacewait.h"
#include "folder/hostspace.h"
#include "os/machine.h"
#include "os/thread.h"
#include "store/suspect.h"
#include <errno.h>
#include <linux/fuse.h>
#include <stdatomic.h>

#define REQUESTS_MAX 256 /* of up to MOUNT_WRITE_MAX bytes each */

struct request {
	struct request *next;
	fuse_req_t req;
	struct hostspace_wait wait;
	atomic_bool is_interrupted;
	size_t len;
	alignas(8) uint8_t bytes[];
};

struct spacewait {
	struct mount *mount;
	void (*process)(void *m, const struct fuse_buf *request);
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t changed;
	struct request *first; /* the oldest */
	struct request *over; /* the result of find_over() */
	bool is_started;
	atomic_bool is_stopping;
};

static thread_local bool has_waited; /* the thread's current request */

struct spacewait *spacewait_new(struct mount *m,
				void (*process)(void *m, const struct fuse_buf *request))
{
	struct spacewait *s = calloc(1, sizeof(*s));

	if (!s)
		return NULL;
	s->mount = m;
	s->process = process;
	(void)pthread_mutex_init(&s->lock, NULL);
	(void)pthread_cond_init(&s->changed, NULL);
	return s;
}

/* ---- the thread ---- */

static struct request *next_after(struct spacewait *s, const struct request *r)
{
	(void)pthread_mutex_lock(&s->lock);
	struct request *next = r ? r->next : s->first; /* I1 */

	(void)pthread_mutex_unlock(&s->lock);
	return next;
}

static bool find_over(void *spacewait)
{
	struct spacewait *s = spacewait;
	const bool must_end = s->is_stopping || machine_is_suspending(); /* I3 */

	for (s->over = next_after(s, NULL); s->over; s->over = next_after(s, s->over))
		if (hostspace_wait_is_over(&s->over->wait) || s->over->is_interrupted || must_end)
			return true;
	return false;
}

static void resume(struct spacewait *s, struct request *r)
{
	struct request **at = &s->first;

	(void)pthread_mutex_lock(&s->lock);
	while (*at != r)
		at = &(*at)->next;
	*at = r->next;
	(void)pthread_mutex_unlock(&s->lock);
	fuse_req_interrupt_func(r->req, NULL, NULL);
	hostspace_wait_end(&r->wait);
	/* Few programs expect EINTR from a file, so after a signal the margin is used first. */
	if (r->is_interrupted && !r->wait.fits) {
		(void)fuse_reply_err(r->req, EINTR);
	} else {
		fuse_reply_none(r->req);
		s->process(s->mount, &(struct fuse_buf){.size = r->len, .mem = r->bytes});
	}
	free(r);
}

/* Wait until there is a request.  Returns false if the mount stops without one. */
static bool await_request(struct spacewait *s)
{
	(void)pthread_mutex_lock(&s->lock);
	while (!s->first && !s->is_stopping)
		(void)pthread_cond_wait(&s->changed, &s->lock);
	const bool has_request = s->first != NULL;

	(void)pthread_mutex_unlock(&s->lock);
	return has_request;
}

static void *serve(void *spacewait)
{
	struct spacewait *s = spacewait;

	thread_name("space-wait");
	has_waited = true;
	while (await_request(s))
		if (host_wait(s->mount->host, HOSTSPACE_WAIT_LIMITS, find_over, s))
			resume(s, s->over);
	return NULL;
}

/* ---- request threads ---- */

static void on_interrupt(fuse_req_t req, void *request)
{
	const struct mount *m = fuse_req_userdata(req);

	((struct request *)request)->is_interrupted = true;
	hostspace_wake_waits(m->host);
}

/* Give a request to the thread.  Returns false if that is not possible. */
static bool append(struct spacewait *s, struct request *r)
{
	struct request **end = &s->first;
	uint32_t count = 0;

	(void)pthread_mutex_lock(&s->lock);
	for (; *end; end = &(*end)->next)
		count++;
	if (!s->is_started && !s->is_stopping)
		s->is_started = suspect_thread(&s->thread, serve, s);
	const bool is_taken = s->is_started && !s->is_stopping && count < REQUESTS_MAX;

	if (is_taken)
		*end = r;
	(void)pthread_cond_signal(&s->changed);
	(void)pthread_mutex_unlock(&s->lock);
	return is_taken;
}

bool spacewait_defers(struct spacewait *s, fuse_req_t req, struct inode_id file, struct span range)
{
	const struct fuse_in_header *header = context_request();
	struct hostspace_wait wait;

	if (has_waited || !unionfs_begin_wait(s->mount->fs, file, range, &wait))
		return false;
	struct request *r = calloc(1, sizeof(*r) + header->len);

	if (r) {
		r->req = req;
		r->wait = wait;
		r->len = header->len;
		memcpy(r->bytes, header, r->len);
		fuse_req_interrupt_func(req, on_interrupt, r);
		if (append(s, r))
			return true;
		fuse_req_interrupt_func(req, NULL, NULL);
	}
	free(r);
	hostspace_wait_end(&wait);
	return false;
}

void spacewait_stop(struct spacewait *s)
{
	if (!s)
		return;
	(void)pthread_mutex_lock(&s->lock);
	const bool was_started = s->is_started;

	s->is_stopping = true;
	s->is_started = false;
	(void)pthread_cond_signal(&s->changed);
	(void)pthread_mutex_unlock(&s->lock);
	hostspace_wake_waits(s->mount->host);
	if (was_started)
		(void)pthread_join(s->thread, NULL);
}

void spacewait_free(struct spacewait *s)
{
	if (!s)
		return;
	assert(!s->is_started && !s->first);
	(void)pthread_cond_destroy(&s->changed);
	(void)pthread_mutex_destroy(&s->lock);
	free(s);
}
