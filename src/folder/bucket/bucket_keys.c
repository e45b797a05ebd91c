// SPDX-License-Identifier: MIT
/* bucket_keys.c - the object that tells each recovery key the ID of a bucket's folder */
#include "folder/bucket/bucket_keys.h"
#include "base/cleanup.h"
#include "folder/bucket/log_objects.h"
#include "replica/members/roster_owner.h"
#include "replica/parts/peers/node_people.h"
#include <stdio.h>

struct wanted {
	char name[OBJECTS_NAME_MAX];
	uint64_t size;
};

static enum err note_size(void *arg, const struct objects_entry *entry)
{
	struct wanted *wanted = arg;

	if (strcmp(entry->name, wanted->name) == 0)
		wanted->size = entry->size;
	return ERR_OK;
}

enum err bucket_keys_download(struct objects *o, const char *dir, struct wr *ret)
{
	struct wanted wanted = {.size = 0};

	(void)snprintf(wanted.name, sizeof(wanted.name), "%s" BUCKET_FORMAT_KEYS_NAME, dir);
	enum err e = objects_list(o, wanted.name, note_size, &wanted, LOG_OBJECTS_TIMEOUT_MS);

	if (e)
		return e;
	if (wanted.size == 0 || wanted.size > BUCKET_FORMAT_KEYS_MAX)
		return fail(ERR_NOENT);
	wr_reset(ret);
	const size_t len = (size_t)wanted.size;
	const struct objects_range range = {.len = len, .to = wr_span(ret, len)};

	if (!range.to)
		return fail(ERR_NOMEM);
	e = objects_get(o, wanted.name, &range, LOG_OBJECTS_TIMEOUT_MS);
	return e == ERR_DAMAGED ? ERR_NOENT : e;
}

static enum err note_dir(void *arg, const struct objects_entry *entry)
{
	static const char end[] = "/" BUCKET_FORMAT_KEYS_NAME;
	const size_t len = strlen(entry->name);
	struct wr *dirs = arg;

	if (len <= strlen(end) || strcmp(entry->name + len - strlen(end), end) != 0)
		return ERR_OK;
	wr_raw(dirs, entry->name, len - strlen(BUCKET_FORMAT_KEYS_NAME));
	wr_u8(dirs, 0);
	return dirs->bad ? fail(ERR_NOMEM) : ERR_OK;
}

enum err bucket_keys_list_dirs(struct objects *o, struct wr *ret)
{
	return objects_list(o, "", note_dir, ret, LOG_OBJECTS_TIMEOUT_MS);
}

/* Append the IDs of the folder's recovery keys. */
static void list_keys(struct host *h, struct wr *ret)
{
	const struct roster_member *key;

	host_lock(h);
	const struct roster *r = node_people_roster(host_node(h));

	for (uint32_t cursor = 0; (key = roster_owner_next_recovery_key(r, &cursor));)
		wr_raw(ret, &key->device, sizeof(key->device));
	host_unlock(h);
}

enum err bucket_keys_upload(struct host *h, struct objects *o, struct hash *known)
{
	auto_wr keys = {0};
	auto_wr object = {0};
	auto_wr present = {0};
	struct hash hash;

	list_keys(h, &keys);
	if (keys.bad)
		return fail(ERR_NOMEM);
	hash_blake(wr_view(&keys), &hash);
	if (!keys.len || memcmp(&hash, known, sizeof(hash)) == 0)
		return ERR_OK;
	bucket_format_encode_keys(&object, host_folder(h), (const void *)keys.at,
				  keys.len / sizeof(struct device_id));
	if (object.bad)
		return fail(ERR_NOMEM);
	/* A versioned bucket would keep another copy after each start. */
	enum err e = bucket_keys_download(o, "", &present);

	if (e == ERR_UNREACHABLE) /* An outage says nothing about the object. */
		return e;
	if (e || !bytes_equal(wr_view(&present), wr_view(&object)))
		e = objects_put(o, BUCKET_FORMAT_KEYS_NAME, wr_view(&object),
				LOG_OBJECTS_TIMEOUT_MS);
	if (!e)
		*known = hash;
	return e;
}
