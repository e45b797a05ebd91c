// SPDX-License-Identifier: MIT
/* proposer.c - make this device's checkpoints, and adopt them once all have approved */
#include "replica/parts/agree/proposer.h"
#include "replica/oplog/log_ended.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/agree/adopter.h"
#include "replica/parts/agree/agenda.h"
#include "replica/parts/agree/checkpoint_job.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/agree/node_trigger.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/floor/node_purge.h"

#define INTERVAL_USEC (30 * SECOND_USEC) /* between automatic checkpoints; per member if many */
#define PAGE_BYTES (256u << 10)
#define WITHDRAWALS_MAX 3 /* in a row, so that no writer can prevent checkpoints */

enum err node_checkpoint_request(struct node *n)
{
	struct node_checkpoint *c = n->checkpoint;

	if (core_own_role(n) != ROLE_ADMIN)
		return ERR_REFUSED;
	if (!n->config.io.read || !agreement_is_enabled(&c->agreement))
		return ERR_VERSION;
	checkpoint_job_rest(c, 0);
	node_trigger_request(&c->trigger, n);
	node_checkpoint_wake(n);
	return ERR_OK;
}

/* Prefer an admin's newest record, so that a device can tell whether it was asked to approve. */
static void choose_roster_record(struct node *n, struct hash *ret)
{
	const struct member_record *record;
	struct hash hash;

	roster_head(n->roster, ret);
	for (uint32_t k = 0; (record = roster_next_said(n->roster, &k, &hash));)
		if (roster_role(n->roster, &record->author) == ROLE_ADMIN &&
		    roster_role_at(n->roster, &hash, &n->config.device.pub) == ROLE_ADMIN)
			*ret = hash;
}

/* Set the cut and the seen vector of a new checkpoint.  The caller frees both, also on failure. */
static enum err choose_vectors(struct node *n, const struct vector *seen, struct scratch_config *c)
{
	const struct ended *table = NULL;
	struct vector *applied = vector_unfold(log_applied(n->log));

	c->cut = applied ? vector_new(applied->at, applied->count) : NULL;
	c->seen = vector_unfold(seen);
	vector_unref(applied);
	if (!c->cut || !c->seen)
		return fail(ERR_NOMEM);
	const enum err e =
		c->from ? log_ended_next(n->log, n->roster, &c->from->head, &table) : ERR_OK;

	vector_bind(c->cut, table);
	ended_unref(table);
	return e;
}

/* A purge is known by its checkpoint's number, even if that proposal has ended since. */
static uint64_t choose_number(const struct node *n)
{
	struct purge_status purge;

	node_purge_status(n, &purge);
	return MAX(agreement_next_number(&n->checkpoint->agreement),
		   MAX(log_base_number(n->log), purge.number) + 1);
}

static enum err begin_making(struct node *n, const struct vector *seen)
{
	const struct checkpoint *base = node_base_get(n);
	struct maker_config config = {
		.job = MAKER_MAKE,
		.scratch = checkpoint_job_scratch(n),
		.head = {.folder = n->config.folder,
			 .author = n->config.device.pub,
			 .number = choose_number(n),
			 .label = rng_u64(&n->rng) | 1,
			 .parent = node_base_id(n),
			 .purged = base ? base->head.purged : 0,
			 .wall_ms = n->step.wall_ms},
		.purge = node_purge_pending(n),
		.author = &n->config.device,
		.page_bytes = n->config.checkpoint_bytes ? n->config.checkpoint_bytes : PAGE_BYTES};

	if (config.purge.len)
		config.head.purged = config.head.number;
	choose_roster_record(n, &config.head.roster);
	if (roster_role_at(n->roster, &config.head.roster, &config.head.author) != ROLE_ADMIN)
		return ERR_OK; /* node_accept_go_on() or the next record joins the roster's heads */
	agenda_set_activity(n->checkpoint, CHECKPOINT_MAKING);
	enum err e = choose_vectors(n, seen, &config.scratch);

	if (!e)
		e = log_base_watch(n->log, config.head.number, config.scratch.seen);
	if (!e)
		e = checkpoint_job_begin(n, &config);
	vector_unref(config.scratch.cut);
	vector_unref(config.scratch.seen);
	return e;
}

static enum err consider_making(struct node *n)
{
	struct node_checkpoint *c = n->checkpoint;
	struct vector *seen;
	uint64_t due_usec = UINT64_MAX;
	enum err e = node_trigger_check(&c->trigger, n, agreement_leads(&c->agreement), &seen,
					&due_usec);

	agenda_schedule(c, due_usec);
	if (c->trigger.wants)
		agenda_set_activity(c, CHECKPOINT_AWAITS_ACKS);
	if (seen && !adopter_awaits_decision(n) && checkpoint_job_may_begin(n))
		e = begin_making(n, seen);
	vector_unref(seen);
	return e;
}

static enum err on_objection(struct node *n, const struct checkpoint_id *id,
			     const struct roster_member *by)
{
	struct node_checkpoint *c = n->checkpoint;

	if (!is_same(&c->told_mismatch, id)) {
		step_report(&n->step, true,
			    "%s has computed another tree for this computer's checkpoint, so it is "
			    "not used. Run peerfs fsck on both computers",
			    by->name);
		c->told_mismatch = *id;
		node_trigger_cancel(&c->trigger);
		node_trigger_rest(&c->trigger, n->now + REMAKE_USEC);
	}
	agenda_schedule(c, c->trigger.rest_usec);
	return c->trigger.rest_usec <= n->now ? agenda_issue(n, &NO_CHECKPOINT, VERDICT_NONE)
					      : ERR_OK;
}

static enum err await_approval(struct node *n, const struct checkpoint_id *id)
{
	struct node_checkpoint *c = n->checkpoint;
	const struct checkpoint *x = checkpoints_find(n->checkpoints, id);
	const struct roster_member *objector = agreement_objector(&c->agreement, id, ROLE_HELPER);
	const uint64_t members = agreement_members(&c->agreement);

	agenda_set_activity(c, CHECKPOINT_AWAITS_APPROVAL);
	if (node_trust_doubts(n, AGREE_WAITS_FOR))
		return ERR_OK;
	if (!x || x->stored < x->parts || adopter_holding(n, x) != APPLIES_ALL)
		return agenda_issue(n, &NO_CHECKPOINT, VERDICT_NONE);
	if (objector)
		return on_objection(n, id, objector);
	if (!agreement_all(&c->agreement, agreement_has_approved, id))
		return ERR_OK;
	/* A later bundle may need a tombstone that the proposal has dropped.  A new one has both.
	 */
	if (!log_base_fits(n->log, x->id.number, x->head.cut) && c->withdrawals < WITHDRAWALS_MAX) {
		c->withdrawals++;
		node_checkpoint_wake(n);
		return agenda_issue(n, &NO_CHECKPOINT, VERDICT_NONE);
	}
	node_trigger_rest(&c->trigger,
			  n->now + INTERVAL_USEC * (members > STABLE_SMALL_FOLDER ? members : 1));
	agenda_set_target(c, id);
	if (adopter_endangers_edits(n, x) || adopter_has_retired_edits(n))
		return adopter_offer_load(n, x);
	return node_base_adopt(n, x);
}

enum err proposer_plan(struct node *n, const struct agreement_choice *choice)
{
	struct node_checkpoint *c = n->checkpoint;
	const struct checkpoint_report own = *reports_own(c->reports);
	const struct checkpoint_id id = agreement_proposed(&c->agreement, choice);
	const bool is_admin = core_own_role(n) == ROLE_ADMIN;
	const bool proposes = own.verdict == VERDICT_PROPOSED;

	if (proposes && !is_admin)
		return agenda_issue(n, &NO_CHECKPOINT, VERDICT_NONE);
	const int order = checkpoint_format_compare(&id, &own.candidate);

	if (id.number && (proposes ? order > 0 : order != 0))
		return adopter_pursue(n, &id, false);
	part_sync_stop(&c->sync);
	if (proposes)
		return await_approval(n, &own.candidate);
	if (id.number && own.verdict == VERDICT_APPROVED) {
		agenda_set_activity(c, CHECKPOINT_AWAITS_APPROVAL);
		return ERR_OK;
	}
	if (is_admin && node_roster_has_keys(n))
		return consider_making(n);
	node_trigger_cancel(&c->trigger);
	return ERR_OK;
}

void proposer_reset(struct node_checkpoint *c)
{
	c->withdrawals = 0;
}
