// SPDX-License-Identifier: MIT
/*
 * node_rules.c - keep the roster's statements about tree rules true, and turn old devices away
 *
 * A statement is written only when the roster is wrong:
 *
 *  1. An inviter states a joiner's rules together with its admission, from the features of their
 *     session (node_net.c).  So an ordinary join never interrupts a rule.
 *  2. A device states its own rules after it has created a folder or was upgraded.
 *  3. An admin allows all rules in a folder that an earlier release left in compatible mode.
 *  4. A writer records that the history depends on a rule.  This is only for helpers and recovery
 *     keys, which have no tree to ask.
 *  5. An admin records that the roster has outgrown the limits of the first release.
 *
 * A device also states which owner key it trusts (node_owner.c).
 *
 * Two copies of one store that run different versions would contradict each other for ever, so a
 * device makes only a few statements about itself after each start.
 *
 * I1  if the roster is wrong about this device, a statement was attempted or is due
 */
#include "replica/parts/peers/node_rules.h"
#include "replica/parts/accept/node_trust.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/node_roster.h"
#include "replica/parts/peers/node_net.h"
#include "replica/parts/peers/node_owner.h"

#define STATEMENTS_PER_START 4
#define REFUSAL_SHOWN_USEC (UINT64_C(24) * 3600 * 1000 * 1000)

struct node_rules {
	bool due; /* a tick is wanted, to compare the roster's statements with the facts */
	bool warned_of_quota;
	bool has_allowed; /* all rules, since the start */
	uint32_t statements; /* about this device, since the start */
	uint32_t refusals;
	struct device_id refused; /* the last device that was refused for its version */
	char refused_name[MEMBER_NAME_MAX + 1];
	uint64_t refused_until; /* usec: status shows the refusal until then */
};

static const struct roster_member *find_self(const struct node *n)
{
	return roster_find(n->roster, &n->config.device.pub);
}

/* ---- queries ---- */

static uint32_t needed_by_tree(struct node *n)
{
	return view_depends_on_discards(n->view) ? RULE_SEEN_REMOVAL & n->config.rules : 0;
}

static uint32_t needed_rules(struct node *n)
{
	const struct roster_member *self = find_self(n);

	if (self && roster_has_tree(self))
		return needed_by_tree(n) |
		       (roster_rules_needed(n->roster) & n->config.rules & RULES_OF_HELPERS);
	return roster_rules_needed(n->roster) & n->config.rules;
}

void node_rules_report(struct node *n, uint64_t now_usec, struct node_rules_report *ret)
{
	const struct node_rules *state = n->rules;

	*ret = (struct node_rules_report){.active = node_rules_active(n),
					  .needed = needed_rules(n),
					  .refusals = state->refusals};
	if (now_usec < state->refused_until)
		memcpy(ret->refused, state->refused_name, sizeof(ret->refused));
}

/* Return the rules that this device or a member with a tree supports. */
static uint32_t rules_of_any(const struct node *n)
{
	uint32_t rules = n->config.rules;

	for (uint32_t k = 0; k < roster_count(n->roster); k++) {
		const struct roster_member *m = roster_at(n->roster, k);

		rules |= roster_has_tree(m) ? m->rules : 0;
	}
	return rules;
}

bool node_rules_next_outdated(struct node *n, uint32_t *cursor, struct node_outdated *ret)
{
	const struct roster_member *self = find_self(n);
	/* Nothing changes for lack of this rule, until the folder has an owner key. */
	const uint32_t unused = RULE_OWNER_KEY & ~roster_rules_needed(n->roster);
	const uint32_t wanted = rules_of_any(n) & ~unused;

	while (*cursor < roster_count(n->roster)) {
		const struct roster_member *m = roster_at(n->roster, (*cursor)++);
		const uint32_t lacks = wanted & ~(m == self ? n->config.rules : m->rules);

		if (!lacks || !roster_has_tree(m))
			continue;
		*ret = (struct node_outdated){.device = m->device, .lacks = lacks};
		memcpy(ret->name, m->name, sizeof(ret->name));
		return true;
	}
	return false;
}

/* ---- statements ---- */

static enum err state_own_rules(struct node *n, const struct roster_member *self)
{
	if (self->rules == n->config.rules || n->rules->statements == STATEMENTS_PER_START)
		return ERR_OK;
	n->rules->statements++;
	return node_roster_say(
		n, &(struct member_record){.kind = MEMBER_RULES, .rules = n->config.rules});
}

/* A rule that some member lacks is not recorded as needed, so that the member can stay. */
static enum err record_needed_rules(struct node *n)
{
	const uint32_t recorded = roster_rules_needed(n->roster);
	const uint32_t open = n->config.rules & ~recorded & ~roster_rules_lacking(n->roster);
	const uint32_t added =
		open && !node_trust_waits(n, &node_rules_part) ? open & needed_by_tree(n) : 0;

	if (!added)
		return ERR_OK;
	return node_roster_say(n, &(struct member_record){.kind = MEMBER_NEEDS, .rules = added});
}

/* STORED(0.1.0): until this record, former members count towards MEMBERS_MAX (seats.c). */
static enum err record_large_roster(struct node *n, const struct roster_member *self)
{
	if (self->role != ROLE_ADMIN || !(n->config.rules & RULE_LARGE_ROSTER) ||
	    (roster_rules_needed(n->roster) & RULE_LARGE_ROSTER) || !roster_is_large(n->roster))
		return ERR_OK;
	return node_roster_say(
		n, &(struct member_record){.kind = MEMBER_NEEDS, .rules = RULE_LARGE_ROSTER});
}

/* STORED(0.9.0): a folder may be in compatible mode, which prevents checkpoints and purges. */
static enum err end_compatible_mode(struct node *n, const struct roster_member *self)
{
	if (self->role != ROLE_ADMIN || roster_rules_allowed(n->roster) == RULES_MASK)
		return ERR_OK;
	if (n->rules->has_allowed) /* An admin that starts it again cannot use up this one's
				      records. */
		return ERR_OK;
	n->rules->has_allowed = true;
	return node_roster_say(n,
			       &(struct member_record){.kind = MEMBER_ALLOW, .rules = RULES_MASK});
}

static enum err write_statements(struct node *n)
{
	const struct roster_member *self = find_self(n);

	if (!self || self->role == ROLE_NONE || self->sheet)
		return ERR_OK;
	const bool is_writer = self->role >= ROLE_WRITER;
	enum err e = state_own_rules(n, self);

	if (!e)
		e = node_owner_state_pin(n);
	if (e || !is_writer)
		return e;
	e = record_large_roster(n, find_self(n));
	if (e)
		return e;
	e = end_compatible_mode(n, find_self(n));
	if (e)
		return e;
	return record_needed_rules(n);
}

static enum err node_rules_tick(struct node *n)
{
	n->rules->due = false;
	if (!n->config.rules || !node_roster_admits(n))
		return ERR_OK;
	const enum err e = write_statements(n);

	if (e != ERR_FULL || n->rules->warned_of_quota)
		return e == ERR_FULL ? ERR_OK : e;
	n->rules->warned_of_quota = true;
	step_report(&n->step, true,
		    "cannot record which merge rules the computers support: this computer has used "
		    "up its share of the member list. To renew it, run on an admin: peerfs role "
		    "DEVICE ROLE");
	return ERR_OK;
}

/* ---- sessions ---- */

static void note_refusal(struct node *n, const struct device_id *device, struct bytes name)
{
	struct node_rules *state = n->rules;

	assert(name.len <= MEMBER_NAME_MAX);
	state->refusals++;
	state->refused = *device;
	state->refused_until = n->step.now + REFUSAL_SHOWN_USEC;
	memcpy(state->refused_name, name.at, name.len);
	state->refused_name[name.len] = '\0';
	step_report(&n->step, true,
		    "refused %s: its version of peerfs is too old. Upgrade peerfs on that "
		    "computer, then let it try again",
		    state->refused_name);
}

static void forget_refusal(struct node *n, const struct device_id *device)
{
	if (device_equal(device, &n->rules->refused))
		n->rules->refused_until = 0;
}

enum err node_rules_on_join(struct node *n, struct event *ev)
{
	const enum err e = node_net_join(n, ev, needed_rules(n));

	if (e == ERR_VERSION) {
		note_refusal(n, &ev->join.device, ev->join.name);
		return ERR_OK; /* the refusal is on its way, and the joiner hangs up */
	}
	const struct peer *from = spread_find(n->spread, ev->peer);

	if (!e && from && !from->joining)
		forget_refusal(n, &from->device);
	return e;
}

enum err node_rules_on_features(struct node *n, struct event *ev)
{
	struct peer *p = spread_find(n->spread, ev->peer);

	if (p)
		p->features = ev->features;
	return ERR_OK;
}

/* ---- hooks ---- */

static void roster_grew(struct node *n)
{
	n->rules->due = node_roster_admits(n) && n->config.rules;
}

static enum err start(struct node *n)
{
	roster_grew(n); /* the roster may have changed */
	return ERR_OK;
}

static uint64_t deadline(const struct node *n)
{
	return n->rules->due ? 0 : UINT64_MAX;
}

static void check(struct node *n)
{
	const struct roster_member *self = find_self(n);

	if (self && self->role != ROLE_NONE && !self->sheet && n->config.rules &&
	    node_roster_admits(n) && !n->rules->statements)
		assert(self->rules == n->config.rules || n->rules->due); /* I1 */
}

const struct part node_rules_part = {
	PART_STATE(rules),    .waits_for = DOUBT_UNSETTLED,
	.start = start,       .roster_grew = roster_grew,
	.deadline = deadline, .tick = node_rules_tick,
	.check = check,
};
