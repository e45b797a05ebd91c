// SPDX-License-Identifier: MIT
/* host.c - the folder lock, and the simple requests that need no step */
#include "folder/host_impl.h"
#include "os/clock.h"
#include "replica/parts/fs/node_plain.h"
#include "replica/parts/keeping/node_vouch.h"
#include "store/journal.h"
#include <stdlib.h>

#define CHORES_USEC 5000000
#define BUSY_LOCKS 100 /* between two rounds of them */
#define LOCKED_MAX 4 /* folder locks that one thread holds */

/* The hosts that this thread has locked.  Unused slots are NULL. */
static _Thread_local const struct host *locked[LOCKED_MAX];

/* Find a host in that list, or a free slot for NULL.  Returns NULL if there is none. */
static const struct host **find_locked(const struct host *h)
{
	for (size_t i = 0; i < LOCKED_MAX; i++)
		if (locked[i] == h)
			return &locked[i];
	return NULL;
}

void host_want_chores(struct host *h, uint64_t now)
{
	jobs_schedule(h->jobs, JOB_CHORES, now + CHORES_USEC);
}

bool host_was_busy(const struct host *h)
{
	return h->went - h->chores_went > BUSY_LOCKS;
}

/* Under the lock. */
static void enter(struct host *h)
{
	h->went++;
	while (h->rebuild.is_blocking) /* I3 of hoststep.c */
		(void)pthread_cond_wait(&h->rebuilt, &h->lock);
	if (host_was_busy(h) &&
	    jobs_is_idle(h->jobs, JOB_CHORES)) /* their own looks count for nothing */
		host_want_chores(h, clock_usec());
}

void host_lock(struct host *h)
{
	const struct host **slot = find_locked(NULL);

	assert(slot && !find_locked(h));
	*slot = h;
	h->came++;
	(void)pthread_mutex_lock(&h->lock);
	enter(h);
}

/* Wake the threads that have yielded to this one.  Call it before this thread unlocks, yields or
 * awaits an unlock: one of them may be the event loop, and no other thread need ever come. */
static void wake_yielders(struct host *h)
{
	if (h->yielding)
		(void)pthread_cond_broadcast(&h->turn_ended);
}

/* To unlock and lock again is not enough: who waits is not awake by then. */
void host_yield(struct host *h)
{
	const uint64_t before = h->came++;

	if (h->went < before)
		wake_yielders(h);
	h->yielding++;
	while (h->went < before)
		(void)pthread_cond_wait(&h->turn_ended, &h->lock);
	h->yielding--;
	enter(h);
}

void host_unlock(struct host *h)
{
	const struct host **slot = find_locked(h);

	assert(slot);
	*slot = NULL;
	wake_yielders(h);
	if (h->settling)
		(void)pthread_cond_broadcast(&h->stepped);
	(void)pthread_mutex_unlock(&h->lock);
}

bool host_await_unlock(struct host *h, const struct timespec *until)
{
	wake_yielders(h);
	h->settling++;
	const int r = pthread_cond_timedwait(&h->stepped, &h->lock, until);

	h->settling--;
	return r == 0;
}

bool host_wait(struct host *h, struct eventcount_limits limits, bool (*test)(void *arg), void *arg)
{
	return eventcount_wait(&h->changes, limits, test, arg);
}

enum err host_conflicts(struct host *h,
			bool (*show)(void *arg, struct node *n, const struct conflict *c),
			void *arg)
{
	struct conflicts *all = conflicts_new();
	struct conflict c;
	enum err e = all ? ERR_AGAIN : fail(ERR_NOMEM);
	bool more = true;

	host_lock(h);
	while (more && (!e || e == ERR_AGAIN)) {
		e = conflicts_next(node_view(h->node), all, &c);
		if (!e)
			more = show(arg, h->node, &c);
		host_yield(h);
	}
	host_unlock(h);
	conflicts_free(all);
	return e == ERR_NOENT ? ERR_OK : e;
}

enum err host_stat(struct host *h, struct inode_id inode, uint64_t file, struct node_stat *ret)
{
	const enum err e = node_stat(h->node, inode, file, ret);

	if (!e && h->plain)
		plain_stat(h->plain, ret);
	return e;
}

bool host_is_own_xattr(struct bytes key)
{
	return bytes_equal(key, bytes_text(NODE_PLAIN_KEY));
}

struct host_policy host_policy(struct host *h)
{
	host_lock(h);
	const struct host_policy p = h->policy;

	host_unlock(h);
	return p;
}

struct node *host_node(struct host *h)
{
	assert(find_locked(h));
	return h->node;
}

const char *host_store(const struct host *h)
{
	return h->store;
}

const struct folder_id *host_folder(const struct host *h)
{
	return &h->folder;
}

struct link *host_link(struct host *h)
{
	return h->c.link;
}

struct files *host_files(struct host *h)
{
	return h->files;
}

struct marks *host_marks(struct host *h)
{
	return &h->marks;
}

bool host_joining(struct host *h, uint8_t secret[32])
{
	host_lock(h);
	bool joining = h->joining;

	memcpy(secret, h->c.join.secret, 32);
	host_unlock(h);
	return joining;
}

struct arrivals *host_arrivals(struct host *h)
{
	return &h->arrivals;
}

enum err host_submit(struct host *h, void (*job)(void *arg), void *arg)
{
	return h->pool ? pool_submit(h->pool, job, arg) : ERR_CLOSED;
}

static bool keys_kept(struct host *h, uint32_t epoch, struct seal_keys *ret)
{
	bool found = false;

	(void)pthread_mutex_lock(&h->small);
	for (uint32_t i = 0; i < MIN(h->keys_count, HOST_KEYS_KEPT) && !found; i++)
		if (h->keys[i].epoch == epoch) {
			*ret = h->keys[i];
			found = true;
		}
	(void)pthread_mutex_unlock(&h->small);
	return found;
}

enum err host_keys(struct host *h, uint32_t epoch, struct seal_keys *ret)
{
	if (keys_kept(h, epoch, ret))
		return ERR_OK;
	host_lock(h);
	enum err e = node_keys_of(h->node, epoch, ret);

	host_unlock(h);
	if (e)
		return e;
	(void)pthread_mutex_lock(&h->small);
	h->keys[h->keys_count++ % HOST_KEYS_KEPT] = *ret;
	(void)pthread_mutex_unlock(&h->small);
	return ERR_OK;
}

enum err host_find_plain(struct host *h, uint64_t file, struct plain_id *ret)
{
	ret->number = 0;
	if (!h->plain)
		return ERR_OK;
	host_lock(h);
	const enum err e = plain_of_file(h->plain, file, ret);

	host_unlock(h);
	return e;
}

bool host_is_own(struct host *h, uint64_t incarnation)
{
	const struct device_id author = node_author_device(h->node, incarnation);

	return device_equal(&author, &h->c.device->pub);
}

enum err host_space(struct host *h, struct files_space *ret)
{
	return files_space(h->files, ret);
}

struct reclaim *host_reclaimer(struct host *h)
{
	return h->reclaim;
}

enum err host_scan_journal(struct host *h, struct host_journal_range *range,
			   segments_visitor *visit, void *arg)
{
	struct journal *journal = files_journal(h->files);

	(void)pthread_mutex_lock(&h->compacting);
	const enum err e = journal_scan(journal, range->from, range->to, visit, arg);

	range->ends_in_frames = range->to > segments_state(journal_segments(journal)).end;
	(void)pthread_mutex_unlock(&h->compacting);
	return e;
}

/* ---- the end ---- */

void host_set_leaving(struct host *h, bool is)
{
	h->leaving = is;
	host_lock(h);
	node_vouch_set_leaving(h->node, is);
	host_unlock(h);
}

bool host_is_leaving(struct host *h)
{
	return h->leaving;
}

enum err host_offer(struct host *h, uint64_t session, struct wr *names, bool *ret_full)
{
	struct wire_message m = {
		.type = WIRE_OFFER,
		.names = {.count = (uint32_t)(names->len / HASH_LEN), .at = names->at}};
	struct wr w = {0};
	size_t len;

	host_lock(h);
	h->settling++;
	while (h->offer.busy)
		(void)pthread_cond_wait(&h->stepped, &h->lock);
	const struct timespec until = clock_in_ms(HOST_OFFER_MS);

	h->offer.busy = true;
	h->offer.full = false;
	m.names.number = h->offer.number = MAX(h->offer.number, WIRE_OFFER_PAGE) + 1;
	wire_encode(&w, &m);
	uint8_t *message = wr_take(&w, &len);
	enum err e = message ? link_send(h->c.link, session, LINK_CONTROL, message, len)
			     : fail(ERR_NOMEM);

	h->offer.session = session;
	h->offer.answer = names;
	while (!e && h->offer.answer)
		if (pthread_cond_timedwait(&h->stepped, &h->lock, &until) && h->offer.answer)
			e = fail(ERR_TIMEDOUT);
	h->settling--;
	h->offer.answer = NULL;
	h->offer.busy = false;
	if (ret_full)
		*ret_full = h->offer.full;
	host_unlock(h);
	return !e && names->bad ? fail(ERR_NOMEM) : e;
}

void host_lacks(struct host *h, const struct event *ev)
{
	host_lock(h);
	if (h->offer.answer && h->offer.session == ev->peer &&
	    h->offer.number == ev->names.number) {
		h->offer.full = ev->names.full;
		wr_reset(h->offer.answer);
		wr_raw(h->offer.answer, ev->names.at, (size_t)ev->names.count * HASH_LEN);
		h->offer.answer = NULL;
	}
	host_unlock(h);
}
