// SPDX-License-Identifier: MIT
/*
 * databases.c - report the SQLite databases that need a journal on this device
 *
 * A database whose next image is on its way counts as a file that is being written.  One whose
 * journal gives no image does not, because nobody should wait for it.  Requests that promise that
 * everything is published therefore ask here.
 */
#include "daemon/rpc/databases.h"
#include "daemon/folders_impl.h"
#include "daemon/rpc/last_path.h"
#include "daemon/rpc/tell.h"
#include "replica/content/sidecars.h"
#include "replica/parts/query/node_open_files.h"
#include <limits.h>

#define LISTED_MAX 100

static void path_of(struct node *n, struct inode_id id, char *path, size_t size)
{
	if (view_path(node_view(n), id, path, size))
		(void)snprintf(path, size, "a removed database");
	else
		memmove(path, path + 1, strlen(path)); /* without the leading slash */
}

/* Append a database to a list, unless that is full. */
static void add_database(struct node *n, struct inode_id id, const char *state, json_t *list)
{
	char path[PATH_MAX];

	if (json_array_size(list) == LISTED_MAX)
		return;
	json_t *entry = json_pack("{s:s}", "state", state);

	path_of(n, id, path, sizeof(path));
	tell_put(entry, "path", path);
	(void)json_array_append_new(list, entry);
}

json_t *databases_json(struct host *h)
{
	json_auto_t *pending = json_array();
	json_auto_t *published = json_array();
	json_t *list = json_array(); /* the worst come first */

	/* There is only one pass, because a database may change its state at each yield. */
	host_lock(h);
	struct node *n = host_node(h);

	for (struct inode_id id = {0}; node_next_database(n, &id); host_yield(h)) {
		const enum database_state state = node_database(n, id);

		if (state == DATABASE_STUCK)
			add_database(n, id, "stuck", list);
		else if (state == DATABASE_PENDING)
			add_database(n, id, "pending", pending);
		else
			add_database(n, id, "published", published);
	}
	host_unlock(h);
	(void)json_array_extend(list, pending);
	(void)json_array_extend(list, published);
	while (json_array_size(list) > LISTED_MAX)
		(void)json_array_remove(list, json_array_size(list) - 1);
	return list;
}

static bool has_magic(struct host *h, uint64_t file)
{
	uint8_t start[sizeof(SQLITE_MAGIC)];
	uint32_t len = 0;

	return !host_read(h, file, 0, sizeof(start), 0, true, start, &len) &&
	       len == sizeof(start) && memcmp(start, SQLITE_MAGIC, len) == 0;
}

json_t *databases_outdated_json(struct host *h)
{
	struct outdated_file files[LISTED_MAX];
	struct inode_id last = {0, 0};
	char path[PATHS_ENTRY_MAX];
	json_t *list = json_array();

	host_lock(h);
	const uint32_t count = node_open_files_outdated(host_node(h), files, LISTED_MAX);

	host_unlock(h);
	for (const struct outdated_file *f = files; f < files + count; f++) {
		if (inode_equal(f->inode, last) || (!f->is_database && !has_magic(h, f->file)))
			continue;
		json_t *entry = json_object();

		last = f->inode;
		host_lock(h);
		tell_put(entry, "path",
			 last_path_find(h, f->inode, path) ? path + (path[0] == '/') : "");
		host_unlock(h);
		(void)json_array_append_new(list, entry);
	}
	return list;
}

const char *databases_block(struct host *h, const struct shown *file)
{
	host_lock(h);
	const enum database_state state = node_database(host_node(h), file->id);
	const bool is_behind =
		file->kind == SHOWN_LINK && node_database_misleads(host_node(h), file);

	host_unlock(h);
	if (state == DATABASE_PENDING)
		return "database pending";
	if (state == DATABASE_STUCK)
		return "database stuck";
	return state == DATABASE_PUBLISHED || is_behind ? "database in use" : NULL;
}

bool databases_are_stuck(struct host *h, struct inode_id file, const char *action,
			 struct folders_say *say)
{
	char path[PATH_MAX];

	host_lock(h);
	struct node *n = host_node(h);
	const bool stuck = inode_none(file) ? node_stuck_database(n, &file)
					    : node_database(n, file) == DATABASE_STUCK;

	if (stuck)
		path_of(n, file, path, sizeof(path));
	host_unlock(h);
	if (stuck)
		(void)folders_failed(say, EXIT_FALSE,
				     "cannot %s: %s may have commits that are only on this "
				     "computer, because peerfs cannot apply its SQLite journal. "
				     "Open the database with its program, and close it.",
				     action, path);
	return stuck;
}

bool databases_is_journal(struct host *h, const char *path_in_folder)
{
	struct shown s = {.id = INODE_ROOT};
	enum err e = ERR_OK;

	host_lock(h);
	for (const char *at = path_in_folder; !e && *(at += strspn(at, "/"));) {
		const struct bytes name = {(const uint8_t *)at, strcspn(at, "/")};

		e = node_lookup(host_node(h), s.id, name, &s);
		at += name.len;
	}
	host_unlock(h);
	return !e && sidecars_is_id(s.id);
}
