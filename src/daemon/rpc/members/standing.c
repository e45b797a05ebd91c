// SPDX-License-Identifier: MIT
/*
 * standing.c - see standing.h
 *
 * The gateway asks this for each request, so it reads only the rosters and the guests' records.
 */
#include "daemon/rpc/members/standing.h"
#include "base/cleanup.h"
#include "daemon/rpc/tell.h"
#include "daemon/run_watch.h"
#include "replica/guests.h"
#include "replica/members/roster_dates.h"
#include "replica/members/roster_departures.h"
#include "replica/parts/core/node_dates.h"
#include "replica/parts/peers/node_people.h"

struct hex {
	char text[2 * HASH_LEN + 1];
};

static struct hex hex_of(const uint8_t id[static HASH_LEN])
{
	struct hex hex;

	ids_hex((struct bytes){id, HASH_LEN}, hex.text);
	return hex;
}

static json_t *describe_member(struct node *n, const struct roster_member *m)
{
	const struct people_label label = roster_people_label_of(node_people_get(n), &m->device);
	const struct member_record *admission =
		roster_departures_admission(node_people_roster(n), m);

	return json_pack("{s:s, s:s, s:b, s:s, s:I, s:I, s:[]}", "name", m->name, "person",
			 label.is_default ? "" : label.person, "foreign", label.is_default, "role",
			 role_text(m->role), "until_ms",
			 (json_int_t)node_dates_until(n, &m->device), "joined_ms",
			 (json_int_t)admission->wall_ms, "removals");
}

static const char *kind_of(const struct people *people, const struct member_record *removal)
{
	const struct people_label label = roster_people_label_of(people, &removal->subject);

	if (removal->kind == MEMBER_REMOVE)
		return "revoked";
	if (device_equal(&removal->author, &removal->subject))
		return "left";
	if (!label.person[0]) /* It may be the admin's own computer. */
		return "left";
	/* A default label says only that the device is not its author's. */
	if (label.is_default && !device_equal(&label.author, &removal->author))
		return "left";
	return "retired";
}

/* Returns false without memory. */
static bool add_removals(struct node *n, json_t *members)
{
	const struct roster *roster = node_people_roster(n);
	const struct member_record *record;
	struct hash hash;

	for (uint32_t cursor = 0; (record = roster_departures_next(roster, &cursor, &hash));) {
		const json_t *member = json_object_get(members, hex_of(record->subject.b).text);

		if (!member) /* a recovery key */
			continue;
		json_t *removal = json_pack("{s:s, s:s, s:I}", "id", hex_of(hash.b).text, "kind",
					    kind_of(node_people_get(n), record), "time_ms",
					    (json_int_t)record->wall_ms);

		if (json_array_append_new(json_object_get(member, "removals"), removal) < 0)
			return false;
	}
	return true;
}

static bool add_former_dates(struct node *n, json_t *members)
{
	auto_wr list = {};

	roster_dates_list_former(node_people_roster(n), &list);
	const struct roster_date *dates = (const void *)list.at;

	for (size_t k = 0; k < list.len / sizeof(*dates); k++)
		field_set_signed(json_object_get(members, hex_of(dates[k].device.b).text),
				 "until_ms", dates[k].until_ms);
	return !list.bad;
}

/* Returns NULL without memory: an incomplete answer could let somebody in. */
static json_t *describe_members(struct node *n)
{
	const struct roster *roster = node_people_roster(n);
	json_auto_t *members = json_object();

	if (!node_people_get(n))
		return nullptr;
	for (uint32_t k = 0; k < roster_count(roster); k++) {
		const struct roster_member *m = roster_at(roster, k);

		if (!m->sheet &&
		    json_object_set_new(members, hex_of(m->device.b).text, describe_member(n, m)))
			return nullptr;
	}
	return add_removals(n, members) && add_former_dates(n, members) ? json_incref(members)
									: nullptr;
}

/* Returns NULL unless the list is complete. */
static json_t *name_guests(struct node *n)
{
	json_auto_t *names = json_array();
	auto_guests list = {};

	if (guests_load(n, &list))
		return nullptr;
	for (uint32_t k = 0; k < list.count; k++)
		if (json_array_append_new(names, tell_text(list.at[k].guest)) < 0)
			return nullptr;
	return json_incref(names);
}

/* The roster of a removed device may lack the removal, of which it has only a member's notice. */
static json_t *describe_self(struct daemon *d, struct folder *f)
{
	const bool is_removed = loop_own_removal(d->loop, f) != REMOVAL_NONE;

	host_lock(f->host);
	struct node *n = host_node(f->host);
	const enum role role = node_role(n, &d->device.pub);
	const bool has_ended = node_dates_has_ended(n, &d->device.pub) || node_dates_refuser(n);

	host_unlock(f->host);
	return json_pack("{s:s, s:b, s:b}", "role", role_text(role), "removed", is_removed, "ended",
			 has_ended);
}

static enum exits on_standing(struct asked *a)
{
	bool is_complete = true;
	struct folder *f;

	/* The gateway has read its keys before it asks, and those may have ended now. */
	if (run_watch_review(a->d))
		return folders_failed(&a->say, EXIT_FAILED,
				      "this computer was restored from a backup. Try again.");
	a->result = json_pack("{s:s, s:[]}", "device", hex_of(a->d->device.pub.b).text, "folders");
	for (uint32_t i = 0; (f = loop_at(a->d->loop, i)); loop_put(a->d->loop, f), i++) {
		const int64_t now_ms = host_wall_ms(f->host);

		host_lock(f->host);
		json_t *members = describe_members(host_node(f->host));
		json_t *guests = name_guests(host_node(f->host));

		host_unlock(f->host);
		json_t *folder =
			json_pack("{s:s, s:s, s:I, s:o, s:o*, s:o}", "name", f->name, "id",
				  hex_of(f->id.b).text, "now_ms", (json_int_t)now_ms, "members",
				  members, "guests", guests, "self", describe_self(a->d, f));

		if (json_array_append_new(json_object_get(a->result, "folders"), folder) < 0)
			is_complete = false;
	}
	return is_complete ? EXIT_DONE : folders_failed(&a->say, EXIT_FAILED, "out of memory");
}

const struct method standing_methods[] = {
	{"standing", AT_ONCE, on_standing, KEEPS_DATA},
	{},
};
