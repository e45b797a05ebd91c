// SPDX-License-Identifier: MIT
/* agenda.c - what this device does next about checkpoints, and what it reports */
#include "replica/parts/agree/agenda.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/core/core.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/gc/node_history_range.h"

bool agenda_init(struct node *n)
{
	struct node_checkpoint *c = n->checkpoint;

	c->reports = reports_new(&(struct reports_config){n->kv, n->roster, n->spread,
							  &n->config.folder, &n->config.device});
	c->agreement = (struct agreement){n->roster, c->reports, n->stable, &n->config.device.pub};
	c->sync = (struct part_sync){.checkpoints = n->checkpoints,
				     .reports = c->reports,
				     .roster = n->roster,
				     .spread = n->spread,
				     .folder = &n->config.folder};
	c->due_usec = UINT64_MAX;
	return c->reports;
}

void agenda_schedule(struct node_checkpoint *c, uint64_t usec)
{
	c->due_usec = MIN(c->due_usec, usec);
}

void node_checkpoint_wake(struct node *n)
{
	agenda_schedule(n->checkpoint, 0);
}

void agenda_shun(struct node *n, const struct checkpoint_id *id, uint64_t usec)
{
	struct node_checkpoint *c = n->checkpoint;

	c->shunned[c->shunned_next++ % SHUNNED_MAX] = (struct shunned){*id, n->now + usec};
	node_checkpoint_wake(n);
}

bool agenda_is_usable(void *node, const struct checkpoint_id *id)
{
	struct node *n = node;
	struct node_checkpoint *c = n->checkpoint;

	for (size_t k = 0; k < SHUNNED_MAX; k++) {
		if (c->shunned[k].until_usec > n->now && is_same(&c->shunned[k].id, id)) {
			agenda_schedule(c, c->shunned[k].until_usec);
			return false;
		}
	}
	return part_sync_is_available(&c->sync, id);
}

enum err agenda_issue(struct node *n, const struct checkpoint_id *candidate,
		      enum checkpoint_verdict verdict)
{
	struct node_checkpoint *c = n->checkpoint;
	const struct checkpoint_id base = node_base_id(n);
	struct checkpoint_report r = *reports_own(c->reports);

	node_history_range_update(n, &r);
	if (candidate && !is_same(candidate, &r.candidate) && r.verdict == VERDICT_APPROVED)
		r.earlier = r.candidate;
	if (candidate) {
		r.candidate = *candidate;
		r.verdict = verdict;
	}
	const bool has_new_base =
		checkpoint_format_compare(&base, &r.base) > 0; /* I2 of planner.c */

	if (has_new_base)
		r.base = base;
	if (checkpoint_format_compare(&r.earlier, &r.base) <= 0)
		r.earlier = NO_CHECKPOINT;
	/* A proposal rests on the base at its time, and would be a mismatch for any other. */
	if (checkpoint_format_compare(&r.candidate, &r.base) <= 0 ||
	    (has_new_base && r.verdict == VERDICT_PROPOSED)) {
		r.candidate = NO_CHECKPOINT;
		r.verdict = VERDICT_NONE;
	}
	r.floor = node_floor_number(n);
	r.erased = node_purge_erased(n);
	r.hurry = c->trigger.has_request && r.verdict == VERDICT_NONE;
	return reports_issue(c->reports, &r,
			     agreement_members(&c->agreement) <= STABLE_SMALL_FOLDER);
}

void agenda_unschedule(struct node_checkpoint *c)
{
	c->due_usec = UINT64_MAX;
}

void agenda_set_activity(struct node_checkpoint *c, enum checkpoint_activity activity)
{
	c->activity = activity;
}

void agenda_set_target(struct node_checkpoint *c, const struct checkpoint_id *id)
{
	c->target = *id;
}

void agenda_set_behind(struct node_checkpoint *c, bool is_behind)
{
	c->is_behind = is_behind;
}
