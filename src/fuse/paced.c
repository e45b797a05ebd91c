// SPDX-License-Identifier: MIT
/*
 * paced.c - see paced.h
 *
 * One thread answers them all; it is started for the first, which most mounts never see.  libfuse
 * is never called under the lock: it calls the interrupt function under locks of its own.
 */
#include "fuse/paced.h"
#include "folder/hostsleep.h"
#include "os/clock.h"
#include "os/machine.h"
#include "os/thread.h"
#include "store/suspect.h"

struct held {
	struct held *next;
	fuse_req_t req;
	struct fuse_file_info fi;
	uint64_t due;
	bool given; /* the thread of its request is done with it */
};
struct paced {
	void (*answer)(fuse_req_t req, const struct fuse_file_info *fi);
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t cond;
	struct held *all; /* one for each thread of a slowed process, at most */
	uint64_t count;
	bool started, stop;
};

struct paced *paced_new(void (*answer)(fuse_req_t req, const struct fuse_file_info *fi))
{
	struct paced *p = calloc(1, sizeof(*p));

	if (!p)
		return NULL;
	p->answer = answer;
	pthread_mutex_init(&p->lock, NULL);
	clock_cond_init(&p->cond);
	return p;
}

static struct held **first_due(struct paced *p)
{
	struct held **first = NULL;

	for (struct held **at = &p->all; *at; at = &(*at)->next)
		if ((*at)->given && (!first || (*at)->due <= (*first)->due))
			first = at;
	return first;
}

static void *paced_thread(void *arg)
{
	struct paced *p = arg;

	thread_name("paced-opens");
	pthread_mutex_lock(&p->lock);
	while (!p->stop || p->all) {
		struct held **at = first_due(p), *h = at ? *at : NULL;
		if (!h) {
			pthread_cond_wait(&p->cond, &p->lock);
		} else if (!p->stop && h->due > clock_usec() && !machine_is_suspending()) {
			const struct timespec until = clock_at(
				MIN(h->due, clock_usec() + HOSTSLEEP_CHECK_MS * UINT64_C(1000)));
			(void)pthread_cond_timedwait(&p->cond, &p->lock, &until);
		} else {
			*at = h->next;
			p->count--;
			pthread_mutex_unlock(&p->lock);
			p->answer(h->req, &h->fi);
			free(h);
			pthread_mutex_lock(&p->lock);
		}
	}
	pthread_mutex_unlock(&p->lock);
	return NULL;
}

/* Under the lock; whether it runs. */
static bool start(struct paced *p)
{
	if (!p->started)
		p->started = suspect_thread(&p->thread, paced_thread, p);
	return p->started;
}

/* It gets its file, not EINTR: few programs expect that of an open. */
static void interrupted(fuse_req_t req, void *arg)
{
	struct paced *p = arg;

	pthread_mutex_lock(&p->lock);
	for (struct held *h = p->all; h; h = h->next)
		if (h->req == req)
			h->due = 0;
	pthread_cond_signal(&p->cond);
	pthread_mutex_unlock(&p->lock);
}

void paced_open(struct paced *p, fuse_req_t req, const struct fuse_file_info *fi, uint64_t due)
{
	struct held *h = malloc(sizeof(*h));

	pthread_mutex_lock(&p->lock);
	const bool held = h && start(p);
	if (held) {
		*h = (struct held){.next = p->all, .req = req, .fi = *fi, .due = due};
		p->all = h;
		p->count++;
	}
	pthread_mutex_unlock(&p->lock);
	if (!held) {
		free(h);
		p->answer(req, fi);
		return;
	}
	fuse_req_interrupt_func(req, interrupted, p);
	pthread_mutex_lock(&p->lock);
	h->given = true;
	pthread_cond_signal(&p->cond);
	pthread_mutex_unlock(&p->lock);
}

void paced_stop(struct paced *p)
{
	if (!p || !p->started)
		return;
	pthread_mutex_lock(&p->lock);
	p->stop = true;
	pthread_cond_signal(&p->cond);
	pthread_mutex_unlock(&p->lock);
	pthread_join(p->thread, NULL);
	p->started = false;
}

void paced_free(struct paced *p)
{
	if (!p)
		return;
	assert(!p->started);
	pthread_cond_destroy(&p->cond);
	pthread_mutex_destroy(&p->lock);
	free(p);
}

uint64_t paced_count(struct paced *p)
{
	pthread_mutex_lock(&p->lock);
	const uint64_t count = p->count;
	pthread_mutex_unlock(&p->lock);
	return count;
}
