// SPDX-License-Identifier: MIT
/* rebuilding.c - see rebuilding.h */
#include "rebuilding.h"
#include "compacting.h"
#include "replica/node_impl.h"
#include "replica/parts/replay/node_rebuild.h"
#include "simio.h"

/* Feed up to so many frames.  Returns ERR_AGAIN if more may follow. */
static enum err feed(struct simnode *n, size_t *cursor, uint64_t frames)
{
	struct bytes payload;
	uint64_t at;

	for (; frames; frames--) {
		if (!compacting_next(&n->disk, cursor, &at, &payload))
			return ERR_OK;
		const enum err e = node_rebuild_frame(n->node, at, payload, simio_open_bundle, n);

		if (e)
			return e;
	}
	return ERR_AGAIN;
}

static void report(struct simnode *n, enum err e)
{
	if (e)
		world_fail(n->w, "node %u: the tree cannot be made again: %s", n->no, err_text(e));
}

static void rebuild_once(struct simnode *n)
{
	size_t cursor = 0;
	enum err e = node_rebuild_begin(n->node);

	world_say(n->w, "node %u makes its tree again", n->no);
	if (!e)
		e = feed(n, &cursor, UINT64_MAX);
	if (!e)
		e = node_rebuild_end(n->node, &n->acts);
	report(n, e);
}

/* Branches of a fork, and how much of them is accepted, may be known only when that was done. */
static void rebuild_at_once(struct simnode *n)
{
	int times = 0; /* without the passes that ended at a fork which they found */

	while (times < NODE_REBUILD_BURST && !n->w->failed && node_wants_rebuild(n->node)) {
		const uint32_t forks = log_forks(n->node->log);

		rebuild_once(n);
		times += log_forks(n->node->log) == forks;
	}
	if (times == NODE_REBUILD_BURST)
		world_fail(n->w, "node %u: the tree made again is not what is accepted", n->no);
	n->rebuilding.stale = 0;
}

static void slice_later(struct simnode *n)
{
	const uint64_t usec = world_chance(n->w, 8) ? SIM_SECOND / 4 : 2000;

	(void)world_timer_of(n, TIMER_REBUILD, world_about(n->w, usec));
}

void rebuilding_start(struct simnode *n, bool at_once)
{
	struct rebuilding *r = &n->rebuilding;

	if (r->is_running || !node_wants_rebuild(n->node))
		return;
	if (at_once || !n->w->checkpointing || r->stale >= NODE_REBUILD_RESTARTS ||
	    !node_rebuild_may_interleave(n->node)) {
		rebuild_at_once(n);
		return;
	}
	world_say(n->w, "node %u begins to make its tree again", n->no);
	*r = (struct rebuilding){.is_running = true, .stale = r->stale};
	report(n, node_rebuild_begin(n->node));
	slice_later(n);
}

/* Returns ERR_AGAIN until the new tree is the live one. */
static enum err run_slice(struct simnode *n)
{
	struct rebuilding *r = &n->rebuilding;
	enum err e = r->is_prepared ? ERR_OK : node_rebuild_prepare(n->node);

	if (e)
		return e;
	r->is_prepared = true;
	e = feed(n, &r->cursor, 1 + world_below(n->w, 100));
	if (e)
		return e;
	e = node_rebuild_catch_up(n->node);
	if (e)
		return e;
	return world_chance(n->w, 2) ? ERR_AGAIN : node_rebuild_end(n->node, &n->acts);
}

bool rebuilding_go_on(struct simnode *n)
{
	struct rebuilding *r = &n->rebuilding;
	const enum err e = run_slice(n);

	if (e == ERR_AGAIN) {
		slice_later(n);
		return false;
	}
	world_say(n->w, "node %u %s its rebuild", n->no, e ? "gives up" : "ends");
	r->is_running = false;
	r->stale = e ? r->stale + 1 : 0;
	report(n, e == ERR_STALE ? ERR_OK : e);
	rebuilding_start(n, false);
	return true;
}
