// SPDX-License-Identifier: MIT
/*
 * sync_probe.c - see sync_probe.h
 *
 * A probe walks a directory until no further file can raise its state.  It gives up after
 * census_walk_limit() steps; the census records the states of the directories that need more.
 *
 * I1  Neither an unfinished walk nor an outdated census makes a directory safe.
 */
#include "replica/parts/copies/sync_probe.h"

static void raise_state(struct sync_probe *p, enum sync_state state)
{
	p->state = MAX(p->state, state);
	p->is_done |= p->state >= p->bound;
}

struct sync_probe sync_probe_begin(struct node *n, const struct census *c, const struct shown *top,
				   bool has_bucket)
{
	struct sync_probe p = {
		.bound = SYNC_UNSENT, .fallback = SYNC_UNKNOWN, .steps_left = UINT64_MAX};

	if (top->type == TYPE_DIR) {
		const struct census_directory counted = census_directory(c, top->id);

		if (counted.is_current && !(has_bucket && counted.state == SYNC_SAFE))
			return (struct sync_probe){.state = counted.state, .is_done = true};
		p.bound = sync_state_bound(n);
		if (has_bucket && p.bound == SYNC_SAFE)
			p.bound = SYNC_ABSENT;
		if (counted.state > SYNC_UNKNOWN && counted.state <= p.bound) /* I1 */
			p.fallback = counted.state;
		p.steps_left = census_walk_limit(c);
	}
	p.tally = tally_new(n, top);
	return p.tally ? p : (struct sync_probe){.state = SYNC_UNKNOWN, .is_done = true};
}

bool sync_probe_step(struct sync_probe *p, struct node *n, struct tally_file *ret)
{
	assert(!p->is_done);
	if (!p->steps_left--) {
		assert(p->fallback > SYNC_SAFE); /* I1 */
		raise_state(p, p->fallback);
		p->is_done = p->needs_census = true;
		return false;
	}
	const enum err e = tally_next(p->tally, n, ret);

	if (e == ERR_AGAIN)
		return false;
	if (!e) {
		raise_state(p, ret->sync);
		return true;
	}
	if (!tally_totals(p->tally)->is_whole) /* I1 */
		raise_state(p, SYNC_UNKNOWN);
	p->is_done = true;
	return false;
}

void sync_probe_note_in_bucket(struct sync_probe *p)
{
	raise_state(p, SYNC_ABSENT);
}

void sync_probe_fini(struct sync_probe *p)
{
	tally_free(p->tally);
	p->tally = NULL;
}
