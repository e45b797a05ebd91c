// SPDX-License-Identifier: MIT
/* own_status.c - the open questions about whose computers are: R6, R15 and R16 in src/person */
#include "daemon/rpc/offers/own_status.h"
#include "daemon/rpc/tell.h"
#include "os/clock.h"
#include "person/colleagues.h"
#include "person/coverage.h"

/* Append an entry for a computer to a list of the status, and return the entry. */
static json_t *add_computer(const struct mine *m, const struct device_id *device, json_t *to,
			    const char *key)
{
	char id[2 * sizeof(device->b) + 1];
	json_t *entry = json_object();

	ids_hex(BYTES_OF(device->b), id);
	field_set_text(entry, "device", id);
	tell_put(entry, "name", mine_describe(m, device).name);
	if (!json_object_get(to, key))
		field_set(to, key, json_array());
	return json_array_append_new(json_object_get(to, key), entry) == 0 ? entry : nullptr;
}

/* Return the newest removal that has parted a computer from this one, or NULL. */
static const struct mine_ending *find_parting(const struct mine *m, const struct device_id *device)
{
	const struct mine_ending *newest = nullptr;

	for (size_t k = 0; k < m->facts.endings_count; k++) {
		const struct mine_ending *e = &m->facts.endings[k];

		if (e->cause != MINE_PARTED || !device_equal(&e->device, device))
			continue;
		if (!newest || e->removal.time_ms > newest->removal.time_ms)
			newest = e;
	}
	return newest;
}

static void add_former(const struct mine *m, const struct mine_known *known, json_t *to)
{
	const struct mine_ending *parting = find_parting(m, &known->device);

	if (!parting && m->facts.lacks_folders) /* It is the user's again when they open. */
		return;
	json_t *entry = add_computer(m, &known->device, to, "formerly_own");

	if (parting) {
		const bool is_self = device_equal(&parting->removal.subject, &m->facts.self);

		field_set_text(entry, "cause", is_self ? "self_removed" : "removed");
		tell_put(entry, "folder", parting->folder_name);
		return;
	}
	field_set_text(entry, "cause",
		       mine_includes(m, &known->introducer) ? "withdrawn" : "introducer_lost");
	tell_put(entry, "introducer", mine_describe(m, &known->introducer).name);
}

/* Name a reader if one more answer would stop it from making a new .env personal. */
static void add_unconfirmed(const struct mine *m, const struct membership_seat *seat,
			    enum mine_whose whose, json_t *to)
{
	if (seat->is_key || seat->role < ROLE_READER)
		return;
	if (whose == WHOSE_UNKNOWN && !seat->label.person[0])
		(void)add_computer(m, &seat->device, to, "unconfirmed");
	if (whose != WHOSE_UNRETURNED)
		return;
	json_t *entry = add_computer(m, &seat->device, to, "unconfirmed");
	char self[2 * sizeof(m->facts.self.b) + 1];

	ids_hex(BYTES_OF(m->facts.self.b), self);
	field_set_text(entry, "must_confirm", self);
}

void own_status_add(const struct mine *m, const struct membership *folder, json_t *to)
{
	/* With a colleague, or on a shared computer, no answer would share a .env. */
	const bool may_be_private = !m->is_shared && !colleagues_are_in(m, folder);

	field_set_flag(to, "keeps_env_personal",
		       coverage_keeps_env_personal(m, folder, clock_wall_ms()));
	if (folder->own_role == ROLE_NONE)
		return;
	if (m->facts.sharing == MINE_NOBODY_ASKED)
		field_set_flag(to, "sharing_unasked", true);
	for (size_t k = 0; k < folder->seats_count; k++) {
		const struct membership_seat *seat = &folder->seats[k];

		if (seat->role == ROLE_NONE)
			continue;
		const struct mine_known *known = mine_find_known(m, &seat->device);
		const enum mine_whose whose = mine_whose(m, &seat->device);

		if (known && whose == WHOSE_UNKNOWN)
			add_former(m, known, to);
		else if (may_be_private)
			add_unconfirmed(m, seat, whose, to);
	}
}
