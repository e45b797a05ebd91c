// SPDX-License-Identifier: MIT
/*
 * timing.c - checks that wrong clocks harm nothing
 *
 * The plan skews clocks and lets them jump by up to a year.  Unless the world collects, no history
 * expires, so the oracle's search for lost versions also finds an expiry that followed a
 * jump.  The finale shows that a folder recovers, whatever its clocks have done before.
 */
#include "timing.h"
#include "codec/features.h"
#include "codec/hlc.h"
#include "oracle_impl.h"
#include "replica/node_impl.h"
#include "replica/tree/query/past.h"
#include "replica/tree/times.h"
#include "simnode.h"
#include <stdlib.h>

#define JUMP_MS (INT64_C(400) * 86400000)
#define DELAY_MS 60000 /* no message takes longer once the network has healed */

/* Return true if all peers agree with the node's clock, and a connected one can defend it. */
static bool is_unanimous(const struct clocks *c)
{
	bool connected = false;

	for (uint32_t k = 0; k < c->count; k++) {
		if (llabs(c->readings[k].offset_ms - c->own_ms) > TIMES_TOLERANCE_MS / 4)
			return false;
		connected |= c->readings[k].session != 0;
	}
	return connected && c->trust == WIRE_CLOCK_CONFIRMED;
}

enum err timing_step(struct simnode *n, struct event *ev)
{
	const struct clocks *c = node_clock_readings(n->node);
	const int64_t expected_ms = c->own_ms + (int64_t)(ev->now_usec / 1000);
	const bool unanimous = is_unanimous(c);

	const enum err e = node_step(n->node, ev, &n->acts);
	if (unanimous && llabs(n->node->step.wall_ms - expected_ms) > 2 * TIMES_TOLERANCE_MS)
		world_fail(n->w, "node %u: adopts a jump that its peers contradict", n->no);
	return e;
}

static bool is_up(const struct simnode *n)
{
	return n->node && !n->dying && !n->w->failed;
}

/* The kernel reports that the clock was set. */
static void set_clock(struct simnode *n, int64_t skew_ms)
{
	n->skew_ms = skew_ms;
	n->drift_ppm = 0;
	if (is_up(n))
		(void)simnode_step(n, &(struct event){.kind = EV_CLOCK});
}

bool timing_set_right(struct world *w)
{
	bool any = false;

	for (uint32_t k = 0; k < w->count; k++) {
		any |= w->nodes[k].skew_ms || w->nodes[k].drift_ppm;
		set_clock(&w->nodes[k], 0);
	}
	return any;
}

static bool hears(struct simnode *n, const struct simnode *other)
{
	const struct clocks_reading *r =
		is_up(n) && is_up(other)
			? clocks_find(node_clock_readings(n->node), &other->config.device.pub)
			: NULL;
	const struct peer *p = r && r->session ? spread_find(n->node->spread, r->session) : NULL;

	return p && !p->joining;
}

/* Return true if every clock that a node counts is that of a connected peer that reports it.
 * Any other reading may be out of date. */
static bool hears_all(struct simnode *n)
{
	uint32_t count = 0;

	for (uint32_t k = 0; k < n->w->count; k++)
		count += hears(n, &n->w->nodes[k]);
	return count && count == node_clock_readings(n->node)->count;
}

static void check_report(struct simnode *n, const struct simnode *about)
{
	struct node_clock_fault fault;
	const bool off = node_clock_fault(n->node, &about->config.device.pub, &fault);

	if (off != (about->skew_ms != 0) ||
	    (off && llabs(fault.offset_ms - about->skew_ms) > DELAY_MS))
		world_fail(n->w, "node %u: is wrong about the clock of node %u", n->no, about->no);
}

static void check_reports(struct world *w)
{
	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++) {
		if (!hears_all(n) || n->role == ROLE_HELPER) /* members do not follow its clock */
			continue;
		for (struct simnode *other = w->nodes; other < w->nodes + w->count; other++)
			if (other == n || hears(n, other))
				check_report(n, other);
	}
}

/* Return the root's mtime, which must be the time of the directory that was made in it last. */
static int64_t check_dates(struct simnode *n, struct bytes name, int64_t made_ms)
{
	struct view *v = node_view(n->node);
	struct past_entry entry;
	struct past_dir root;
	struct view_attr a = {.mtime_ns = 0};

	past_root(&root);
	if (view_stat(v, INODE_ROOT, &a) || llabs(a.mtime_ns / 1000000 - made_ms) > DELAY_MS)
		world_fail(n->w, "node %u: the root's mtime is not that of its last change", n->no);
	if (past_lookup(v, &root, name, hlc_last_of_ms(made_ms + DELAY_MS), &entry) != ERR_OK ||
	    past_lookup(v, &root, name, hlc_last_of_ms(made_ms - DELAY_MS), &entry) != ERR_NOENT)
		world_fail(n->w, "node %u: the history misdates the last change", n->no);
	return a.mtime_ns;
}

/* Return true if a record with a timestamp after t has put a name into the root at time_ms. */
static bool is_later_change(const struct oracle *o, uint64_t t, int64_t time_ms)
{
	for (const struct seen *s = o->bundles; s < o->bundles + o->bundles_count; s++)
		for (const struct record *r = s->b->records; r < s->b->records + s->b->count; r++)
			if (r->kind == REC_LINK && r->t > t && r->wall_ms == time_ms &&
			    r->link.has_place && inode_equal(r->link.place.parent, INODE_ROOT))
				return true;
	return false;
}

/* Make a directory in the root, and check how all nodes date it.  The change may make a checkpoint
 * due, and a device that loads the checkpoint may then save its edits in the root. */
static void check_change(struct simnode *author, void (*settle)(struct world *w))
{
	struct world *w = author->w;
	struct event ev = {.kind = EV_MAKE};
	struct shown s;

	ev.make.dir = INODE_ROOT;
	ev.make.name = bytes_text("made with a wrong clock");
	ev.make.what = (struct make){.type = TYPE_DIR, .mode = 0755};
	if (!is_up(author) || simnode_step(author, &ev) || !is_up(author))
		return;
	const int64_t made_ms = ev.wall_ms - author->skew_ms;
	const int64_t mtime_ms = check_dates(author, ev.make.name, made_ms) / 1000000;
	uint64_t op, made_t;

	outbox_clock(author->node->outbox, &op, &made_t);
	settle(w);
	for (struct simnode *n = w->nodes; n < w->nodes + w->count; n++) {
		if (!hears_all(n) || view_lookup(node_view(n->node), INODE_ROOT, ev.make.name, &s))
			continue;
		const int64_t shown_ms = check_dates(n, ev.make.name, made_ms) / 1000000;

		if (shown_ms != mtime_ms && !is_later_change(w->oracle, made_t, shown_ms))
			world_fail(w, "node %u: the root's mtime differs from its author's", n->no);
	}
}

void timing_finale(struct world *w, void (*settle)(struct world *w))
{
	struct simnode *n = &w->nodes[w->p->seed % w->count];

	(void)timing_set_right(w);
	settle(w);
	check_reports(w);
	if (!hears_all(n))
		return;
	set_clock(n, w->p->seed & 8 ? JUMP_MS : -JUMP_MS);
	check_change(n, settle);
	settle(w);
	check_reports(w);
	set_clock(n, 0);
	settle(w);
	check_reports(w);
}
