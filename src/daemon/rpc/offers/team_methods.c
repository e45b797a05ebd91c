// SPDX-License-Identifier: MIT
/* team_methods.c - the control methods of "create --like", and such folders in "status" */
#include "daemon/rpc/offers/team_methods.h"
#include "daemon/rpc/offers/offer_exchange.h"
#include "daemon/rpc/offers/team_handover.h"
#include "daemon/rpc/offers/team_owner.h"
#include "daemon/rpc/tell.h"
#include "os/clock.h"

static json_t *computer_json(const struct membership_seat *seat)
{
	char id[2 * sizeof(seat->device.b) + 1];

	ids_hex(BYTES_OF(seat->device.b), id);
	json_t *o =
		json_pack("{s:s, s:o, s:s, s:I}", "device", id, "name", tell_text(seat->name),
			  "role", role_text(seat->role), "until_ms", (json_int_t)seat->until_ms);

	tell_put(o, "person", seat->label.is_default ? "" : seat->label.person);
	return o;
}

/* Find a folder like which this device may create another. */
static enum exits find_model(struct asked *a, const struct person_view *view, const char *name,
			     const struct membership **ret)
{
	if (!view)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	*ret = person_view_folder(view, name);
	if (!*ret)
		return folders_none(a->d, name, &a->say);
	const struct membership_seat *self = membership_seat(*ret, &a->d->device.pub);

	if (!self || (*ret)->own_role < ROLE_WRITER)
		return folders_failed(
			&a->say, EXIT_REFUSED,
			"cannot create a folder like \"%s\": this computer may not write there, so "
			"it could not write in the new one. Ask a writer.",
			name);
	if (self->until_ms && self->until_ms < clock_wall_ms())
		return folders_failed(&a->say, EXIT_REFUSED,
				      "cannot create a folder like \"%s\": the access of this "
				      "computer has ended. Ask an admin.",
				      name);
	return EXIT_DONE;
}

static enum exits on_team(struct asked *a)
{
	auto_view view = person_view_take(a->d);
	const struct membership *model = nullptr;
	const enum exits x = find_model(a, view, a->name, &model);
	char key_name[MEMBER_NAME_MAX + 1] = "";
	struct device_id key;

	if (x)
		return x;
	assert(model);
	json_t *computers = json_array(), *left_out = json_array();

	for (size_t k = 0; k < model->seats_count; k++) {
		const struct membership_seat *seat = &model->seats[k];
		const enum team_place place = team_place_of(view->mine, seat, clock_wall_ms());

		if (place == TEAM_NO_COMPUTER)
			continue;
		json_t *o = computer_json(seat);

		field_set_flag(o, "keeper", team_handover_is_keeper(a->d, model, &seat->device));
		if (place != TEAM_INCLUDED)
			field_set_text(o, "why", place == TEAM_ENDED ? "ended" : "revoked");
		(void)json_array_append_new(place == TEAM_INCLUDED ? computers : left_out, o);
	}
	if (team_owner_find_key(a->d, model, &key))
		member_sheet_name(&key, key_name);
	a->result = json_pack("{s:o, s:s, s:s, s:o, s:o}", "like", tell_text(model->name), "role",
			      role_text(model->own_role), "owner_key", key_name, "computers",
			      computers, "left_out", left_out);
	return EXIT_DONE;
}

static enum exits on_team_announce(struct asked *a)
{
	const char *like = method_text(a, "like");
	const struct membership *model = nullptr;

	if (!like)
		return method_lacks(a, "like");
	auto_view view = person_view_take(a->d);
	enum exits x = find_model(a, view, like, &model);

	if (x)
		return x;
	const struct membership *folder = person_view_folder(view, a->name);

	if (!folder || folder == model || !device_equal(&folder->founder, &a->d->device.pub))
		return method_lacks(a, "name");
	x = team_handover_announce(a->d, folder, model, &a->say);
	person_view_refresh(a->d); /* The files that are added next are a team's. */
	return x;
}

static enum exits on_team_offer(struct asked *a)
{
	const enum exits x = team_handover_offer(a->d, a->name, &a->say);

	offer_exchange_wake();
	return x;
}

static enum exits on_guest_owner(struct asked *a)
{
	team_handover_begin_guest(a->d, a->name);
	return EXIT_DONE;
}

void team_methods_add_status(struct daemon *d, const struct person_view *view, json_t *folder)
{
	const struct membership *known = person_view_folder(view, field_text(folder, "name"));
	struct team team;

	if (known && team_is_guest_drained(&view->mine->facts, known))
		field_set_flag(folder, "guest_drained", true);
	if (!known || !team_find(&view->mine->facts, known, &team))
		return;
	const struct membership_seat *creator = membership_seat(known, &known->founder);

	if (!creator) /* This device is still joining. */
		return;
	field_set(folder, "team",
		  json_pack("{s:o, s:s, s:o, s:b, s:s}", "like", tell_text(team.model->name),
			    "step", team_step_name(team_handover_next_step(d, &team)), "creator",
			    computer_json(creator), "created_here",
			    device_equal(&known->founder, &d->device.pub), "creator_role",
			    role_text(membership_role(team.model, &known->founder))));
}

const struct method team_methods[] = {
	{"team", BY_NAME | AT_ONCE, on_team, KEEPS_DATA},
	{"team_announce", BY_NAME | AT_ONCE, on_team_announce, KEEPS_DATA},
	{"team_offer", BY_NAME | AT_ONCE, on_team_offer, KEEPS_DATA},
	{"guest_owner", BY_NAME | AT_ONCE, on_guest_owner, KEEPS_DATA},
	{0},
};
