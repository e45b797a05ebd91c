// SPDX-License-Identifier: MIT
/* personal_list.c - see personal_list.h */
#include "daemon/rpc/history/personal_list.h"
#include "base/cleanup.h"
#include "base/map.h"
#include "daemon/rpc/history/personal_unlock.h"
#include "daemon/rpc/last_path.h"
#include "folder/jobs/sealed_attrs.h"

struct gathering {
	struct personal_list *list;
	const struct membership *members;
	struct bytes path; /* without slashes at its ends */
	struct wr items;
	struct map *dirs; /* inode -> the path at which it is or was last, with a NUL; or nothing */
	char buffer[PATHS_ENTRY_MAX];
	/* The copies of one computer follow each other, so the last judgement is kept. */
	struct device_id writer;
	struct personal_name prefix; /* of its present sealing key */
	bool is_doubted;
};

static bool open_value(const struct personal_list *l, const char *name, struct bytes value,
		       struct wr *plain, struct personal_copy *ret)
{
	const struct personal_place place = {&l->folder->id, bytes_text(name)};
	const uint8_t *key = personal_unlock_find(l->unlocked, value);

	if (key && personal_copy_decrypt(value, key, place, plain, ret))
		return true;
	return hostpersonal_open(l->folder->host, name, value, plain, ret);
}

static enum personal_standing judge(struct gathering *g, const char *name,
				    const struct device_id *writer)
{
	struct device_id key;

	if (!device_equal(&g->writer, writer)) {
		g->writer = *writer;
		g->is_doubted = mine_find(&g->list->view->mine->own, writer) &&
				hostpersonal_doubts(g->list->folder->host, writer);
		g->prefix = hostpersonal_find_key(g->list->folder->host, writer, &key)
				    ? personal_copy_prefix(&key)
				    : (struct personal_name){};
	}
	const bool has_present_key =
		g->prefix.text[0] && bytes_prefix(bytes_text(name), bytes_text(g->prefix.text));

	return personal_circle_judge(g->list->view->mine, g->members, writer, has_present_key,
				     g->is_doubted);
}

/* Append the path that a copy's file has now, or had last.  Returns false if that is unknown. */
static bool put_present_path(struct gathering *g, const struct personal_copy *copy, struct wr *to)
{
	struct host *h = g->list->folder->host;
	uint8_t room[INODE_ID_LEN];
	const struct bytes key = ids_key(room, copy->dir);
	struct bytes dir;

	if (!map_get(g->dirs, key, &dir)) { /* Finding a removed directory reads the history. */
		host_lock(h);
		const bool is_known = last_path_find(h, copy->dir, g->buffer);

		host_unlock(h);
		dir = (struct bytes){(const uint8_t *)g->buffer,
				     is_known ? strlen(g->buffer) + 1 : 0};
		(void)!map_put(g->dirs, key, dir);
	}
	if (!dir.len)
		return false;
	const char *text = (const char *)dir.at + strspn((const char *)dir.at, "/");

	wr_bytes(to, bytes_text(text));
	if (text[0])
		wr_u8(to, '/');
	wr_bytes(to, personal_copy_rest(copy));
	return true;
}

static bool is_wanted(const struct gathering *g, struct bytes path)
{
	if (!bytes_prefix(path, g->path))
		return false;
	if (path.len == g->path.len)
		return true;
	return g->list->includes_below && (!g->path.len || path.at[g->path.len] == '/');
}

static enum err add_item(struct gathering *g, struct personal_item item, struct bytes path)
{
	if (!is_wanted(g, path))
		return ERR_OK;
	item.path = strndup((const char *)path.at, path.len);
	if (item.path)
		wr_raw(&g->items, &item, sizeof(item));
	if (item.path && !g->items.bad)
		return ERR_OK; /* NOLINT(clang-analyzer-unix.Malloc): the list has the path */
	free(item.path);
	return fail(ERR_NOMEM);
}

static bool is_relevant(const struct personal_list *l, const struct personal_version *v,
			struct bytes value)
{
	if (v->standing <= PERSONAL_FORMER)
		return true;
	if (l->from && device_equal(l->from, &v->writer))
		return true;
	/* The user's lost computer may have a label, and so look like a colleague's. */
	return v->standing == PERSONAL_COLLEAGUE && personal_unlock_find(l->unlocked, value);
}

/* Return true if a copy is known to be that of another file, so that it need not be decrypted. */
static bool is_elsewhere(struct gathering *g, const char *name, struct bytes value)
{
	struct personal_copy copy;
	auto_wr path = {};
	auto_wr present = {};

	if (!hostpersonal_recall(g->list->folder->host, name, value, &path, &copy))
		return false;
	if (is_wanted(g, copy.path))
		return false;
	if (!put_present_path(g, &copy, &present))
		return true;
	return !present.bad && !is_wanted(g, wr_view(&present));
}

static enum err add_copy(void *gathering, const char *name, struct bytes value)
{
	struct gathering *g = gathering;
	struct personal_list *l = g->list;
	struct personal_item item = {};
	struct personal_copy copy;
	auto_wr plain = {};
	auto_wr present = {};

	if (strlen(name) >= sizeof(item.attribute.text) || !personal_copy_peek(value, &copy))
		return ERR_OK;
	memcpy(item.attribute.text, name, strlen(name));
	item.version = (struct personal_version){.writer = copy.writer,
						 .standing = judge(g, name, &copy.writer),
						 .time_ms = copy.time_ms};
	if (!is_relevant(l, &item.version, value) || is_elsewhere(g, name, value))
		return ERR_OK;
	if (!open_value(l, name, value, &plain, &copy)) {
		const struct personal_closed closed = {item.attribute, item.version.time_ms};

		if (item.version.standing == PERSONAL_FORMER)
			wr_raw(&l->closed, &closed, sizeof(closed));
		return plain.bad || l->closed.bad ? fail(ERR_NOMEM) : ERR_OK;
	}
	hash_blake(copy.contents, &item.contents);
	item.size = copy.contents.len;
	item.dir = copy.dir;
	item.version.removed_ms = copy.removed_ms;
	const bool has_moved =
		put_present_path(g, &copy, &present) && !bytes_equal(wr_view(&present), copy.path);

	if (present.bad)
		return fail(ERR_NOMEM);
	const enum err e = has_moved ? add_item(g, item, wr_view(&present)) : ERR_OK;

	item.version.has_moved = has_moved;
	return e ? e : add_item(g, item, copy.path);
}

static int compare_items(const void *first, const void *second)
{
	const struct personal_item *a = first, *b = second;
	const int by_path = strcmp(a->path, b->path);

	if (by_path)
		return by_path;
	if (a->version.time_ms != b->version.time_ms)
		return a->version.time_ms > b->version.time_ms ? -1 : 1;
	return (int)a->version.standing - (int)b->version.standing;
}

enum err personal_list_gather(struct personal_list *l)
{
	auto_free struct gathering *g = calloc(1, sizeof(*g));

	if (!g || !l->view)
		/* NOLINTNEXTLINE(clang-analyzer-unix.Malloc): it misses auto_free */
		return fail(ERR_NOMEM);
	g->list = l;
	g->members = person_view_folder(l->view, l->folder->name);
	if (!g->members) /* It has opened just now. */
		return ERR_AGAIN;
	g->path = bytes_text(l->path + strspn(l->path, "/"));
	while (g->path.len && g->path.at[g->path.len - 1] == '/')
		g->path.len--;
	g->dirs = map_new();
	l->unlocked = personal_unlock_load(l->folder->host, l->papers);
	const enum err e =
		g->dirs && l->unlocked
			? sealed_attrs_each_copy(l->folder->host, PERSONAL_COPY_PREFIX, add_copy, g)
			: fail(ERR_NOMEM);

	map_free(g->dirs);
	l->items = (void *)g->items.at;
	l->count = g->items.len / sizeof(*l->items);
	if (l->count)
		qsort(l->items, l->count, sizeof(*l->items), compare_items);
	return e;
}

void personal_list_fini(struct personal_list *l)
{
	for (size_t k = 0; k < l->count; k++)
		free(l->items[k].path);
	free(l->items);
	l->items = nullptr;
	l->count = 0;
	wr_fini(&l->closed);
	map_free(l->unlocked);
	l->unlocked = nullptr;
}

size_t personal_list_count_versions(const struct personal_list *l, size_t first)
{
	size_t end = first;

	assert(first < l->count);
	while (end < l->count && strcmp(l->items[end].path, l->items[first].path) == 0)
		end++;
	return end - first;
}

bool personal_list_open(const struct personal_list *l, const struct personal_item *item,
			struct wr *plain, struct personal_copy *ret)
{
	auto_wr value = {};
	struct hash contents;

	if (sealed_attrs_get_copy(l->folder->host, item->attribute.text, &value))
		return false;
	if (!open_value(l, item->attribute.text, wr_view(&value), plain, ret))
		return false;
	hash_blake(ret->contents, &contents);
	return device_equal(&ret->writer, &item->version.writer) &&
	       bytes_equal(BYTES_OF(contents.b), BYTES_OF(item->contents.b));
}
