// SPDX-License-Identifier: MIT
/* guest_report.c - see guest_report.h */
#include "daemon/rpc/guest_report.h"
#include "base/cleanup.h"
#include "os/field.h"
#include <stdio.h>

constexpr size_t REPORT_BYTES_MAX = 16 << 10; /* It is written again whenever changes cross. */

struct known_key {
	const char *name;
	json_type type;
};

static const struct known_key report_keys[] = {
	{"pause", JSON_STRING},
	{"branch", JSON_STRING},
	{"author", JSON_STRING},
	{"stuck_count", JSON_INTEGER},
	{"held_count", JSON_INTEGER},
	{"earlier_count", JSON_INTEGER},
	{"unused", JSON_TRUE},
	{"his_held_count", JSON_INTEGER},
	{},
};
static const struct known_key item_keys[] = {
	{"path", JSON_STRING},
	{"text", JSON_STRING},
	{},
};
static const char *const lists[] = {"earlier", "held", "stuck"};

void guest_report_key(const struct folder_id *share, char ret[GUESTS_KEY_MAX])
{
	if (!share) {
		(void)snprintf(ret, GUESTS_KEY_MAX, "peerfs.guest-report");
		return;
	}
	guests_key(share, GUEST_KEY_TERMS, ret);
	(void)snprintf(ret + strlen(ret), GUESTS_KEY_MAX - strlen(ret), ".report");
}

static json_t *copy_known(const json_t *from, const struct known_key *keys)
{
	json_t *copy = json_object();

	for (; keys->name; keys++) {
		json_t *value = json_object_get(from, keys->name);

		if (value && json_typeof(value) == keys->type)
			(void)json_object_set(copy, keys->name, value);
	}
	return copy;
}

static json_t *copy_position(json_t *from)
{
	json_t *position = json_object(), *clock;
	const char *device;

	json_object_foreach(from, device, clock)
	{
		if (json_is_integer(clock))
			(void)json_object_set(position, device, clock);
	}
	return position;
}

static json_t *copy_report(const json_t *from)
{
	json_t *report = copy_known(from, report_keys);

	for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
		const json_t *items = json_object_get(from, lists[i]);
		json_t *list = json_array();

		for (size_t k = 0; k < json_array_size(items); k++)
			(void)json_array_append_new(
				list, copy_known(json_array_get(items, k), item_keys));
		field_set(report, lists[i], list);
	}
	if (json_object_get(from, "position")) /* It is absent until the first round has ended. */
		field_set(report, "position", copy_position(json_object_get(from, "position")));
	return report;
}

json_t *guest_report_decode(struct bytes value)
{
	json_auto_t *stored = json_loadb((const char *)value.at, value.len, 0, nullptr);

	return json_is_object(stored) ? copy_report(stored) : nullptr;
}

/* Remove the last item of the longest list.  Returns false if all are empty. */
static bool shorten(const json_t *report)
{
	json_t *longest = nullptr;

	for (size_t i = 0; i < ARRAY_LEN(lists); i++)
		if (json_array_size(json_object_get(report, lists[i])) > json_array_size(longest))
			longest = json_object_get(report, lists[i]);
	return longest && !json_array_remove(longest, json_array_size(longest) - 1);
}

char *guest_report_encode(const json_t *report)
{
	constexpr size_t flags = JSON_COMPACT | JSON_SORT_KEYS;
	json_auto_t *copy = copy_report(report);

	while (json_dumpb(copy, nullptr, 0, flags) > REPORT_BYTES_MAX && shorten(copy))
		continue;
	return json_dumps(copy, flags);
}

json_t *guest_report_load(struct node *n, const char *key, struct root_attr *ret)
{
	auto_wr value = {};

	if (root_attrs_get(n, key, ret, &value) || !ret->is_set)
		return nullptr;
	return guest_report_decode(wr_view(&value));
}
