// SPDX-License-Identifier: MIT
/* log_objects.c - list, read, write and delete the objects of a bucket's log */
#include "folder/bucket/log_objects.h"
#include "base/room.h"
#include <stdlib.h>

#define OBJECTS_MAX (1u << 20) /* 16 TiB of changes */
#define SLOWEST_BYTES_PER_MS 32

static uint32_t timeout_ms(uint64_t size)
{
	return LOG_OBJECTS_TIMEOUT_MS + (uint32_t)(size / SLOWEST_BYTES_PER_MS);
}

enum err log_objects_add(struct log_objects *list, const struct log_object *object)
{
	if (list->count == OBJECTS_MAX)
		return fail(ERR_FULL);
	struct log_object *at = room_for_one(list->at, list->count, &list->capacity, sizeof(*at));

	if (!at)
		return fail(ERR_NOMEM);
	list->at = at;
	at[list->count++] = *object;
	return ERR_OK;
}

void log_objects_fini(struct log_objects *list)
{
	free(list->at);
	*list = (struct log_objects){0};
}

int log_objects_compare(const void *a, const void *b)
{
	const struct bucket_log_id *x = &((const struct log_object *)a)->id;
	const struct bucket_log_id *y = &((const struct log_object *)b)->id;

	if (x->from != y->from)
		return u64_compare(x->from, y->from);
	if (x->to != y->to)
		return u64_compare(y->to, x->to);
	return memcmp(x->digest, y->digest, sizeof(x->digest));
}

bool log_objects_has(const struct log_objects *list, const struct log_object *object)
{
	if (!list->count)
		return false;
	const struct log_object *found =
		bsearch(object, list->at, list->count, sizeof(*object), log_objects_compare);

	return found && found->size == object->size;
}

struct listing {
	struct log_objects *list;
	struct log_retention *retention;
};

static enum err note_object(void *arg, const struct objects_entry *entry)
{
	const struct listing *l = arg;
	struct log_object object = {.size = entry->size};
	uint32_t days;

	if (bucket_format_parse_log_name(entry->name, &object.id))
		return log_objects_add(l->list, &object);
	if (bucket_format_parse_retention_name(entry->name, &days)) {
		l->retention->count++;
		l->retention->days = MAX(l->retention->days, days);
	}
	return ERR_OK;
}

enum err log_objects_list(struct objects *o, struct log_objects *ret,
			  struct log_retention *ret_retention)
{
	struct listing l = {ret, ret_retention};

	ret->count = 0;
	*ret_retention = (struct log_retention){0};
	const enum err e =
		objects_list(o, BUCKET_FORMAT_LOG_DIR, note_object, &l, LOG_OBJECTS_TIMEOUT_MS);

	if (ret->count)
		qsort(ret->at, ret->count, sizeof(*ret->at), log_objects_compare);
	return e;
}

enum err log_objects_read(struct objects *o, const struct folder_id *folder,
			  const struct log_object *object, struct wr *entries)
{
	char name[BUCKET_FORMAT_LOG_NAME];

	if (object->size == 0 || object->size > BUCKET_FORMAT_LOG_MAX)
		return fail(ERR_DAMAGED);
	const struct objects_range range = {.len = (size_t)object->size,
					    .to = malloc((size_t)object->size)};

	if (!range.to)
		return fail(ERR_NOMEM);
	bucket_format_log_name(&object->id, name);
	enum err e = objects_read(o, name, &range, timeout_ms(object->size));

	if (!e)
		e = bucket_format_open_log(folder, &object->id, (struct bytes){range.to, range.len},
					   entries);
	free(range.to);
	return e == ERR_MALFORMED || e == ERR_FORGED ? ERR_DAMAGED : e;
}

enum err log_objects_write(struct objects *o, const struct folder_id *folder,
			   const struct bucket_log_id *id, struct bytes entries)
{
	char name[BUCKET_FORMAT_LOG_NAME];
	struct wr object = {0};

	bucket_format_log_name(id, name);
	bucket_format_seal_log(folder, id, entries, &object);
	const enum err e = object.bad
				   ? fail(ERR_NOMEM)
				   : objects_put(o, name, wr_view(&object), timeout_ms(object.len));

	wr_fini(&object);
	return e;
}

enum err log_objects_remove(struct objects *o, const struct bucket_log_id *id)
{
	char name[BUCKET_FORMAT_LOG_NAME];

	bucket_format_log_name(id, name);
	return objects_remove(o, name, LOG_OBJECTS_TIMEOUT_MS);
}

struct retaining {
	struct objects *objects;
	uint32_t days;
};

static enum err remove_other_retention(void *arg, const struct objects_entry *entry)
{
	const struct retaining *r = arg;
	uint32_t days;

	if (!bucket_format_parse_retention_name(entry->name, &days) || days == r->days)
		return ERR_OK;
	const enum err e = objects_remove(r->objects, entry->name, LOG_OBJECTS_TIMEOUT_MS);

	return e == ERR_REFUSED ? ERR_OK : e; /* a recovery then takes the longest time */
}

enum err log_objects_set_retention(struct objects *o, uint32_t days, bool has_others)
{
	char name[BUCKET_FORMAT_LOG_NAME];

	bucket_format_retention_name(days, name);
	const enum err e = objects_put(o, name, bytes_text(""), LOG_OBJECTS_TIMEOUT_MS);

	if (e || !has_others)
		return e;
	return objects_list(o, BUCKET_FORMAT_LOG_DIR, remove_other_retention,
			    &(struct retaining){o, days}, LOG_OBJECTS_TIMEOUT_MS);
}
