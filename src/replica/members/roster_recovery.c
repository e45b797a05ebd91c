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
 * I1  an approval names the key's record and the revocation, so it cannot be written in advance
 * I2  a key that a doubtful key has appointed inherits the doubt, unless a witness has made it
 */
#include "replica/members/roster_recovery.h"
#include "replica/members/roster_impl.h"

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

/* Judge one maker of an OWNER record, which is the trusted one or has appointed it. */
static bool doubts_maker(struct roster *r, const struct people *p, uint32_t owner, uint32_t maker,
			 struct owner_doubt *ret)
{
	const struct ancestry *a = &r->ancestry;
	struct hash record, approval;

	if (maker == ROSTER_SELF) /* A revoked device has nothing to decide. */
		return false;
	if (!roster_people_is_revoked(p, &a->devices[maker].id, &record))
		return false;
	const uint32_t revocation = roster_number(r->by_hash, record.b);

	assert(revocation != SEATS_NONE);
	if (a->at[revocation].author == a->at[owner].subject) /* A recovery has shown the paper. */
		return false;
	if (is_superseded(r, owner, revocation))
		return false;
	const struct bytes parts[] = {BYTES_OF(r->at[r->rule.pin].hash.b), BYTES_OF(record.b)};

	hash_blake_all(parts, ARRAY_LEN(parts), &approval); /* I1 */
	if (is_approved(r, &approval, revocation))
		return false;
	*ret = (struct owner_doubt){find_member(r, a->at[r->rule.pin].subject),
				    find_member(r, maker), approval};
	return ret->key && ret->maker;
}

static bool doubts_key(struct roster *r, const struct people *p, uint32_t owner,
		       struct owner_doubt *ret)
{
	const struct ancestry *a = &r->ancestry;

	if (doubts_maker(r, p, owner, a->at[owner].author, ret))
		return true;
	for (uint32_t k = a->devices[a->at[owner].subject].last_decision; k != ANCESTRY_NONE;
	     k = a->at[k].earlier) {
		if (a->at[k].kind != MEMBER_ADD || !ancestry_precedes(a, k, owner))
			continue;
		if (doubts_maker(r, p, owner, a->at[k].author, ret))
			return true;
	}
	return false;
}

bool roster_recovery_find_doubt(struct roster *r, const struct people *p, struct owner_doubt *ret)
{
	const struct ancestry *a = &r->ancestry;

	assert(roster_people_is_current(p));
	for (uint32_t owner = r->rule.pin; owner != ANCESTRY_NONE; owner = a->at[owner].under) {
		if (doubts_key(r, p, owner, ret))
			return true;
		if (!a->at[owner].is_appointed) /* It owes nothing to the key before it. */
			break;
	}
	return false;
}
