// SPDX-License-Identifier: MIT
/*
 * date_methods.c - see date_methods.h
 *
 * Without a folder, "until" changes the dates that a device has, so that more time in one project
 * does not end its access to another.  If it has none, the date applies to all its folders.
 */
#include "daemon/rpc/members/date_methods.h"
#include "codec/people_record.h"
#include "daemon/rpc/members/decide.h"
#include "daemon/rpc/people_status.h"
#include "daemon/rpc/tell.h"
#include "replica/parts/core/node_dates.h"
#include "replica/parts/peers/node_people.h"

struct access {
	enum role role;
	int64_t until_ms;
};

static enum exits read_date(struct asked *a, int64_t *ret_ms)
{
	*ret_ms = method_integer(a, "until_ms");
	if (!json_is_integer(json_object_get(a->parameters, "until_ms")) || *ret_ms < 0)
		return method_lacks(a, "until_ms");
	return EXIT_DONE;
}

static enum exits check_date(struct asked *a, const struct folder *f, enum role role,
			     int64_t until_ms)
{
	switch (access_date_check((struct access_facts){role, until_ms, host_wall_ms(f->host)})) {
	case ACCESS_DATE_FOR_ADMIN:
		return folders_failed(
			&a->say, EXIT_REFUSED,
			"cannot set a date for an admin of \"%s\": it could remove the "
			"date itself. Give it the role writer or reader.",
			f->name);
	case ACCESS_DATE_IN_PAST:
		return folders_failed(
			&a->say, EXIT_USAGE,
			"cannot set that date in \"%s\": it has passed, by the members' "
			"clocks. Give a later one.",
			f->name);
	case ACCESS_DATE_OK:
		break;
	}
	return EXIT_DONE;
}

enum exits date_methods_read_terms(struct asked *a, enum role role, int64_t *ret_until_ms)
{
	*ret_until_ms = ACCESS_DATE_NEVER;
	if (!json_object_get(a->parameters, "until_ms"))
		return EXIT_DONE;
	enum exits x = read_date(a, ret_until_ms);

	if (x)
		return x;
	struct folder *f = loop_get(a->d->loop, a->name);

	if (!f)
		return folders_none(a->d, a->name, &a->say);
	x = check_date(a, f, role, *ret_until_ms);
	loop_put(a->d->loop, f);
	return x;
}

static struct access access_in(const struct folder *f, const struct device_id *device)
{
	host_lock(f->host);
	const struct access access = {node_role(host_node(f->host), device),
				      node_dates_until(host_node(f->host), device)};

	host_unlock(f->host);
	return access;
}

static bool has_any_date(struct daemon *d, const struct device_id *device)
{
	bool has_date = false;
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++)
		has_date |= access_in(f, device).until_ms != ACCESS_DATE_NEVER;
	return has_date;
}

bool date_methods_has_ended_everywhere(struct daemon *d, const struct device_id *device)
{
	bool has_ended = false, has_access = false;
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++) {
		const struct access theirs = access_in(f, device);
		const struct access_facts facts = {theirs.role, theirs.until_ms,
						   host_wall_ms(f->host)};

		if (theirs.role == ROLE_NONE || access_in(f, &d->device.pub).role == ROLE_NONE)
			continue;
		if (access_date_judge(facts) == ACCESS_ENDED)
			has_ended = true;
		else
			has_access = true;
	}
	return has_ended && !has_access;
}

static enum exits write_date(struct asked *a, const struct folder *f,
			     const struct device_id *device, int64_t until_ms)
{
	struct people_record date = {.action = PEOPLE_UNTIL, .until_ms = until_ms};
	struct event ev = {.kind = EV_INVITE, .invite.record = &date};
	const enum exits x = check_date(a, f, access_in(f, device).role, until_ms);
	struct folder_id id;

	memcpy(date.id.b, device->b, sizeof(date.id.b));
	return x ? x : folders_step(a->d, f->name, &ev, &id, &a->say);
}

static void append(struct asked *a, const char *list, const char *text)
{
	(void)json_array_append_new(json_object_get(a->result, list), tell_text(text));
}

/* Append the open offers of a folder to a device, by any admin.  They have dates of their own. */
static void append_offers(struct asked *a, const struct folder *f, const struct device_id *device)
{
	const int64_t now_ms = host_wall_ms(f->host);
	char id[2 * PEOPLE_STATUS_ID_BYTES + 1];
	const struct people_invitation *i;

	host_lock(f->host);
	const struct people *people = node_people_get(host_node(f->host));

	for (uint32_t k = 0; people && (i = roster_people_invitation_at(people, k)); k++) {
		if (!i->terms.is_offer || !device_equal(&i->terms.key, device))
			continue;
		if (i->bar != BAR_NONE || now_ms > i->terms.expires_ms)
			continue;
		ids_hex((struct bytes){i->terms.id.b, PEOPLE_STATUS_ID_BYTES}, id);
		(void)json_array_append_new(
			json_object_get(a->result, "offers"),
			json_pack("{s:o, s:s}", "folder", tell_text(f->name), "id", id));
	}
	host_unlock(f->host);
}

/* Return a device's latest date in one folder, or in all if only is NULL. */
static int64_t latest_date(struct daemon *d, const struct device_id *device, const char *only)
{
	int64_t latest_ms = ACCESS_DATE_NEVER;
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++) {
		const struct access access = access_in(f, device);

		if (access.role != ROLE_NONE && (!only || strcmp(f->name, only) == 0))
			latest_ms = MAX(latest_ms, access.until_ms);
	}
	return latest_ms;
}

static enum exits on_until(struct asked *a)
{
	const char *only = method_text(a, "folder");
	char id[2 * sizeof(struct device_id) + 1];
	struct candidate target;
	struct folder *f;
	int64_t until_ms;
	enum exits x = read_date(a, &until_ms);

	if (!x)
		x = decide_find_member(a, false, &target);
	if (x)
		return x;
	const struct device_id *device = &target.member.device;
	const bool needs_date = !only && has_any_date(a->d, device);
	const int64_t latest_ms = latest_date(a->d, device, only);

	if (field_flag(a->parameters, "extend") && until_ms < latest_ms) {
		a->result = json_pack("{s:I}", "later_ms", (json_int_t)latest_ms);
		return EXIT_DONE;
	}
	ids_hex(BYTES_OF(device->b), id);
	a->result = json_pack("{s:o, s:s, s:I, s:[], s:[], s:[], s:[]}", "name",
			      tell_text(target.member.name), "device", id, "until_ms",
			      (json_int_t)until_ms, "folders", "unchanged", "failed", "offers");
	for (uint32_t i = 0; (f = loop_at(a->d->loop, i)); loop_put(a->d->loop, f), i++) {
		const struct access before = access_in(f, device);

		if (before.role == ROLE_NONE)
			append_offers(a, f, device);
		if (before.role == ROLE_NONE || (only && strcmp(f->name, only) != 0))
			continue;
		if (needs_date && before.until_ms == ACCESS_DATE_NEVER) {
			append(a, "unchanged", f->name);
			continue;
		}
		x = write_date(a, f, device, until_ms);
		append(a, x ? "failed" : "folders", x ? a->say.text : f->name);
	}
	return json_array_size(json_object_get(a->result, "folders")) ? EXIT_DONE : x;
}

const struct method date_methods[] = {
	{"until", NAMES_SKIPPED | AT_ONCE, on_until, KEEPS_DATA},
	{0},
};
