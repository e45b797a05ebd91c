// SPDX-License-Identifier: MIT
/* hostrebuild.c - see hostrebuild.h */
#include "folder/hostrebuild.h"
#include "folder/host_impl.h"
#include "folder/hostio.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/replay/node_rebuild.h"
#include "store/journal.h"

/* Below both limits a rebuild takes some tens of milliseconds. */
#define SHORT_JOURNAL_BYTES (512u << 10)
#define SHORT_INODES 2000

bool hostrebuild_is_over(struct host *h)
{
	return node_settled(h->node) && !h->rebuild.is_running;
}

/* Without a front, nobody could tell the kernel.  A deferred frame is not in the journal yet. */
bool hostrebuild_may_swap(struct host *h)
{
	return !h->dead && !h->rebuild.is_stopped && !h->front_left &&
	       !files_journal_is_deferred(h->files);
}

enum err hostrebuild_swap(struct host *h, struct actions *a)
{
	const enum err e = node_rebuild_swap(h->node, a);

	if (e)
		return e;
	h->rebuild.restarts = 0;
	if (h->front.rebuilt)
		h->front.rebuilt(h->front.arg);
	return ERR_OK;
}

bool hostrebuild_compare(struct host *h)
{
	if (h->front.compare && h->front.compare(h->front.arg, node_rebuild_old_view(h->node)))
		return true;
	node_rebuild_close(h->node);
	return false;
}

static enum err feed_frame(void *arg, uint64_t at, struct bytes payload, uint64_t next)
{
	struct host *h = arg;
	const enum err e = node_rebuild_frame(h->node, at, payload, hostio_open_bundle, h);

	(void)next;
	(void)pthread_mutex_unlock(&h->lock); /* for the index's thread */
	(void)pthread_mutex_lock(&h->lock);
	return e;
}

static enum err run_blocking(struct host *h, struct actions *a)
{
	uint64_t cut;

	h->rebuild.is_blocking = true;
	enum err e = files_journal_walk(h->files, 0, feed_frame, h, &cut);

	if (!e)
		e = hostrebuild_swap(h, a);
	for (bool more = !e; more;)
		more = hostrebuild_compare(h);
	node_rebuild_close(h->node);
	h->rebuild.is_blocking = false;
	(void)pthread_cond_broadcast(&h->rebuilt);
	return e;
}

static bool is_short(struct host *h)
{
	return journal_bytes(files_journal(h->files)) <= SHORT_JOURNAL_BYTES &&
	       view_inodes(node_view(h->node)) <= SHORT_INODES;
}

static bool start_job(struct host *h)
{
	struct host_rebuild *r = &h->rebuild;

	if (!r->job || !r->may_serve || r->restarts >= NODE_REBUILD_RESTARTS || is_short(h) ||
	    !node_rebuild_may_interleave(h->node))
		return false;
	if (!r->thread && pool_new("rebuild", 1, &r->thread))
		return false;
	r->is_running = !pool_submit(r->thread, r->job, h);
	return r->is_running;
}

enum err hostrebuild_start(struct host *h, struct actions *a)
{
	if (h->rebuild.is_impossible)
		return ERR_OK;
	for (int k = 0;
	     k < NODE_REBUILDS_MAX && node_wants_rebuild(h->node) && hostrebuild_may_swap(h); k++) {
		report(REPORT_INFO, "%s: rebuilding the tree %s", h->store,
		       node_floor_is_settled(h->node) ? "because other changes are accepted now"
						      : "from a checkpoint");
		enum err e = node_rebuild_begin(h->node);

		if (!e && !start_job(h))
			e = run_blocking(h, a);
		if (e)
			return e;
	}
	h->rebuild.may_serve |= node_settled(h->node);
	return ERR_OK;
}

enum err hostrebuild_end(struct host *h, enum err e, struct actions *a)
{
	node_rebuild_close(h->node);
	h->rebuild.is_running = false;
	if (e == ERR_STALE)
		h->rebuild.restarts = node_settled(h->node) ? 0 : h->rebuild.restarts + 1;
	return !e || e == ERR_STALE ? hostrebuild_start(h, a) : e;
}

void hostrebuild_stop(struct host *h)
{
	(void)pthread_mutex_lock(&h->lock);
	struct pool *thread = h->rebuild.thread;

	h->rebuild.is_stopped = true;
	h->rebuild.thread = NULL;
	(void)pthread_mutex_unlock(&h->lock);
	pool_free(thread);
}
