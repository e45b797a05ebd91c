// SPDX-License-Identifier: MIT
/* inventory.c - compare a listing of the bucket with the store */
#include "store/remote/inventory.h"

struct known {
	struct pack_id id; /* first, for compare_ids() */
	uint32_t no; /* 0: the object is unused */
	bool is_listed;
	uint64_t size;
};

struct taking {
	struct wr known;
	struct inventory *result;
};

static int compare_ids(const void *a, const void *b)
{
	return memcmp(a, b, sizeof(struct pack_id));
}

static enum err add_used(struct remote *r, struct taking *t)
{
	for (struct usage_pack p = {0}; usage_next_remote(remote_usage(r), p.no, &p);) {
		struct pack_table table;
		const enum err e =
			tablefile_load_footer(offload_dirfd(remote_offload(r)), &p, &table);

		if (e && e != ERR_DAMAGED && e != ERR_NOENT)
			return e;
		if (e)
			wr_raw(&t->result->missing, &p.no, sizeof(p.no));
		else
			wr_raw(&t->known,
			       &(struct known){table.id, p.no, false,
					       pack_table_object_bytes(&table)},
			       sizeof(struct known));
	}
	return ERR_OK;
}

static enum err add_unused(struct remote *r, struct taking *t)
{
	struct wr list = {0};
	const enum err e = tablefile_list_unused(offload_dirfd(remote_offload(r)), &list);
	const struct tablefile_unused *unused = (void *)list.at;

	for (size_t k = 0; k < list.len / sizeof(*unused); k++)
		wr_raw(&t->known, &(struct known){.id = unused[k].id}, sizeof(struct known));
	wr_fini(&list);
	return e;
}

static enum err on_object(void *arg, const struct objects_entry *entry)
{
	struct taking *t = arg;
	struct inventory_object object = {.size = entry->size};
	struct known *known = NULL;

	if (!remote_parse_name(entry->name, &object.id))
		return ERR_OK;
	if (t->known.len)
		known = bsearch(&object.id, t->known.at, t->known.len / sizeof(*known),
				sizeof(*known), compare_ids);
	if (known)
		known->is_listed = known->size == entry->size;
	else
		wr_raw(&t->result->unknown, &object, sizeof(object));
	return t->result->unknown.bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* A server may list objects in any order, and some of them twice. */
static void sort_unknown(struct wr *unknown)
{
	struct inventory_object *all = (void *)unknown->at;
	const size_t count = unknown->len / sizeof(*all);
	size_t kept = 0;

	if (count)
		qsort(all, count, sizeof(*all), compare_ids);
	for (size_t k = 0; k < count; k++)
		if (!kept || compare_ids(&all[kept - 1], &all[k]) != 0)
			all[kept++] = all[k];
	unknown->len = kept * sizeof(*all);
}

enum err inventory_take(struct remote *r, struct inventory *ret)
{
	struct taking t = {.result = ret};
	enum err e = add_used(r, &t);

	if (!e)
		e = add_unused(r, &t);
	struct known *known = (void *)t.known.at;
	const size_t count = t.known.len / sizeof(*known);

	if (!e && t.known.bad)
		e = fail(ERR_NOMEM);
	if (count)
		qsort(known, count, sizeof(*known), compare_ids);
	if (!e)
		e = objects_list(r->objects, REMOTE_PREFIX, on_object, &t, REMOTE_REQUEST_MS);
	for (size_t k = 0; k < count; k++)
		if (known[k].no && !known[k].is_listed)
			wr_raw(&ret->missing, &known[k].no, sizeof(known[k].no));
	sort_unknown(&ret->unknown);
	wr_fini(&t.known);
	return !e && ret->missing.bad ? fail(ERR_NOMEM) : e;
}

void inventory_fini(struct inventory *inventory)
{
	wr_fini(&inventory->missing);
	wr_fini(&inventory->unknown);
}
