// SPDX-License-Identifier: MIT
/*
 * ignored_paths.c - list the topmost ignored entries of a folder, with or without a mount
 *
 * The ignored tree has a directory for each shared one that holds ignored entries (trees.h).  The
 * walk enters only those directories, so an ignored directory costs one step.  It is breadth-first,
 * so a list that is cut off has the paths nearest to the top.
 */
#include "daemon/rpc/contents/ignored_paths.h"
#include "base/cleanup.h"
#include "daemon/rpc/contents/local_entries.h"
#include "daemon/rpc/tell.h"
#include "folder/jobs/hosterase.h"
#include "fuse/ignore/trees.h"
#include "os/ctl.h"
#include <stdlib.h>

#define JSON_BYTES 64 /* around each path */
#define ESCAPED_BYTES_MAX 8 /* for one byte of a path, in "path" and "path_hex" together */

/* A path is "" for the top of the folder, and otherwise starts with a slash. */
struct walk {
	struct host *shared, *ignored;
	const char *start;
	json_t *queue; /* the paths of the shared directories to enter */
	json_t *entries;
	bool lists_only_hiding;
	uint64_t count, limit;
	size_t reply_bytes;
	enum err error;
};

static bool is_shared_dir(const struct walk *w, const char *path)
{
	struct shown entry;

	return local_entries_look_up(w->shared, path, &entry) == ERR_OK && entry.type == TYPE_DIR;
}

/* List an entry of the ignored tree, or queue it if it only holds other entries. */
static enum err visit(struct walk *w, const char *path, bool is_dir)
{
	if (!path[0] || (is_dir && is_shared_dir(w, path)))
		return json_array_append_new(w->queue, json_string_nocheck(path)) ? fail(ERR_NOMEM)
										  : ERR_OK;
	if (w->lists_only_hiding &&
	    local_entries_look_up(w->shared, path, &(struct shown){0}) == ERR_NOENT)
		return ERR_OK;
	w->count++;
	w->reply_bytes += JSON_BYTES + ESCAPED_BYTES_MAX * strlen(path);
	if (w->count > w->limit || w->reply_bytes > CTL_BYTES_MAX)
		return ERR_OK;
	json_t *entry = json_pack("{s:b}", "directory", is_dir);

	tell_put(entry, "path", path + 1);
	return json_array_append_new(w->entries, entry) ? fail(ERR_NOMEM) : ERR_OK;
}

static enum err visit_children(struct walk *w, const char *dir_path)
{
	struct shown dir, child = {0};
	enum err e = local_entries_look_up(w->ignored, dir_path, &dir);

	while (!e) {
		const struct shown last = child;
		auto_free char *path = NULL;

		host_lock(w->ignored);
		e = node_next(host_node(w->ignored), dir.id,
			      (struct bytes){last.name, last.name_len}, &child);
		host_unlock(w->ignored);
		if (e)
			break;
		if (asprintf(&path, "%s/%.*s", dir_path, (int)child.name_len,
			     (const char *)child.name) < 0) {
			path = NULL;
			return fail(ERR_NOMEM);
		}
		e = visit(w, path, child.type == TYPE_DIR);
	}
	return e == ERR_NOENT ? ERR_OK : e;
}

static void walk_tree(struct host *ignored, void *walk)
{
	struct walk *w = walk;
	struct shown start;

	w->ignored = ignored;
	enum err e = local_entries_look_up(ignored, w->start, &start);

	if (e == ERR_NOENT) /* Nothing is ignored there. */
		return;
	if (!e)
		e = visit(w, w->start, start.type == TYPE_DIR);
	for (size_t i = 0; !e && i < json_array_size(w->queue); i++)
		e = visit_children(w, json_string_value(json_array_get(w->queue, i)));
	w->error = e;
}

/* The caller holds the daemon's mutex, so no mount can open or close the ignored tree. */
static enum err walk_folder(const struct folder *f, struct walk *w)
{
	struct trees *opened = NULL;
	const enum err e = f->mount ? ERR_OK : trees_new(f->host, NULL, &opened);

	if (e)
		return e;
	hosterase_visit_ignored(f->host, walk_tree, w);
	trees_free(opened);
	if (w->error || w->count || !w->start[0])
		return w->error;
	return local_entries_look_up(w->shared, w->start,
				     &(struct shown){0}); /* The path may be mistyped. */
}

static enum exits list_in(struct asked *a, const struct folder *f, const char *rest)
{
	const json_int_t limit = method_integer(a, "limit");
	json_auto_t *queue = json_array(), *entries = json_array();
	struct walk w = {.shared = f->host,
			 .start = strcmp(rest, "/") == 0 ? "" : rest,
			 .queue = queue,
			 .entries = entries,
			 .lists_only_hiding = field_flag(a->parameters, "hiding"),
			 .limit = limit > 0 ? (uint64_t)limit : UINT64_MAX};
	const enum err e = walk_folder(f, &w);

	if (e)
		return folders_failed(&a->say, exits_of(e),
				      "cannot list the ignored files of %s: %s", a->path,
				      err_text(e));
	a->result = json_pack("{s:O, s:I}", "ignored", entries, "count", (json_int_t)w.count);
	return EXIT_DONE;
}

enum exits ignored_paths_list(struct asked *a)
{
	const char *rest = "";

	(void)pthread_mutex_lock(&a->d->mutex);
	struct folder *f = tell_folder_at(a->d, a->path, &rest, &a->say);
	const enum exits x = f ? list_in(a, f, rest) : EXIT_NO_SUCH;

	if (f)
		loop_put(a->d->loop, f);
	(void)pthread_mutex_unlock(&a->d->mutex);
	return x;
}
