// SPDX-License-Identifier: MIT
/*
 * node_checkpoint.c - see node_checkpoint.h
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
 */
#include "replica/node_checkpoint.h"
#include "base/duration.h"
#include "replica/checkpoint/agreement.h"
#include "replica/checkpoint/maker.h"
#include "replica/checkpoint/part_sync.h"
#include "replica/node_base.h"
#include "replica/node_collect.h"
#include "replica/node_floor.h"
#include "replica/node_history_range.h"
#include "replica/node_impl.h"
#include "replica/node_import.h"
#include "replica/node_purge.h"
#include "replica/node_trigger.h"
#include "replica/oplog/log_ended.h"
#include "replica/rescue/unseen.h"
#include "replica/retention/rescue_list.h"
#include "replica/tree/view/alerts.h"

#define SLICE_USEC 8000 /* from the start of one slice of work to the next */
#define RECHECK_USEC SECOND_USEC /* after a change, while something is awaited */
#define RETRY_USEC                                                                                 \
	(60 * SECOND_USEC) /* after a failure, and while a mass change may be under way */
#define REMAKE_USEC (86400 * SECOND_USEC) /* after a proposal has been found wrong */
#define HURRY_USEC (30 * SECOND_USEC)
#define INTERVAL_USEC (30 * SECOND_USEC) /* between automatic checkpoints; per member if many */
#define PAGE_BYTES (256u << 10)
#define UNTRIED_INODES 20000 /* an empty store loads a larger tree without a trial */
#define SHUNNED_MAX 4
#define WITHDRAWALS_MAX 3 /* in a row, so that no writer can prevent checkpoints */

struct shunned {
	struct checkpoint_id id;
	uint64_t until_usec;
};

struct node_checkpoint {
	struct reports *reports;
	struct agreement agreement;
	struct part_sync sync;
	struct maker *job;
	enum checkpoint_activity activity;
	struct checkpoint_id target; /* that is being fetched, checked or loaded */
	struct checkpoint_id tried; /* it can be loaded */
	struct checkpoint_id imported; /* from a bucket, which holds only adopted ones */
	bool is_behind;
	bool is_drop_due; /* a job or a rebuild has delayed node_base_drop_unused() */
	struct shunned shunned[SHUNNED_MAX];
	uint32_t shunned_next;
	uint32_t withdrawals; /* of own proposals, since the base has changed */
	struct node_trigger trigger;
	struct checkpoint_id base; /* that plan() has seen */
	uint64_t rest_usec; /* no job is begun before this time */
	uint64_t hurry_usec; /* acknowledgements are hurried until then */
	uint64_t due_usec, clear_usec;
	uint64_t report_changes; /* that plan() has been scheduled for */
	uint32_t roster_records;
	uint64_t collections; /* rounds of the collector that has_new_range() has seen */
	struct checkpoint_id told_mismatch;
};

static const struct checkpoint_id no_id;

struct node_checkpoint *node_checkpoint_new(struct node *n)
{
	struct node_checkpoint *c = calloc(1, sizeof(*c));

	if (!c)
		return NULL;
	c->reports = reports_new(&(struct reports_config){n->kv, n->roster, n->spread,
							  &n->config.folder, &n->config.device});
	c->agreement = (struct agreement){n->roster, c->reports, n->stable, &n->config.device.pub};
	c->sync = (struct part_sync){.checkpoints = n->checkpoints,
				     .reports = c->reports,
				     .roster = n->roster,
				     .spread = n->spread,
				     .folder = &n->config.folder};
	c->due_usec = UINT64_MAX;
	if (c->reports)
		return c;
	free(c);
	return NULL;
}

void node_checkpoint_free(struct node_checkpoint *c)
{
	if (!c)
		return;
	maker_free(c->job);
	part_sync_fini(&c->sync);
	reports_free(c->reports);
	node_trigger_cancel(&c->trigger);
	free(c);
}

enum err node_checkpoint_load(struct node *n)
{
	return reports_load(n->checkpoint->reports);
}

static bool is_same(const struct checkpoint_id *a, const struct checkpoint_id *b)
{
	return checkpoint_format_compare(a, b) == 0;
}

static void schedule(struct node_checkpoint *c, uint64_t usec)
{
	c->due_usec = MIN(c->due_usec, usec);
}

void node_checkpoint_wake(struct node *n)
{
	schedule(n->checkpoint, 0);
}

static void cancel_job(struct node_checkpoint *c)
{
	maker_free(c->job);
	c->job = NULL;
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

enum err node_checkpoint_replay(struct node *n, const struct compact_entry *entry)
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

bool node_checkpoint_needs(struct node *n, const struct compact_entry *entry)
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
	if (is_needed(n) || node_role(n, &n->config.device.pub) < ROLE_WRITER ||
	    (!agreement_is_enabled(&n->checkpoint->agreement) && !node_floor_number(n)))
		return ERR_OK;
	const enum err e = node_net_say(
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

/* Return true if this device lacks changes that the members had when they last admitted it. */
static bool is_newcomer(struct node *n)
{
	const struct member_record *record;
	const struct vector *admission = NULL;
	struct hash hash;

	for (uint32_t k = 0; (record = roster_next_said(n->roster, &k, &hash));)
		if (record->kind == MEMBER_ADD &&
		    device_equal(&record->subject, &n->config.device.pub))
			admission = record->vec;
	struct vector *held = log_held_as_one(n->log);
	const bool lacks = !held || !vector_covers(held, admission);

	vector_unref(held);
	return lacks;
}

/* ---- this device's report ---- */

static enum err issue(struct node *n, const struct checkpoint_id *candidate,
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
	const bool has_new_base = checkpoint_format_compare(&base, &r.base) > 0; /* I2 */

	if (has_new_base)
		r.base = base;
	if (checkpoint_format_compare(&r.earlier, &r.base) <= 0)
		r.earlier = no_id;
	/* A proposal rests on the base at its time, and would be a mismatch for any other. */
	if (checkpoint_format_compare(&r.candidate, &r.base) <= 0 ||
	    (has_new_base && r.verdict == VERDICT_PROPOSED)) {
		r.candidate = no_id;
		r.verdict = VERDICT_NONE;
	}
	r.floor = node_floor_number(n);
	r.erased = node_purge_erased(n);
	r.hurry = c->trigger.has_request && r.verdict == VERDICT_NONE;
	return reports_issue(c->reports, &r,
			     agreement_members(&c->agreement) <= STABLE_SMALL_FOLDER);
}

/* Report the real base again after all members were restored from backups.  The lost one stays
 * approved, so this device can still load it if it turns up.  The report no longer says which
 * older ones it had approved, so it trusts all of them. */
static enum err give_up_lost_base(struct node *n)
{
	const struct checkpoint_id real = node_base_id(n);

	step_report(&n->step, true,
		    "no member has the latest checkpoint any more, because their stores were "
		    "restored from backups. The folder continues from the restored state");
	node_checkpoint_wake(n);
	return reports_give_up_base(n->checkpoint->reports, &real);
}

static bool may_speak(const struct node_checkpoint *c)
{
	return reports_has_heard(c->reports) || agreement_members(&c->agreement) == 1;
}

/* ---- jobs ---- */

static void shun(struct node *n, const struct checkpoint_id *id, uint64_t usec)
{
	struct node_checkpoint *c = n->checkpoint;

	c->shunned[c->shunned_next++ % SHUNNED_MAX] = (struct shunned){*id, n->now + usec};
	node_checkpoint_wake(n);
}

static bool is_usable(void *node, const struct checkpoint_id *id)
{
	struct node *n = node;
	struct node_checkpoint *c = n->checkpoint;

	for (size_t k = 0; k < SHUNNED_MAX; k++) {
		if (c->shunned[k].until_usec > n->now && is_same(&c->shunned[k].id, id)) {
			schedule(c, c->shunned[k].until_usec);
			return false;
		}
	}
	return part_sync_is_available(&c->sync, id);
}

/* Return true if a checkpoint's author is an admin with a report, and no admin has adopted it.  The
 * author may have withdrawn it, so another member's word must not count.  An author's report names
 * its own checkpoint as the earlier one only if that was its base, and was lost. */
static bool awaits_author(struct node *n, const struct checkpoint_id *id)
{
	const struct node_checkpoint *c = n->checkpoint;
	const struct checkpoint *x = checkpoints_find(n->checkpoints, id);
	const struct roster_member *m;

	if (id->number < reports_lost(c->reports))
		return false;
	for (uint32_t k = 0; (m = agreement_next(&c->agreement, &k));)
		if (m->role == ROLE_ADMIN &&
		    checkpoint_format_compare(&reports_of(c->reports, &m->device)->base, id) >= 0)
			return false;
	if (!x || roster_role(n->roster, &x->head.author) != ROLE_ADMIN)
		return false;
	const struct checkpoint_report *r = reports_of(c->reports, &x->head.author);

	return r->serial && !is_same(&r->earlier, id);
}

/* Return true if no admin would follow this device to a checkpoint.  Later proposals would then
 * never fit its base.  The report of a revoked author cannot show that it has not adopted it. */
static bool awaits_admin(const struct node *n, const struct checkpoint_id *id)
{
	const struct node_checkpoint *c = n->checkpoint;
	const struct roster_member *m;
	bool has_admin = false;

	if (id->number < reports_lost(c->reports))
		return false;
	for (uint32_t k = 0; (m = agreement_next(&c->agreement, &k));) {
		const struct checkpoint_report *r = reports_of(c->reports, &m->device);

		if (m->role != ROLE_ADMIN)
			continue;
		if (agreement_is_self(&c->agreement, m) || agreement_vouches(r, id) ||
		    checkpoint_format_compare(&r->base, id) >= 0)
			return false;
		has_admin = true;
	}
	return has_admin;
}

/* A restored device may report a later base than it has.  Its report cannot approve an older
 * checkpoint (I2), so it must first load that base or give it up. */
static bool may_follow(void *node, const struct checkpoint_id *id)
{
	struct node *n = node;

	if (checkpoint_format_compare(id, &reports_own(n->checkpoint->reports)->base) < 0)
		return false;
	return !awaits_author(n, id) && !awaits_admin(n, id) && is_usable(n, id);
}

static bool may_begin_job(struct node *n)
{
	struct node_checkpoint *c = n->checkpoint;

	if (c->rest_usec > n->now)
		schedule(c, c->rest_usec);
	else if (n->rebuild || generations_is_claimed(n->generations))
		schedule(c, n->now + RECHECK_USEC);
	else
		return true;
	return false;
}

static struct scratch_config scratch_config(struct node *n)
{
	return (struct scratch_config){.generations = n->generations,
				       .checkpoints = n->checkpoints,
				       .io = &n->config.io,
				       .folder = &n->config.folder,
				       .live = n->log,
				       .from = node_base_get(n),
				       .is_blind = !n->have_keys};
}

static enum err begin_job(struct node *n, const struct maker_config *config)
{
	n->checkpoint->job = maker_new(config);
	node_checkpoint_wake(n);
	return n->checkpoint->job ? ERR_OK : fail(ERR_NOMEM);
}

static enum err begin_check(struct node *n, const struct checkpoint *x, enum maker_job job)
{
	n->checkpoint->activity = CHECKPOINT_VERIFYING;
	if (!may_begin_job(n))
		return ERR_OK;
	const enum err e =
		job == MAKER_VERIFY ? log_base_watch(n->log, x->id.number, x->head.seen) : ERR_OK;

	return e ? e
		 : begin_job(n, &(struct maker_config){
					.job = job, .scratch = scratch_config(n), .subject = x});
}

static enum err object_to(struct node *n, const struct checkpoint *x)
{
	const struct roster_member *author = roster_find(n->roster, &x->head.author);

	step_report(
		&n->step, true,
		"the checkpoint that %s has made does not match this device's changes, so it is "
		"not used. Run peerfs fsck on both devices",
		author ? author->name : "an admin");
	shun(n, &x->id, REMAKE_USEC);
	return issue(n, &x->id, VERDICT_MISMATCH);
}

static enum err on_job_failed(struct node *n, const struct maker_config *job, enum err e)
{
	struct node_checkpoint *c = n->checkpoint;

	if (e == ERR_NOMEM || e == ERR_IO)
		return e;
	if (e == ERR_STALE)
		return ERR_OK;
	if (e == ERR_MALFORMED && job->job != MAKER_MAKE)
		return object_to(n, job->subject);
	c->rest_usec = n->now + (e == ERR_NOENT ? RECHECK_USEC * 10 : RETRY_USEC * 10);
	if (e == ERR_NOENT) /* a key has not arrived yet */
		return ERR_OK;
	step_report(&n->step, true,
		    "cannot %s a checkpoint: %s. To check the store, run: peerfs fsck",
		    job->job == MAKER_MAKE ? "make" : "verify", err_text(e));
	node_trigger_cancel(&c->trigger);
	return ERR_OK;
}

/* Return true if all that this device has still to publish has seen a vector.  An edit can lower
 * the acknowledged vector for a while, but what the device could acknowledge before stays true. */
static bool has_seen(struct node *n, const struct vector *seen)
{
	struct vector *acked = node_tidy_acked(n);
	const bool covers = vector_covers(acked, seen) || vector_covers(n->most_acked, seen);

	vector_unref(acked);
	return covers;
}

static enum err on_job_done(struct node *n, const struct maker_config *job)
{
	struct node_checkpoint *c = n->checkpoint;

	c->tried = job->subject->id;
	if (job->job == MAKER_TRY)
		return ERR_OK;
	const enum err e = maker_found_late(c->job) ? log_base_watch(n->log, 0, NULL) : ERR_OK;

	return e ? e
		 : issue(n, &job->subject->id,
			 job->job == MAKER_MAKE ? VERDICT_PROPOSED : VERDICT_APPROVED);
}

static enum err run_job(struct node *n)
{
	struct node_checkpoint *c = n->checkpoint;
	enum err e = maker_step(c->job, &n->step);

	if (e == ERR_AGAIN) {
		schedule(c, n->now + SLICE_USEC);
		return ERR_OK;
	}
	e = e ? on_job_failed(n, maker_config(c->job), e) : on_job_done(n, maker_config(c->job));
	cancel_job(c);
	return e;
}

/* ---- other devices' checkpoints ---- */

enum holding { LACKS_SOME, HAS_OTHERS, HOLDS_ALL, APPLIES_ALL };

/* Compare a checkpoint's cut with this device's bundles. */
static enum holding holding(struct node *n, const struct checkpoint *x)
{
	const struct vector *cut = x->head.cut;

	for (uint32_t k = 0; k < cut->count; k++) {
		const struct bundle_tag tag = log_tag(n->log, cut->at[k]);

		if (!bundle_tag_none(&tag) &&
		    memcmp(tag.b, x->head.tags.at + (size_t)k * BUNDLE_TAG, BUNDLE_TAG) != 0)
			return HAS_OTHERS;
	}
	if (!vector_covers(cut, log_base_cut(n->log)) || log_fork_since(n->log, cut))
		return HAS_OTHERS;
	if (!vector_covers(log_held(n->log), cut))
		return LACKS_SOME;
	return vector_covers(log_applied(n->log), cut) ? APPLIES_ALL : HOLDS_ALL;
}

bool node_checkpoint_has_applied(struct node *n, const struct checkpoint *x)
{
	return agreement_vouches(reports_own(n->checkpoint->reports), &x->id) &&
	       holding(n, x) == APPLIES_ALL;
}

static bool awaits_decision(struct node *n)
{
	if (!node_has_braked_log(n) && !alerts_are_pending(n->view, n->step.wall_ms))
		return false;
	n->checkpoint->activity = CHECKPOINT_AWAITS_DECISION;
	schedule(n->checkpoint, n->now + RETRY_USEC);
	return true;
}

static enum err verify(struct node *n, const struct checkpoint *x)
{
	const struct vector *cut = log_base_cut(n->log);

	if (!vector_covers(x->head.seen, cut) ||
	    !ended_extends(x->head.cut->ended, cut ? cut->ended : NULL))
		return object_to(n, x);
	if (n->have_keys)
		return begin_check(n, x, MAKER_VERIFY);
	if (!is_same(&n->checkpoint->tried, &x->id))
		return begin_check(n, x, MAKER_TRY);
	node_checkpoint_wake(n);
	return issue(n, &x->id, VERDICT_APPROVED);
}

static enum err offer_load(struct node *n, const struct checkpoint *x)
{
	struct node_checkpoint *c = n->checkpoint;

	c->is_behind = true;
	if (!is_same(&c->tried, &x->id) && (log_held(n->log) || x->head.inodes < UNTRIED_INODES))
		return begin_check(n, x, MAKER_TRY);
	c->activity = CHECKPOINT_LOADING;
	return ERR_OK;
}

/* Return true if a checkpoint's roster has this device, and has every record that limits it. */
static bool was_member_at(struct node *n, const struct checkpoint *x)
{
	const struct device_id *self = &n->config.device.pub;

	return roster_role_at(n->roster, &x->head.roster, self) != ROLE_NONE &&
	       roster_limit(n->roster, self, &x->head.roster, 0) == UINT64_MAX;
}

/* Return true if a retirement has quarantined edits of this device that no load has saved.  Their
 * paths can be found only while the base has their directories. */
static bool has_retired_edits(struct node *n)
{
	struct vector *saved = log_unapplied(n->log) ? rescue_list_saved(n->kv) : NULL;
	bool found = false;

	for (uint32_t k = 0; n->have_keys && !found && k < log_incs(n->log); k++) {
		const struct log_inc *i = log_inc_at(n->log, k);

		found = device_equal(&i->device, &n->config.device.pub) &&
			unseen_retired(n->log, n->roster, i, saved);
	}
	vector_unref(saved);
	return found;
}

/* Return true if a tree that is built from a checkpoint may lack an edit of this device.  Only a
 * load rescues those. */
static bool endangers_own_edits(struct node *n, const struct checkpoint *x)
{
	const bool is_clean = log_base_fits(n->log, x->id.number, x->head.cut);

	for (uint32_t k = 0; k < log_incs(n->log); k++) {
		const struct log_inc *i = log_inc_at(n->log, k);

		if (!device_equal(&i->device, &n->config.device.pub))
			continue;
		if ((!is_clean && i->applied > vector_get(x->head.cut, i->inc)) ||
		    (i->applied < i->seq && !was_member_at(n, x)))
			return true;
	}
	const bool is_editing = !node_idle(n) || content_has_writers(n->content);

	return (!is_clean && is_editing) || !has_seen(n, x->head.seen);
}

static enum err follow(struct node *n, const struct checkpoint *x)
{
	struct node_checkpoint *c = n->checkpoint;
	const struct checkpoint_id base = node_base_id(n);
	const enum holding h = holding(n, x);

	if (agreement_vouches(reports_own(c->reports), &x->id)) {
		if (h != APPLIES_ALL || !is_same(&x->head.parent, &base) ||
		    endangers_own_edits(n, x) || has_retired_edits(n))
			return offer_load(n, x);
		if (!is_same(&c->tried, &x->id)) /* a restored store may lack its key */
			return begin_check(n, x, MAKER_TRY);
		c->activity = CHECKPOINT_VERIFYING;
		return n->unsettled ? ERR_OK : node_base_adopt(n, x);
	}
	/* A checkpoint that this device has missed may have dropped files.  The members have
	 * skipped later records about them, so the same bundles give another tree on this device's
	 * base. */
	const bool may_differ =
		h == HAS_OTHERS || (h >= HOLDS_ALL && !is_same(&x->head.parent, &base));
	const bool must_trust = is_newcomer(n) || x->id.number < reports_lost(c->reports) ||
				(may_differ && !was_member_at(n, x)); /* I1 */

	if (h >= HOLDS_ALL && !(may_differ && must_trust)) {
		c->activity = CHECKPOINT_VERIFYING;
		return n->unsettled ? ERR_OK : verify(n, x);
	}
	if (must_trust && !agreement_objector(&c->agreement, &x->id, ROLE_WRITER))
		return offer_load(n, x);
	c->is_behind = true;
	shun(n, &x->id, RETRY_USEC);
	return ERR_OK;
}

static enum err review(struct node *n, const struct checkpoint *x)
{
	const struct checkpoint_id base = node_base_id(n);
	const enum holding h = holding(n, x);

	if (!is_same(&x->head.parent, &base))
		return object_to(n, x);
	n->checkpoint->activity =
		h == HOLDS_ALL ? CHECKPOINT_AWAITS_DECISION : CHECKPOINT_VERIFYING;
	if (n->unsettled || h != APPLIES_ALL || awaits_decision(n))
		return ERR_OK;
	return verify(n, x);
}

static enum err pursue(struct node *n, const struct checkpoint_id *id, bool is_adopted)
{
	struct node_checkpoint *c = n->checkpoint;
	struct checkpoint *x;
	const enum err e = part_sync_fetch(&c->sync, &n->step, id, &x);

	c->target = *id;
	if (!e)
		return is_adopted ? follow(n, x) : review(n, x);
	c->activity = CHECKPOINT_FETCHING;
	c->is_behind = is_adopted;
	if (e == ERR_UNREACHABLE)
		shun(n, id, RETRY_USEC / 4);
	else
		schedule(c, c->sync.due_usec);
	return e == ERR_AGAIN || e == ERR_UNREACHABLE ? ERR_OK : e;
}

/* ---- this device's checkpoints ---- */

enum err node_checkpoint_request(struct node *n)
{
	struct node_checkpoint *c = n->checkpoint;

	if (node_role(n, &n->config.device.pub) != ROLE_ADMIN)
		return ERR_REFUSED;
	if (!n->config.io.read || !agreement_is_enabled(&c->agreement))
		return ERR_VERSION;
	c->rest_usec = 0;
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
		.scratch = scratch_config(n),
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
	n->checkpoint->activity = CHECKPOINT_MAKING;
	enum err e = choose_vectors(n, seen, &config.scratch);

	if (!e)
		e = log_base_watch(n->log, config.head.number, config.scratch.seen);
	if (!e)
		e = begin_job(n, &config);
	vector_unref(config.scratch.cut);
	vector_unref(config.scratch.seen);
	return e;
}

static enum err consider_making(struct node *n)
{
	struct node_checkpoint *c = n->checkpoint;
	struct vector *seen;
	enum err e = node_trigger_check(&c->trigger, n, agreement_leads(&c->agreement), &seen,
					&c->due_usec);

	if (c->trigger.wants)
		c->activity = CHECKPOINT_AWAITS_ACKS;
	if (seen && !awaits_decision(n) && may_begin_job(n))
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
			    "%s has computed another tree for this device's checkpoint, so it is "
			    "not used. Run peerfs fsck on both devices",
			    by->name);
		c->told_mismatch = *id;
		node_trigger_cancel(&c->trigger);
		c->trigger.rest_usec = n->now + REMAKE_USEC;
	}
	schedule(c, c->trigger.rest_usec);
	return c->trigger.rest_usec <= n->now ? issue(n, &no_id, VERDICT_NONE) : ERR_OK;
}

static enum err await_approval(struct node *n, const struct checkpoint_id *id)
{
	struct node_checkpoint *c = n->checkpoint;
	const struct checkpoint *x = checkpoints_find(n->checkpoints, id);
	const struct roster_member *objector = agreement_objector(&c->agreement, id, ROLE_HELPER);
	const uint64_t members = agreement_members(&c->agreement);

	c->activity = CHECKPOINT_AWAITS_APPROVAL;
	if (n->unsettled)
		return ERR_OK;
	if (!x || x->stored < x->parts || holding(n, x) != APPLIES_ALL)
		return issue(n, &no_id, VERDICT_NONE);
	if (objector)
		return on_objection(n, id, objector);
	if (!agreement_all(&c->agreement, agreement_has_approved, id))
		return ERR_OK;
	/* A later bundle may need a tombstone that the proposal has dropped.  A new one has both.
	 */
	if (!log_base_fits(n->log, x->id.number, x->head.cut) && c->withdrawals < WITHDRAWALS_MAX) {
		c->withdrawals++;
		node_checkpoint_wake(n);
		return issue(n, &no_id, VERDICT_NONE);
	}
	c->trigger.rest_usec =
		n->now + INTERVAL_USEC * (members > STABLE_SMALL_FOLDER ? members : 1);
	c->target = *id;
	if (endangers_own_edits(n, x) || has_retired_edits(n))
		return offer_load(n, x);
	return node_base_adopt(n, x);
}

/* ---- the plan ---- */

static enum err plan_proposals(struct node *n, const struct agreement_choice *choice)
{
	struct node_checkpoint *c = n->checkpoint;
	const struct checkpoint_report own = *reports_own(c->reports);
	const struct checkpoint_id id = agreement_proposed(&c->agreement, choice);
	const bool is_admin = node_role(n, &n->config.device.pub) == ROLE_ADMIN;
	const bool proposes = own.verdict == VERDICT_PROPOSED;

	if (proposes && !is_admin)
		return issue(n, &no_id, VERDICT_NONE);
	const int order = checkpoint_format_compare(&id, &own.candidate);

	if (id.number && (proposes ? order > 0 : order != 0))
		return pursue(n, &id, false);
	part_sync_stop(&c->sync);
	if (proposes)
		return await_approval(n, &own.candidate);
	if (id.number && own.verdict == VERDICT_APPROVED) {
		c->activity = CHECKPOINT_AWAITS_APPROVAL;
		return ERR_OK;
	}
	if (is_admin && n->have_keys)
		return consider_making(n);
	node_trigger_cancel(&c->trigger);
	return ERR_OK;
}

/* A device without the rule can be admitted concurrently with the record that needs the rule.  A
 * truncation waits until all members have the same roster, but a load does not.  A member with a
 * floor may lack tombstones that the device's bundles need, so all members then keep the base. */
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

	c->activity = CHECKPOINT_IDLE;
	c->is_behind = false;
	if (is_outdated(n))
		c->withdrawals = 0;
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
	    imported->id.number > log_base_number(n->log) && is_usable(n, &imported->id)) {
		c->target = imported->id;
		return offer_load(n, imported);
	}
	if (!may_speak(c))
		return ERR_OK;
	enum err e = knows_of_floor(n) || has_peer_behind(n) ? state_need(n) : ERR_OK;

	if (!e)
		e = issue(n, NULL, VERDICT_NONE);
	if (e)
		return e;
	if (is_needed(n))
		log_ended_set_common_floor(n->log, agreement_common_floor(&c->agreement));
	struct agreement_choice choice = {n, may_follow, node_base_id(n), is_newcomer(n),
					  reports_lost(c->reports)};
	const struct checkpoint_id adopted = agreement_adopted(&c->agreement, &choice);

	if (adopted.number)
		return pursue(n, &adopted, true);
	choice.is_usable = is_usable;
	if (is_enabled && is_same(&reports_own(c->reports)->base, &choice.base))
		return plan_proposals(n, &choice);
	part_sync_stop(&c->sync);
	c->is_behind = is_enabled;
	return is_enabled && part_sync_is_base_lost(&c->sync) ? give_up_lost_base(n) : ERR_OK;
}

static bool is_running(const struct node *n)
{
	return (n->config.rules & RULE_CHECKPOINTS) && write_state_is_started(&n->write) &&
	       roster_role(n->roster, &n->config.device.pub) != ROLE_NONE;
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

	c->due_usec = UINT64_MAX;
	c->is_drop_due = is_running(n);
	if (!is_running(n) || is_outdated(n))
		cancel_job(c);
	if (!is_running(n)) {
		c->base = node_base_id(n);
		c->activity = CHECKPOINT_IDLE;
		return ERR_OK;
	}
	enum err e = c->job ? run_job(n) : ERR_OK;

	if (e || c->job)
		return e;
	e = plan(n);
	if (!e && may_speak(c) && !log_base_is_ahead(n->log))
		e = issue(n, NULL, VERDICT_NONE);
	if (e || c->job)
		return e;
	if (generations_is_claimed(n->generations)) {
		schedule(c, n->now + RECHECK_USEC);
		return ERR_OK;
	}
	c->is_drop_due = false;
	return node_base_drop_unused(n, is_wanted);
}

enum err node_checkpoint_tick(struct node *n)
{
	struct node_checkpoint *c = n->checkpoint;
	enum err e = c->due_usec <= n->now ? advance(n) : ERR_OK;

	if (!e)
		e = reports_save(c->reports, &n->step);
	return e || c->job ? e : clear_spare(n);
}

size_t node_checkpoint_room(const struct node *n)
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
	if (n->unsettled)
		return n->now + RECHECK_USEC;
	return has_written && ev->kind != EV_TICK ? n->tidy_due : UINT64_MAX;
}

enum err node_checkpoint_end_step(struct node *n, const struct event *ev)
{
	struct node_checkpoint *c = n->checkpoint;

	if (!(n->config.rules & RULE_CHECKPOINTS))
		return ERR_OK;
	if (ev->kind == EV_TICK && ev->tick.full && c->job) {
		const bool is_awaited =
			maker_config(c->job)->job != MAKER_MAKE || c->trigger.has_request;

		cancel_job(c);
		c->rest_usec = n->now + (is_awaited ? RECHECK_USEC : RETRY_USEC) * 10;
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
	if (!c->job) {
		schedule(c, replan_time(n, ev));
		c->roster_records = roster_records(n->roster);
	}
	c->report_changes = reports_changes(c->reports);
	return reports_pump(c->reports, &n->step);
}

/* ---- status ---- */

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

bool node_checkpoint_is_requested(const struct node *n)
{
	return n->checkpoint->trigger.has_request || has_admin_in_hurry(n->checkpoint);
}

static enum checkpoint_blocker blocker_of(struct node *n, const struct roster_member *m)
{
	const struct node_checkpoint *c = n->checkpoint;
	const struct agreement *a = &c->agreement;
	const struct checkpoint_report *r = reports_of(c->reports, &m->device);
	const struct checkpoint_id base = node_base_id(n);

	if (!(m->rules & RULE_CHECKPOINTS))
		return BLOCKER_OLD_VERSION;
	if (r->verdict == VERDICT_MISMATCH)
		return BLOCKER_MISMATCH;
	if (agreement_is_self(a, m))
		return BLOCKER_NONE;
	if (c->activity == CHECKPOINT_AWAITS_ACKS && c->trigger.wanted &&
	    !vector_covers(stable_known(n->stable, &m->device), c->trigger.wanted))
		return BLOCKER_NO_ACK;
	if (c->activity == CHECKPOINT_AWAITS_APPROVAL && r->verdict != VERDICT_PROPOSED &&
	    !agreement_has_approved(a, m, &reports_own(c->reports)->candidate))
		return BLOCKER_NO_APPROVAL;
	return base.number && !agreement_has_adopted(a, m, &base) ? BLOCKER_NOT_ADOPTED
								  : BLOCKER_NONE;
}

bool node_checkpoint_next_member(struct node *n, uint32_t *cursor, struct checkpoint_member *ret)
{
	const struct node_checkpoint *c = n->checkpoint;
	const struct roster_member *m = agreement_next(&c->agreement, cursor);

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
	memcpy(ret->name, m->name, sizeof(ret->name));
	for (uint32_t k = 0; k < spread_count(n->spread); k++) {
		const struct peer *p = spread_at(n->spread, k);

		ret->is_connected |= p->greeted && device_equal(&p->device, &m->device);
	}
	return true;
}
