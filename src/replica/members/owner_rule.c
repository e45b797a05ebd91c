// SPDX-License-Identifier: MIT
/*
 * owner_rule.c - roles and cutoffs in a folder that has an owner key
 *
 * peerfs-wire(5) states the rule, and tests/model/roster_model.py is its model:
 *
 *  1. A decision is judged by its own ancestors.
 *  2. A removal limits every grant to its subject that does not descend from it, even if its
 *     author was removed concurrently.  So admins that revoke each other are both out.
 *  3. A grant is void if its author was revoked or demoted concurrently, or is an admin only
 *     through void grants (grants.c).  The same goes for any other use of a role.
 *  4. A list gives each device the listed role, and revokes those that it omits.  Of the records
 *     that it has not seen, it voids all grants, and the removals by devices that it does not list
 *     as admins.  Of those that it has seen, it confirms the grants and undoes the last removals of
 *     the devices that it lists.
 *
 * I1  roles and cutoffs depend only on the graph and the pin, not on the order of hashes
 * I2  the owner key is an admin
 * I3  owner_rule_append() gives the same seats as a new evaluation of all records
 */
#include "replica/members/owner_rule.h"
#include <stdlib.h>

#define EACH_DECISION(k, o, device)                                                                \
	for (uint32_t k = (o)->ancestry->devices[device].last_decision; (k) != ANCESTRY_NONE;      \
	     (k) = (o)->ancestry->at[k].earlier)
#define EACH_LIST(k, o)                                                                            \
	for (uint32_t k = (o)->ancestry->last_list; (k) != ANCESTRY_NONE;                          \
	     (k) = (o)->ancestry->at[k].earlier)

struct scope { /* some of the records of a view */
	const struct owner_rule *o;
	enum rule_view view;
	uint32_t head; /* only its ancestors; ANCESTRY_NONE: all */
	bool includes_head;
};

/* ---- state ---- */

void owner_rule_init(struct owner_rule *o, const struct ancestry *a)
{
	*o = (struct owner_rule){.ancestry = a, .pin = ANCESTRY_NONE, .root = ANCESTRY_NONE};
}

void owner_rule_fini(struct owner_rule *o)
{
	free(o->at);
	free(o->grants);
	free(o->early_left);
}

bool owner_rule_reserve(struct owner_rule *o, uint32_t records, uint32_t devices)
{
	struct ruling *at = realloc(o->at, MAX(records, 1U) * sizeof(*at));

	if (!at)
		return false;
	o->at = at;
	struct grant_record *grants = realloc(o->grants, MAX(records, 1U) * sizeof(*grants));

	if (!grants)
		return false;
	o->grants = grants;
	enum role *left = realloc(o->early_left, MAX(devices, 1U) * sizeof(*left));

	if (!left)
		return false;
	o->early_left = left;
	for (uint32_t k = o->ancestry->devices_count; k < devices; k++)
		left[k] = ROLE_NONE;
	return true;
}

void owner_rule_add(struct owner_rule *o)
{
	o->at[o->ancestry->count - 1] = (struct ruling){.is_early = false};
}

uint32_t owner_rule_set_pin(struct owner_rule *o, uint32_t pin)
{
	const struct ancestry *a = o->ancestry;
	const bool extends = o->pin != ANCESTRY_NONE && a->at[pin].under == o->pin;

	o->pin = pin;
	if (extends)
		return pin;
	for (o->root = pin; a->at[o->root].under != ANCESTRY_NONE;)
		o->root = a->at[o->root].under;
	for (uint32_t k = 0; k < a->count; k++)
		o->at[k] = (struct ruling){.is_early = ancestry_precedes(a, k, o->root)};
	return 0;
}

bool owner_rule_covers(const struct owner_rule *o, uint32_t record)
{
	return o->pin != ANCESTRY_NONE && !o->at[record].is_early;
}

/* Rule 1. */
void owner_rule_judge(struct owner_rule *o, uint32_t record, const struct seats *before,
		      const struct seats_act *act)
{
	o->at[record].is_allowed = seats_allowed(before, act);
	o->at[record].had = before->at[act->subject].role;
}

/* Return the effect that a record has if no other one interferes. */
static enum rule_effect intended_effect(const struct owner_rule *o, uint32_t record)
{
	const struct ancestry_record *r = &o->ancestry->at[record];
	const struct ruling *ruling = &o->at[record];

	if (!ruling->is_allowed)
		return EFFECT_NONE;
	if (r->kind == MEMBER_ADD) /* A second admission of a member gives only a key. */
		return ruling->had == ROLE_NONE ? EFFECT_GRANT : EFFECT_NONE;
	if (r->kind != MEMBER_ROLE)
		return EFFECT_REMOVAL;
	if (ruling->had == ROLE_NONE) /* The device has retired itself. */
		return EFFECT_NONE;
	return r->role >= ruling->had ? EFFECT_GRANT : EFFECT_REMOVAL;
}

/* ---- roles ---- */

static struct scope all_of(const struct owner_rule *o, enum rule_view view)
{
	return (struct scope){o, view, ANCESTRY_NONE, false};
}

static struct scope ancestors_of(const struct scope *s, uint32_t record)
{
	return (struct scope){s->o, s->view, record, false};
}

/* Return true if a record is in the scope and has this effect. */
static bool has(const struct scope *s, uint32_t record, enum rule_effect effect)
{
	if (s->o->at[record].effect[s->view] != effect)
		return false;
	if (s->head == ANCESTRY_NONE || (s->includes_head && record == s->head))
		return true;
	return ancestry_precedes(s->o->ancestry, record, s->head);
}

/* Rule 2: return what the removals and lists leave of the role that one record gives. */
static enum role role_left(const struct scope *s, uint32_t grant, uint32_t device, enum role role)
{
	const struct ancestry *a = s->o->ancestry;

	EACH_DECISION (x, s->o, device) {
		if (a->at[x].role < role && has(s, x, EFFECT_REMOVAL) &&
		    !ancestry_precedes(a, x, grant))
			role = a->at[x].role;
	}
	EACH_LIST (p, s->o) {
		if (role == ROLE_NONE || !has(s, p, EFFECT_LIST) || ancestry_precedes(a, p, grant))
			continue;
		const enum role listed = ancestry_listed_role(a, p, device);

		role = MIN(role, listed);
	}
	return role;
}

static enum role role_in(const struct scope *s, uint32_t device)
{
	const struct ancestry *a = s->o->ancestry;
	enum role role = ROLE_NONE;

	EACH_LIST (p, s->o) {
		if (p != s->o->root && !has(s, p, EFFECT_LIST)) /* The root sums up its past. */
			continue;
		const enum role left = role_left(s, p, device, ancestry_listed_role(a, p, device));

		role = MAX(role, left);
	}
	EACH_DECISION (g, s->o, device) {
		if (a->at[g].role <= role || !has(s, g, EFFECT_GRANT))
			continue;
		const enum role left = role_left(s, g, device, a->at[g].role);

		role = MAX(role, left);
	}
	return role;
}

static bool is_followed_by_grant(const struct scope *s, uint32_t removal)
{
	EACH_DECISION (g, s->o, s->o->ancestry->at[removal].subject) {
		if (has(s, g, EFFECT_GRANT) && ancestry_precedes(s->o->ancestry, removal, g))
			return true;
	}
	return false;
}

/* Return the role that a former member had, if only its own retirements keep it out. */
static enum role role_before_leaving(const struct scope *s, uint32_t device)
{
	const struct ancestry *a = s->o->ancestry;
	enum role role = ROLE_NONE;

	EACH_DECISION (x, s->o, device) {
		if (a->at[x].role != ROLE_NONE || !has(s, x, EFFECT_REMOVAL) ||
		    is_followed_by_grant(s, x))
			continue;
		if (a->at[x].author != device)
			return ROLE_NONE;
		role = MAX(role, s->o->at[x].had);
	}
	return role != ROLE_NONE ? role : s->o->early_left[device];
}

static void set_seat(const struct scope *s, uint32_t device, struct seat *seat)
{
	seat->role = role_in(s, device);
	seat->left = seat->role == ROLE_NONE ? role_before_leaving(s, device) : ROLE_NONE;
}

/* Rules 3 and 4: return the role by which a record's author acts. */
static enum role standing(const struct scope *all, uint32_t record)
{
	const struct ancestry *a = all->o->ancestry;
	const struct scope before = ancestors_of(all, record);
	const uint32_t author = a->at[record].author;
	enum role role = role_in(&before, author);

	EACH_DECISION (x, all->o, author) {
		if (a->at[x].kind != MEMBER_RETIRE && has(all, x, EFFECT_REMOVAL) &&
		    ancestry_is_concurrent(a, x, record))
			role = MIN(role, a->at[x].role);
	}
	EACH_LIST (p, all->o) {
		if (!has(all, p, EFFECT_LIST) || !ancestry_is_concurrent(a, p, record))
			continue;
		const enum role listed = ancestry_listed_role(a, p, author);

		role = MIN(role, listed);
	}
	return role;
}

/* ---- lists and removals ---- */

/* A key's recovery counts unless the next key was made without knowledge of it. */
static bool is_valid_list(const struct owner_rule *o, const bool *part, uint32_t list)
{
	const struct ancestry *a = o->ancestry;
	const uint32_t owner = a->at[list].kind == MEMBER_OWNER ? list : a->at[list].under;
	uint32_t next = ANCESTRY_NONE;

	for (uint32_t k = o->pin; k != owner; k = a->at[k].under) {
		if (k == ANCESTRY_NONE) /* It belongs to a key that this device does not trust. */
			return false;
		next = k;
	}
	return next == ANCESTRY_NONE || !part[next] || ancestry_precedes(a, list, next);
}

static bool is_owner_key(const struct scope *all, uint32_t device)
{
	EACH_LIST (p, all->o) {
		if (all->o->ancestry->at[p].subject == device && has(all, p, EFFECT_LIST))
			return true;
	}
	return false;
}

static bool is_overruled(const struct scope *all, uint32_t removal)
{
	const struct ancestry *a = all->o->ancestry;
	const struct ancestry_record *x = &a->at[removal];
	const bool leaves = x->kind == MEMBER_RETIRE && x->author == x->subject;

	EACH_LIST (p, all->o) {
		if (has(all, p, EFFECT_LIST) && ancestry_is_concurrent(a, p, removal) &&
		    ancestry_listed_role(a, p, x->author) < (leaves ? ROLE_HELPER : ROLE_ADMIN))
			return true;
	}
	return false;
}

static bool undoes(const struct scope *all, uint32_t list, uint32_t removal)
{
	const struct ancestry *a = all->o->ancestry;
	const struct ancestry_record *x = &a->at[removal];

	if (!ancestry_precedes(a, removal, list))
		return false;
	EACH_LIST (p, all->o) /* Concurrent recoveries keep only what all of them list. */
	{
		if (has(all, p, EFFECT_LIST) && (p == list || ancestry_is_concurrent(a, p, list)) &&
		    ancestry_listed_role(a, p, x->subject) <= x->role)
			return false;
	}
	EACH_DECISION (g, all->o, x->subject) /* An earlier membership keeps its cutoff. */
	{
		if (intended_effect(all->o, g) == EFFECT_GRANT &&
		    ancestry_precedes(a, removal, g) && ancestry_precedes(a, g, list))
			return false;
	}
	return true;
}

static bool removal_counts(const struct scope *all, uint32_t removal)
{
	if (is_owner_key(all, all->o->ancestry->at[removal].subject)) /* I2 */
		return false;
	if (is_overruled(all, removal))
		return false;
	EACH_LIST (p, all->o) {
		if (has(all, p, EFFECT_LIST) && undoes(all, p, removal))
			return false;
	}
	return true;
}

/* ---- grants ---- */

/* Return true if a list has seen a later admission of a grant's subject. */
static bool is_of_earlier_membership(const struct owner_rule *o, uint32_t grant, uint32_t list)
{
	const struct ancestry *a = o->ancestry;

	EACH_DECISION (g, o, a->at[grant].subject) {
		if (a->at[g].kind == MEMBER_ADD && intended_effect(o, g) == EFFECT_GRANT &&
		    ancestry_precedes(a, grant, g) && ancestry_precedes(a, g, list))
			return true;
	}
	return false;
}

/* An approval admits a device again, and a later list must not release its quarantined changes. */
static bool is_confirmed(const struct scope *all, uint32_t grant)
{
	const struct ancestry *a = all->o->ancestry;
	const struct ancestry_record *g = &a->at[grant];
	const enum role needed = g->kind == MEMBER_ADD ? ROLE_HELPER : g->role;

	EACH_LIST (p, all->o) {
		if (has(all, p, EFFECT_LIST) && ancestry_precedes(a, grant, p) &&
		    ancestry_listed_role(a, p, g->subject) >= needed &&
		    !is_of_earlier_membership(all->o, grant, p))
			return true;
	}
	return false;
}

static bool lists_admin(const void *ancestry, uint32_t list, uint32_t device)
{
	return ancestry_listed_role(ancestry, list, device) == ROLE_ADMIN;
}

static struct grant_record describe(const struct scope *all, uint32_t record)
{
	const struct ancestry_record *r = &all->o->ancestry->at[record];
	struct grant_record entry = {.parents = r->parents,
				     .parents_count = r->parents_count,
				     .author = r->author,
				     .subject = r->subject,
				     .role = r->role};

	if (has(all, record, EFFECT_VOID)) {
		entry.kind = GRANT_GIVES;
		entry.is_exempt = is_confirmed(all, record);
	} else if (has(all, record, EFFECT_REMOVAL)) {
		entry.kind = r->kind == MEMBER_RETIRE ? GRANT_RETIRES : GRANT_REVOKES;
	} else if (has(all, record, EFFECT_LIST)) {
		entry.kind = GRANT_LISTS;
		entry.is_exempt = true;
	}
	return entry;
}

/* Call this after grants_judge(), and for a grant's ancestors first. */
static bool grant_counts(const struct scope *all, uint32_t grant)
{
	const struct ancestry *a = all->o->ancestry;
	const struct scope before = ancestors_of(all, grant);

	if (all->o->grants[grant].is_exempt) /* A list has confirmed it. */
		return true;
	if (all->o->grants[grant].standing != STANDING_SOUND) /* rule 3 */
		return false;
	EACH_LIST (p, all->o) {
		if (has(all, p, EFFECT_LIST) && ancestry_is_concurrent(a, p, grant)) /* rule 4 */
			return false;
	}
	/* An admin that has not heard of a revocation must not save the guest by promoting it. */
	if (a->at[grant].kind == MEMBER_ROLE && role_in(&before, a->at[grant].subject) == ROLE_NONE)
		return false;
	/* The last two reasons may have voided the author's appointment. */
	return role_in(&before, a->at[grant].author) == ROLE_ADMIN;
}

void owner_rule_begin(struct owner_rule *o, enum rule_view view, const bool *part, struct seats *s)
{
	const struct ancestry *a = o->ancestry;
	const struct scope all = all_of(o, view);

	assert(part[o->root]);
	for (uint32_t k = 0; k < a->devices_count; k++)
		o->early_left[k] = s->at[k].left;
	for (uint32_t k = 0; k < a->count; k++)
		o->at[k].effect[view] = EFFECT_NONE;
	EACH_LIST (p, o) {
		if (part[p] && is_valid_list(o, part, p))
			o->at[p].effect[view] = EFFECT_LIST;
	}
	for (uint32_t k = 0; k < a->count; k++) {
		const enum rule_effect effect = part[k] ? intended_effect(o, k) : EFFECT_NONE;

		if (effect == EFFECT_GRANT)
			o->at[k].effect[view] = EFFECT_VOID;
		if (effect == EFFECT_REMOVAL && removal_counts(&all, k))
			o->at[k].effect[view] = EFFECT_REMOVAL;
		o->grants[k] = describe(&all, k);
	}
	grants_judge(&(struct grants){o->grants, a->count, a->devices_count, lists_admin, a});
	for (uint32_t k = 0; k < a->count; k++) {
		if (has(&all, k, EFFECT_VOID) && grant_counts(&all, k))
			o->at[k].effect[view] = EFFECT_GRANT;
		/* A list can name any device that an admin has admitted, so it needs a name. */
		if (o->at[k].is_early && a->at[k].kind == MEMBER_ADD &&
		    a->at[k].by_possible_admin && !s->at[a->at[k].subject].ever)
			seats_name(s, a->at[k].subject, k);
	}
}

/* ---- applying records ---- */

static struct seats_outcome take_decision(const struct scope *all, struct seats *s, uint32_t record)
{
	const struct ancestry_record *r = &all->o->ancestry->at[record];
	const struct ruling *ruling = &all->o->at[record];
	const enum role by = standing(all, record);
	const bool removes = has(all, record, EFFECT_REMOVAL),
		   grants = has(all, record, EFFECT_GRANT);
	const bool repeats =
		ruling->is_allowed && r->kind == MEMBER_ADD && ruling->had != ROLE_NONE;
	struct seats_outcome outcome = {.counts =
						removes || grants || (repeats && by == ROLE_ADMIN)};

	/* The subject of a void admission is a former member, so that admins see it. */
	if (r->kind == MEMBER_ADD && (grants || (r->by_possible_admin && !s->at[r->subject].ever)))
		seats_name(s, r->subject, record);
	/* A revocation also bars invitations, unless the owner has overruled or undone it. */
	outcome.by_admin = r->kind == MEMBER_REMOVE ? removes : by == ROLE_ADMIN;
	outcome.demotes_admin = removes && ruling->had == ROLE_ADMIN;
	if (r->kind == MEMBER_ROLE)
		outcome.limits = removes && r->role < ROLE_WRITER && ruling->had >= ROLE_WRITER;
	else
		outcome.limits = removes;
	/* The owner key takes its vector from a member, which may not have judged those changes. */
	outcome.vouches = outcome.limits && by >= ROLE_WRITER && !is_owner_key(all, r->author);
	return outcome;
}

/* Apply a record that changes no role, with the seats as its author had them. */
static struct seats_outcome take_other(const struct scope *all, struct seats *s,
				       const struct seats_act *act, uint32_t record)
{
	const struct scope before = ancestors_of(all, record);
	struct seat *author = &s->at[act->author], *subject = &s->at[act->subject];
	const struct seat old_author = *author, old_subject = *subject;

	set_seat(&before, act->subject, subject);
	author->role = standing(all, record);
	const struct seats_outcome outcome = seats_take(s, act, record);

	author->role = old_author.role;
	subject->role = old_subject.role;
	subject->left = old_subject.left;
	return outcome;
}

struct seats_outcome owner_rule_take(const struct owner_rule *o, enum rule_view view,
				     struct seats *s, const struct seats_act *act, uint32_t record)
{
	const struct scope all = all_of(o, view);

	assert(owner_rule_covers(o, record));
	return ancestry_is_decision(act->m->kind) ? take_decision(&all, s, record)
						  : take_other(&all, s, act, record);
}

void owner_rule_note(struct owner_rule *o, uint32_t record, const struct seats_outcome *outcome)
{
	o->at[record].is_cutoff = outcome->limits;
}

static void count_seat(struct seats *s, const struct seat *seat, uint32_t step)
{
	s->admins += seat->role == ROLE_ADMIN ? step : 0;
	s->present += seat->role != ROLE_NONE ? step : 0;
}

void owner_rule_end(const struct owner_rule *o, enum rule_view view, struct seats *s,
		    const uint32_t *order, uint32_t count)
{
	const struct ancestry *a = o->ancestry;
	const struct scope all = all_of(o, view);
	uint32_t newest = o->pin;

	while (!has(&all, newest, EFFECT_LIST))
		newest = a->at[newest].under;
	struct seat *key = &s->at[a->at[newest].subject];

	s->has_owner = key->is_owner = true;
	s->needed |= RULE_OWNER_KEY;
	s->admins = s->present = 1;
	for (uint32_t k = 0; k < count; k++) {
		const uint32_t device = a->at[order[k]].subject;
		struct seat *seat = &s->at[device];

		if (seat->named != order[k])
			continue;
		set_seat(&all, device, seat);
		if (seat == key)
			continue;
		if (s->present == MEMBERS_MAX) /* Concurrent admissions have exceeded the limit. */
			seat->role = ROLE_NONE;
		count_seat(s, seat, 1);
	}
	assert(key->role == ROLE_ADMIN); /* I2 */
}

bool owner_rule_can_append(const struct owner_rule *o, const struct seats *whole)
{
	const uint32_t last = o->ancestry->count - 1;

	if (o->ancestry->last_list == last)
		return false;
	return whole->present < MEMBERS_MAX || !ancestry_is_decision(o->ancestry->at[last].kind);
}

/* I3: no record is concurrent with the last one, so it changes no other verdict. */
struct seats_outcome owner_rule_append(struct owner_rule *o, struct seats *whole,
				       const struct seats_act *act)
{
	const struct scope all = all_of(o, VIEW_WHOLE);
	const uint32_t last = o->ancestry->count - 1;
	struct seat *seat = &whole->at[act->subject];

	o->at[last].effect[VIEW_WHOLE] = intended_effect(o, last);
	if (has(&all, last, EFFECT_REMOVAL) && !removal_counts(&all, last))
		o->at[last].effect[VIEW_WHOLE] = EFFECT_NONE;
	const struct seats_outcome outcome = owner_rule_take(o, VIEW_WHOLE, whole, act, last);

	if (ancestry_is_decision(act->m->kind)) {
		count_seat(whole, seat, (uint32_t)-1);
		set_seat(&all, act->subject, seat);
		count_seat(whole, seat, 1);
	}
	return outcome;
}

/* ---- queries ---- */

static bool is_doubtful_removal(const struct scope *all, uint32_t record)
{
	const struct ancestry_record *r = &all->o->ancestry->at[record];

	return has(all, record, EFFECT_REMOVAL) && r->author != r->subject &&
	       standing(all, record) != ROLE_ADMIN;
}

/* Return true if an admin whose role is not in doubt has decided about a record's subject since. */
static bool is_settled(const struct scope *all, uint32_t record)
{
	const struct ancestry *a = all->o->ancestry;

	EACH_DECISION (k, all->o, a->at[record].subject) {
		if (!has(all, k, EFFECT_GRANT) && !has(all, k, EFFECT_REMOVAL))
			continue;
		if (ancestry_precedes(a, record, k) && standing(all, k) == ROLE_ADMIN)
			return true;
	}
	return false;
}

uint32_t owner_rule_find_doubt(const struct owner_rule *o, uint32_t device, enum role present)
{
	const struct scope all = all_of(o, VIEW_WHOLE);

	EACH_DECISION (k, o, device) {
		const bool is_void = has(&all, k, EFFECT_VOID);
		const enum role denied = is_void ? o->ancestry->at[k].role : o->at[k].had;

		if (denied > present && (is_void || is_doubtful_removal(&all, k)) &&
		    !is_settled(&all, k))
			return k;
	}
	return ANCESTRY_NONE;
}

bool owner_rule_is_by_admin(const struct owner_rule *o, uint32_t record)
{
	const struct scope all = all_of(o, VIEW_WHOLE);

	return standing(&all, record) == ROLE_ADMIN;
}

/* Return a device's role by the records that count among head and its ancestors. */
static enum role role_at(const struct owner_rule *o, uint32_t head, uint32_t device)
{
	assert(owner_rule_covers(o, head));
	return role_in(&(struct scope){o, VIEW_WHOLE, head, true}, device);
}

/* Return true if a list has seen a record that cuts off the logs that began at born. */
static bool has_seen_cutoff(const struct scope *all, uint32_t list, uint32_t device, uint32_t born)
{
	const struct ancestry *a = all->o->ancestry;

	EACH_DECISION (x, all->o, device) {
		if (all->o->at[x].is_cutoff && ancestry_precedes(a, x, list) && x != born &&
		    !ancestry_precedes(a, x, born))
			return true;
	}
	return false;
}

bool owner_rule_cuts_off(const struct owner_rule *o, uint32_t device, uint32_t born,
			 const struct seats *whole)
{
	const struct ancestry *a = o->ancestry;
	const struct scope all = all_of(o, VIEW_WHOLE);

	/* Only void grants have let it write. */
	if (owner_rule_covers(o, born) && role_at(o, born, device) < ROLE_WRITER)
		return true;
	if (whole->at[device].role >= ROLE_WRITER)
		return false;
	EACH_LIST (p,
		   o) /* A list has taken its right to write, and no record says from where on. */
	{
		if (has(&all, p, EFFECT_LIST) && p != born && !ancestry_precedes(a, p, born) &&
		    ancestry_listed_role(a, p, device) < ROLE_WRITER &&
		    !has_seen_cutoff(&all, p, device, born))
			return true;
	}
	return false;
}

enum role owner_rule_restorable_role(const struct owner_rule *o, uint32_t device)
{
	const struct ancestry *a = o->ancestry;
	uint32_t last = o->root;
	enum role role = ancestry_listed_role(a, o->root, device);

	EACH_DECISION (g, o, device) {
		if (last == o->root && intended_effect(o, g) == EFFECT_GRANT) {
			last = g;
			role = a->at[g].role;
		}
	}
	EACH_DECISION (x, o, device) {
		if (o->at[x].effect[VIEW_WHOLE] == EFFECT_REMOVAL && a->at[x].role != ROLE_NONE &&
		    !ancestry_precedes(a, x, last))
			role = MIN(role, a->at[x].role);
	}
	return role;
}
