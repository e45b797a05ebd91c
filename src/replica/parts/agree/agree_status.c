// SPDX-License-Identifier: MIT
/* agree_status.c - the queries of node_checkpoint.h about progress and members */
#include "replica/parts/agree/agree_impl.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/core/core.h"
#include "replica/parts/keeping/node_stores.h"

void node_checkpoint_status(struct node *n, struct checkpoint_status *ret)
{
	const struct node_checkpoint *c = n->checkpoint;
	const struct checkpoint *base = node_base_get(n);
	const struct checkpoint *x = checkpoints_find(n->checkpoints, &c->target);

	*ret = (struct checkpoint_status){.activity = log_base_is_ahead(n->log) ? CHECKPOINT_LOADING
										: c->activity,
					  .is_enabled = agreement_is_enabled(&c->agreement),
					  .is_behind = node_checkpoint_is_behind(n),
					  .has_request = c->trigger.has_request,
					  .has_spare_rows = generations_has_garbage(n->generations),
					  .candidate = reports_own(c->reports)->candidate.number,
					  .log_bytes = log_bytes(n->log)};
	if (base) {
		ret->base = base->id.number;
		ret->base_ms = base->head.wall_ms;
		ret->base_bytes = base->head.bytes;
	}
	if (x && c->activity == CHECKPOINT_FETCHING) {
		ret->total = x->head.bytes;
		ret->done = x->head.bytes / x->parts * x->stored;
	}
}

static enum checkpoint_blocker blocker_of(struct node *n, const struct roster_member *m)
{
	const struct node_checkpoint *c = n->checkpoint;
	const struct agreement *a = &c->agreement;
	const struct checkpoint_report *r = reports_of(c->reports, &m->device);
	const struct checkpoint_id base = node_base_id(n);
	const struct checkpoint_id *candidate = &reports_own(c->reports)->candidate;
	const bool is_proposer =
		r->verdict == VERDICT_PROPOSED && is_same(&r->candidate, candidate);

	if (!(m->rules & RULE_CHECKPOINTS))
		return BLOCKER_OLD_VERSION;
	if (r->verdict == VERDICT_MISMATCH)
		return BLOCKER_MISMATCH;
	if (agreement_is_self(a, m))
		return BLOCKER_NONE;
	if (c->activity == CHECKPOINT_AWAITS_ACKS && c->trigger.wanted &&
	    !vector_covers(stable_known(n->stable, &m->device), c->trigger.wanted))
		return BLOCKER_NO_ACK;
	if (c->activity == CHECKPOINT_AWAITS_APPROVAL && !is_proposer &&
	    !agreement_has_approved(a, m, candidate))
		return BLOCKER_NO_APPROVAL;
	return base.number && !agreement_has_adopted(a, m, &base) ? BLOCKER_NOT_ADOPTED
								  : BLOCKER_NONE;
}

bool node_checkpoint_next_member(struct node *n, uint32_t *cursor, struct checkpoint_member *ret)
{
	const struct node_checkpoint *c = n->checkpoint;
	const struct roster_member *m = agreement_next(&c->agreement, cursor);
	struct bytes delayed;

	if (!m)
		return false;
	const struct checkpoint_report *r = reports_of(c->reports, &m->device);

	*ret = (struct checkpoint_member){.device = m->device,
					  .is_self = agreement_is_self(&c->agreement, m),
					  .has_tree = roster_has_tree(m),
					  .has_report = r->serial != 0,
					  .blocker = blocker_of(n, m),
					  .base = r->base.number,
					  .floor = r->floor,
					  .erased = r->erased,
					  .history = r->history,
					  .stored = r->stored};
	ret->delays_purge =
		ret->blocker == BLOCKER_NO_APPROVAL && c->delays &&
		map_get(c->delays, BYTES_OF(m->device.b), &delayed) &&
		bytes_equal(delayed, BYTES_OF(reports_own(c->reports)->candidate.hash.b));
	memcpy(ret->name, m->name, sizeof(ret->name));
	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);

		ret->is_connected |= p->greeted && device_equal(&p->device, &m->device);
	}
	const bool has_stopped = node_stores_state(n, &m->device) >= STORE_STOPPED;

	ret->is_silent = !ret->is_self && (!ret->is_connected || has_stopped);
	return true;
}
