// SPDX-License-Identifier: MIT
/*
 * roster_void.c - find the void grants of a roster
 *
 * Every release computes the roles in the order of hashes, so the result here is only advice:
 * roster_undo.c acts on it, and roster_warning.c reports it.  That order decides which removals are
 * valid.  Of two admins that revoke each other, one therefore stays, and its grants are sound.
 *
 * An upgrade must not change the members.  So a grant is exempt if an older release revoked its
 * author, and an admin that knew both records went on without undoing it.  That admin ran an older
 * release too, because this one undoes a grant before it writes anything else.
 *
 * I1  the result depends only on the set of records
 * I2  a record that undoes a grant is neither a grant nor a removal here, so undoing voids nothing
 */
#include "replica/members/roster_void.h"

bool roster_void_is_placeholder(const struct record_held *h)
{
	return h->m.kind == MEMBER_ADD && h->m.role == ROLE_HELPER &&
	       memcmp(h->m.token.b, ROSTER_VOID_PLACEHOLDER.b, HASH_LEN) == 0;
}

bool roster_void_is_undo(const struct record_held *h)
{
	const bool can_undo = h->m.kind == MEMBER_REMOVE || h->m.kind == MEMBER_REJECT ||
			      (h->m.kind == MEMBER_ROLE && h->m.role != ROLE_ADMIN);

	return can_undo && h->author_is_admin && vector_get(h->m.vec, ROSTER_VOID_MARK_UNDO);
}

bool roster_void_is_final(const struct record_held *h)
{
	return vector_get(h->m.vec, ROSTER_VOID_MARK_FINAL);
}

/* ---- the input ---- */

static const struct void_facts *facts_of(struct roster *r, uint32_t record)
{
	struct record_held *h = &r->at[record];

	if (h->voids.knows_roles)
		return &h->voids;
	roster_part(r, h->parents, h->m.parents_count);
	roster_work_out(r, &r->other, false);
	r->other_of = SEATS_NONE;
	h->voids.author_before = r->other.at[h->author].role;
	h->voids.subject_before = r->other.at[h->subject].role;
	h->voids.knows_roles = true;
	return &h->voids;
}

enum role roster_void_role_before(struct roster *r, uint32_t record)
{
	return facts_of(r, record)->subject_before;
}

/* Changes are accepted by the record that they name, so even a skipped grant gives that right. */
static enum grant_kind kind_of_grant(struct roster *r, uint32_t record)
{
	if (r->at[record].counts || facts_of(r, record)->author_before == ROLE_ADMIN)
		return GRANT_GIVES;
	return GRANT_OTHER;
}

/* Return true if one of the records that are listed so far makes a device an admin. */
static bool was_appointed(const struct roster *r, uint32_t device)
{
	ROSTER_VOID_EACH (r, device, n)
		if (r->voids.grants[n].role == ROLE_ADMIN)
			return true;
	return false;
}

static enum grant_kind kind_of_role(struct roster *r, uint32_t record)
{
	const struct record_held *h = &r->at[record];
	const enum role before = roster_void_role_before(r, record);

	if (!h->counts && before == ROLE_NONE) /* It cannot admit a device. */
		return GRANT_OTHER;
	if (h->m.role >= before)
		return kind_of_grant(r, record);
	return h->counts ? GRANT_REVOKES : GRANT_OTHER;
}

static enum grant_kind kind_of(struct roster *r, uint32_t record)
{
	const struct record_held *h = &r->at[record];

	if (roster_void_is_placeholder(h) || roster_void_is_undo(h)) /* I2 */
		return GRANT_OTHER;
	if (h->m.kind > MEMBER_RETIRE)
		return GRANT_OTHER;
	/* Any member can write thousands of these, and to examine one is expensive. */
	if (!h->counts && !was_appointed(r, h->author))
		return GRANT_OTHER;
	switch (h->m.kind) {
	case MEMBER_FOUND:
	case MEMBER_ADD:
		return kind_of_grant(r, record);
	case MEMBER_ROLE:
		return kind_of_role(r, record);
	case MEMBER_REMOVE:
		if (h->counts)
			return GRANT_REVOKES;
		/* It was skipped only because a concurrent removal came first. */
		if (h->author_is_admin && roster_void_role_before(r, record) != ROLE_NONE)
			return GRANT_REVOKES;
		return GRANT_OTHER;
	case MEMBER_RETIRE:
		return h->counts ? GRANT_RETIRES : GRANT_OTHER;
	default:
		return GRANT_OTHER;
	}
}

static void list_records(struct roster *r)
{
	for (uint32_t k = 0; k < r->devices; k++)
		r->voids.last[k] = SEATS_NONE;
	for (uint32_t k = 0; k < r->count; k++) {
		const uint32_t n = r->order[k];
		struct record_held *h = &r->at[n];
		const enum grant_kind kind = kind_of(r, n);

		r->voids.grants[n] = (struct grant_record){
			.parents = h->parents,
			.parents_count = h->m.parents_count,
			.author = h->author,
			.subject = h->subject,
			.kind = kind,
			.role = h->m.kind == MEMBER_FOUND ? ROLE_ADMIN : (enum role)h->m.role,
			.is_exempt = h->m.kind == MEMBER_FOUND};
		h->voids.was_accepted = false;
		if (kind == GRANT_OTHER && !roster_void_is_undo(h))
			continue;
		h->voids.previous = r->voids.last[h->subject];
		r->voids.last[h->subject] = n;
	}
}

/* ---- exemptions ---- */

/* Return true if an admin has written an ordinary record that follows a removal and a grant. */
static bool has_gone_on(struct roster *r, const struct grants *g, uint32_t removal)
{
	grants_relate(g, removal);
	for (uint32_t n = 0; n < r->count; n++) {
		const struct record_held *h = &r->at[n];

		if (!h->voids.follows_grant || g->at[n].relation != RELATION_DESCENDANT)
			continue;
		if (roster_void_is_undo(h) || roster_void_is_placeholder(h))
			continue;
		if (g->at[n].standing == STANDING_SOUND)
			return true;
	}
	return false;
}

/* STORED(0.5.0): return true if an older release has accepted a grant whose author was removed
 * concurrently. */
static bool was_accepted(struct roster *r, const struct grants *g, uint32_t grant)
{
	if (roster_void_is_final(&r->at[g->at[grant].cause])) /* the usual case, and a cheap one */
		return false;
	grants_relate(g, grant);
	for (uint32_t n = 0; n < r->count; n++) {
		r->at[n].voids.follows_grant = g->at[n].relation == RELATION_DESCENDANT;
		r->at[n].voids.voids_grant =
			g->at[n].relation == RELATION_CONCURRENT && g->at[n].kind == GRANT_REVOKES;
	}
	ROSTER_VOID_EACH (r, g->at[grant].subject, n)
		if (roster_void_is_undo(&r->at[n]) && r->at[n].voids.follows_grant)
			return false;
	ROSTER_VOID_EACH (r, g->at[grant].author, n)
		if (r->at[n].voids.voids_grant && roster_void_is_final(&r->at[n]))
			return false;
	ROSTER_VOID_EACH (r, g->at[grant].author, n)
		if (r->at[n].voids.voids_grant && has_gone_on(r, g, n))
			return true;
	return false;
}

static bool has_void_appointment(const struct roster *r, uint32_t device)
{
	ROSTER_VOID_EACH (r, device, n)
		if (roster_void_is_void_grant(r, n) && r->at[n].m.role == ROLE_ADMIN)
			return true;
	return false;
}

/* Return true if a record's author is an admin because the order of hashes has put a sound
 * appointment after a concurrent removal. */
static bool has_won_by_order(struct roster *r, uint32_t record)
{
	return facts_of(r, record)->author_before == ROLE_ADMIN &&
	       !has_void_appointment(r, r->at[record].author);
}

/* Returns true if another record has become exempt. */
static bool exempt_more(struct roster *r, const struct grants *g)
{
	bool has_changed = false;

	for (uint32_t n = 0; n < r->count; n++) {
		struct grant_record *record = &g->at[n];

		if (record->standing == STANDING_LATE && record->kind == GRANT_GIVES) {
			record->is_exempt = r->at[n].voids.was_accepted = was_accepted(r, g, n);
			has_changed |= record->is_exempt;
		}
		if (record->standing != STANDING_UNFOUNDED || record->author == record->subject)
			continue;
		if (record->kind != GRANT_OTHER || roster_void_is_undo(&r->at[n])) {
			record->is_exempt = has_won_by_order(r, n);
			has_changed |= record->is_exempt;
		}
	}
	return has_changed;
}

/* ---- the result ---- */

struct grants roster_void_judge(struct roster *r)
{
	const struct grants g = {.at = r->voids.grants, .count = r->count};

	if (r->voids.records_judged == r->count && r->voids.devices_judged == r->devices)
		return g;
	list_records(r);
	do
		grants_judge(&g);
	while (exempt_more(r, &g));
	r->voids.records_judged = r->count;
	r->voids.devices_judged = r->devices;
	return g;
}

bool roster_void_is_void_grant(const struct roster *r, uint32_t record)
{
	const struct grant_record *grant = &r->voids.grants[record];

	return grant->kind == GRANT_GIVES && grant->standing != STANDING_SOUND;
}

bool roster_void_is_void_admin(struct roster *r, uint32_t device)
{
	const struct grants g = roster_void_judge(r);

	return has_void_appointment(r, device) && grants_role(&g, device) != ROLE_ADMIN;
}

enum role roster_void_sound_role(const struct roster *r, uint32_t device)
{
	const struct grants g = {.at = r->voids.grants, .count = r->count};

	ROSTER_VOID_EACH (r, device, n) {
		const enum grant_kind kind = g.at[n].kind;

		if (r->now.at[device].left == ROLE_NONE)
			break;
		if (g.at[n].author != device || g.at[n].role != ROLE_NONE || !r->at[n].counts)
			continue;
		g.at[n].kind = GRANT_OTHER;
		const enum role role = grants_role(&g, device);

		g.at[n].kind = kind;
		return role;
	}
	return grants_role(&g, device);
}

bool roster_void_is_decision(const struct roster *r, uint32_t record)
{
	const struct record_held *h = &r->at[record];

	if (!h->counts)
		return false;
	return r->voids.grants[record].standing == STANDING_SOUND || h->author == ROSTER_SELF;
}
