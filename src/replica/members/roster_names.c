// SPDX-License-Identifier: MIT
/*
 * roster_names.c - the names that a device has had
 *
 * A device has a name in each record that admits it, and a display name that it can change.
 * Conflict copies are part of the tree, so they use only the first kind, which older versions know
 * too.  They take it from a fixed point in the roster, which later records cannot change.
 */
#include "replica/members/roster_impl.h"

static bool admits(const struct record_held *h)
{
	return h->m.kind == MEMBER_FOUND || h->m.kind == MEMBER_ADD;
}

static uint32_t first_admission(const struct roster *r, uint32_t device)
{
	for (uint32_t k = 0; k < r->count; k++) {
		const struct record_held *h = &r->at[r->order[k]];

		if (h->counts && admits(h) && h->subject == device)
			return r->order[k];
	}
	return SEATS_NONE;
}

static uint32_t admission_at(struct roster *r, const struct hash *head, uint32_t device)
{
	const struct seat *now = &r->now.at[device];

	if (now->admissions == 1)
		return now->named;
	const uint32_t record = roster_number(r->by_hash, head->b);
	const uint32_t named =
		record == SEATS_NONE ? SEATS_NONE : roster_seat_at(r, record, device)->named;

	return named == SEATS_NONE ? first_admission(r, device) : named;
}

bool roster_admitted_name(struct roster *r, const struct hash *head, const struct device_id *d,
			  char name[MEMBER_NAME_MAX + 1])
{
	const uint32_t device = roster_device(r, d);
	const uint32_t record = device == SEATS_NONE ? SEATS_NONE : admission_at(r, head, device);

	if (record == SEATS_NONE)
		return false;
	roster_text_copy(name, r->at[record].m.name);
	return true;
}

bool roster_has_rejoined(const struct roster *r, const struct device_id *d)
{
	const uint32_t device = roster_device(r, d);

	return device != SEATS_NONE && r->now.at[device].admissions > 1;
}

bool roster_was_named(const struct roster *r, const struct device_id *d, const char *name)
{
	const uint32_t device = roster_device(r, d);

	if (device == SEATS_NONE || !r->now.at[device].ever)
		return false;
	const struct seat *seat = &r->now.at[device];

	for (uint32_t k = r->count; seat->renames && k > 0 && r->order[k - 1] != seat->named; k--) {
		const struct record_held *h = &r->at[r->order[k - 1]];

		if (h->counts && h->m.kind == MEMBER_RENAME && h->subject == device &&
		    bytes_equal(h->m.name, bytes_text(name)))
			return true;
	}
	return bytes_equal(r->at[seat->named].m.name, bytes_text(name));
}
