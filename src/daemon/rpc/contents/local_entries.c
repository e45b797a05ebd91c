// SPDX-License-Identifier: MIT
/*
 * local_entries.c - see local_entries.h
 *
 * These entries have a method of their own, which a gateway cannot call, so no listing of the
 * shared tree can name them by mistake.
 *
 * The ignored tree also has a directory for each shared one that holds ignored entries (trees.h).
 * Those are left out.  The names are collected first and described afterwards, because the shared
 * tree and the rules come before the ignored tree in the order of locks.
 */
#include "daemon/rpc/contents/local_entries.h"
#include "base/cleanup.h"
#include "daemon/rpc/contents/name_search.h"
#include "daemon/rpc/contents/name_sort.h"
#include "daemon/rpc/tell.h"
#include "folder/jobs/hosterase.h"
#include "fuse/ignore/rules.h"
#include "fuse/union/unionfs_personal.h"
#include "fuse/union/unionfs_rules.h"

constexpr size_t PAGE_ENTRIES = 100;

struct listing {
	const char *dir; /* its path in the folder */
	uint64_t skip;
	struct name_search search; /* without words, the directory is listed */
	struct host *ignored;
	json_t *found;
	bool has_dir; /* the ignored tree has that directory */
	enum err error;
};

enum err local_entries_look_up(struct host *h, const char *path, struct shown *ret)
{
	host_lock(h);
	const enum err e = tell_walk(node_view(host_node(h)), path, ret);

	host_unlock(h);
	return e;
}

static bool has_dir(struct host *h, const char *path)
{
	struct shown entry;

	return local_entries_look_up(h, path, &entry) == ERR_OK && entry.type == TYPE_DIR;
}

/* Return the path of a listed entry in its folder, to be freed, or NULL. */
static char *path_of(const char *dir, const json_t *entry)
{
	auto_free char *bytes = nullptr;
	const char *name = method_path_of(entry, "name", &bytes);
	char *path;

	return !name || asprintf(&path, "%s/%s", dir, name) < 0 ? nullptr : path;
}

/* ---- collecting ---- */

static bool collect_entry(void *listing, const struct shown *entry, const char *name)
{
	struct listing *l = listing;
	json_t *o = json_pack("{s:s}", "type", tell_type(entry->type));
	struct node_stat st;

	tell_put(o, "name", name);
	if (!node_stat(host_node(l->ignored), entry->id, 0, &st)) {
		field_set_number(o, "size", st.size);
		field_set_signed(o, "modified_ms", MAX(st.mtime_ns / 1000000, 0));
	}
	(void)json_array_append_new(l->found, o);
	return json_array_size(l->found) < PAGE_ENTRIES;
}

static void collect(struct host *ignored, void *listing)
{
	struct listing *l = listing;
	struct shown dir;
	uint32_t total;
	const struct name_sort sort = {
		.skip = l->skip, .found = collect_entry, .arg = l, .ret_total = &total};
	const enum err e = local_entries_look_up(ignored, l->dir, &dir);

	l->error = e == ERR_NOENT || e == ERR_NOTDIR ? ERR_OK : e;
	l->has_dir = !e && dir.type == TYPE_DIR;
	if (!l->has_dir)
		return;
	l->ignored = ignored;
	l->error = l->search.words ? name_search_run(ignored, dir.id, &l->search)
				   : name_sort_run(ignored, dir.id, &sort);
}

/* ---- describing ---- */

/* Return what must happen before "ignore apply" shares an entry. */
static const char *sharing_of(const struct ruling *ruling, bool is_in_shared_dir)
{
	if (ruling->fixed)
		return "never";
	if (!is_in_shared_dir) /* As in git, no exception reaches into an ignored directory. */
		return "parent";
	if (!ruling->ignored || ruling->is_personal || ruling->is_backup)
		return "apply";
	if (ruling->file && strcmp(ruling->file, RULES_LOCAL) == 0)
		return "local_rules";
	if (ruling->file && ruling->file_dir_len) /* That file overrides the top one. */
		return "nested_rules";
	return "shared_rules";
}

/* Add the line of a rule file that exempts only this entry. */
static void add_exception(json_t *entry, const char *path)
{
	auto_wr line = {0};

	wr_bytes(&line, bytes_text("!/"));
	ignore_escape(&line, path + strspn(path, "/"));
	auto_free char *hex = line.bad ? nullptr : malloc(2 * line.len + 1);

	if (!hex)
		return;
	ids_hex(wr_view(&line), hex);
	field_set_text(entry, "exception_hex", hex);
}

static bool has_sealed_copy(struct asked *a, const char *path)
{
	struct unionfs *files = folders_hold_files(a->d, loop_get(a->d->loop, a->folder->name));

	if (!files)
		return false;
	const bool is_sealed = unionfs_personal_examine(files, path).is_sealed;

	unionfs_rules_end(files);
	return is_sealed;
}

/* Add why an entry is not shared.  path is changed meanwhile. */
static void add_reason(struct asked *a, json_t *entry, char *path)
{
	char *slash = strrchr(path, '/');
	struct mount_why why;

	if (folders_why(a->d, a->folder, path, &why))
		return;
	assert(slash);
	*slash = 0;
	field_set_text(entry, "sharing", sharing_of(&why.ruling, has_dir(a->folder->host, path)));
	*slash = '/';
	field_set_flag(entry, "hides", why.entry.hides);
	if (why.ruling.is_personal || why.ruling.is_named_personal)
		field_set_flag(entry, "sealed", has_sealed_copy(a, path));
	add_exception(entry, path);
	if (why.ruling.ignored && why.ruling.file) {
		tell_put(entry, "rule_file", why.ruling.file);
		tell_put(entry, "pattern", why.ruling.pattern);
	} else if (why.ruling.ignored && why.ruling.builtin) {
		tell_put(entry, "builtin", why.ruling.builtin);
	}
}

static json_t *describe(struct asked *a, const json_t *found)
{
	json_t *entries = json_array(), *entry;
	size_t i;

	json_array_foreach(found, i, entry)
	{
		auto_free char *path = path_of(a->rest, entry);

		if (!path || (field_is(entry, "type", "dir") && has_dir(a->folder->host, path)))
			continue;
		add_reason(a, entry, path);
		(void)json_array_append(entries, entry);
	}
	return entries;
}

static enum exits list(struct asked *a, struct listing *l)
{
	const char *words = method_text(a, "words"), *after = method_path(a, "after");
	json_auto_t *found = json_array();

	if (words && strlen(words) >= PATHS_MAX)
		return method_lacks(a, "words");
	l->dir = a->rest;
	l->skip = field_number(a->parameters, "skip");
	l->found = found;
	l->search.words = words;
	l->search.hides_dots = field_flag(a->parameters, "hide_dots");
	l->search.found = collect_entry;
	l->search.arg = l;
	(void)snprintf(l->search.position, sizeof(l->search.position), "%s", after ? after : "");
	hosterase_visit_ignored(a->folder->host, collect, l);
	if (l->error && l->error != ERR_AGAIN)
		return folders_failed(&a->say, exits_of(l->error),
				      "cannot list the unshared files of %s: %s", a->path,
				      err_text(l->error));
	a->result = json_pack("{s:o, s:b, s:b}", "entries", describe(a, found), "more",
			      l->error == ERR_AGAIN, "is_local",
			      l->has_dir && !has_dir(a->folder->host, a->rest));
	tell_put(a->result, "path", a->path);
	if (words)
		tell_put(a->result, "after", l->search.position);
	else
		field_set_number(a->result, "skip", l->skip + json_array_size(found));
	return EXIT_DONE;
}

enum exits local_entries_list(struct asked *a)
{
	struct listing *l = calloc(1, sizeof(*l));

	if (!l)
		return folders_failed(&a->say, EXIT_FAILED, "out of memory");
	const enum exits x = list(a, l);

	free(l);
	return x;
}

/* ---- listings of the shared tree ---- */

struct marking {
	const char *dir;
	json_t *entries;
	bool is_itself;
};

static bool has_entries(struct host *h, const char *path)
{
	struct shown dir, child;

	host_lock(h);
	struct view *v = node_view(host_node(h));
	const bool is_found = !tell_walk(v, path, &dir) && dir.type == TYPE_DIR &&
			      !view_next(v, dir.id, bytes_text(""), &child);

	host_unlock(h);
	return is_found;
}

static void mark(struct host *ignored, void *marking)
{
	const struct marking *m = marking;
	json_t *entry;
	size_t i;

	json_array_foreach(m->entries, i, entry)
	{
		if (!field_is(entry, "type", "dir"))
			continue;
		auto_free char *path = m->is_itself ? strdup(m->dir) : path_of(m->dir, entry);

		if (path && has_entries(ignored, path))
			field_set_flag(entry, "has_local", true);
	}
}

void local_entries_mark(struct asked *a, json_t *entries, bool is_itself)
{
	hosterase_visit_ignored(a->folder->host, mark,
				&(struct marking){a->rest, entries, is_itself});
}

static void remove_local(struct host *ignored, void *marking)
{
	const struct marking *m = marking;
	struct shown entry;

	for (size_t i = json_array_size(m->entries); i-- > 0;) {
		const json_t *listed = json_array_get(m->entries, i);
		auto_free char *path = path_of(m->dir, listed);

		if (field_is(listed, "state", "removed") && path &&
		    !local_entries_look_up(ignored, path, &entry))
			(void)json_array_remove(m->entries, i);
	}
}

void local_entries_remove_from(struct asked *a, json_t *entries)
{
	hosterase_visit_ignored(a->folder->host, remove_local,
				&(struct marking){.dir = a->rest, .entries = entries});
}
