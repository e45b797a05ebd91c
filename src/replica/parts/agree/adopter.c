// SPDX-License-Identifier: MIT
/* adopter.c - verify, adopt or load the checkpoints of other devices */
#include "replica/parts/agree/adopter.h"
#include "replica/members/roster_owner.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/agree/agenda.h"
#include "replica/parts/agree/checkpoint_job.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/agree/purge_wait.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/gc/node_tidy.h"
#include "replica/rescue/unseen.h"
#include "replica/retention/rescue_list.h"
#include "replica/tree/view/alerts.h"

#define UNTRIED_INODES 20000 /* an empty store loads a larger tree without a trial */

bool adopter_is_newcomer(struct node *n)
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

bool adopter_follows_recovery(struct node *n)
{
	const struct checkpoint_id id = node_base_id(n);
	const struct checkpoint *base = id.number ? checkpoints_find(n->checkpoints, &id) : NULL;

	if (roster_role(n->roster, &n->config.device.pub) != ROLE_ADMIN)
		return false;
	return roster_owner_has_recovered_since(n->roster, base ? &base->head.roster : NULL);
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

bool adopter_may_follow(void *node, const struct checkpoint_id *id)
{
	struct node *n = node;

	if (checkpoint_format_compare(id, &reports_own(n->checkpoint->reports)->base) < 0)
		return false;
	return !awaits_author(n, id) && !awaits_admin(n, id) && agenda_is_usable(n, id);
}

enum holding adopter_holding(struct node *n, const struct checkpoint *x)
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
	       adopter_holding(n, x) == APPLIES_ALL;
}

bool adopter_awaits_decision(struct node *n)
{
	if (!node_has_braked_log(n) && !alerts_are_pending(n->view, n->step.wall_ms))
		return false;
	agenda_set_activity(n->checkpoint, CHECKPOINT_AWAITS_DECISION);
	agenda_schedule(n->checkpoint, n->now + RETRY_USEC);
	return true;
}

static enum err verify(struct node *n, const struct checkpoint *x)
{
	const struct vector *cut = log_base_cut(n->log);

	if (!vector_covers(x->head.seen, cut) ||
	    !ended_extends(x->head.cut->ended, cut ? cut->ended : NULL))
		return checkpoint_job_object(n, x);
	const enum err e = purge_wait_check(n, x);

	if (e)
		return e == ERR_AGAIN ? ERR_OK : e;
	if (node_roster_has_keys(n))
		return checkpoint_job_check(n, x, MAKER_VERIFY);
	if (!is_same(&n->checkpoint->tried, &x->id))
		return checkpoint_job_check(n, x, MAKER_TRY);
	node_checkpoint_wake(n);
	return agenda_issue(n, &x->id, VERDICT_APPROVED);
}

enum err adopter_offer_load(struct node *n, const struct checkpoint *x)
{
	struct node_checkpoint *c = n->checkpoint;
	const enum err e = purge_wait_check(n, x);

	agenda_set_behind(c, true);
	if (e)
		return e == ERR_AGAIN ? ERR_OK : e;
	if (!is_same(&c->tried, &x->id) && (log_held(n->log) || x->head.inodes < UNTRIED_INODES))
		return checkpoint_job_check(n, x, MAKER_TRY);
	agenda_set_activity(c, CHECKPOINT_LOADING);
	return ERR_OK;
}

/* Return true if a checkpoint's roster has this device, and has every record that limits it. */
static bool was_member_at(struct node *n, const struct checkpoint *x)
{
	const struct device_id *self = &n->config.device.pub;

	return roster_role_at(n->roster, &x->head.roster, self) != ROLE_NONE &&
	       roster_limit(n->roster, self, &x->head.roster, 0) == UINT64_MAX;
}

/* Return true if a checkpoint's author had to wait for this device's approval.  A removal after the
 * proposal ends that wait, even if a concurrent record invalidates the removal later. */
static bool needed_approval(struct node *n, const struct checkpoint *x)
{
	bool all_held;
	const bool *is_earlier = roster_ancestors(n->roster, BYTES_OF(x->head.roster.b), &all_held);
	struct member_record m;
	struct bytes raw;

	for (uint32_t k = 0; roster_record(n->roster, k, &raw); k++) {
		if (is_earlier[k] || member_decode(raw, &m))
			continue;
		vector_unref(m.vec);
		if ((m.kind == MEMBER_REMOVE || m.kind == MEMBER_RETIRE) &&
		    device_equal(&m.subject, &n->config.device.pub))
			return false;
	}
	return was_member_at(n, x);
}

bool adopter_has_retired_edits(struct node *n)
{
	struct vector *saved = log_unapplied(n->log) ? rescue_list_saved(n->kv) : NULL;
	bool found = false;

	for (uint32_t k = 0; node_roster_has_keys(n) && !found && k < log_incs(n->log); k++) {
		const struct log_inc *i = log_inc_at(n->log, k);

		found = device_equal(&i->device, &n->config.device.pub) &&
			unseen_retired(n->log, n->roster, i, saved);
	}
	vector_unref(saved);
	return found;
}

bool adopter_endangers_edits(struct node *n, const struct checkpoint *x)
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

	return (!is_clean && is_editing) || !node_tidy_has_seen(n, x->head.seen);
}

static enum err follow(struct node *n, const struct checkpoint *x)
{
	struct node_checkpoint *c = n->checkpoint;
	const struct checkpoint_id base = node_base_id(n);
	const enum holding h = adopter_holding(n, x);

	if (agreement_vouches(reports_own(c->reports), &x->id)) {
		if (h != APPLIES_ALL || !is_same(&x->head.parent, &base) ||
		    adopter_endangers_edits(n, x) || adopter_has_retired_edits(n))
			return adopter_offer_load(n, x);
		if (!is_same(&c->tried, &x->id)) /* a restored store may lack its key */
			return checkpoint_job_check(n, x, MAKER_TRY);
		agenda_set_activity(c, CHECKPOINT_VERIFYING);
		return node_trust_doubts(n, AGREE_WAITS_FOR) ? ERR_OK : node_base_adopt(n, x);
	}
	/* A checkpoint that this device has missed may have dropped files.  The members have
	 * skipped later records about them, so the same bundles give another tree on this device's
	 * base. */
	const bool may_differ =
		h == HAS_OTHERS || (h >= HOLDS_ALL && !is_same(&x->head.parent, &base));
	const bool cannot_verify = may_differ || h == LACKS_SOME;
	const bool must_trust = adopter_is_newcomer(n) || x->id.number < reports_lost(c->reports) ||
				(cannot_verify && !needed_approval(n, x)); /* I1 of planner.c */

	if (h >= HOLDS_ALL && !(may_differ && must_trust)) {
		agenda_set_activity(c, CHECKPOINT_VERIFYING);
		return node_trust_doubts(n, AGREE_WAITS_FOR) ? ERR_OK : verify(n, x);
	}
	if (must_trust && !agreement_objector(&c->agreement, &x->id, ROLE_WRITER))
		return adopter_offer_load(n, x);
	agenda_set_behind(c, true);
	agenda_shun(n, &x->id, RETRY_USEC);
	return ERR_OK;
}

static enum err review(struct node *n, const struct checkpoint *x)
{
	const struct checkpoint_id base = node_base_id(n);
	const enum holding h = adopter_holding(n, x);

	if (!is_same(&x->head.parent, &base))
		return checkpoint_job_object(n, x);
	agenda_set_activity(n->checkpoint,
			    h == HOLDS_ALL ? CHECKPOINT_AWAITS_DECISION : CHECKPOINT_VERIFYING);
	if (node_trust_doubts(n, AGREE_WAITS_FOR) || h != APPLIES_ALL || adopter_awaits_decision(n))
		return ERR_OK;
	return verify(n, x);
}

enum err adopter_pursue(struct node *n, const struct checkpoint_id *id, bool is_adopted)
{
	struct node_checkpoint *c = n->checkpoint;
	struct checkpoint *x;
	const enum err e = part_sync_fetch(&c->sync, &n->step, id, &x);

	agenda_set_target(c, id);
	if (!e)
		return is_adopted ? follow(n, x) : review(n, x);
	agenda_set_activity(c, CHECKPOINT_FETCHING);
	agenda_set_behind(c, is_adopted);
	if (e == ERR_UNREACHABLE)
		agenda_shun(n, id, RETRY_USEC / 4);
	else
		agenda_schedule(c, c->sync.due_usec);
	return e == ERR_AGAIN || e == ERR_UNREACHABLE ? ERR_OK : e;
}
