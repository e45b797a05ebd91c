// SPDX-License-Identifier: MIT
/*
 * owner_pin.c - decide which OWNER record a device trusts
 *
 * A stolen founder can backdate a second "first" owner key, and the records alone cannot show which
 * one is real.  So each device pins the one that reaches it first.
 *
 * The pin is a function of the records and their order of arrival.  The journal, the index and a
 * bucket all keep that order, so the pin needs no storage of its own.  A joiner receives the
 * records in its inviter's order.  A user overrides the pin with a PIN record of the device itself.
 *
 * I1  only the pinned key and the device itself can move a pin, once the device has been admitted
 */
#include "replica/members/owner_pin.h"

uint32_t owner_pin_stated_by(const struct ancestry *a, uint32_t device)
{
	for (uint32_t k = a->last_list == ANCESTRY_NONE ? 0 : a->count; k-- > 0;)
		if (a->at[k].kind == MEMBER_PIN && a->at[k].author == device)
			return a->at[k].under;
	return ANCESTRY_NONE;
}

uint32_t owner_pin_heir(const struct ancestry *a, uint32_t owner)
{
	while (owner != ANCESTRY_NONE) {
		uint32_t first = ANCESTRY_NONE;

		for (uint32_t k = a->last_list; k != ANCESTRY_NONE; k = a->at[k].earlier)
			if (a->at[k].is_appointed && a->at[k].under == owner)
				first = k;
		if (first == ANCESTRY_NONE)
			break;
		owner = first;
	}
	return owner;
}

static uint32_t first_admission(const struct ancestry *a, uint32_t device)
{
	uint32_t first = ANCESTRY_NONE;

	for (uint32_t k = a->devices[device].last_decision; k != ANCESTRY_NONE;
	     k = a->at[k].earlier)
		if (a->at[k].kind <= MEMBER_ADD && a->at[k].by_possible_admin)
			first = k;
	return first;
}

/* A paper trusts the first record that makes it the owner key. */
static bool is_own_appointment(const struct ancestry *a, const struct owner_pin_facts *facts)
{
	if (a->at[a->count - 1].subject != facts->self)
		return false;
	if (facts->pin != ANCESTRY_NONE && a->at[facts->pin].subject == facts->self)
		return false;
	return a->at[first_admission(a, facts->self)].admits_sheet; /* I1: it is no device */
}

static uint32_t choose(const struct ancestry *a, const struct owner_pin_facts *facts)
{
	const uint32_t last = a->count - 1;
	const struct ancestry_record *r = &a->at[last];

	if (r->kind == MEMBER_PIN && r->author == facts->self)
		return r->under;
	if (r->kind == MEMBER_ADD && first_admission(a, facts->self) == last) {
		const uint32_t inherited = owner_pin_stated_by(a, r->author);

		return inherited == ANCESTRY_NONE ? facts->pin : inherited;
	}
	if (r->kind != MEMBER_OWNER)
		return facts->pin;
	if (is_own_appointment(a, facts))
		return last;
	if (facts->pin != ANCESTRY_NONE) /* I1 */
		return facts->pin;
	return r->is_sound && r->author == facts->senior ? last : ANCESTRY_NONE;
}

uint32_t owner_pin_next(const struct ancestry *a, const struct owner_pin_facts *facts)
{
	return owner_pin_heir(a, choose(a, facts));
}
