// SPDX-License-Identifier: MIT
/*
 * roster_undo.c - undo void grants with records that every release obeys
 *
 * COMPAT(0.11.0): such a member obeys these records, and no other way to undo a grant.
 *
 * The subject of a void grant is set back to the role that its sound grants give it:
 *
 *	the grant		the record
 *	has taken effect	REMOVE, or ROLE
 *	was skipped		a placeholder ADD and REMOVE; for a member, REJECT
 *
 * A skipped grant needs a record too, because changes are accepted by the grant that they name.
 * The cutoff is always zero.  It must not be what this admin has applied, because that may include
 * changes of the revoked admin, which it would then endorse.  Two admins that undo the same grant
 * therefore write the same, and any order of their records ends with a removal.
 *
 * I1  what is due depends only on the records, so any admin can finish what another has begun
 * I2  a device that is an admin only through void grants undoes nothing, and withholds no key
 */
#include "replica/members/roster_undo.h"
#include "replica/members/roster_void.h"

#define NO_RECORD 0 /* the founding record, which settles nothing */

struct undo {
	enum member_kind kind; /* 0: nothing is due */
	enum role role; /* that the device keeps */
};

struct subject {
	struct roster *roster;
	struct grants grants;
	uint32_t device;
	enum role present, sound;
};

/* Return true if a record has left its subject no more than its sound role. */
static bool sets_back(const struct subject *s, uint32_t record)
{
	const struct record_held *h = &s->roster->at[record];

	if (!roster_void_is_decision(s->roster, record))
		return false;
	if (s->grants.at[record].kind == GRANT_GIVES)
		return false;
	if (h->m.kind == MEMBER_REJECT) /* It is a cutoff, and changes no role. */
		return s->present <= s->sound;
	return h->m.role <= s->sound;
}

static bool is_settled(const struct subject *s, uint32_t grant)
{
	uint32_t *known = &s->roster->at[grant].voids.settled_by;

	if (*known != NO_RECORD && sets_back(s, *known))
		return true;
	grants_relate(&s->grants, grant);
	ROSTER_VOID_EACH (s->roster, s->device, n) {
		const enum grant_relation relation = s->grants.at[n].relation;

		if (!sets_back(s, n))
			continue;
		if (relation == RELATION_DESCENDANT) {
			*known = n;
			return true;
		}
		if (relation == RELATION_CONCURRENT && s->present <= s->sound)
			return true;
	}
	return false;
}

/* Return the highest role of the void grants that still give a device something, or ROLE_NONE. */
static enum role unsettled_role(const struct subject *s)
{
	enum role role = ROLE_NONE;

	ROSTER_VOID_EACH (s->roster, s->device, n) {
		const enum role given = s->grants.at[n].role;

		if (roster_void_is_void_grant(s->roster, n) && given > MAX(role, s->sound) &&
		    !is_settled(s, n))
			role = given;
	}
	return role;
}

/* Return true if an admin has admitted a member without knowing that it was revoked. */
static bool has_evaded_revocation(const struct subject *s)
{
	const struct roster *r = s->roster;

	if (s->present == ROLE_NONE || s->sound != ROLE_NONE)
		return false;
	grants_relate(&s->grants, r->now.at[s->device].named);
	ROSTER_VOID_EACH (r, s->device, n) {
		const struct grant_record *record = &s->grants.at[n];

		if (r->at[n].m.kind == MEMBER_REMOVE && roster_void_is_final(&r->at[n]) &&
		    record->standing == STANDING_SOUND && record->relation == RELATION_CONCURRENT)
			return true;
	}
	return false;
}

/* Return true if the undoing of a promotion has overridden a concurrent demotion. */
static bool has_undone_too_little(const struct subject *s)
{
	ROSTER_VOID_EACH (s->roster, s->device, n)
		if (s->roster->at[n].counts)
			return roster_void_is_undo(&s->roster->at[n]) && s->present > s->sound;
	return false;
}

static bool has_placeholder(const struct roster *r, uint32_t device)
{
	const struct seat *seat = &r->now.at[device];

	return seat->role == ROLE_HELPER && roster_void_is_placeholder(&r->at[seat->named]);
}

/* Return false if no undoing can be due for a device.  This is cheap. */
static bool is_suspect(const struct roster *r, uint32_t device)
{
	if (has_placeholder(r, device))
		return true;
	ROSTER_VOID_EACH (r, device, n) {
		if (roster_void_is_void_grant(r, n))
			return true;
		if (r->at[n].m.kind == MEMBER_REMOVE && r->now.at[device].role != ROLE_NONE)
			return true;
	}
	return false;
}

static struct undo undo_for(struct roster *r, uint32_t device)
{
	static const struct undo nothing;
	struct subject s = {r, roster_void_judge(r), device, r->now.at[device].role, ROLE_NONE};

	if (!is_suspect(r, device))
		return nothing;
	if (has_placeholder(r, device)) /* I1 */
		return (struct undo){MEMBER_REMOVE, ROLE_NONE};
	s.sound = roster_void_sound_role(r, device);
	const enum role given = unsettled_role(&s);

	if (given == ROLE_NONE && !has_evaded_revocation(&s) && !has_undone_too_little(&s))
		return nothing;
	if (s.present > s.sound)
		return (struct undo){s.sound == ROLE_NONE ? MEMBER_REMOVE : MEMBER_ROLE, s.sound};
	/* The grant was skipped, or its subject has left since. */
	const bool needs_cutoff = given >= ROLE_WRITER && s.sound < ROLE_WRITER;

	if (!needs_cutoff && s.sound != ROLE_NONE)
		return nothing;
	if (s.present != ROLE_NONE)
		return (struct undo){MEMBER_REJECT, s.present};
	return (struct undo){r->now.at[device].left ? MEMBER_REMOVE : MEMBER_ADD, ROLE_NONE};
}

/* Return false if no undoing can be due for any device.  This keeps a large roster fast. */
static bool has_suspects(struct roster *r)
{
	if (!r->voids.may_have_suspects)
		return false;
	(void)roster_void_judge(r);
	for (uint32_t device = 0; device < r->devices; device++)
		if (is_suspect(r, device))
			return true;
	r->voids.may_have_suspects = false;
	return false;
}

/* Return the last admission of a device, whether it has taken effect or not. */
static const struct member_record *last_admission(const struct roster *r, uint32_t device)
{
	for (uint32_t k = r->count; k-- > 0;) {
		const struct record_held *h = &r->at[r->order[k]];

		if (h->subject == device && (h->m.kind == MEMBER_ADD || h->m.kind == MEMBER_FOUND))
			return &h->m;
	}
	return NULL;
}

/* Make a placeholder.  Returns false if the device was never admitted, or the folder is full. */
static bool make_placeholder(const struct roster *r, uint32_t device, struct member_record *ret)
{
	const struct member_record *admission = last_admission(r, device);

	if (!admission)
		return false;
	const struct roster_member *member = roster_find(r, &admission->subject);

	*ret = (struct member_record){.kind = MEMBER_ADD,
				      .subject = admission->subject,
				      .role = ROLE_HELPER,
				      .name = member ? bytes_text(member->name) : admission->name,
				      .token = ROSTER_VOID_PLACEHOLDER};
	return roster_has_room_for(r, MEMBER_ADD) &&
	       seats_allowed(&r->now, &(struct seats_act){ret, ROSTER_SELF, device});
}

static bool find_next(struct roster *r, struct member_record *ret)
{
	if (r->now.has_owner) /* A void grant has no effect that needs undoing. */
		return false;
	if (r->now.at[ROSTER_SELF].role != ROLE_ADMIN || !has_suspects(r))
		return false;
	if (roster_void_is_void_admin(r, ROSTER_SELF)) /* I2 */
		return false;
	for (uint32_t device = ROSTER_SELF + 1; device < r->devices; device++) {
		const struct undo undo = undo_for(r, device);

		if (undo.kind == MEMBER_ADD && make_placeholder(r, device, ret))
			return true;
		if (!undo.kind || undo.kind == MEMBER_ADD)
			continue;
		*ret = (struct member_record){.kind = (uint8_t)undo.kind,
					      .subject = r->members[r->member_of[device]].device,
					      .role = (uint8_t)undo.role};
		return true;
	}
	return false;
}

bool roster_undo_is_due(struct roster *r)
{
	struct member_record m;

	return find_next(r, &m);
}

enum err roster_undo_write(struct roster *r, int64_t wall_ms, struct wr *record)
{
	struct member_record m;

	if (!find_next(r, &m))
		return ERR_NOENT;
	if (m.kind == MEMBER_ADD)
		return roster_write(r, &m, wall_ms, record);
	m.vec = vector_with(NULL, ROSTER_VOID_MARK_UNDO, 1);
	const enum err e = m.vec ? roster_write(r, &m, wall_ms, record) : fail(ERR_NOMEM);

	vector_unref(m.vec);
	return e;
}

bool roster_undo_takes(struct roster *r, uint32_t device, enum role role)
{
	if (r->now.has_owner || !r->voids.may_have_suspects)
		return false;
	const struct undo undo = undo_for(r, device);

	return undo.kind && undo.role < role && !roster_void_is_void_admin(r, ROSTER_SELF); /* I2 */
}

enum err roster_undo_write_placeholder(struct roster *r, const struct device_id *device,
				       int64_t wall_ms, struct wr *record)
{
	struct member_record m;

	assert(roster_role(r, device) == ROLE_NONE);
	if (r->now.at[ROSTER_SELF].role != ROLE_ADMIN)
		return fail(ERR_REFUSED);
	if (!make_placeholder(r, roster_device(r, device), &m))
		return fail(ERR_FULL);
	return roster_write(r, &m, wall_ms, record);
}

bool roster_undo_is_placeholder(const struct member_record *m)
{
	return roster_void_is_placeholder(&(struct record_held){.m = *m});
}

enum err roster_undo_mark_final(struct vector **vec)
{
	/* A very long vector has no tags, and any mark would make it look as if none matched. */
	if (*vec && (*vec)->count && !member_is_mark((*vec)->at[(*vec)->count - 1].inc))
		return ERR_OK;
	struct vector *marked = vector_with(*vec, ROSTER_VOID_MARK_FINAL, 1);

	if (!marked)
		return fail(ERR_NOMEM);
	vector_unref(*vec);
	*vec = marked;
	return ERR_OK;
}
