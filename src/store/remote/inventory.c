// SPDX-License-Identifier: MIT
/* inventory.c - compare a listing of the bucket with the store */
#include "store/remote/inventory.h"
#include "codec/bucket_format.h"

struct known {
	struct pack_id id; /* first, for compare_ids() */
	uint32_t no; /* 0: the object is unused */
	bool is_listed;
	uint64_t size;
};

struct taking {
	struct wr known;
	struct inventory *result;
	struct wr versions; /* each a struct old_version, followed by its id */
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

static struct known *find_known(const struct taking *t, const struct pack_id *id)
{
	const size_t count = t->known.len / sizeof(struct known);

	return count ? bsearch(id, t->known.at, count, sizeof(struct known), compare_ids) : NULL;
}

static enum err on_object(void *arg, const struct objects_entry *entry)
{
	struct taking *t = arg;
	struct inventory_object object = {.size = entry->size};

	if (!remote_parse_name(entry->name, &object.id))
		return ERR_OK;
	struct known *known = find_known(t, &object.id);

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

/* ---- old versions ---- */

struct old_version {
	char name[OBJECTS_NAME_MAX];
	uint64_t size;
	size_t id_len;
};

static enum err on_version(void *arg, const struct objects_entry *entry)
{
	struct wr *versions = arg;

	if (remote_parse_name(entry->name, &(struct pack_id){0}) ||
	    bucket_format_parse_log_name(entry->name, &(struct bucket_log_id){0})) {
		struct old_version v = {.size = entry->size, .id_len = entry->version.len};

		(void)snprintf(v.name, sizeof(v.name), "%s", entry->name);
		wr_raw(versions, &v, sizeof(v));
		wr_bytes(versions, entry->version);
	}
	return versions->bad ? fail(ERR_NOMEM) : ERR_OK;
}

static enum err visit_versions(struct remote *r, struct taking *t, bool erase,
			       struct inventory_versions *ret)
{
	enum err e = add_used(r, t);

	if (t->known.bad)
		return fail(ERR_NOMEM);
	if (t->known.len)
		qsort(t->known.at, t->known.len / sizeof(struct known), sizeof(struct known),
		      compare_ids);
	erase &= !t->result->missing.len; /* without its table, a pack in use has an unknown id */
	for (size_t at = 0; at < t->versions.len && !e;) {
		struct old_version v;
		struct pack_id id;

		memcpy(&v, t->versions.at + at, sizeof(v));
		const struct objects_entry entry = {
			v.name, v.size, {t->versions.at + at + sizeof(v), v.id_len}};

		at += sizeof(v) + v.id_len;
		if (remote_parse_name(v.name, &id) && find_known(t, &id))
			continue;
		e = erase ? objects_remove_version(r->objects, &entry, REMOTE_REQUEST_MS)
			  : ERR_REFUSED;
		if (e != ERR_REFUSED)
			continue;
		*ret = (struct inventory_versions){true, ret->count + 1, ret->bytes + entry.size};
		e = ERR_OK;
	}
	return e;
}

/* The listing ends before the first deletion, because its next page begins after a version. */
enum err inventory_old_versions(struct remote *r, bool erase, struct inventory_versions *ret)
{
	struct inventory found = {0};
	struct taking t = {.result = &found};
	enum err e =
		objects_list_versions(r->objects, "", on_version, &t.versions, REMOTE_REQUEST_MS);

	*ret = (struct inventory_versions){0};
	if (e == ERR_NOTSUP)
		ret->may_exist = t.versions.len || (objects_traits(r->objects) & OBJECTS_VERSIONED);
	else if (!e && t.versions.len)
		e = visit_versions(r, &t, erase, ret);
	inventory_fini(&found);
	wr_fini(&t.known);
	wr_fini(&t.versions);
	return e == ERR_NOTSUP ? ERR_OK : e;
}
