// SPDX-License-Identifier: MIT
/* held_files.c - list the files that the held changes of a device concern: see held_files.h */
#include "daemon/rpc/members/held_files.h"
#include "base/map.h"
#include "daemon/rpc/tell.h"
#include "replica/parts/accept/node_guard.h"

enum effect { EFFECT_CREATED, EFFECT_CHANGED, EFFECT_REMOVED, EFFECTS };

struct file {
	uint64_t order; /* of its latest record */
	bool created, removed;
	struct spot place; /* name_len 0: the records do not name it */
};

struct listing {
	struct host *host;
	struct map *files; /* inode -> struct file */
	struct map *latest; /* ~order, big-endian -> inode */
	uint64_t records;
};

static struct bytes key_of(const struct inode_id *id)
{
	return (struct bytes){(const uint8_t *)id, sizeof(*id)};
}

static bool get_file(const struct listing *l, struct inode_id id, struct file *ret)
{
	struct bytes value;

	*ret = (struct file){0};
	if (!map_get(l->files, key_of(&id), &value))
		return false;
	memcpy(ret, value.at, value.len);
	return true;
}

static struct bytes order_key(uint64_t order, uint8_t ret[sizeof(uint64_t)])
{
	struct wr w = {.room = sizeof(uint64_t)};

	w.at = ret;
	wr_be64(&w, ~order);
	return wr_view(&w);
}

static enum err add_record(struct listing *l, const struct record *r)
{
	uint8_t order[sizeof(uint64_t)];
	struct file f;

	if (r->kind > REC_ATTR || (r->kind == REC_LINK && r->link.pinned))
		return ERR_OK;
	if (get_file(l, r->inode, &f))
		(void)map_del(l->latest, order_key(f.order, order));
	f.order = ++l->records;
	f.created |= r->kind == REC_INODE;
	if (r->kind == REC_LINK)
		f.removed = !r->link.has_place;
	if (r->kind == REC_LINK && (r->link.has_place || r->link.has_prev)) {
		const struct place *p = r->link.has_place ? &r->link.place : &r->link.prev;

		f.place.parent = p->parent;
		f.place.name_len = (uint16_t)p->name.len;
		memcpy(f.place.name, p->name.at, p->name.len);
	}
	const size_t len = offsetof(struct file, place.name) + f.place.name_len;
	const enum err e = map_put(l->files, key_of(&r->inode), (struct bytes){(uint8_t *)&f, len});

	return e ? e : map_put(l->latest, order_key(f.order, order), key_of(&r->inode));
}

/* Read the k-th unapplied bundle, if it is in one of the logs.  Returns ERR_NOENT after the last.
 */
static enum err add_bundle(struct listing *l, uint32_t k, const uint64_t *incs, uint32_t count)
{
	struct bundle *b = NULL;
	struct arrival arrival;

	host_lock(l->host);
	enum err e = node_guard_unapplied(host_node(l->host), k, &arrival);

	for (uint32_t n = 0; !e && !b && n < count; n++)
		if (incs[n] == arrival.in.inc)
			e = host_read_bundle(l->host, arrival.at, arrival.len, &b);
	host_unlock(l->host);
	for (uint32_t n = 0; !e && b && n < b->count; n++)
		e = add_record(l, &b->records[n]);
	bundle_free(b);
	return e;
}

static json_t *path_json(const struct listing *l, struct inode_id id)
{
	char path[PATHS_MAX];
	char above[PATHS_MAX / 2];
	size_t start = sizeof(path) - 1;
	struct file f;

	path[start] = 0;
	while (get_file(l, id, &f) && f.place.name_len && start > sizeof(above) + NAME_BYTES_MAX) {
		start -= f.place.name_len;
		memcpy(path + start, f.place.name, f.place.name_len);
		path[--start] = '/';
		id = f.place.parent;
	}
	host_lock(l->host);
	if (view_path(node_view(host_node(l->host)), id, above, sizeof(above)))
		(void)snprintf(above, sizeof(above), "/...");
	host_unlock(l->host);
	if (!inode_equal(id, INODE_ROOT) || !path[start]) {
		start -= strlen(above);
		memcpy(path + start, above, strlen(above));
	}
	json_t *o = json_object();

	tell_put(o, "path", path + start + 1);
	return o;
}

static json_t *effect_json(const struct listing *l, enum effect wanted)
{
	json_t *paths = json_array();
	struct bytes key = bytes_text("");
	struct bytes value;
	uint64_t count = 0;

	while (map_next(l->latest, key, true, &key, &value)) {
		struct inode_id id;
		struct file f;

		memcpy(&id, value.at, sizeof(id));
		if (!get_file(l, id, &f) || (f.created && f.removed))
			continue;
		const enum effect existing = f.removed ? EFFECT_REMOVED : EFFECT_CHANGED;

		if ((f.created ? EFFECT_CREATED : existing) == wanted &&
		    count++ < HELD_FILES_LISTED)
			(void)json_array_append_new(paths, path_json(l, id));
	}
	return json_pack("{s:I, s:o}", "count", (json_int_t)count, "paths", paths);
}

enum err held_files_list(struct host *h, const uint64_t *incs, uint32_t count, json_t **ret)
{
	struct listing l = {.host = h, .files = map_new(), .latest = map_new()};
	enum err e = l.files && l.latest ? ERR_OK : fail(ERR_NOMEM);

	for (uint32_t k = 0; !e; k++)
		e = add_bundle(&l, k, incs, count);
	if (e == ERR_NOENT)
		*ret = json_pack("{s:o, s:o, s:o}", "created", effect_json(&l, EFFECT_CREATED),
				 "changed", effect_json(&l, EFFECT_CHANGED), "removed",
				 effect_json(&l, EFFECT_REMOVED));
	map_free(l.files);
	map_free(l.latest);
	return e == ERR_NOENT ? ERR_OK : e;
}
