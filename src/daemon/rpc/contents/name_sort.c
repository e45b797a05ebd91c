// SPDX-License-Identifier: MIT
/* name_sort.c - sort a directory by a column: see name_sort.h */
#include "daemon/rpc/contents/name_sort.h"
#include "base/name_key.h"
#include "base/room.h"
#include "folder/tour.h"

struct item {
	bool is_dir;
	int64_t value; /* in the column, or 0 */
	size_t key, name; /* offsets of strings in the text */
};

struct listing {
	const struct name_sort *sort;
	struct item *items;
	uint32_t count, capacity;
	struct wr text, folded;
};

static void add_size(void *total, const struct tour_item *item)
{
	int64_t *sum = total;

	if (item->a.type == TYPE_FILE)
		*sum += (int64_t)MIN(item->size, (uint64_t)(INT64_MAX - *sum));
}

static void skip_path(void *total, const char *path)
{
	(void)total, (void)path;
}

/* Call this under the folder lock, which it releases while it adds up a directory. */
static int64_t value_of(struct host *h, const struct shown *entry, enum name_sort_column column)
{
	int64_t total = 0;
	uint64_t skipped = 0;
	const struct tour_visitor visitor = {
		.arg = &total, .entry = add_size, .skipped = skip_path, .below = entry->id};
	struct node_stat st;

	if (column == NAME_SORT_NAME || node_stat(host_node(h), entry->id, 0, &st))
		return 0;
	if (column == NAME_SORT_MODIFIED)
		return st.mtime_ns;
	if (entry->type != TYPE_DIR)
		return (int64_t)st.size;
	host_unlock(h);
	(void)!tour(h, &visitor, &skipped); /* it fails if the directory is removed meanwhile */
	host_lock(h);
	return total;
}

static enum err collect(struct host *h, struct inode_id dir, struct listing *l)
{
	struct bytes name = bytes_text("");
	struct shown entry;
	enum err e;

	while (!(e = view_next(node_view(host_node(h)), dir, name, &entry))) {
		struct item item = {.is_dir = entry.type == TYPE_DIR,
				    .value = value_of(h, &entry, l->sort->column),
				    .key = l->text.len};
		struct item *items = room_for_one(l->items, l->count, &l->capacity, sizeof(item));

		if (!items)
			return fail(ERR_NOMEM);
		l->items = items;
		name = (struct bytes){entry.name, entry.name_len};
		name_key_fold(name, &l->folded);
		name_key_natural(l->folded.bad ? "" : (const char *)l->folded.at, &l->text);
		item.name = l->text.len;
		wr_bytes(&l->text, name);
		wr_u8(&l->text, 0);
		if (l->text.bad || l->folded.bad)
			return fail(ERR_NOMEM);
		name.at = l->text.at + item.name;
		if (!l->sort->hides_dots || name.at[0] != '.')
			l->items[l->count++] = item;
		host_yield(h);
	}
	return e == ERR_NOENT ? ERR_OK : e;
}

static int compare(const void *left, const void *right, void *listing)
{
	const struct listing *l = listing;
	const struct item *a = left, *b = right;
	const char *text = (const char *)l->text.at;
	int order = (a->value > b->value) - (a->value < b->value);

	if (a->is_dir != b->is_dir)
		return a->is_dir ? -1 : 1;
	if (!order)
		order = strcmp(text + a->key, text + b->key);
	if (!order)
		order = strcmp(text + a->name, text + b->name);
	return l->sort->descending ? -order : order;
}

enum err name_sort_run(struct host *h, struct inode_id dir, const struct name_sort *sort)
{
	struct listing l = {.sort = sort};
	struct shown entry;

	host_lock(h);
	enum err e = collect(h, dir, &l);

	host_unlock(h);
	*sort->ret_total = l.count;
	if (l.count)
		qsort_r(l.items, l.count, sizeof(*l.items), compare, &l);
	host_lock(h);
	for (uint64_t i = sort->skip; !e && i < l.count; i++) {
		const char *name = (const char *)l.text.at + l.items[i].name;

		if (!view_lookup(node_view(host_node(h)), dir, bytes_text(name), &entry) &&
		    !sort->found(sort->arg, &entry, name) && i + 1 < l.count)
			e = ERR_AGAIN;
	}
	host_unlock(h);
	free(l.items);
	wr_fini(&l.text);
	wr_fini(&l.folded);
	return e;
}
