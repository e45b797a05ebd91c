// SPDX-License-Identifier: MIT
/* versions_method.c - the control methods "versions" and "past", which describe the history */
#include "base/map.h"
#include "codec/manifest.h"
#include "daemon/rpc/checkpoint_status.h"
#include "daemon/rpc/contents/local_entries.h"
#include "daemon/rpc/history/version_request.h"
#include "daemon/rpc/method.h"
#include "daemon/rpc/tell.h"
#include "folder/hosthistory.h"
#include "folder/tour.h"
#include "os/ctl.h"
#include "replica/plans/past_path.h"
#include "replica/special/trash_path.h"
#include "replica/stored_for.h"
#include "replica/tree/query/saves.h"
#include "replica/tree/write/recreate.h"
#include "replica/tree/yield.h"
#include <stdlib.h>

#define PAGE_NAMES 256 /* in one answer */
#define LISTED_MAX 10000 /* names of one directory in an answer */
#define PAGE_XATTRS_MAX (CTL_BYTES_MAX / 8 / PAGE_NAMES) /* encoded bytes of one file in a page */

struct page {
	const char *after;
	uint64_t changed; /* the value in the previous page, or 0 */
	const char *path; /* of the directory, if its files are to be described; or NULL */
	struct version_query query; /* for those files, without the path */
};

/* ---- versions ---- */

static void add_author(json_t *o, const char *key, struct node *n, uint64_t inc)
{
	char name[MEMBER_NAME_MAX + 1];

	if (!inc)
		return;
	(void)node_author(n, inc, name);
	field_set(o, key, tell_text(name));
}

static void add_stored_for(json_t *o, const char *key, struct stored_for stored_for)
{
	if (stored_for.is_set)
		field_set(o, key, tell_text(stored_for.person));
}

static void add_ms(json_t *o, const char *key, int64_t ms)
{
	field_set_signed(o, key, ms);
}

static const char *state_text(enum past_state s)
{
	static const char *const names[] = {"",        "current",  "copy",    "replaced",
					    "dropped", "promoted", "removed", "moved"};

	return (unsigned)s < ARRAY_LEN(names) ? names[s] : "";
}

/* Describe a version.  Yields the lock. */
static json_t *version_json(struct host *h, const struct past_version *p)
{
	uint64_t local;
	const bool is_counted = !hosthistory_count_local(h, past_bytes(p), &local);
	struct node *n = host_node(h);
	json_t *o = json_object();

	add_ms(o, "time_ms", p->shown_ms);
	add_ms(o, "written_ms", p->written_ms);
	add_author(o, "device", n, p->dot.inc);
	add_stored_for(o, "stored_for", stored_for_version(n, p));
	field_set_text(o, "state", state_text(p->state));
	field_set_flag(o, "restorable", p->state != PAST_CURRENT && p->state != PAST_COPY);
	if (p->is_unfinished)
		field_set_flag(o, "unfinished", true);
	field_set_number(o, "size", manifest_size(past_bytes(p)));
	if (is_counted)
		field_set_number(o, "local", local);
	add_ms(o, "mtime_ms", p->mtime_ns / 1000000);
	if (p->until_ms)
		add_ms(o, "until_ms", p->until_ms);
	add_author(o, "by", n, p->by);
	field_set(o, "inode", version_request_id(p->inode.inc, p->inode.op));
	field_set(o, "version", version_request_id(p->dot.inc, p->dot.op));
	return o;
}

static void add_name(json_t *o, struct bytes name)
{
	char text[NAME_BYTES_MAX + 1];

	memcpy(text, name.at, name.len);
	text[name.len] = 0;
	tell_put(o, "name", text);
}

/* What ended, when, and by whom. */
static void add_end(json_t *o, struct node *n, const struct past_entry *x)
{
	char path[PATHS_ENTRY_MAX];

	field_set_text(o, "state", x->moved ? "moved" : "removed");
	add_ms(o, "until_ms", x->until_ms);
	add_author(o, "by", n, x->until.inc);
	add_stored_for(o, "by_stored_for", stored_for_end(n, x));
	if (x->moved && !view_path(node_view(n), x->inode, path, sizeof(path)))
		tell_put(o, "now", path);
}

static json_t *ended_json(struct node *n, const struct past_entry *x)
{
	json_t *o = json_object();

	add_name(o, (struct bytes){x->name, x->name_len});
	field_set_text(o, "type", tell_type(x->type));
	add_end(o, n, x);
	return o;
}

/* Return true if an entry has gone into the trash from this name, and not from a later one. */
static NOINLINE bool is_trashed(struct node *n, const struct past_entry *x)
{
	char path[PATHS_ENTRY_MAX];
	struct past_entry now;
	struct past_dir parent;
	struct bytes name;

	if (!x->moved)
		return false;
	if (view_path(node_view(n), x->inode, path, sizeof(path))) /* It has been removed since. */
		return false;
	if (trash_path_level(bytes_text(path)) == TRASH_OUTSIDE)
		return false;
	if (past_path_parent(node_view(n), path, &parent, &name))
		return true;
	if (past_lookup(node_view(n), &parent, name, PAST_NOW, &now))
		return true;
	return now.from_t <= x->until.t;
}

/* Return true for a short-lived name without any version to restore.  The temporary file with which
 * a program saves an ignored file leaves one. */
static bool never_had_contents(struct node *n, const struct past_dir *dir,
			       const struct past_entry *x)
{
	struct past_versions list = {0};

	if (x->type != TYPE_FILE)
		return false;
	if (x->until_ms - x->from_ms > SAVES_STEP_MS)
		return false;
	const enum err e = past_versions(node_view(n), dir, past_name(x), &list);

	past_versions_fini(&list);
	return e == ERR_NOENT;
}

/* Append an entry that has ended in dir.  In a subdirectory, only removals are listed. */
static void add_ended(struct node *n, const struct past_dir *dir, const struct past_entry *x,
		      const char *subdirectory, json_t *list)
{
	char path[PATHS_ENTRY_MAX + NAME_BYTES_MAX + 1];
	struct past_entry now;
	const bool is_replaced = !x->moved &&
				 !past_lookup(node_view(n), dir, past_name(x), PAST_NOW, &now) &&
				 !now.ended && now.type == x->type;
	const bool in_trash = is_trashed(n, x) &&
			      !past_lookup(node_view(n), dir, past_name(x), PAST_NOW, &now) &&
			      now.ended;

	if (subdirectory && (is_replaced || (x->moved && !in_trash)))
		return;
	const bool is_removed = !x->moved && !is_replaced;

	if (is_removed && never_had_contents(n, dir, x))
		return;
	json_t *o = ended_json(n, x);

	field_set_flag(o, "restorable", !x->moved || in_trash);
	if (in_trash)
		field_set_flag(o, "trashed", true);
	if (is_replaced)
		tell_put(o, "state", "replaced");
	if (subdirectory) {
		(void)snprintf(path, sizeof(path), "%s/%.*s", subdirectory, (int)x->name_len,
			       (const char *)x->name);
		tell_put(o, "name", path);
	}
	(void)json_array_append_new(list, o);
}

/* Add the timestamps of the moves whose entries have since left the trash in a directory. */
static void add_emptied(struct host *h, const struct past_dir *trash, struct map *moves)
{
	struct past_entry bin, x = {.name_len = 0};

	if (past_enter(node_view(host_node(h)), trash, bytes_text(TRASH_PATH_FILES), &bin))
		return;
	while (!past_ended(node_view(host_node(h)), &bin.dir, past_name(&x), &x)) {
		do {
			(void)!map_put(moves,
				       (struct bytes){(const uint8_t *)&x.from_t, sizeof(x.from_t)},
				       bytes_text(""));
			host_yield(h);
		} while (!past_before(node_view(host_node(h)), &bin.dir, past_name(&x), x.until,
				      &x));
	}
}

/* Call add_emptied() for each trash in a directory whose name is longer than a prefix. */
static NOINLINE void add_trashes(struct host *h, const struct past_dir *dir, struct trash_path path,
				 struct bytes prefix, struct map *moves)
{
	struct past_entry trash;

	for (struct bytes name = prefix;
	     !past_next(node_view(host_node(h)), dir, name, PAST_NOW, &trash, NULL);) {
		name = past_name(&trash);
		if (!bytes_prefix(name, prefix))
			break;
		if (trash_path_append(path, name).level == TRASH_TOP)
			add_emptied(h, &trash.dir, moves);
	}
}

/* Return the set of those timestamps for the trashes of all users, or NULL. */
static NOINLINE struct map *find_emptied(struct host *h)
{
	const struct bytes prefix = bytes_text(TRASH_PATH_PREFIX);
	const struct trash_path root_path = {0};
	struct map *moves = map_new();
	struct past_entry shared;
	struct past_dir root;

	if (!moves)
		return NULL;
	past_root(&root);
	hosthistory_lock(h);
	add_trashes(h, &root, root_path, prefix, moves);
	if (!past_enter(node_view(host_node(h)), &root, prefix, &shared))
		add_trashes(h, &shared.dir, trash_path_append(root_path, prefix), bytes_text(""),
			    moves);
	hosthistory_unlock(h);
	return moves;
}

/* What ended in a directory.  A move in emptied counts as a removal if its entry is gone. */
static enum err list_ended(struct folder *f, const struct past_dir *dir, const char *subdirectory,
			   const struct map *emptied, json_t *list)
{
	struct past_entry x = {.name_len = 0};
	enum err e = ERR_OK;

	hosthistory_lock(f->host);
	while (!e && json_array_size(list) < LISTED_MAX) {
		struct node *n = host_node(f->host);
		uint8_t name[NAME_BYTES_MAX];
		const struct bytes after = {name, x.name_len};

		memcpy(name, x.name, x.name_len);
		e = past_ended(node_view(n), dir, after, &x);
		const bool is_listed = !e && past_skip_temporary(node_view(n), dir, &x);

		if (is_listed && x.moved && emptied &&
		    map_get(emptied, (struct bytes){(const uint8_t *)&x.until.t, sizeof(x.until.t)},
			    &(struct bytes){0}))
			x.moved = view_is_shown(node_view(n), x.inode);
		if (is_listed)
			add_ended(n, dir, &x, subdirectory, list);
		host_yield(f->host);
	}
	hosthistory_unlock(f->host);
	return e == ERR_NOENT ? ERR_OK : e;
}

struct removals {
	struct folder *folder;
	const char *top;
	const struct map *emptied;
	json_t *list;
	bool hides_dots, is_incomplete;
};

static void list_subdirectory(void *removals, const struct tour_item *item)
{
	struct removals *r = removals;
	char *path;
	struct past_dir dir;
	struct bytes name;

	if (item->a.type != TYPE_DIR || !item->path[0] ||
	    (r->hides_dots && (item->path[0] == '.' || strstr(item->path, "/."))))
		return;
	r->is_incomplete = asprintf(&path, "%s/%s/.", r->top, item->path) < 0;
	if (r->is_incomplete)
		return;
	hosthistory_lock(r->folder->host);
	const enum err e =
		past_path_parent(node_view(host_node(r->folder->host)), path, &dir, &name);

	hosthistory_unlock(r->folder->host);
	free(path);
	r->is_incomplete = e || list_ended(r->folder, &dir, item->path, r->emptied, r->list) ||
			   json_array_size(r->list) >= LISTED_MAX;
}

static void skip_path(void *removals, const char *path)
{
	(void)removals, (void)path;
}

/* Add what was removed from the present subdirectories of a path. */
static void add_removed_below(struct folder *f, const char *path, bool hides_dots,
			      const struct map *emptied, json_t *o)
{
	struct shown top;
	uint64_t skipped = 0;

	host_lock(f->host);
	const enum err e = tell_walk(node_view(host_node(f->host)), path, &top);

	host_unlock(f->host);
	if (e || top.type != TYPE_DIR)
		return;
	struct removals r = {.folder = f,
			     .top = path,
			     .emptied = emptied,
			     .list = json_array(),
			     .hides_dots = hides_dots};
	const struct tour_visitor visitor = {.arg = &r,
					     .entry = list_subdirectory,
					     .skipped = skip_path,
					     .below = top.id,
					     .skips_files = true,
					     .stop = &r.is_incomplete};
	const bool more = tour(f->host, &visitor, &skipped) || skipped || r.is_incomplete;

	field_set(o, "removed_below", r.list);
	field_set_flag(o, "more", more);
}

/* Under the lock: what stood at a name and has no versions. */
static json_t *list_others(struct node *n, const struct past_dir *parent, struct bytes name)
{
	struct past_entry x = {.until = {UINT64_MAX, UINT64_MAX}};
	json_t *list = json_array();

	for (uint32_t i = 0; i < PAGE_NAMES; i++) {
		if (past_before(node_view(n), parent, name, x.until, &x))
			break;
		if (x.type != TYPE_FILE)
			(void)json_array_append_new(list, ended_json(n, &x));
	}
	return list;
}

/* Put a version of a conflict name into the list of its file, unless it is there already. */
static void add_conflict_version(struct host *h, json_t *list, struct past_version p,
				 struct bytes name)
{
	if (p.state == PAST_CURRENT)
		p.state = PAST_COPY;
	if (p.state == PAST_REMOVED)
		p.state = PAST_DROPPED;
	json_t *new = version_json(h, &p), *old;
	size_t i, position = 0;

	json_array_foreach(list, i, old)
	{
		if (json_equal(json_object_get(old, "version"), json_object_get(new, "version"))) {
			json_decref(new);
			return;
		}
		if (json_integer_value(json_object_get(old, "time_ms")) >= p.shown_ms)
			position = i + 1;
	}
	add_name(new, name);
	(void)json_array_insert_new(list, position, new);
}

/* Add the versions of the other files that have competed for a name.  Yields the lock. */
static enum err add_conflict_versions(struct host *h, const struct past_dir *parent,
				      struct bytes name, json_t *list)
{
	uint8_t buffer[NAME_BYTES_MAX];
	struct bytes other = {buffer, 0};
	enum err e = ERR_OK;

	for (uint32_t names = 0; !e && names < PAST_VERSIONS_MAX; names++) {
		struct past_versions l = {0};

		host_yield(h);
		struct view *v = node_view(host_node(h));

		e = past_next_conflict_name(v, parent, name, buffer, &other.len);
		if (e)
			break;
		if (memmem(other.at, other.len, SAVES_MERGING, strlen(SAVES_MERGING)))
			continue;
		e = past_versions(v, parent, other, &l);
		for (uint32_t i = 0; !e && i < l.count; i++)
			add_conflict_version(h, list, l.at[i], other);
		past_versions_fini(&l);
		while (json_array_size(list) > PAST_VERSIONS_MAX)
			(void)json_array_remove(list, PAST_VERSIONS_MAX);
		if (e == ERR_NOENT) /* it is not a file */
			e = ERR_OK;
	}
	return e == ERR_NOENT ? ERR_OK : e;
}

static bool ends_version(const struct past_entry *end, const struct past_version *version)
{
	if (end->until_ms != version->until_ms)
		return false;
	return inode_equal(end->inode, version->inode);
}

/* Return true if the device that has written the next version has replaced a version with it. */
static bool is_replaced_by(const struct past_version *version, const struct past_version *next)
{
	if (!next)
		return false;
	if (version->state != PAST_REPLACED)
		return false;
	return next->dot.inc == version->by;
}

/* Name the person for whom a device has ended each version of a name.  The history has that only
 * for the entry that has lost the name, or for the one that has taken it. */
static void add_enders(struct node *n, const struct past_dir *parent, struct bytes name,
		       const struct past_versions *l, const json_t *list)
{
	struct past_entry end;
	enum err e = past_before(node_view(n), parent, name, CHANGES_LATEST, &end);

	for (uint32_t i = 0; i < l->count; i++) {
		const struct past_version *p = &l->at[i], *next = i ? p - 1 : NULL;
		struct stored_for ender = {};

		if (!p->by)
			continue;
		while (!e && end.until_ms > p->until_ms)
			e = past_before(node_view(n), parent, name, end.until, &end);
		if (!e && ends_version(&end, p))
			ender = stored_for_end(n, &end);
		if (!ender.is_set && is_replaced_by(p, next))
			ender = stored_for_version(n, next);
		add_stored_for(json_array_get(list, i), "by_stored_for", ender);
		yield_point(node_view(n), 2);
	}
}

/* Under the lock: what is or was last at a path goes into o, and the versions of a file; dir: where
 * to list what ended in it.  The lock is yielded after the file's versions have been copied. */
static enum err add_versions(struct host *h, const char *rest, json_t *o, struct past_dir *dir)
{
	struct node *n = host_node(h);
	struct past_versions l = {0};
	struct past_entry x = {.type = TYPE_DIR}, in;
	struct past_dir parent;
	struct bytes name;
	enum err e = past_path_parent(node_view(n), rest, &parent, &name);

	past_root(dir);
	if (!e && name.len)
		e = past_lookup(node_view(n), &parent, name, PAST_NOW, &x);
	if (!e && name.len && x.type == TYPE_DIR) {
		e = past_enter(node_view(n), &parent, name, &in);
		*dir = in.dir;
	}
	if (e)
		return e;
	field_set_text(o, "type", tell_type(x.type));
	if (x.ended)
		add_end(o, n, &x);
	if (x.type == TYPE_DIR)
		return ERR_OK;
	dir->count = 0;
	json_t *list = json_array(), *others = list_others(n, &parent, name);

	e = past_shown_versions(node_view(n), &parent, name, &l);
	for (uint32_t i = 0; i < l.count && !e; i++)
		(void)json_array_append_new(list, version_json(h, &l.at[i]));
	if (!e)
		add_enders(host_node(h), &parent, name, &l, list);
	past_versions_fini(&l);
	if (!e)
		e = add_conflict_versions(h, &parent, name, list);
	field_set(o, "versions", list);
	field_set(o, "ended", others);
	return e == ERR_NOENT && x.type != TYPE_FILE ? ERR_OK : e;
}

/* Mark the entries that went with the directory that "restore" would complete. */
static void mark_unrestored(const struct version_choice *choice, const json_t *list)
{
	json_t *entry;
	size_t i;

	json_array_foreach(list, i, entry)
	{
		const int64_t until_ms = json_integer_value(json_object_get(entry, "until_ms"));

		if (!field_is(entry, "state", "removed"))
			continue;
		if (until_ms < choice->at_ms) /* It was removed before that deletion. */
			continue;
		if (until_ms > choice->entry.until_ms) /* It was removed after the restore. */
			continue;
		field_set_flag(entry, "unrestored", true);
	}
}

/* Prepare the lists of removals for a page, which offers to restore them. */
static void review_removals(struct asked *a, const json_t *o)
{
	json_t *const lists[] = {json_object_get(o, "ended"), json_object_get(o, "removed_below")};
	auto_version_choice choice = {.at = 0};

	field_set_flag(a->parameters, "may_complete", true);
	const bool was_restored =
		!version_request_choose(a, 0, false, &choice) && choice.is_remainder;

	for (size_t i = 0; i < ARRAY_LEN(lists); i++) {
		local_entries_remove_from(a,
					  lists[i]); /* They were unshared, and are still here. */
		if (was_restored)
			mark_unrestored(&choice, lists[i]);
	}
}

/* Versions of a file, or what ended in a directory.  below adds the removals in its subdirectories.
 */
static enum exits on_versions(struct asked *a)
{
	struct version_choice none = {.at = 0};
	struct past_dir dir = {.count = 0};

	json_t *o = json_object();

	tell_put(o, "path", a->path);
	field_set(o, "folder", tell_text(a->folder->name));
	field_set(o, "mount", json_stringn(a->path, (size_t)(a->rest - a->path)));
	hosthistory_lock(a->folder->host);
	enum err e = add_versions(a->folder->host, a->rest, o, &dir);
	const bool awaits_history = checkpoint_status_awaits_history(host_node(a->folder->host));

	hosthistory_unlock(a->folder->host);
	field_set_flag(o, "awaits_history", awaits_history);
	if (!e && dir.count) {
		json_t *list = json_array();
		const bool below = field_flag(a->parameters, "below");
		struct map *emptied = below ? find_emptied(a->folder->host) : NULL;

		e = list_ended(a->folder, &dir, NULL, emptied, list);
		field_set(o, "ended", list);
		if (below)
			add_removed_below(a->folder, a->rest,
					  field_flag(a->parameters, "hide_dots"), emptied, o);
		map_free(emptied);
		if (!e && field_flag(a->parameters, "for_page"))
			review_removals(a, o);
	}
	a->result = o;
	if (!e)
		return EXIT_DONE;
	if (awaits_history && (e == ERR_NOENT || e == ERR_NOTDIR || e == ERR_NODATA))
		return folders_failed(
			&a->say, EXIT_NO_SUCH,
			"%s: no such file or directory, but this computer has not fetched all of "
			"the history yet. To see what it waits for, run: peerfs status",
			a->path);
	return version_request_refuse(a, version_choice_refuse(&none, 0, e), e);
}

/* ---- past: one entry, for a client that writes it outside the folder ---- */

static void add_target(json_t *o, struct bytes target)
{
	char *hex = malloc(2 * target.len + 1);

	if (!hex)
		return;
	ids_hex(target, hex);
	field_set_text(o, "target_hex", hex);
	free(hex);
}

static enum err add_attributes(struct view *v, const struct version_choice *c, json_t *o)
{
	const struct inode_id id = c->entry.inode;
	auto_recreation r = {0};
	struct view_attr a;
	enum err e = past_stat(v, id, &a);

	if (e)
		return e;
	field_set(o, "id", version_request_id(id.inc, id.op));
	field_set_text(o, "type", tell_type(a.type));
	field_set_signed(o, "mode", a.mode);
	if (a.type == TYPE_SYMLINK)
		add_target(o, a.target);
	if (a.has_owner) {
		field_set_number(o, "uid", a.uid);
		field_set_number(o, "gid", a.gid);
	}
	if (a.type != TYPE_DIR)
		field_set_signed(o, "mtime_ns", past_file_mtime(&a, &c->version));
	if (a.type == TYPE_FILE)
		field_set_number(o, "size", manifest_size(past_bytes(&c->version)));
	field_set_number(o, "at", c->at);
	field_set(o, "inode", version_request_id(c->version.inode.inc, c->version.inode.op));
	field_set(o, "version", version_request_id(c->version.dot.inc, c->version.dot.op));
	e = recreate_describe(v, id, CTL_BYTES_MAX / 2, &r);

	field_set(o, "xattrs", r.excess.len ? json_null() : ctl_bytes(wr_view(&r.xattrs)));
	return e;
}

/* Return the answer that "past" would give for a file of a page.  Returns NULL if the client has to
 * ask for it, which waits for saves and reports errors.  Yields the lock. */
static NOINLINE json_t *file_json(struct host *h, const struct page *p, struct bytes name)
{
	const struct plan_context cx = hosthistory_context(h);
	char path[PATHS_ENTRY_MAX];
	struct version_query query = p->query;
	auto_version_choice c = {.at = 0};
	json_auto_t *o = json_object();

	if (snprintf(path, sizeof(path), "%s/%.*s", p->path, (int)name.len,
		     (const char *)name.at) >= (int)sizeof(path))
		return NULL;
	query.path = path;
	if (version_choice_by_path(&cx, &query, &c) != VERSION_CHOSEN || c.entry.type != TYPE_FILE)
		return NULL;
	if (node_is_written(host_node(h), c.entry.inode))
		return NULL;
	if (add_attributes(node_view(host_node(h)), &c, o))
		return NULL;
	if (json_string_length(json_object_get(o, "xattrs")) > PAGE_XATTRS_MAX)
		return NULL;
	return json_incref(o);
}

/* A page of names, and when the directory was changed, as far as that is known by now.  Yields the
 * lock, because any number of names may not have existed at the moment. */
static enum err add_children(struct host *h, const struct version_choice *c, const struct page *p,
			     json_t *o)
{
	json_t *list = json_array();
	struct past_entry x;
	uint8_t name[NAME_BYTES_MAX];
	size_t len = MIN(p->after ? strlen(p->after) : 0, sizeof(name));
	uint64_t changed = p->changed;
	enum err e = ERR_OK;

	memcpy(name, p->after ? p->after : "", len);
	for (uint32_t listed = 0; listed < PAGE_NAMES;) {
		host_yield(h);
		e = past_path_step(node_view(host_node(h)), &c->entry.dir,
				   (struct bytes){name, len}, c->at, &x, &changed);
		if (e)
			break;
		len = x.name_len;
		memcpy(name, x.name, len);
		if (!x.type)
			continue;
		json_t *one = json_object();

		listed++;
		add_name(one, (struct bytes){name, len});
		if (p->path && x.type == TYPE_FILE)
			(void)json_object_set_new(one, "file",
						  file_json(h, p, (struct bytes){name, len}));
		(void)json_array_append_new(list, one);
	}
	field_set(o, "entries", list);
	field_set_flag(o, "more", !e);
	field_set_number(o, "changed", changed);
	field_set_signed(o, "mtime_ns",
			 past_dir_mtime(node_view(host_node(h)), c->entry.inode, c->at, changed));
	return e == ERR_NOENT ? ERR_OK : e;
}

/* What stood at path, and of a directory the names behind after (or NULL). */
static enum exits on_past(struct asked *a)
{
	struct page p = {.after = method_path(a, "after"),
			 .changed = field_number(a->parameters, "changed")};
	const uint64_t at = field_number(a->parameters, "at");
	struct version_choice c;
	enum exits x = version_request_choose(a, at, false, &c);

	if (x)
		return x;
	json_t *o = json_object();
	struct host *h = a->folder->host;

	if (at && field_flag(a->parameters, "files")) {
		p.path = a->rest;
		p.query = (struct version_query){.at = at,
						 .now_ms = host_wall_ms(h),
						 .history_start_ms = hosthistory_start_ms(h)};
	}
	hosthistory_lock(h);
	enum err e = add_attributes(node_view(host_node(h)), &c, o);

	if (!e && c.entry.type == TYPE_DIR)
		e = add_children(h, &c, &p, o);
	hosthistory_unlock(h);
	if (!e) {
		a->result = o;
	} else {
		json_decref(o);
		x = version_request_refuse(a, version_choice_refuse(&c, at, e), e);
	}
	past_version_fini(&c.version);
	return x;
}

const struct method versions_methods[] = {
	{"versions", BY_PATH | AFTER_SAVES, on_versions, KEEPS_DATA},
	{"past", BY_PATH | AFTER_SAVES, on_past, KEEPS_DATA},
	{0},
};
