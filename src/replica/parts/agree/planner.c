// SPDX-License-Identifier: MIT
/*
 * planner.c - choose the next action about checkpoints: see node_checkpoint.h
 *
 * plan() derives the next action from the reports, the roster and the logs, so a restart needs no
 * other state.  In the order of priority, a device:
 *
 *  1. follows a checkpoint that others have adopted;
 *  2. verifies the newest proposal;
 *  3. adopts its own proposal, once all members have approved it;
 *  4. makes a proposal, if it is an admin and one is due.
 *
 * I1  a device adopts only a checkpoint that it has approved, unless it was not a member then and
 *     lacks the bundles or the base to verify it with, or all members have lost a later base
 * I2  the own report never names an older base than it has named before, unless no member has
 *     that one any more
 * I3  the base is stored completely, because every rebuild starts from it
 * I4  only a complete checkpoint after the base is offered for loading
 * I5  the plan does not change while a job runs
 */
#include "base/duration.h"
#include "replica/checkpoint/agreement.h"
#include "replica/checkpoint/maker.h"
#include "replica/checkpoint/part_sync.h"
#include "replica/oplog/log_ended.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/agree/adopter.h"
#include "replica/parts/agree/agenda.h"
#include "replica/parts/agree/checkpoint_job.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/agree/node_trigger.h"
#include "replica/parts/agree/proposer.h"
#include "replica/parts/agree/purge_wait.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/gc/node_history_range.h"
#include "replica/parts/gc/node_tidy.h"
#include "replica/parts/peers/node_import.h"

#define HURRY_USEC (30 * SECOND_USEC)

static void node_checkpoint_fini(struct node *n)
{
	struct node_checkpoint *c = n->checkpoint;

	maker_free(c->job);
	map_free(c->delays);
	part_sync_fini(&c->sync);
	reports_free(c->reports);
	node_trigger_cancel(&c->trigger);
}

static enum err node_checkpoint_load(struct node *n)
{
	return reports_load(n->checkpoint->reports);
}

/* Return true if a load has changed the base since plan() last ran. */
static bool is_outdated(const struct node *n)
{
	const struct checkpoint_id base = node_base_id(n);

	return !is_same(&base, &n->checkpoint->base);
}

const struct checkpoint *node_checkpoint_to_load(const struct node *n)
{
	const struct node_checkpoint *c = n->checkpoint;

	if (c->activity != CHECKPOINT_LOADING || is_outdated(n))
		return NULL;
	return checkpoints_find(n->checkpoints, &c->target);
}

bool node_checkpoint_is_behind(const struct node *n)
{
	return (n->checkpoint->is_behind && !is_outdated(n)) || log_base_is_ahead(n->log);
}

bool node_checkpoint_is_drop_due(const struct node *n)
{
	return n->checkpoint->is_drop_due;
}

/* ---- the journal ---- */

/* Replay J_CHECKPOINT, J_PART, J_REPORT or J_BASE. */
static enum err node_checkpoint_replay(struct node *n, const struct compact_entry *entry)
{
	struct checkpoint *x;

	if (entry->kind == J_PART)
		return checkpoints_replay_part(n->checkpoints, entry->body, entry->at);
	if (entry->kind == J_REPORT)
		return reports_replay(n->checkpoint->reports, entry->body);
	if (entry->kind == J_BASE)
		return node_base_replay(n, entry->body);
	const enum err e = checkpoints_add_head(n->checkpoints, &n->step, entry->body, &x);

	if (e == ERR_MALFORMED || e == ERR_VERSION)
		return fail(ERR_DAMAGED);
	return e == ERR_EXIST ? ERR_OK : e;
}

/* Return true if a compaction must keep such an entry. */
static bool node_checkpoint_needs(struct node *n, const struct compact_entry *entry)
{
	if (entry->kind == J_REPORT)
		return reports_needs(n->checkpoint->reports, entry->body);
	if (entry->kind == J_BASE)
		return node_base_needs(n, entry->body);
	return checkpoints_needs(n->checkpoints, entry->kind, entry->body, entry->at);
}

/* Return true if a checkpoint after the base may have what the base has purged.  A rival of that
 * purge may be a purge itself, of other files and with any number. */
static bool lacks_purge(const struct node *n, const struct checkpoint_id *id)
{
	const struct checkpoint *base = node_base_get(n), *x = checkpoints_find(n->checkpoints, id);

	return base && x && MIN(x->head.purged, x->head.parent.number) < base->head.purged;
}

static bool is_wanted(const struct node *n, const struct checkpoint_id *id)
{
	const struct node_checkpoint *c = n->checkpoint;

	return is_same(id, &c->target) || is_same(id, &c->imported) ||
	       (agreement_vouches(reports_own(c->reports), id) && !lacks_purge(n, id));
}

/* ---- the roster ---- */

static bool is_needed(const struct node *n)
{
	return roster_rules_needed(n->roster) & RULE_CHECKPOINTS;
}

/* From then on, devices that cannot load a checkpoint are refused.  A device with a floor cannot
 * give up its base, so it records the need even if such a device has been admitted meanwhile. */
static enum err state_need(struct node *n)
{
	if (is_needed(n) || core_own_role(n) < ROLE_WRITER ||
	    (!agreement_is_enabled(&n->checkpoint->agreement) && !node_floor_number(n)))
		return ERR_OK;
	const enum err e = node_roster_say(
		n, &(struct member_record){.kind = MEMBER_NEEDS, .rules = RULE_CHECKPOINTS});

	return e == ERR_FULL ? ERR_OK : e;
}

/* Return true if this device or another member has a floor.  Any member can report one, and the
 * need is permanent, so a report counts only once this device has a base too. */
static bool knows_of_floor(struct node *n)
{
	return node_floor_number(n) ||
	       (node_base_id(n).number && agreement_has_floor(&n->checkpoint->agreement));
}

static bool has_peer_behind(struct node *n)
{
	const struct checkpoint_id base = node_base_id(n);

	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);

		if (reports_listens(p) &&
		    !vector_covers(p->received.vector, log_base_cut(n->log)) &&
		    !agreement_vouches(reports_of(n->checkpoint->reports, &p->device), &base))
			return true;
	}
	return false;
}

bool node_checkpoint_may_truncate(struct node *n)
{
	const struct agreement *a = &n->checkpoint->agreement;
	const struct checkpoint_id base = node_base_id(n);

	if (!base.number || log_base_is_ahead(n->log) || !agreement_is_enabled(a) ||
	    !agreement_all(a, agreement_has_adopted, &base))
		return false;
	return !state_need(n) && is_needed(n) && agreement_all(a, agreement_has_adopted, &base);
}

/* ---- this device's report ---- */

/* Report the real base again after all members were restored from backups.  The lost one stays
 * approved, so this device can still load it if it turns up.  The report no longer says which
 * older ones it had approved, so it trusts all of them. */
static enum err give_up_lost_base(struct node *n)
{
	const struct checkpoint_id real = node_base_id(n);

	step_report(&n->step, true,
		    "no computer has the latest checkpoint any more, because their stores were "
		    "restored from backups. The folder continues from the restored state");
	node_checkpoint_wake(n);
	return reports_give_up_base(n->checkpoint->reports, &real);
}

static bool may_speak(const struct node_checkpoint *c)
{
	return reports_has_heard(c->reports) || agreement_members(&c->agreement) == 1;
}

/* ---- the plan ---- */

/* STORED(0.1.0): a device without the rule can be admitted concurrently with the record that needs
 * the rule.  A truncation waits until all members have the same roster, but a load does not.  A
 * member with a floor may lack tombstones that the device's bundles need, so all members then keep
 * the base. */
static bool can_do_without_base(const struct node *n)
{
	const struct node_checkpoint *c = n->checkpoint;

	if (node_floor_number(n))
		return false;
	return !is_needed(n) || (may_speak(c) && agreement_has_old_member(&c->agreement) &&
				 !agreement_has_floor(&c->agreement));
}

static enum err plan(struct node *n)
{
	struct node_checkpoint *c = n->checkpoint;
	const bool is_enabled = agreement_is_enabled(&c->agreement);

	agenda_set_activity(c, CHECKPOINT_IDLE);
	agenda_set_behind(c, false);
	if (is_outdated(n))
		proposer_reset(c);
	c->base = node_base_id(n);
	if (!is_enabled)
		node_trigger_cancel(&c->trigger);
	if (!is_enabled && can_do_without_base(n)) {
		part_sync_stop(&c->sync);
		return log_base_number(n->log) ? node_base_adopt(n, NULL) : ERR_OK;
	}
	if (log_base_is_ahead(n->log))
		return ERR_OK;
	const struct checkpoint *imported = checkpoints_find(n->checkpoints, &c->imported);

	if (imported && imported->stored == imported->parts &&
	    imported->id.number > log_base_number(n->log) && agenda_is_usable(n, &imported->id)) {
		agenda_set_target(c, &imported->id);
		return adopter_offer_load(n, imported);
	}
	if (!may_speak(c))
		return ERR_OK;
	enum err e = knows_of_floor(n) || has_peer_behind(n) ? state_need(n) : ERR_OK;

	if (!e)
		e = agenda_issue(n, NULL, VERDICT_NONE);
	if (e)
		return e;
	if (is_needed(n))
		log_ended_set_common_floor(n->log, agreement_common_floor(&c->agreement));
	struct agreement_choice choice = {.arg = n,
					  .is_usable = adopter_may_follow,
					  .base = node_base_id(n),
					  .is_newcomer = adopter_is_newcomer(n),
					  .follows_recovery = adopter_follows_recovery(n),
					  .lost = reports_lost(c->reports)};
	const struct checkpoint_id adopted = agreement_adopted(&c->agreement, &choice);

	if (adopted.number)
		return adopter_pursue(n, &adopted, true);
	choice.is_usable = agenda_is_usable;
	if (is_enabled && is_same(&reports_own(c->reports)->base, &choice.base))
		return proposer_plan(n, &choice);
	part_sync_stop(&c->sync);
	agenda_set_behind(c, is_enabled);
	return is_enabled && part_sync_is_base_lost(&c->sync) ? give_up_lost_base(n) : ERR_OK;
}

static bool is_running(const struct node *n)
{
	return (n->config.rules & RULE_CHECKPOINTS) && write_state_is_started(&n->write) &&
	       core_own_role(n) != ROLE_NONE;
}

static enum err clear_spare(struct node *n)
{
	struct node_checkpoint *c = n->checkpoint;

	if (!generations_has_garbage(n->generations) || c->clear_usec > n->now)
		return ERR_OK;
	c->clear_usec = n->now + SLICE_USEC;
	const enum err e = generations_clear(n->generations);

	return e == ERR_AGAIN ? ERR_OK : e;
}

static enum err advance(struct node *n)
{
	struct node_checkpoint *c = n->checkpoint;

	agenda_unschedule(c);
	c->is_drop_due = is_running(n);
	if (!is_running(n) || is_outdated(n))
		checkpoint_job_cancel(c);
	if (!is_running(n)) {
		c->base = node_base_id(n);
		agenda_set_activity(c, CHECKPOINT_IDLE);
		return ERR_OK;
	}
	enum err e = c->job ? checkpoint_job_run(n) : ERR_OK;

	if (e || c->job)
		return e;
	e = plan(n);
	if (!e && may_speak(c) && !log_base_is_ahead(n->log))
		e = agenda_issue(n, NULL, VERDICT_NONE);
	if (e || c->job)
		return e;
	if (generations_is_claimed(n->generations)) {
		agenda_schedule(c, n->now + RECHECK_USEC);
		return ERR_OK;
	}
	c->is_drop_due = false;
	return node_base_drop_unused(n, is_wanted);
}

static enum err node_checkpoint_tick(struct node *n)
{
	struct node_checkpoint *c = n->checkpoint;
	enum err e = c->due_usec <= n->now ? advance(n) : ERR_OK;

	if (!e)
		e = reports_save(c->reports, &n->step);
	return e || c->job ? e : clear_spare(n);
}

/* the journal space that a tick needs */
static size_t node_checkpoint_room(const struct node *n)
{
	const struct node_checkpoint *c = n->checkpoint;

	return reports_unsaved_bytes(c->reports) + (c->job ? maker_room(c->job) : 0);
}

uint64_t node_checkpoint_deadline(const struct node *n)
{
	const struct node_checkpoint *c = n->checkpoint;

	if (reports_unsaved_bytes(c->reports))
		return 0;
	if (!c->job && generations_has_garbage(n->generations))
		return MIN(c->due_usec, c->clear_usec);
	return c->due_usec;
}

/* ---- events ---- */

static bool has_admin_in_hurry(const struct node_checkpoint *c)
{
	const struct roster_member *m;

	for (uint32_t k = 0; (m = agreement_next(&c->agreement, &k));)
		if (m->role == ROLE_ADMIN && reports_of(c->reports, &m->device)->hurry)
			return true;
	return false;
}

static enum err note_delay(struct node_checkpoint *c, const struct device_id *by,
			   const struct checkpoint_id *id)
{
	if (!c->delays)
		c->delays = map_new();
	return c->delays ? map_put(c->delays, BYTES_OF(by->b), BYTES_OF(id->hash.b))
			 : fail(ERR_NOMEM);
}

enum err node_checkpoint_on_message(struct node *n, struct event *ev)
{
	struct node_checkpoint *c = n->checkpoint;
	struct peer *from = spread_find(n->spread, ev->peer);
	struct checkpoint_message m;
	const enum err e = checkpoint_format_get_message(ev->body, &m);

	if (!e && ev->peer == NODE_IMPORT_PEER) {
		node_checkpoint_wake(n);
		return part_sync_import(&c->sync, &n->step, &m, &c->imported);
	}
	if (e || !from)
		return e == ERR_VERSION ? ERR_OK : fail(ERR_MALFORMED);
	if (!n->config.io.read || from->joining || from->we_join)
		return ERR_OK;
	if (m.kind == CHECKPOINT_DELAY)
		return note_delay(c, &from->device, &m.id);
	if (m.kind == CHECKPOINT_REPORTS)
		part_sync_note_reporter(&c->sync, &from->device);
	if (m.kind == CHECKPOINT_REPORTS && c->is_behind && !c->job)
		node_checkpoint_wake(n);
	if (m.kind == CHECKPOINT_INDEX || m.kind == CHECKPOINT_REPORTS)
		return reports_on_message(c->reports, &n->step, from, &m);
	if (m.kind != CHECKPOINT_ASK && !c->job)
		node_checkpoint_wake(n);
	return part_sync_on_message(&c->sync, &n->step, from, &m);
}

/* Return true if a round of the collector has just outdated this device's report. */
static bool has_new_range(struct node *n)
{
	struct node_checkpoint *c = n->checkpoint;
	struct collect_report collected;

	node_collect_report(n, &collected);
	if (collected.rounds == c->collections)
		return false;
	const struct checkpoint_report *own = reports_own(c->reports);
	struct checkpoint_report next = *own;

	c->collections = collected.rounds;
	node_history_range_update(n, &next);
	return memcmp(&next.history, &own->history, sizeof(next.history)) != 0;
}

/* Return when to plan again after a step, or UINT64_MAX. */
static uint64_t replan_time(struct node *n, const struct event *ev)
{
	const struct node_checkpoint *c = n->checkpoint;
	const bool has_written = n->step.acts->journal.len > 0;
	const bool is_waiting = c->activity != CHECKPOINT_IDLE || c->is_behind;

	if (ev->kind == EV_START || is_outdated(n) ||
	    c->report_changes != reports_changes(c->reports) ||
	    c->roster_records != roster_records(n->roster))
		return 0;
	if (ev->kind == EV_VECTOR || ev->kind == EV_DOWN)
		return reports_changes(c->reports) > 1 ? 0 : UINT64_MAX;
	if (is_waiting && (ev->kind == EV_ACK || ev->kind == EV_BUNDLE_SEALED) &&
	    c->trigger.has_request)
		return 0;
	if (is_waiting && (has_written || ev->kind == EV_ACK || ev->kind == EV_RELEASE))
		return n->now + RECHECK_USEC;
	if (node_trust_doubts(n, AGREE_WAITS_FOR))
		return n->now + RECHECK_USEC;
	return has_written && ev->kind != EV_TICK ? node_tidy_due(n) : UINT64_MAX;
}

static enum err node_checkpoint_end_step(struct node *n, const struct event *ev)
{
	struct node_checkpoint *c = n->checkpoint;

	if (!(n->config.rules & RULE_CHECKPOINTS))
		return ERR_OK;
	if (ev->kind == EV_TICK && ev->tick.full && c->job) {
		const bool is_awaited =
			maker_config(c->job)->job != MAKER_MAKE || c->trigger.has_request;

		checkpoint_job_cancel(c);
		checkpoint_job_rest(c, n->now + (is_awaited ? RECHECK_USEC : RETRY_USEC) * 10);
		node_checkpoint_wake(n);
	}
	if (c->report_changes != reports_changes(c->reports) && has_admin_in_hurry(c)) {
		c->hurry_usec = n->now + HURRY_USEC;
		stable_hurry(n->stable, &n->step);
	} else if (c->hurry_usec > n->now && n->step.acts->journal.len) {
		stable_hurry(n->stable, &n->step);
	}
	if (ev->kind == EV_TICK && !c->job && has_new_range(n))
		node_checkpoint_wake(n);
	const bool has_new_roster = !c->job && c->roster_records != roster_records(n->roster);
	const enum err e = has_new_roster ? purge_wait_cancel_revoked(n) : ERR_OK;

	if (!c->job) {
		agenda_schedule(c, replan_time(n, ev));
		c->roster_records = roster_records(n->roster);
	}
	c->report_changes = reports_changes(c->reports);
	return e ? e : reports_pump(c->reports, &n->step);
}

static void note_policy(struct node *n, const struct event *ev)
{
	if (ev->kind != EV_POLICY || ev->policy.no_purge_wait == n->checkpoint->no_purge_wait)
		return;
	n->checkpoint->no_purge_wait = ev->policy.no_purge_wait;
	node_checkpoint_wake(n);
}

bool node_checkpoint_is_requested(const struct node *n)
{
	return n->checkpoint->trigger.has_request || has_admin_in_hurry(n->checkpoint);
}

static void check(struct node *n)
{
	const struct node_checkpoint *c = n->checkpoint;
	const struct checkpoint *base = node_base_get(n), *next = node_checkpoint_to_load(n);

	assert(base ? base->stored == base->parts : !log_base_number(n->log)); /* I3 */
	assert(!next || next->stored == next->parts); /* I4 */
	assert(!next || !base || checkpoint_format_compare(&next->id, &base->id) > 0);
	if (c->job) /* I5 */
		assert(c->activity == (maker_config(c->job)->job == MAKER_MAKE
					       ? CHECKPOINT_MAKING
					       : CHECKPOINT_VERIFYING));
}

const struct part node_checkpoint_part = {
	PART_STATE(checkpoint),
	.waits_for = AGREE_WAITS_FOR,
	.needs_io = true,
	.init = agenda_init,
	.fini = node_checkpoint_fini,
	.load = node_checkpoint_load,
	.entries = {J_CHECKPOINT, J_PART, J_REPORT, J_BASE},
	.replay = node_checkpoint_replay,
	.needs = node_checkpoint_needs,
	.note_step = note_policy,
	.end_step = node_checkpoint_end_step,
	.deadline = node_checkpoint_deadline,
	.room = node_checkpoint_room,
	.tick = node_checkpoint_tick,
	.check = check,
};
