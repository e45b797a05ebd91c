// SPDX-License-Identifier: MIT
/* agreement.c - see agreement.h */
#include "replica/checkpoint/agreement.h"

static bool is_same(const struct checkpoint_id *a, const struct checkpoint_id *b)
{
	return checkpoint_format_compare(a, b) == 0;
}

static const struct checkpoint_report *report_of(const struct agreement *a,
						 const struct roster_member *m)
{
	return reports_of(a->reports, &m->device);
}

/* ---- members ---- */

const struct roster_member *agreement_next(const struct agreement *a, uint32_t *cursor)
{
	while (*cursor < roster_count(a->roster)) {
		const struct roster_member *m = roster_at(a->roster, (*cursor)++);

		if (m->role != ROLE_NONE && !m->sheet)
			return m;
	}
	return NULL;
}

uint32_t agreement_members(const struct agreement *a)
{
	uint32_t count = 0;

	for (uint32_t k = 0; agreement_next(a, &k);)
		count++;
	return count;
}

bool agreement_is_self(const struct agreement *a, const struct roster_member *m)
{
	return device_equal(&m->device, a->self);
}

/* STORED(0.1.0): an absent member may have changes that need the log before a checkpoint. */
bool agreement_has_old_member(const struct agreement *a)
{
	const struct roster_member *m;

	for (uint32_t k = 0; (m = agreement_next(a, &k));)
		if (!(m->rules & RULE_CHECKPOINTS))
			return true;
	return false;
}

bool agreement_is_enabled(const struct agreement *a)
{
	return !agreement_has_old_member(a) && (roster_rules_allowed(a->roster) & RULE_CHECKPOINTS);
}

bool agreement_has_floor(const struct agreement *a)
{
	const struct roster_member *m;

	for (uint32_t k = 0; (m = agreement_next(a, &k));)
		if (report_of(a, m)->floor)
			return true;
	return false;
}

bool agreement_leads(const struct agreement *a)
{
	const struct roster_member *m, *leader = NULL;

	for (uint32_t k = 0; (m = agreement_next(a, &k));)
		if (m->role == ROLE_ADMIN &&
		    (!leader || memcmp(&m->device, &leader->device, sizeof(m->device)) < 0))
			leader = m;
	return leader && agreement_is_self(a, leader);
}

uint64_t agreement_next_number(const struct agreement *a)
{
	const struct roster_member *m;
	uint64_t number = 0;

	for (uint32_t k = 0; (m = agreement_next(a, &k));) {
		const struct checkpoint_report *r = report_of(a, m);
		const uint64_t most =
			MAX(MAX(r->base.number, r->earlier.number), r->candidate.number);

		if (m->role == ROLE_ADMIN && most < CHECKPOINT_NUMBER_MAX / 2)
			number = MAX(number, most);
	}
	return number + 1;
}

/* ---- votes ---- */

uint64_t agreement_common_floor(const struct agreement *a)
{
	uint64_t floor = reports_own(a->reports)->floor;
	const struct roster_member *m;

	for (uint32_t k = 0; (m = agreement_next(a, &k));)
		floor = MIN(floor, reports_of(a->reports, &m->device)->floor);
	return floor;
}

bool agreement_vouches(const struct checkpoint_report *r, const struct checkpoint_id *id)
{
	return is_same(&r->base, id) || is_same(&r->earlier, id) ||
	       (is_same(&r->candidate, id) && r->verdict != VERDICT_MISMATCH);
}

/* In a large folder, reports are not repeated for each change of the roster.  A later
 * acknowledgement then shows that the member's roster had nothing that this one lacks. */
static bool is_current(const struct agreement *a, const struct roster_member *m)
{
	const struct checkpoint_report *r = report_of(a, m);
	struct hash roster;

	roster_digest(a->roster, &roster);
	if (memcmp(&r->roster, &roster, sizeof(roster)) == 0)
		return true;
	return r->roster_records < roster_records(a->roster) &&
	       stable_has_same_roster(a->stable, &m->device);
}

bool agreement_has_approved(const struct agreement *a, const struct roster_member *m,
			    const struct checkpoint_id *id)
{
	const struct checkpoint_report *r = report_of(a, m);
	const bool approves = is_same(&r->candidate, id) && r->verdict == VERDICT_APPROVED;

	return (approves || is_same(&r->base, id)) && is_current(a, m);
}

bool agreement_has_adopted(const struct agreement *a, const struct roster_member *m,
			   const struct checkpoint_id *id)
{
	return is_same(&report_of(a, m)->base, id) && is_current(a, m);
}

bool agreement_all(const struct agreement *a, agreement_test *test, const struct checkpoint_id *id)
{
	const struct roster_member *m;

	for (uint32_t k = 0; (m = agreement_next(a, &k));)
		if (!agreement_is_self(a, m) && !test(a, m, id))
			return false;
	return true;
}

const struct roster_member *agreement_objector(const struct agreement *a,
					       const struct checkpoint_id *id, enum role least)
{
	const struct roster_member *m;

	for (uint32_t k = 0; (m = agreement_next(a, &k));) {
		const struct checkpoint_report *r = report_of(a, m);

		if (m->role >= least && !agreement_is_self(a, m) &&
		    r->verdict == VERDICT_MISMATCH && is_same(&r->candidate, id))
			return m;
	}
	return NULL;
}

/* ---- choices ---- */

static void consider(const struct agreement_choice *c, const struct checkpoint_id *id,
		     struct checkpoint_id *best)
{
	if (checkpoint_format_compare(id, &c->base) > 0 &&
	    checkpoint_format_compare(id, best) > 0 && c->is_usable(c->arg, id))
		*best = *id;
}

static bool has_admin_with_base(const struct agreement *a)
{
	const struct roster_member *m;

	for (uint32_t k = 0; (m = agreement_next(a, &k));)
		if (m->role == ROLE_ADMIN && report_of(a, m)->base.number)
			return true;
	return false;
}

static bool is_still_proposed(const struct agreement *a, const struct checkpoint_id *id)
{
	const struct roster_member *m;

	for (uint32_t k = 0; (m = agreement_next(a, &k));) {
		const struct checkpoint_report *r = report_of(a, m);

		if (m->role == ROLE_ADMIN && r->verdict == VERDICT_PROPOSED &&
		    is_same(&r->candidate, id))
			return true;
	}
	return false;
}

/*
 * The word of a member that is no admin counts if this device has approved the checkpoint, or if it
 * is a newcomer that has no better source, as after the loss of all admins.  It also counts for a
 * checkpoint that is older than a lost base, and for an admin after a recovery with the owner key:
 * the members may have adopted a checkpoint of an admin that the owner has omitted.  It does not
 * count while the author waits for approvals: nobody sends the bundles within an adopted
 * checkpoint, so a member that lacked some could never verify it.
 */
struct checkpoint_id agreement_adopted(const struct agreement *a, const struct agreement_choice *c)
{
	const bool trusts_all = c->follows_recovery || (c->is_newcomer && !has_admin_with_base(a));
	struct checkpoint_id best = {.number = 0};
	const struct roster_member *m;

	for (uint32_t k = 0; (m = agreement_next(a, &k));) {
		const struct checkpoint_id *base = &report_of(a, m)->base;
		const bool is_credible = trusts_all || base->number < c->lost ||
					 agreement_vouches(reports_own(a->reports), base);

		if (checkpoint_format_compare(base, &c->base) <= 0)
			continue;
		if (m->role == ROLE_ADMIN || (is_credible && !is_still_proposed(a, base)))
			consider(c, base, &best);
	}
	return best;
}

struct checkpoint_id agreement_proposed(const struct agreement *a, const struct agreement_choice *c)
{
	struct checkpoint_id best = {.number = 0};
	const struct roster_member *m;

	for (uint32_t k = 0; (m = agreement_next(a, &k));) {
		const struct checkpoint_report *r = report_of(a, m);

		if (m->role == ROLE_ADMIN && r->verdict == VERDICT_PROPOSED &&
		    is_same(&r->base, &c->base))
			consider(c, &r->candidate, &best);
	}
	return best;
}
