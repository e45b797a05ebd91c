// SPDX-License-Identifier: MIT
/*
 * folder_moves.c - recognize files that a device has moved from one folder to another
 *
 * A program moves files between two mounts by copying and removing them.  The folders have
 * different keys, so their contents cannot be compared without reading them.  A file therefore
 * counts as moved if the same device has created one in another folder that has its relative path,
 * its size and its modification time, and that still exists.
 *
 * That is a guess, so it changes only the words of a message.
 */
#include "daemon/rpc/history/folder_moves.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "base/map.h"
#include "base/room.h"
#include "codec/manifest.h"
#include "folder/hosthistory.h"
#include <stdio.h>
#include <stdlib.h>

struct moved_file {
	uint64_t likeness; /* a hash of its author, name, size and modification time */
	struct device_id author;
	int64_t time_ms;
	uint64_t folder;
	char *path;
	bool is_removed; /* otherwise it was created */
};

struct folder_moves {
	struct moved_file *at;
	uint32_t count, room;
	struct map *created; /* struct created_key -> its position in the array */
};

struct created_key {
	uint64_t likeness, path_hash;
};

struct folder_moves *folder_moves_new(void)
{
	struct folder_moves *m = calloc(1, sizeof(*m));

	if (m && (m->created = map_new()))
		return m;
	free(m);
	return NULL;
}

void folder_moves_free(struct folder_moves *m)
{
	if (!m)
		return;
	for (uint32_t i = 0; i < m->count; i++)
		free(m->at[i].path);
	free(m->at);
	map_free(m->created);
	free(m);
}

static bool find_likeness(struct view *v, const struct change_item *item, uint64_t *ret)
{
	struct past_version version = {};
	struct view_attr attr;

	if (item->event.kind == CHANGES_CREATED && !view_is_shown(v, item->event.inode))
		return false;
	if (past_stat(v, item->event.inode, &attr))
		return false;
	const int64_t mtime_s = attr.mtime_ns / 1000000000;

	if (attr.version.inc && past_content(v, item->event.inode, attr.version, &version))
		return false;
	const uint64_t facts[] = {version.content ? manifest_size(past_bytes(&version)) : 0,
				  (uint64_t)mtime_s, hash_xxh(BYTES_OF(item->author.b), 0),
				  hash_xxh(bytes_text(strrchr(item->path, '/')), 0)};

	past_version_fini(&version);
	*ret = hash_xxh(BYTES_OF(facts), 0);
	return true;
}

static struct bytes key_bytes(const struct created_key *key)
{
	return (struct bytes){(const uint8_t *)key, sizeof(*key)};
}

static bool add_file(struct folder_moves *m, const struct folder *f, const struct change_item *item)
{
	struct moved_file file = {.author = item->author,
				  .time_ms = item->event.time_ms,
				  .folder = f->no,
				  .is_removed = item->event.kind == CHANGES_REMOVED};

	/* A removed file that cannot be described matches nothing. */
	if (!find_likeness(node_view(host_node(f->host)), item, &file.likeness) && !file.is_removed)
		return true;
	struct moved_file *at = room_for_one(m->at, m->count, &m->room, sizeof(*at));

	if (!at)
		return false;
	m->at = at;
	file.path = strdup(item->path);
	if (!file.path)
		return false;
	const uint32_t position = m->count++;
	const struct created_key key = {file.likeness, hash_xxh(bytes_text(file.path), 0)};

	at[position] = file;
	return file.is_removed ||
	       !map_put(m->created, key_bytes(&key),
			(struct bytes){(const uint8_t *)&position, sizeof(position)});
}

bool folder_moves_add(struct folder_moves *m, const struct folder *f,
		      const struct change_list *list)
{
	bool is_added = true;

	assert(!list->is_truncated);
	hosthistory_lock(f->host);
	for (uint32_t i = 0; is_added && i < list->count; i++) {
		const struct changes_event *event = &list->items[i].event;

		if (event->type != TYPE_FILE)
			continue;
		if (event->kind == CHANGES_CREATED || event->kind == CHANGES_REMOVED)
			is_added = add_file(m, f, &list->items[i]);
		host_yield(f->host);
	}
	hosthistory_unlock(f->host);
	return is_added;
}

/* Return a file's path below the directory, with its slash, if the query selects it; or NULL. */
static const char *selected_part(const struct moved_file *file, const struct folder_moves_query *q)
{
	const size_t len = strlen(q->dir);

	if (!file->is_removed || !device_equal(&file->author, &q->device))
		return NULL;
	if (file->time_ms < q->from_ms || file->time_ms > q->until_ms)
		return NULL;
	if (strncmp(file->path, q->dir, len) != 0 || file->path[len] != '/')
		return NULL;
	return file->path + len;
}

static const struct moved_file *file_at(const struct folder_moves *m, struct bytes position)
{
	uint32_t index;

	memcpy(&index, position.at, sizeof(index));
	return &m->at[index];
}

static bool has_all(const struct folder_moves *m, const struct folder_moves_query *q,
		    const char *destination)
{
	uint64_t count = 0;

	for (const struct moved_file *file = m->at; file < m->at + m->count; file++) {
		const char *part = selected_part(file, q);
		struct bytes position;
		char *path;

		if (!part)
			continue;
		if (asprintf(&path, "%s%s", destination, part) < 0)
			return false;
		const struct created_key key = {file->likeness, hash_xxh(bytes_text(path), 0)};

		free(path);
		if (!map_get(m->created, key_bytes(&key), &position) ||
		    file_at(m, position)->folder == file->folder)
			return false;
		count++;
	}
	return count >= q->files;
}

/* Try each directory in which the copy of one removed file has the same relative path. */
static char *find_by_sample(const struct folder_moves *m, const struct folder_moves_query *q,
			    const struct moved_file *sample)
{
	const struct bytes likeness = {(const uint8_t *)&sample->likeness,
				       sizeof(sample->likeness)};
	const char *part = selected_part(sample, q);
	struct bytes key = likeness, position;

	while (map_next(m->created, key, true, &key, &position) && bytes_prefix(key, likeness)) {
		const char *path = file_at(m, position)->path;
		const size_t len = strlen(path) - MIN(strlen(path), strlen(part));
		char *destination = strcmp(path + len, part) == 0 ? strndup(path, len) : NULL;

		if (destination && has_all(m, q, destination))
			return destination;
		free(destination);
	}
	return NULL;
}

char *folder_moves_find(const struct folder_moves *m, const struct folder_moves_query *query)
{
	for (uint32_t i = 0; i < m->count; i++)
		if (selected_part(&m->at[i], query))
			return find_by_sample(m, query, &m->at[i]);
	return NULL;
}
