// SPDX-License-Identifier: MIT
/*
 * last_deletions.c - see last_deletions.h
 *
 * A deleted directory stands for its contents.  A deletion whose name occurs in the path of an
 * unreadable file is probably the original, and is listed first.
 */
#include "daemon/rpc/history/last_deletions.h"
#include "base/map.h"
#include "daemon/rpc/history/change_walk.h"
#include "daemon/rpc/tell.h"
#include "os/field.h"
#include "replica/parts/gc/node_heard.h"
#include "replica/parts/time/node_clock.h"
#include "replica/tree/history/holds.h"
#include <stdlib.h>

#define LISTED_MAX 10

struct author {
	struct device_id device;
	char name[MEMBER_NAME_MAX + 1];
	int64_t since_ms;
};

struct search {
	struct author authors[LAST_DELETIONS_FILES_MAX];
	uint32_t authors_count;
	struct map *names; /* the components of the unreadable files' paths */
	char path[PATHS_ENTRY_MAX];
};

struct findings { /* about one author */
	json_t *likely, *others; /* each has at most LISTED_MAX entries */
	uint64_t count;
	bool is_complete;
};

/* ---- the unreadable files ---- */

static void note_names(struct search *s, struct node *n, struct inode_id file)
{
	char *rest;

	if (view_path(node_view(n), file, s->path, sizeof(s->path)))
		return;
	for (char *name = strtok_r(s->path, "/", &rest); name; name = strtok_r(NULL, "/", &rest))
		(void)!map_put(s->names, bytes_text(name), bytes_text("")); /* only for the order */
}

static struct author *find_author(struct search *s, const struct device_id *device)
{
	for (uint32_t k = 0; k < s->authors_count; k++)
		if (device_equal(&s->authors[k].device, device))
			return &s->authors[k];
	assert(s->authors_count < ARRAY_LEN(s->authors));
	s->authors[s->authors_count] = (struct author){.device = *device, .since_ms = INT64_MAX};
	return &s->authors[s->authors_count++];
}

static void note_file(struct search *s, struct node *n, struct inode_id file)
{
	struct node_stat st;

	if (node_stat(n, file, 0, &st))
		return;
	const uint64_t writer = st.a.version.inc ? st.a.version.inc : file.inc;
	const struct device_id device = node_author_device(n, writer);

	if (node_role(n, &device) != ROLE_NONE) /* It may still supply the file. */
		return;
	struct author *author = find_author(s, &device);
	/* The upload may have been stuck for long before the last contact. */
	const int64_t written_ms = st.ctime_ns / 1000000;
	const int64_t heard_ms = node_heard_last_ms(n, &device, node_clock_wall_ms(n));

	(void)node_author(n, writer, author->name);
	author->since_ms = MIN(author->since_ms, MIN(written_ms, heard_ms) - HOLDS_LAST_DAYS_MS);
	author->since_ms = MAX(author->since_ms, 0);
	note_names(s, n, file);
}

/* ---- the deletions ---- */

static bool is_deletion(const struct change_item *item)
{
	if (item->event.kind != CHANGES_REMOVED)
		return false;
	if (!item->event.stamp.inc) /* Its author is unknown. */
		return false;
	return !item->event.is_auxiliary;
}

/* Return true if unreadable files may be copies of a deleted entry. */
static bool may_be_original(const struct change_item *item)
{
	if (!is_deletion(item))
		return false;
	if (strstr(item->path, "/.git/")) /* git deletes its own files all the time. */
		return false;
	return item->event.type == TYPE_FILE || item->event.type == TYPE_DIR;
}

static bool has_key(const struct map *m, struct bytes key)
{
	return map_get(m, key, &(struct bytes){NULL, 0});
}

static void add_deletion(const struct search *s, const struct folder *f,
			 const struct change_item *item, const char *name, struct findings *found)
{
	json_t *list = has_key(s->names, bytes_text(name)) ? found->likely : found->others;

	found->count++;
	if (json_array_size(list) == LISTED_MAX)
		return;
	json_t *entry = json_object();

	tell_put(entry, "folder", f->name);
	tell_put(entry, "path", item->path);
	field_set_text(entry, "type", tell_type(item->event.type));
	field_set_signed(entry, "time_ms", item->event.time_ms);
	field_set_flag(entry, "same_name", list == found->likely);
	(void)json_array_append_new(list, entry);
}

/* Add the deletions of a list, each path once, except those inside a deleted directory.  Returns
 * ERR_NOMEM. */
static enum err add_deletions(const struct search *s, const struct folder *f,
			      const struct change_list *list, struct findings *found)
{
	const struct change_item *const end = list->items + list->count;
	struct map *directories = map_new(), *added = map_new();
	enum err e = directories && added ? ERR_OK : fail(ERR_NOMEM);

	for (const struct change_item *item = list->items; !e && item < end; item++)
		if (is_deletion(item) && item->event.type == TYPE_DIR)
			e = map_put(directories, bytes_text(item->path), bytes_text(""));
	for (const struct change_item *item = list->items; !e && item < end; item++) {
		const char *slash = strrchr(item->path, '/');

		assert(slash); /* The root has no changes. */
		const struct bytes parent = {(const uint8_t *)item->path,
					     (size_t)(slash - item->path)};

		if (!may_be_original(item) || has_key(directories, parent))
			continue;
		if (has_key(added, bytes_text(item->path)))
			continue;
		add_deletion(s, f, item, slash + 1, found);
		e = map_put(added, bytes_text(item->path), bytes_text(""));
	}
	map_free(added);
	map_free(directories);
	return e;
}

static void search_folder(const struct search *s, struct daemon *d, struct folder *f,
			  const struct author *author, struct findings *found)
{
	struct change_list list = {0};

	if (!tell_has_tree(d, f))
		return;
	if (!change_walk_list(d, f, &author->device, author->since_ms, &list) || list.is_truncated)
		found->is_complete = false;
	if (list.count && add_deletions(s, f, &list, found))
		found->is_complete = false;
	change_list_free(&list);
}

static json_t *author_json(const struct search *s, struct daemon *d, const struct author *author)
{
	struct findings found = {json_array(), json_array(), .is_complete = true};
	char id[2 * sizeof(author->device.b) + 1];
	json_t *o = json_object();
	struct folder *f;

	for (uint32_t i = 0; (f = loop_at(d->loop, i)); loop_put(d->loop, f), i++)
		search_folder(s, d, f, author, &found);
	for (size_t k = 0; json_array_size(found.likely) < LISTED_MAX; k++)
		if (json_array_append(found.likely, json_array_get(found.others, k)) != 0)
			break;
	json_decref(found.others);
	ids_hex(BYTES_OF(author->device.b), id);
	tell_put(o, "name", author->name);
	field_set_text(o, "device", id);
	field_set_signed(o, "since_ms", author->since_ms);
	field_set_number(o, "count", found.count);
	field_set_flag(o, "complete", found.is_complete);
	field_set(o, "deletions", found.likely);
	return o;
}

static void add_authors(const struct search *s, struct daemon *d, json_t *to)
{
	if (!s->authors_count)
		return;
	json_t *list = json_array();

	for (uint32_t k = 0; k < s->authors_count; k++)
		(void)json_array_append_new(list, author_json(s, d, &s->authors[k]));
	field_set(to, "last_deletions", list);
}

void last_deletions_add(struct daemon *d, struct folder *f, const struct inode_id *files,
			size_t count, json_t *to)
{
	struct search *s = count ? calloc(1, sizeof(*s)) : NULL;

	if (!s)
		return;
	s->names = map_new();
	host_lock(f->host);
	for (size_t k = 0; s->names && k < MIN(count, (size_t)LAST_DELETIONS_FILES_MAX); k++)
		note_file(s, host_node(f->host), files[k]);
	host_unlock(f->host);
	add_authors(s, d, to);
	map_free(s->names);
	free(s);
}
