// SPDX-License-Identifier: MIT
/*
 * roster_warning.c - find the changes of members about which an admin should decide
 *
 * A warning follows from the records, so every admin has it, and one admin's decision ends it for
 * all.  The author of a void grant cannot end it, because only sound records are decisions.
 */
#include "replica/members/roster_warning.h"
#include "codec/people_record.h"
#include "replica/members/roster_void.h"

struct history { /* of one device */
	struct roster *roster;
	struct grants grants;
	uint32_t device;
	enum role present;
	uint32_t last; /* the last record that has taken effect, or SEATS_NONE */
	uint32_t decision; /* the last decision, or SEATS_NONE */
	bool is_undone; /* an undoing follows that decision */
};

static struct history history_of(struct roster *r, uint32_t device)
{
	struct history h = {.roster = r,
			    .grants = roster_void_judge(r),
			    .device = device,
			    .present = r->now.at[device].role,
			    .last = SEATS_NONE,
			    .decision = SEATS_NONE};

	ROSTER_VOID_EACH (r, device, n) {
		if (h.last == SEATS_NONE && r->at[n].counts)
			h.last = n;
		if (!roster_void_is_decision(r, n) || r->at[n].voids.was_accepted)
			continue;
		if (!roster_void_is_undo(&r->at[n])) {
			h.decision = n;
			break;
		}
		h.is_undone = true;
	}
	return h;
}

static bool precedes(const struct history *h, uint32_t earlier, uint32_t later)
{
	grants_relate(&h->grants, later);
	return h->grants.at[earlier].relation == RELATION_ANCESTOR;
}

static bool is_decided(const struct history *h, uint32_t grant)
{
	return !h->is_undone && h->decision != SEATS_NONE && precedes(h, grant, h->decision);
}

/* Return true if an admin other than its author has dismissed the warning about a record. */
static bool is_dismissed(const struct history *h, uint32_t record)
{
	const struct record_held *about = &h->roster->at[record];
	struct people_record body;

	for (uint32_t n = record + 1; n < h->roster->count; n++) {
		const struct record_held *later = &h->roster->at[n];

		if (later->m.kind != MEMBER_PEOPLE || later->author == about->author)
			continue;
		if (h->grants.at[n].standing != STANDING_SOUND && later->author != ROSTER_SELF)
			continue;
		if (!people_record_decode(later->m.unknown, &body) &&
		    body.action == PEOPLE_APPROVE &&
		    memcmp(&body.approved, &about->hash, sizeof(about->hash)) == 0)
			return true;
	}
	return false;
}

/* Return the kind of warning that a grant deserves, or WARNING_KINDS. */
static enum warning_kind judge_grant(const struct history *h, uint32_t grant)
{
	const struct record_held *held = &h->roster->at[grant];
	const enum role role = h->grants.at[grant].role;
	const bool is_in_force = h->present >= role;

	if (is_in_force && held->author == ROSTER_SELF) /* This admin's user has asked for it. */
		return WARNING_KINDS;
	if (held->voids.was_accepted) {
		if (is_dismissed(h, grant))
			return WARNING_KINDS;
		if (!is_in_force && held->counts) /* The device has lost the role since. */
			return WARNING_KINDS;
		return is_in_force ? WARNING_VOID_IN_FORCE : WARNING_VOID;
	}
	if (roster_void_is_void_grant(h->roster, grant)) {
		if (roster_void_sound_role(h->roster, h->device) >= role) /* It was not needed. */
			return WARNING_KINDS;
		return is_in_force ? WARNING_VOID_IN_FORCE : WARNING_VOID;
	}
	if (is_in_force)
		return WARNING_KINDS;
	if (h->is_undone)
		return WARNING_SKIPPED;
	if (!held->counts && grants_role(&h->grants, h->device) >= role)
		return WARNING_SKIPPED;
	return WARNING_KINDS;
}

/* Return the last admission of a device that is no placeholder, or NULL. */
static const struct member_record *admission_of(const struct roster *r, uint32_t device)
{
	ROSTER_VOID_EACH (r, device, n)
		if (r->at[n].m.kind == MEMBER_ADD || r->at[n].m.kind == MEMBER_FOUND)
			return &r->at[n].m;
	return NULL;
}

static bool admits_recovery_key(const struct member_record *admission)
{
	return admission && memcmp(admission->token.b, ROSTER_SHEET.b, HASH_LEN) == 0;
}

/* Return the kind of warning that the last record about a device deserves, or WARNING_KINDS. */
static enum warning_kind judge_removal(const struct history *h)
{
	struct roster *r = h->roster;
	const struct grant_record *removal = &h->grants.at[h->last];

	if (removal->kind != GRANT_REVOKES && removal->kind != GRANT_RETIRES)
		return WARNING_KINDS;
	if (removal->author == h->device || removal->author == ROSTER_SELF)
		return WARNING_KINDS;
	if (removal->standing != STANDING_SOUND)
		return roster_void_role_before(r, h->last) > h->present ? WARNING_REMOVED
									: WARNING_KINDS;
	if (!r->members[r->member_of[h->device]].sheet)
		return WARNING_KINDS;
	if (precedes(h, h->last, r->now.at[ROSTER_SELF].named)) /* This device came later. */
		return WARNING_KINDS;
	return is_dismissed(h, h->last) ? WARNING_KINDS : WARNING_KEY_REMOVED;
}

static void copy_name(const struct roster *r, uint32_t device, char ret[MEMBER_NAME_MAX + 1])
{
	const struct member_record *admission = admission_of(r, device);

	if (r->member_of[device] != SEATS_NONE)
		memcpy(ret, r->members[r->member_of[device]].name, MEMBER_NAME_MAX + 1);
	else
		roster_text_copy(ret, admission ? admission->name : bytes_text("unknown"));
}

static void describe(const struct history *h, enum warning_kind kind, uint32_t record,
		     struct roster_warning *ret)
{
	struct roster *r = h->roster;
	const struct record_held *held = &r->at[record];
	const bool is_grant = h->grants.at[record].kind == GRANT_GIVES;
	const enum role role =
		is_grant ? h->grants.at[record].role : roster_void_role_before(r, record);

	*ret = (struct roster_warning){.kind = kind,
				       .record = held->hash,
				       .device = held->m.subject,
				       .author = held->m.author,
				       .role = MAX(role, h->present),
				       .present = h->present,
				       .is_recovery_key =
					       admits_recovery_key(admission_of(r, h->device))};
	copy_name(r, h->device, ret->name);
	copy_name(r, held->author, ret->author_name);
}

/* With an owner key, the rule itself says which records are in doubt. */
static bool find_under_owner(const struct history *h, struct roster_warning *ret)
{
	const struct owner_rule *rule = &h->roster->rule;
	const uint32_t record = owner_rule_find_doubt(rule, h->device, h->present);

	if (record != ANCESTRY_NONE) {
		const bool is_void = rule->at[record].effect[VIEW_WHOLE] == EFFECT_VOID;
		const enum warning_kind of_grant = /* A list also voids those of honest admins. */
			owner_rule_is_by_admin(rule, record) ? WARNING_SKIPPED : WARNING_VOID;

		describe(h, is_void ? of_grant : WARNING_REMOVED, record, ret);
		ret->role = is_void ? rule->ancestry->at[record].role : rule->at[record].had;
		return true;
	}
	if (h->last == SEATS_NONE || judge_removal(h) != WARNING_KEY_REMOVED)
		return false;
	describe(h, WARNING_KEY_REMOVED, h->last, ret);
	return true;
}

static bool find(struct roster *r, uint32_t device, struct roster_warning *ret)
{
	const struct history h = history_of(r, device);

	if (r->now.has_owner)
		return find_under_owner(&h, ret);
	ROSTER_VOID_EACH (r, device, n) {
		const enum warning_kind kind =
			h.grants.at[n].kind == GRANT_GIVES ? judge_grant(&h, n) : WARNING_KINDS;

		if (kind == WARNING_KINDS || is_decided(&h, n))
			continue;
		describe(&h, kind, n, ret);
		return true;
	}
	const enum warning_kind kind = h.last == SEATS_NONE ? WARNING_KINDS : judge_removal(&h);

	if (kind != WARNING_KINDS)
		describe(&h, kind, h.last, ret);
	return kind != WARNING_KINDS;
}

bool roster_warning_next(struct roster *r, uint32_t *cursor, struct roster_warning *ret)
{
	while (r->now.at[ROSTER_SELF].ever && *cursor < r->devices)
		if (find(r, (*cursor)++, ret))
			return true;
	return false;
}

bool roster_warning_find(struct roster *r, const struct device_id *device,
			 struct roster_warning *ret)
{
	const uint32_t number = roster_device(r, device);

	return r->now.at[ROSTER_SELF].ever && number != SEATS_NONE && find(r, number, ret);
}

/* ---- devices ---- */

static bool is_first_admission(const struct roster *r, uint32_t record)
{
	for (uint32_t n = 0; n < record; n++)
		if (r->at[n].m.kind == MEMBER_ADD && r->at[n].subject == r->at[record].subject)
			return false;
	return true;
}

bool roster_warning_next_skipped(const struct roster *r, uint32_t *cursor,
				 struct roster_member *ret)
{
	while (*cursor < r->count) {
		const uint32_t record = (*cursor)++;
		const struct record_held *h = &r->at[record];
		const struct seat *seat = &r->now.at[h->subject];

		if (h->m.kind != MEMBER_ADD || seat->ever)
			continue;
		if (seat->admissions > 1 && !is_first_admission(r, record))
			continue;
		*ret = (struct roster_member){.device = h->m.subject,
					      .sheet = admits_recovery_key(&h->m)};
		roster_text_copy(ret->name, h->m.name);
		roster_text_copy(ret->joined_as, h->m.name);
		return true;
	}
	return false;
}

bool roster_warning_is_revocable(struct roster *r, const struct device_id *device)
{
	const uint32_t number = roster_device(r, device);
	struct roster_warning warning;

	if (number == SEATS_NONE || r->now.at[number].role != ROLE_NONE)
		return false;
	if (!r->now.at[number].ever)
		return r->now.at[number].admissions > 0;
	if (r->now.at[number].left != ROLE_NONE)
		return true;
	const struct history h = history_of(r, number);

	if (h.last != SEATS_NONE && r->at[h.last].m.kind == MEMBER_RETIRE)
		return true;
	return roster_warning_find(r, device, &warning);
}

static bool has_granted(const struct roster *r, uint32_t admin, uint32_t device)
{
	ROSTER_VOID_EACH (r, device, n) {
		const struct record_held *h = &r->at[n];

		if (h->counts && h->author == admin && r->voids.grants[n].kind == GRANT_GIVES)
			return true;
		if (n == r->now.at[device].named) /* Earlier records concern another membership. */
			break;
	}
	return false;
}

const struct roster_member *
roster_warning_next_granted(struct roster *r, const struct device_id *admin, uint32_t *cursor)
{
	(void)roster_void_judge(r);
	while (*cursor < roster_count(r)) {
		const struct roster_member *m = roster_at(r, (*cursor)++);
		const uint32_t device = roster_device(r, &m->device);

		if (m->role != ROLE_NONE && device != ROSTER_SELF &&
		    has_granted(r, roster_device(r, admin), device))
			return m;
	}
	return NULL;
}
