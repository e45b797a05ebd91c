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

static uint32_t stated_before(const struct ancestry *a, uint32_t device, uint32_t end)
{
	for (uint32_t k = a->last_list == ANCESTRY_NONE ? 0 : end; k-- > 0;)
		if (a->at[k].kind == MEMBER_PIN && a->at[k].author == device)
			return a->at[k].under;
	return ANCESTRY_NONE;
}

uint32_t owner_pin_stated_by(const struct ancestry *a, uint32_t device)
{
	return stated_before(a, device, a->count);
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

/*
 * A paper writes no PIN record.  It trusts the first OWNER record that names it and comes from the
 * admin that printed it, because a thief can name any key.  Return that record, or else pin.
 */
static uint32_t pin_of_paper(const struct ancestry *a, uint32_t paper, uint32_t pin)
{
	const uint32_t admission = first_admission(a, paper);

	if (admission == ANCESTRY_NONE || !a->at[admission].admits_sheet) /* I1: it is a device */
		return pin;
	if (pin != ANCESTRY_NONE && a->at[pin].subject == paper)
		return pin;
	for (uint32_t k = a->last_list; k != ANCESTRY_NONE; k = a->at[k].earlier) {
		const struct ancestry_record *r = &a->at[k];

		if (r->kind == MEMBER_OWNER && r->subject == paper &&
		    r->author == a->at[admission].author)
			pin = k;
	}
	return pin;
}

/* Return the pin that the author of an admission passes on, or else pin. */
static uint32_t pin_of_inviter(const struct ancestry *a, uint32_t admission, uint32_t pin)
{
	const uint32_t inviter = a->at[admission].author;
	const uint32_t stated = stated_before(a, inviter, admission);

	return stated == ANCESTRY_NONE ? pin_of_paper(a, inviter, pin) : stated;
}

bool owner_pin_is_preset(const struct ancestry *a, uint32_t device, uint32_t pin)
{
	const uint32_t admission = first_admission(a, device);

	if (admission == ANCESTRY_NONE)
		return false;
	if (owner_pin_stated_by(a, device) != ANCESTRY_NONE) /* Its own word comes last. */
		return false;
	return owner_pin_heir(a, pin_of_paper(a, device, pin_of_inviter(a, admission, pin))) != pin;
}

static uint32_t choose(const struct ancestry *a, const struct owner_pin_facts *facts)
{
	const uint32_t last = a->count - 1;
	const struct ancestry_record *r = &a->at[last];

	if (r->kind == MEMBER_PIN && r->author == facts->self)
		return r->under;
	if (r->kind == MEMBER_ADD && first_admission(a, facts->self) == last)
		return pin_of_inviter(a, last, facts->pin);
	if (r->kind != MEMBER_OWNER)
		return facts->pin;
	if (r->subject == facts->self && pin_of_paper(a, facts->self, facts->pin) == last)
		return last;
	if (facts->pin != ANCESTRY_NONE) /* I1 */
		return facts->pin;
	return r->is_sound && r->author == facts->senior ? last : ANCESTRY_NONE;
}

uint32_t owner_pin_next(const struct ancestry *a, const struct owner_pin_facts *facts)
{
	return owner_pin_heir(a, choose(a, facts));
}
