// SPDX-License-Identifier: MIT
/* gateway_facts.c - see gateway_facts.h */
#include "cli/gateway/gateway_facts.h"
#include "os/clock.h"
#include "os/field.h"

static json_t *baseline_of(const json_t *folder)
{
	json_t *known = json_object(), *member, *removal;
	const char *device;
	size_t i;

	json_object_foreach(json_object_get(folder, "members"), device, member)
	{
		json_array_foreach(json_object_get(member, "removals"), i, removal)
		{
			field_set_flag(known, field_text(removal, "id"), true);
		}
	}
	return json_pack("{s:O, s:o}", "time_ms", json_object_get(folder, "now_ms"), "removals",
			 known);
}

json_t *gateway_facts_baseline(const json_t *standing)
{
	json_t *folders = json_object();
	const json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(standing, "folders"), i, folder)
	{
		field_set(folders, field_text(folder, "id"), baseline_of(folder));
	}
	return json_pack("{s:I, s:o}", "time_ms", (json_int_t)clock_wall_ms(), "folders", folders);
}

const json_t *gateway_facts_folder(const json_t *standing, const char *key, const char *value)
{
	const json_t *folder;
	size_t i;

	json_array_foreach(json_object_get(standing, "folders"), i, folder)
	{
		if (field_is(folder, key, value))
			return folder;
	}
	return nullptr;
}

enum role gateway_facts_limit(const json_t *folder)
{
	const json_t *facts = json_object_get(folder, "self");
	struct gateway_self self = {.is_removed = field_flag(facts, "removed"),
				    .has_ended = field_flag(facts, "ended")};

	if (!role_parse(field_text(facts, "role"), &self.role))
		self.role = ROLE_NONE;
	return gateway_rule_limit(self);
}

/* baseline is that of the folder, or else the whole one. */
static bool is_new(const json_t *removal, const json_t *baseline)
{
	const json_t *known = json_object_get(baseline, "removals");

	if (known)
		return !field_flag(known, field_text(removal, "id"));
	return field_number(removal, "time_ms") >= field_number(baseline, "time_ms");
}

static enum gateway_removal kind_of(const json_t *removal)
{
	if (field_is(removal, "kind", "left"))
		return GATEWAY_LEFT;
	return field_is(removal, "kind", "retired") ? GATEWAY_RETIRED : GATEWAY_REVOKED;
}

static struct gateway_member read_member(const json_t *member, const json_t *baseline)
{
	struct gateway_member m = {.name = field_text(member, "name"),
				   .person = field_text(member, "person"),
				   .is_foreign = field_flag(member, "foreign"),
				   .until_ms = (int64_t)field_number(member, "until_ms"),
				   .joined_ms = (int64_t)field_number(member, "joined_ms")};
	const json_t *removal;
	size_t i;

	if (!role_parse(field_text(member, "role"), &m.role))
		m.role = ROLE_NONE;
	json_array_foreach(json_object_get(member, "removals"), i, removal)
	{
		if (!is_new(removal, baseline))
			continue;
		if (m.removal == GATEWAY_STAYED)
			m.removed_ms = (int64_t)field_number(removal, "time_ms");
		m.removal = MAX(m.removal, kind_of(removal));
	}
	return m;
}

struct gateway_roster *gateway_facts_roster(const json_t *folder, const json_t *baseline,
					    const json_t *login)
{
	const char *id = field_text(folder, "id"), *device;
	const json_t *own = json_object_get(json_object_get(baseline, "folders"), id);
	const json_t *since = own ? own : baseline;
	json_t *members = json_object_get(folder, "members"), *member;
	struct gateway_roster *roster =
		calloc(1, sizeof(*roster) + json_object_size(members) * sizeof(*roster->members));

	if (!roster)
		return nullptr;
	roster->since_ms = (int64_t)field_number(since, "time_ms");
	roster->now_ms = (int64_t)field_number(folder, "now_ms");
	json_object_foreach(members, device, member)
	{
		const json_t *her_folders =
			json_object_get(json_object_get(login, "devices"), device);
		struct gateway_member m = read_member(member, since);

		m.was_hers_anywhere = her_folders != nullptr;
		m.was_hers_here = field_flag(her_folders, id);
		m.is_watched = field_flag(json_object_get(login, "watched"), device);
		roster->count++;
		roster->members[roster->count - 1] = m;
	}
	return roster;
}
