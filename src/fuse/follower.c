// SPDX-License-Identifier: MIT
/* follower.c - let read-only handles grow when another device appends: see follower.h */
#include "fuse/follower.h"
#include "fuse/poke.h"
#include "os/clock.h"
#include "os/thread.h"
#include "store/suspect.h"

#define RETRY_MS 2000 /* after a block could not be fetched */
#define EVENT_TRIES 20 /* a lookup by another program can make an attempt fail */

struct follower {
	struct mount *m;
	pthread_t thread;
	pthread_mutex_t lock;
	pthread_cond_t cond;
	bool started, woken, stop; /* under lock */
};

/* Compare the range that ev names, release its target, and set ev's next step to the result. */
static enum err compare(struct host *host, struct event *ev)
{
	const uint64_t files[2] = {ev->follow.file, ev->follow.target};
	const uint32_t len = (uint32_t)(ev->follow.size - ev->follow.from);
	uint8_t *bytes = malloc(2 * (size_t)len);
	enum err e = bytes ? ERR_OK : fail(ERR_NOMEM);

	for (size_t k = 0; k < ARRAY_LEN(files) && !e; k++) {
		uint32_t done = 0;
		e = host_read(host, files[k], ev->follow.from, len, HOST_TAG_DAEMON, false,
			      bytes + k * len, &done);
		if (!e && done != len)
			e = fail(ERR_AGAIN); /* a program has truncated the file */
	}
	if (!e)
		ev->follow.next = memcmp(bytes, bytes + len, len) ? FOLLOW_DIFFERENT : FOLLOW_SAME;
	free(bytes);
	const enum err released = host_release(host, ev->follow.target, false);
	return e ? e : released;
}

static enum err grow(struct mount *m, const struct nodes_file *file, struct event *ev)
{
	const uint64_t size = ev->follow.size;

	nodes_freeze_size(m->nodes, file, size);
	const enum err e = host_step(m->host, ev);
	for (uint64_t nodeid; (nodeid = nodes_frozen(m->nodes));) {
		(void)fuse_lowlevel_notify_inval_inode(m->session, nodeid, (off_t)size, 0);
		nodes_release_size(m->nodes, nodeid);
		notify_attr_now(m->notify, nodeid);
		nodes_set_grown(m->nodes, nodeid, EVENT_TRIES);
	}
	poke_grown(m->poke);
	return e;
}

/* Advance one file by at most one version, so that a busy file does not delay the others. */
static enum err follow(struct mount *m, const struct nodes_file *file)
{
	struct event ev = {.kind = EV_FOLLOW, .follow = {.file = file->file, .next = FOLLOW_LOOK}};
	enum err e = ERR_OK;

	while (!e && ev.follow.next != FOLLOW_WAIT) {
		ev.follow.what = ev.follow.next;
		if (ev.follow.what == FOLLOW_GROW) {
			e = grow(m, file, &ev);
			(void)nodes_recheck(m->nodes, file);
			return e;
		}
		e = host_step(m->host, &ev);
		if (!e && ev.follow.next == FOLLOW_COMPARE)
			e = compare(m->host, &ev);
	}
	return e;
}

static bool is_stopping(struct follower *f)
{
	pthread_mutex_lock(&f->lock);
	const bool stop = f->stop;
	pthread_mutex_unlock(&f->lock);
	return stop;
}

/* Wait until there is work, or until retry_at if it is not NULL.  Return true if that time came. */
static bool wait_for_work(struct follower *f, const struct timespec *retry_at)
{
	bool timed_out = false;

	pthread_mutex_lock(&f->lock);
	while (!f->woken && !f->stop && !timed_out) {
		if (retry_at)
			timed_out =
				pthread_cond_timedwait(&f->cond, &f->lock, retry_at) == ETIMEDOUT;
		else
			pthread_cond_wait(&f->cond, &f->lock);
	}
	f->woken = false;
	pthread_mutex_unlock(&f->lock);
	return timed_out;
}

static void *follower_thread(void *arg)
{
	struct follower *f = arg;
	struct timespec retry_at = {0};
	struct nodes_file file;
	bool retry = false;

	thread_name("growing-files");
	while (!is_stopping(f)) {
		if (!nodes_take_recheck(f->m->nodes, &file)) {
			if (wait_for_work(f, retry ? &retry_at : NULL)) {
				retry = false;
				(void)nodes_recheck(f->m->nodes, NULL);
			}
			continue;
		}
		if (!unionfs_is_shared(f->m->fs, file.inode))
			continue;
		const enum err e = follow(f->m, &file);
		if (e && e != ERR_STALE && !retry) {
			retry = true;
			retry_at = clock_in_ms(RETRY_MS);
		}
	}
	return NULL;
}

struct follower *follower_new(struct mount *m)
{
	struct follower *f = calloc(1, sizeof(*f));

	if (!f)
		return NULL;
	f->m = m;
	pthread_mutex_init(&f->lock, NULL);
	clock_cond_init(&f->cond);
	return f;
}

void follower_wake(struct follower *f)
{
	pthread_mutex_lock(&f->lock);
	if (!f->started && !f->stop)
		f->started = suspect_thread(&f->thread, follower_thread, f);
	f->woken = true;
	pthread_cond_signal(&f->cond);
	pthread_mutex_unlock(&f->lock);
}

void follower_stop(struct follower *f)
{
	if (!f)
		return;
	pthread_mutex_lock(&f->lock);
	const bool running = f->started && !f->stop;
	f->stop = true;
	pthread_cond_signal(&f->cond);
	pthread_mutex_unlock(&f->lock);
	if (running)
		pthread_join(f->thread, NULL);
}

void follower_free(struct follower *f)
{
	if (!f)
		return;
	pthread_cond_destroy(&f->cond);
	pthread_mutex_destroy(&f->lock);
	free(f);
}
