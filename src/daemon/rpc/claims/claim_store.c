// SPDX-License-Identifier: MIT
/* claim_store.c - see claim_store.h */
#include "daemon/rpc/claims/claim_store.h"
#include "daemon/rpc/claims/long_locks.h"
#include "daemon/rpc/tell.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/range_lock.h"
#include "os/thread.h"
#include "store/suspect.h"
#include <limits.h>

#define CHECK_MS 500
#define CLAIMED_CHECK_MS 10000 /* while the open files are idle, and some are claimed */
#define IDLE_CHECK_MS 30000 /* while they are idle, and none is claimed */
#define NO_CHECK UINT_MAX
#define ACTIVE_USEC 3000000 /* files are idle if claim_store_wake() was not called for so long */
#define SAMPLE_USEC 900000 /* reading /proc/locks briefly stops all locking on the machine */
#define REMIND_USEC 25000000 /* under LINK_DEAD_MS, after which an idle session gets few pings */
#define LOCK_SLOTS (CLAIMS_SLOTS / 2) /* the rest is left for the user */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
/* These are under the mutex. */
static struct daemon *watched; /* NULL after claim_store_stop() */
static bool has_thread, is_resting;
static _Atomic bool is_due; /* may be read without it */

static enum err set(struct host *h, const struct claim *c, const struct device_id *forced_by,
		    struct bytes value)
{
	char key[CLAIMS_KEY_MAX];

	assert(c->is_mine == !forced_by); /* I1 of claims.h */
	claims_key(c, forced_by, key);
	struct event ev = {.kind = EV_XATTR,
			   .by_daemon = true,
			   .xattr = {.inode = INODE_ROOT, .key = bytes_text(key), .value = value}};

	return host_step(h, &ev);
}

enum err claim_store_put(struct host *h, const struct claim *c, const struct device_id *forced_by)
{
	struct wr value = {0};

	claims_encode(c, forced_by, &value);
	const enum err e = value.bad ? fail(ERR_NOMEM) : set(h, c, forced_by, wr_view(&value));

	wr_fini(&value);
	return e;
}

enum err claim_store_remove(struct host *h, const struct claim *c)
{
	return set(h, c, NULL, (struct bytes){NULL, 0});
}

static bool is_abandoned(const struct daemon *d, const struct claim *c)
{
	auto_fd fd = range_lock_open(&d->paths, O_RDONLY | O_CLOEXEC);

	return fd < 0 ? errno == ENOENT : range_lock(fd, F_OFD_GETLK, F_WRLCK, c->id) == F_UNLCK;
}

static bool needs_process(const struct claim *c)
{
	return c->is_mine && (c->is_command || !c->is_held);
}

struct saving {
	struct host *host;
	int64_t until_ms;
};

static bool is_ingested(void *saving)
{
	const struct saving *s = saving;

	host_lock(s->host);
	const bool is_ingesting = node_is_ingesting_until(host_node(s->host), s->until_ms);

	host_unlock(s->host);
	return !is_ingesting;
}

bool claim_store_save(struct host *h, int64_t until_ms)
{
	const struct eventcount_limits slice = {.timeout_ms = CHECK_MS, .rest_ms = 1};
	struct saving s = {h, until_ms};

	/* A draft cannot be committed while the file's previous one is being ingested. */
	return host_wait(h, slice, is_ingested, &s) &&
	       (host_settle(h, 0) || host_wait(h, slice, is_ingested, &s));
}

/* Return true if the claim is gone. */
static bool end_claim(struct host *h, const struct claim *c)
{
	auto_claims now = {0};
	struct shown s;

	(void)pthread_mutex_lock(&mutex);
	host_lock(h);
	struct node *n = host_node(h);
	enum err e = claims_load(n, &now);

	if (c->is_held && !tell_walk(node_view(n), c->path, &s) && node_is_written(n, s.id))
		e = ERR_BUSY;
	host_unlock(h);
	for (uint32_t i = 0; !e && i < now.count; i++)
		if (now.at[i].id == c->id && needs_process(&now.at[i]))
			e = claim_store_remove(h, &now.at[i]);
	(void)pthread_mutex_unlock(&mutex);
	return !e;
}

bool claim_store_end(struct daemon *d, struct host *h, uint64_t id, int64_t until_ms,
		     bool *was_forced)
{
	auto_claims list = {0};
	bool is_done = true;

	host_lock(h);
	if (claims_load(host_node(h), &list) ||
	    node_role(host_node(h), &d->device.pub) < ROLE_WRITER)
		list.count = 0;
	host_unlock(h);
	for (uint32_t i = 0; i < list.count; i++) {
		const struct claim *c = &list.at[i];

		if (!needs_process(c) || (id && c->id != id))
			continue;
		*was_forced |= c->is_forced;
		is_done &= is_abandoned(d, c) &&
			   (!c->is_held || claim_store_save(h, id ? until_ms : host_wall_ms(h))) &&
			   end_claim(h, c);
	}
	return is_done;
}

/* ---- long locks ---- */

static bool protects_locks(const struct daemon *d, const struct folder *f)
{
	char key[LOCAL_TEXT_MAX + 32], value[CONF_TEXT], why[CONF_WHY];

	(void)snprintf(key, sizeof(key), "folder.%s.protect_locked", f->name);
	return !conf_get(d->paths.config, key, value, sizeof(value), why, sizeof(why)) &&
	       strcmp(value, "yes") == 0;
}

/* Claim a locked file.  Return false if that should be tried again. */
static bool claim_locked(struct daemon *d, struct host *h, const struct long_lock *lock)
{
	struct claim c = {.device = d->device.pub,
			  .id = lock->ino,
			  .since_ms = host_wall_ms(h),
			  .is_held = true,
			  .is_lock = true,
			  .is_mine = true};
	auto_claims list = {0};

	host_lock(h);
	struct node *n = host_node(h);
	const bool has_path = !view_path(node_view(n), lock->inode, c.path, sizeof(c.path)) &&
			      !claims_load(n, &list);

	if (has_path) {
		memmove(c.path, c.path + 1, strlen(c.path));
		c.dir = claims_named_place(n, &c).parent;
	}
	host_unlock(h);
	c.slot = claims_free_slot(&list);
	return has_path && (c.slot >= LOCK_SLOTS || !claim_store_put(h, &c, NULL));
}

static bool names_file(struct host *h, const struct claim *c)
{
	struct shown s;

	host_lock(h);
	const enum err e = tell_walk(node_view(host_node(h)), c->path, &s);

	host_unlock(h);
	return !e && ids_ino(s.id) == c->id;
}

/* Remove the claims of files that are unlocked or renamed.  Return true if others remain. */
static bool release_unlocked(struct host *h, struct long_locks *locks)
{
	auto_claims list = {0};
	bool any = false;

	host_lock(h);
	(void)!claims_load(host_node(h), &list); /* status reports an index that cannot be read */
	host_unlock(h);
	for (uint32_t i = 0; i < list.count; i++) {
		const struct claim *c = &list.at[i];

		if (!c->is_mine || !c->is_lock)
			continue;
		struct long_lock *lock = long_locks_find(locks, c->id);
		const bool stays =
			(lock && lock->since_usec && names_file(h, c)) || claim_store_remove(h, c);

		if (lock && lock->since_usec)
			lock->is_handled = stays;
		any |= stays;
	}
	return any;
}

/* Update the claims for long locks.  Return how long the thread may rest if files are idle. */
static unsigned review_locks(struct daemon *d, struct folder *f)
{
	if (f->locks && clock_usec() < f->locks->sampled_usec + SAMPLE_USEC)
		return CHECK_MS;
	struct long_locks *locks = long_locks_sample(d, f, f->locks);

	if (!locks)
		return CHECK_MS;
	free(f->locks);
	f->locks = locks;
	(void)pthread_mutex_lock(&mutex);
	const bool has_claims = release_unlocked(f->host, locks);
	bool has_new_lock = false;

	/* A lock is claimed only once, so that "release --force" lasts. */
	for (struct long_lock *l = locks->at; l < locks->at + locks->count; l++) {
		has_new_lock |= l->since_usec && !l->is_handled;
		if (l->is_long && !l->is_handled)
			l->is_handled = !protects_locks(d, f) || claim_locked(d, f->host, l);
	}
	(void)pthread_mutex_unlock(&mutex);
	if (has_claims && locks->sampled_usec >= locks->reminded_usec + REMIND_USEC) {
		locks->reminded_usec = locks->sampled_usec;
		(void)!host_step(f->host, &(struct event){.kind = EV_REMIND});
	}
	if (has_new_lock)
		return CHECK_MS;
	if (has_claims)
		return CLAIMED_CHECK_MS;
	return locks->count ? IDLE_CHECK_MS : NO_CHECK;
}

/* ---- the thread ---- */

/* Look at all folders.  Return the time until the next look, as review_locks() does. */
static unsigned review_all(struct daemon *d)
{
	unsigned pause_ms = NO_CHECK;
	struct folder *f;

	for (uint32_t k = 0; (f = loop_at(d->loop, k)); k++) {
		if (!claim_store_end(d, f->host, 0, 0, &(bool){false}))
			pause_ms = CHECK_MS;
		const unsigned locks_ms = review_locks(d, f);

		pause_ms = MIN(pause_ms, locks_ms);
		loop_put(d->loop, f);
	}
	return pause_ms;
}

static void *watch(void *daemon)
{
	unsigned pause_ms = CHECK_MS;
	uint64_t active_usec = 0;

	thread_name("claims");
	(void)pthread_mutex_lock(&mutex);
	while (watched && (is_due || pause_ms != NO_CHECK)) {
		is_resting = !is_due && clock_usec() >= active_usec + ACTIVE_USEC;
		const struct timespec until = clock_in_ms(is_resting ? pause_ms : CHECK_MS);

		(void)pthread_cond_timedwait(&changed, &mutex, &until);
		is_resting = false;
		if (is_due)
			active_usec = clock_usec();
		is_due = false;
		(void)pthread_mutex_unlock(&mutex);
		pause_ms = review_all(daemon);
		(void)pthread_mutex_lock(&mutex);
	}
	has_thread = false;
	(void)pthread_cond_broadcast(&changed);
	(void)pthread_mutex_unlock(&mutex);
	return NULL;
}

void claim_store_lock(void)
{
	(void)pthread_mutex_lock(&mutex);
}

void claim_store_unlock(void)
{
	pthread_t thread;

	is_due = true;
	if (is_resting)
		(void)pthread_cond_broadcast(&changed);
	if (watched && !has_thread && suspect_thread(&thread, watch, watched)) {
		has_thread = true;
		(void)pthread_detach(thread);
	}
	(void)pthread_mutex_unlock(&mutex);
}

void claim_store_wake(void)
{
	if (is_due)
		return;
	claim_store_lock();
	claim_store_unlock();
}

void claim_store_start(struct daemon *d)
{
	clock_cond_init(&changed);
	(void)review_all(d);
	claim_store_lock();
	watched = d;
	claim_store_unlock();
}

void claim_store_stop(void)
{
	(void)pthread_mutex_lock(&mutex);
	watched = NULL;
	(void)pthread_cond_broadcast(&changed);
	while (has_thread)
		(void)pthread_cond_wait(&changed, &mutex);
	(void)pthread_mutex_unlock(&mutex);
}
