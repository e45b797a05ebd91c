// SPDX-License-Identifier: MIT
/*
 * roster_recovery.c - see roster_recovery.h
 *
 * The makers of an owner key are the admin that admitted it and the author of its OWNER record.
 *
 * The words make any device an admin, so a thief could answer in the admin's place.  Only a witness
 * can therefore end a doubt: this device, or another computer that was an admin when the maker was
 * revoked.
 *
 * A retired maker needs an heir: a witness that has the paper, or the computer that the maker has
 * named before it left.  If a recovery has removed the maker, the computers that the key has then
 * made admins are its heirs.  An heir that goes needs one in turn.
 *
 * I1  an approval names the key's record and the revocation, so it cannot be written in advance
 * I2  a key that a doubtful key has appointed inherits the doubt, unless a witness has made it
 * I3  a named heir counts only if its namer has left by itself, so it never answers a revocation
 */
#include "replica/members/roster_recovery.h"
#include "replica/members/roster_departures.h"
#include "replica/members/roster_impl.h"

#define HEIRS_MAX 32 /* that are followed from one maker */

enum recovery_cover roster_recovery_cover(const struct roster *r)
{
	if (r->rule.pin != ANCESTRY_NONE)
		return RECOVERY_OWNER_KEY;
	for (uint32_t k = 0; k < roster_count(r); k++)
		if (roster_at(r, k)->sheet && roster_at(r, k)->role == ROLE_ADMIN)
			return RECOVERY_REVOCABLE;
	return RECOVERY_NO_KEY;
}

bool roster_recovery_lacks_second_admin(const struct roster *r)
{
	uint32_t members = 0, readers = 0, admins = 0;

	for (uint32_t k = 0; k < roster_count(r); k++) {
		const struct roster_member *m = roster_at(r, k);

		if (m->sheet || m->role == ROLE_NONE)
			continue;
		members++;
		readers += m->role != ROLE_HELPER;
		admins += m->role == ROLE_ADMIN;
	}
	return admins == 1 && members >= 3 && readers >= 2;
}

/* ---- doubts about the owner key ---- */

static const struct roster_member *find_member(const struct roster *r, uint32_t device)
{
	return r->member_of[device] == SEATS_NONE ? NULL : &r->members[r->member_of[device]];
}

static bool is_witness(struct roster *r, uint32_t device, uint32_t revocation)
{
	const struct roster_member *m = find_member(r, device);

	if (device == ROSTER_SELF)
		return true;
	if (!m || m->sheet) /* The paper cannot vouch for its own holder. */
		return false;
	return roster_seat_at(r, revocation, device)->role == ROLE_ADMIN;
}

static bool is_approved(struct roster *r, const struct hash *approval, uint32_t revocation)
{
	for (uint32_t k = 0; k < r->count; k++) {
		const struct record_held *h = &r->at[k];
		struct people_record body;

		if (h->m.kind != MEMBER_PEOPLE || !h->author_is_admin)
			continue;
		if (people_record_decode(h->m.unknown, &body) || body.action != PEOPLE_APPROVE)
			continue;
		if (memcmp(&body.approved, approval, sizeof(*approval)) != 0)
			continue;
		if (is_witness(r, h->author, revocation))
			return true;
	}
	return false;
}

/* Return true if a successor has ended an owner key that a revocation would put in doubt.  I2 */
static bool is_superseded(struct roster *r, uint32_t owner, uint32_t revocation)
{
	const struct ancestry *a = &r->ancestry;

	for (uint32_t heir = r->rule.pin; heir != owner; heir = a->at[heir].under) {
		assert(a->at[heir].is_appointed);
		if (ancestry_precedes(a, heir, revocation))
			return true;
		if (is_witness(r, a->at[heir].author, revocation))
			return true;
	}
	return false;
}

/* Return the record that has removed a former member, or SEATS_NONE.  A revocation comes first. */
static uint32_t find_departure(const struct roster *r, const struct people *p, uint32_t device,
			       bool *ret_is_revocation)
{
	const struct device_id *id = &r->ancestry.devices[device].id;
	const struct member_record *m;
	uint32_t last = SEATS_NONE;
	struct hash record;

	*ret_is_revocation = roster_people_is_revoked(p, id, &record);
	if (*ret_is_revocation)
		return roster_number(r->by_hash, record.b);
	for (uint32_t cursor = 0; (m = roster_departures_next(r, &cursor, &record));)
		if (m->kind == MEMBER_RETIRE && device_equal(&m->subject, id))
			last = roster_number(r->by_hash, record.b);
	return last;
}

static void approval_of(const struct roster *r, uint32_t owner, uint32_t departure,
			struct hash *ret)
{
	const struct bytes parts[] = {BYTES_OF(r->at[owner].hash.b),
				      BYTES_OF(r->at[departure].hash.b)};

	hash_blake_all(parts, ARRAY_LEN(parts), ret); /* I1 */
}

void roster_recovery_name_heir(const struct device_id *leaver, const struct device_id *heir,
			       struct hash *ret)
{
	const struct bytes parts[] = {bytes_text("peerfs heir"), BYTES_OF(leaver->b),
				      BYTES_OF(heir->b)};

	hash_blake_all(parts, ARRAY_LEN(parts), ret);
}

/* Return the device that a leaver's approval names as its heir, or SEATS_NONE. */
static uint32_t find_named_heir(const struct roster *r, const struct device_id *leaver,
				const struct hash *approved)
{
	struct hash named;

	for (uint32_t k = 0; k < roster_count(r); k++) {
		const struct roster_member *m = roster_at(r, k);

		roster_recovery_name_heir(leaver, &m->device, &named);
		if (!m->sheet && memcmp(&named, approved, sizeof(named)) == 0)
			return roster_device(r, &m->device);
	}
	return SEATS_NONE;
}

struct succession { /* of a maker that is retired, or that a recovery has removed */
	uint32_t owner; /* the OWNER record */
	uint32_t devices[HEIRS_MAX], count; /* the maker, and its heirs that are gone */
	bool has_heir, is_self_heir;
	bool is_self_named; /* which proves nothing here: the leaver may be another person */
};

static void add_heir(const struct roster *r, struct succession *s, uint32_t heir)
{
	if (r->now.at[heir].role != ROLE_NONE) {
		s->has_heir = true;
		s->is_self_heir |= heir == ROSTER_SELF;
		return;
	}
	for (uint32_t k = 0; k < s->count; k++)
		if (s->devices[k] == heir)
			return;
	if (s->count < HEIRS_MAX)
		s->devices[s->count++] = heir;
}

static void add_heirs(struct roster *r, struct succession *s, uint32_t departure)
{
	const struct member_record *gone = &r->at[departure].m, *m;
	const bool has_left =
		gone->kind == MEMBER_RETIRE && device_equal(&gone->author, &gone->subject);
	struct hash approval, approved;

	approval_of(r, s->owner, departure, &approval);
	for (uint32_t cursor = 0; (m = roster_departures_next_approval(r, &cursor, &approved));) {
		const uint32_t author = roster_device(r, &m->author);
		uint32_t heir = SEATS_NONE;

		if (memcmp(&approved, &approval, sizeof(approval)) == 0)
			heir = is_witness(r, author, departure) ? author : SEATS_NONE;
		else if (has_left && device_equal(&m->author, &gone->subject)) /* I3 */
			heir = find_named_heir(r, &gone->subject, &approved);
		if (heir == SEATS_NONE)
			continue;
		if (heir == ROSTER_SELF && author != ROSTER_SELF)
			s->is_self_named = true;
		else
			add_heir(r, s, heir);
	}
}

/* Add the computers that the key has admitted or promoted since it removed a device.  Returns false
 * if there is none, as after a recovery on a computer that was an admin already. */
static bool add_recovered(const struct roster *r, struct succession *s, uint32_t departure)
{
	const struct ancestry *a = &r->ancestry;
	bool is_found = false;

	for (uint32_t k = departure + 1; k < r->count; k++) {
		if (a->at[k].kind != MEMBER_ADD && a->at[k].kind != MEMBER_ROLE)
			continue;
		if (a->at[k].author != a->at[departure].author ||
		    !ancestry_precedes(a, departure, k))
			continue;
		add_heir(r, s, a->at[k].subject);
		is_found = true;
	}
	return is_found;
}

static enum doubt_cause judge_succession(struct roster *r, const struct people *p, uint32_t owner,
					 uint32_t maker, struct hash *ret_approval)
{
	const struct ancestry *a = &r->ancestry;
	struct succession s = {.owner = owner, .devices = {maker}, .count = 1};
	bool is_revocation;

	for (uint32_t k = 0; k < s.count; k++) {
		const uint32_t departure = find_departure(r, p, s.devices[k], &is_revocation);

		if (departure == SEATS_NONE)
			continue;
		const bool is_recovery = a->at[departure].author == a->at[owner].subject;

		if (is_recovery && !add_recovered(r, &s, departure)) /* It has shown the paper. */
			return DOUBT_NONE;
		approval_of(r, owner, departure, ret_approval);
		add_heirs(r, &s, departure);
	}
	if (s.is_self_heir)
		return DOUBT_IF_SELF_LEAVES;
	if (s.has_heir)
		return DOUBT_NONE;
	return s.is_self_named ? DOUBT_RETIRED_FOR_SELF : DOUBT_RETIRED;
}

/* Judge one maker of an OWNER record, which is the trusted one or has appointed it. */
static enum doubt_cause judge_maker(struct roster *r, const struct people *p, uint32_t owner,
				    uint32_t maker, struct hash *ret_approval)
{
	const struct ancestry *a = &r->ancestry;
	const bool is_member = r->now.at[maker].role != ROLE_NONE;
	bool is_revocation;

	if (maker == ROSTER_SELF) /* A removed device has nothing to decide. */
		return is_member ? DOUBT_IF_SELF_LEAVES : DOUBT_NONE;
	if (is_member)
		return DOUBT_NONE;
	const uint32_t departure = find_departure(r, p, maker, &is_revocation);

	if (departure == SEATS_NONE)
		return DOUBT_NONE;
	if (is_superseded(r, owner, departure))
		return DOUBT_NONE;
	if (!is_revocation || a->at[departure].author == a->at[owner].subject)
		return judge_succession(r, p, owner, maker, ret_approval);
	approval_of(r, r->rule.pin, departure, ret_approval);
	return is_approved(r, ret_approval, departure) ? DOUBT_NONE : DOUBT_REVOKED;
}

struct strongest {
	enum doubt_cause cause;
	struct owner_doubt doubt;
};

static void consider_maker(struct roster *r, const struct people *p, uint32_t owner, uint32_t maker,
			   struct strongest *s)
{
	struct owner_doubt doubt = {.key = find_member(r, r->ancestry.at[r->rule.pin].subject),
				    .maker = find_member(r, maker)};

	if (!doubt.key || !doubt.maker)
		return;
	const enum doubt_cause cause = judge_maker(r, p, owner, maker, &doubt.approval);

	if (cause > s->cause)
		*s = (struct strongest){cause, doubt};
}

static void consider_key(struct roster *r, const struct people *p, uint32_t owner,
			 struct strongest *s)
{
	const struct ancestry *a = &r->ancestry;

	consider_maker(r, p, owner, a->at[owner].author, s);
	for (uint32_t k = a->devices[a->at[owner].subject].last_decision; k != ANCESTRY_NONE;
	     k = a->at[k].earlier)
		if (a->at[k].kind == MEMBER_ADD && ancestry_precedes(a, k, owner))
			consider_maker(r, p, owner, a->at[k].author, s);
}

enum doubt_cause roster_recovery_find_doubt(struct roster *r, const struct people *p,
					    struct owner_doubt *ret)
{
	const struct ancestry *a = &r->ancestry;
	struct strongest s = {.cause = DOUBT_NONE};

	assert(roster_people_is_current(p));
	for (uint32_t owner = r->rule.pin; owner != ANCESTRY_NONE; owner = a->at[owner].under) {
		consider_key(r, p, owner, &s);
		if (!a->at[owner].is_appointed) /* It owes nothing to the key before it. */
			break;
	}
	*ret = s.doubt;
	return s.cause;
}
