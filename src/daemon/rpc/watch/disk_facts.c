// SPDX-License-Identifier: MIT
/*
 * disk_facts.c - see disk_facts.h
 *
 * Keepers do not report their usage.  The history on this device stands for that on another keeper,
 * and all folders of that keeper are assumed to share a disk.
 *
 * An entry of the survey has "facts", "store", and "keepers".  That maps the ID of each keeper, or
 * SELF, to whether it is full.
 */
#include "daemon/rpc/watch/disk_facts.h"
#include "os/disk.h"
#include "os/field.h"
#include "replica/parts/keeping/node_cache.h"

#define SELF "self"

/* A quota that cannot be read shows only in that the disk refuses writes while it has room. */
static void add_quota(struct folder *f, json_t *facts, bool has_refused)
{
	struct files_space space;

	if (host_space(f->host, &space))
		return;
	const bool has_room =
		space.avail * space.block >= FILES_UNEXPLAINED_FREE_BYTES + space.data_bytes;

	if (space.quota)
		field_set_number(facts, "store_quota", space.quota);
	else if (has_refused && has_room)
		field_set_flag(facts, "hidden_quota", true);
}

void disk_facts_add(struct folder *f, json_t *facts, const struct node_member *members,
		    uint32_t count, json_t *survey)
{
	json_t *keepers = json_object(), *entry = json_object();
	struct cache_usage usage;

	const bool is_measured = host_cache_usage(f->host, &usage);

	host_lock(f->host);
	struct cache limits = *node_cache_limits(host_node(f->host));

	field_set_flag(facts, "outgrown", node_cache_is_outgrown(host_node(f->host)));
	host_unlock(f->host);
	add_quota(f, facts, limits.refused_usec || host_lacks_space(f->host));
	if (is_measured && limits.policy.keep_free) {
		cache_measured(&limits, &usage);
		field_set_number(facts, "keep_room", cache_keeper_room(&limits));
	}
	for (const struct node_member *m = members; m < members + count; m++) {
		char id[2 * sizeof(m->device.b) + 1];

		ids_hex(BYTES_OF(m->device.b), id);
		if (m->keeps && m->self)
			field_set_flag(keepers, SELF, field_flag(facts, "no_room"));
		else if (m->keeps)
			field_set_flag(keepers, id, m->store == STORE_FULL);
	}
	field_set(entry, "facts", json_incref(facts));
	field_set(entry, "keepers", keepers);
	field_set(entry, "store", json_string_nocheck(f->store));
	(void)json_array_append_new(survey, entry);
}

static bool shares_disk(const json_t *a, const json_t *b, const char *keeper)
{
	if (strcmp(keeper, SELF) != 0)
		return json_object_get(json_object_get(b, "keepers"), keeper) != NULL;
	if (json_object_get(json_object_get(b, "facts"), "bucket"))
		return false;
	return disk_shares_space(field_text(a, "store"), field_text(b, "store"));
}

/* Describe the largest history on the disk of a folder's keeper.  Returns NULL if there is none. */
static json_t *largest_history(const json_t *survey, const json_t *folder, const char *keeper)
{
	const json_t *largest = NULL, *space = NULL;

	for (size_t i = 0; i < json_array_size(survey); i++) {
		const json_t *entry = json_array_get(survey, i);
		const json_t *facts = json_object_get(entry, "facts");
		const json_t *its_space = json_object_get(facts, "space");

		if (field_number(its_space, "history") <= field_number(space, "history"))
			continue;
		if (!shares_disk(folder, entry, keeper))
			continue;
		largest = facts;
		space = its_space;
	}
	if (!largest)
		return NULL;
	const json_t *retained = json_object_get(space, "retained");
	json_t *history = json_object();

	if (strcmp(keeper, SELF) != 0)
		field_set_text(history, "device", keeper);
	field_set_text(history, "folder", field_text(largest, "name"));
	field_set_number(history, "bytes", field_number(space, "history"));
	field_set_number(history, "held",
			 field_number(retained, "undelivered") +
				 field_number(retained, "last_deletions"));
	field_set_number(history, "held_recent", field_number(retained, "held_recent"));
	field_set_flag(history, "has_last_readable", field_flag(retained, "has_last_readable"));
	if (strcmp(keeper, SELF) == 0 && json_object_get(space, "retained_if_erased"))
		field_set(history, "retained_if_erased",
			  json_incref(json_object_get(space, "retained_if_erased")));
	return history;
}

bool disk_facts_has_full_keeper(const json_t *survey)
{
	for (size_t i = 0; i < json_array_size(survey); i++) {
		const json_t *folder = json_array_get(survey, i), *is_full;
		const char *keeper;

		json_object_foreach(json_object_get(folder, "keepers"), keeper, is_full)
		{
			if (json_is_true(is_full))
				return true;
		}
	}
	return false;
}

void disk_facts_add_erasable(const json_t *survey)
{
	for (size_t i = 0; i < json_array_size(survey); i++) {
		const json_t *folder = json_array_get(survey, i), *is_full;
		json_auto_t *list = json_array();
		const char *keeper;

		json_object_foreach(json_object_get(folder, "keepers"), keeper, is_full)
		{
			if (json_is_true(is_full))
				(void)json_array_append_new(
					list, largest_history(survey, folder, keeper));
		}
		if (json_array_size(list))
			field_set(json_object_get(folder, "facts"), "erasable", json_incref(list));
	}
}
