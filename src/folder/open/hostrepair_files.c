// SPDX-License-Identifier: MIT
/*
 * hostrepair_files.c - see hostrepair_files.h
 *
 * Both trees use the same packs, so a version is restored from its manifest and takes no space.
 * Only drafts and plain files are copied.
 *
 * Entries are matched by inode, never by path.  An inode that the repaired tree lacks gets a
 * replacement.  The passes are: new directories, renames and links, files, and removals.  Names are
 * written as records, so two entries with one name become an ordinary conflict.
 *
 * I1  contents are replaced only by later contents of the same inode
 * I2  a copy gets its name only when it is complete
 * I3  while anything is missing, a removal is repeated only to give the name to another entry
 * I4  a SQLite journal stays on this device, and belongs to the counterpart of its own database
 */
#include "folder/open/hostrepair_files.h"
#include "folder/host_impl.h"
#include "folder/tour.h"
#include "replica/content/sidecars.h"
#include "replica/parts/fs/node_plain.h"
#include "replica/parts/repair/node_salvage_redo.h"
#include "replica/tree/query/gitdir.h"
#include "replica/tree/write/recreate.h"

#define COPY_BYTES (256u << 10)
#define XATTR_BYTES_MAX (128u << 10) /* in the step that creates a directory */
#define TEMPORARY ".peerfs-repair.tmp" /* in the root */

struct run {
	struct host *from, *to;
	struct redo redo;
	enum repair_scope scope;
	struct repair_tally *tally;
	struct map *written; /* see hostrepair_files() */
	struct map *awaited; /* directories, whose entries wait too */
	enum err error;
	bool stop, wants_directories, is_partial;
	/* the current entry */
	const struct tour_item *item;
	struct shown entry;
	struct wr manifest;
	bool needs_copy, is_missing;
	enum repair_scope needs; /* the least scope that restores it */
	uint8_t buffer[COPY_BYTES];
	char path[PATHS_ENTRY_MAX];
};

static void lock_both(struct run *run)
{
	host_lock(run->from);
	host_lock(run->to);
}

static void unlock_both(struct run *run)
{
	host_unlock(run->to);
	host_unlock(run->from);
}

static enum err step(struct host *h, struct event *ev)
{
	ev->by_daemon = true; /* so that the kernel's caches are invalidated */
	return host_step(h, ev);
}

static enum err put_id(struct map *map, struct inode_id id, struct inode_id value)
{
	uint8_t a[INODE_ID_LEN], b[INODE_ID_LEN];

	return map_put(map, ids_key(a, id), ids_key(b, value));
}

/* Replace *id by its value, if the map has one. */
static bool translate(const struct map *map, struct inode_id *id)
{
	uint8_t key[INODE_ID_LEN];
	struct bytes value;

	if (!map_get(map, ids_key(key, *id), &value))
		return false;
	struct rd r = rd_of(value);

	*id = ids_rd_key_inode(&r);
	return true;
}

/* Read what the tour does not provide.  Call it under both locks. */
static enum err describe(struct run *run)
{
	struct node *n = run->from->node, *to = run->to->node;
	const struct inode_id id = run->item->inode;
	struct node_stat st;
	enum err e = ERR_OK;

	run->entry.id = INODE_ROOT;
	for (const char *name = run->item->path; !e && *name; name += *name == '/') {
		const size_t len = strcspn(name, "/");

		e = node_lookup(n, run->entry.id, (struct bytes){(const uint8_t *)name, len},
				&run->entry);
		name += len;
	}
	if (!e)
		e = node_stat(n, id, 0, &st);
	if (e)
		return e;
	const struct dot record = st.a.version.inc ? st.a.version : (struct dot){id.inc, id.op};

	wr_reset(&run->manifest);
	wr_bytes(&run->manifest, st.a.content);
	run->needs_copy = st.unsealed || !view_xattr(node_view(n), id, bytes_text(NODE_PLAIN_KEY),
						     &(struct bytes){0});
	run->is_missing = run->needs_copy || run->scope >= REPAIR_VACANT ||
			  !node_salvage_has_record(to, record) ||
			  ((inode_derived(id) || !view_is_shown(node_view(to), id)) &&
			   node_salvage_redo_lacks_name(&run->redo, &run->entry));
	/* Before a member has filled the gap, only new entries cannot conflict with it.  In a git
	 * directory even those can. */
	if (!st.unsealed && node_salvage_is_foreign(n, record) &&
	    !node_salvage_is_published(to, record))
		run->needs = REPAIR_ALL;
	else if (node_salvage_is_published(n, (struct dot){id.inc, id.op}) || inode_derived(id) ||
		 gitdir_enclosing(node_view(n), run->entry.at, &(struct inode_id){0}))
		run->needs = REPAIR_OWN;
	else
		run->needs = REPAIR_UNPUBLISHED;
	return run->manifest.bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* Replace a salvaged directory by its counterpart.  If a member has removed that, create its path.
 */
static enum err find_directory(struct run *run, struct inode_id *dir)
{
	const struct inode_id old = *dir;
	struct shown like = {.id = INODE_ROOT};
	char *rest = run->path;

	if (translate(run->awaited, dir))
		return ERR_AGAIN;
	(void)translate(run->written, dir);
	lock_both(run);
	const bool exists = inode_equal(old, INODE_ROOT) ||
			    view_parent(node_view(run->to->node), *dir, &(struct inode_id){0});
	enum err e = exists ? ERR_OK
			    : view_path(node_view(run->from->node), old, rest, sizeof(run->path));

	unlock_both(run);
	if (exists)
		return ERR_OK;
	*dir = INODE_ROOT;
	for (const char *name; !e && (name = strtok_r(rest, "/", &rest));) {
		auto_recreation r = {0};

		host_lock(run->from);
		e = view_lookup(node_view(run->from->node), like.id, bytes_text(name), &like);
		e = e ? e
		      : recreate_describe(node_view(run->from->node), like.id, XATTR_BYTES_MAX, &r);
		host_unlock(run->from);
		if (r.excess.len)
			report(REPORT_WARN,
			       "%s: cannot restore all extended attributes of \"%s\": they are too "
			       "large",
			       run->to->store, name);
		struct event ev = {.kind = EV_RESTORE,
				   .restore = {*dir, bytes_text(name), .what = r.what}};

		e = e ? e : step(run->to, &ev);
		*dir = ev.restore.inode;
	}
	return e;
}

static enum err look_up(struct run *run, const struct place *at, struct shown *ret)
{
	host_lock(run->to);
	const enum err e = node_lookup(run->to->node, at->parent, at->name, ret);

	host_unlock(run->to);
	return e;
}

/* Until the last pass, a directory may be merged with the one that had its name.  An ordinary
 * operation would put the entry into that one. */
static bool is_vacant(struct run *run, const struct place *at)
{
	host_lock(run->to);
	const bool is_itself = inode_equal(at->parent, INODE_ROOT) ||
			       view_is_itself(node_view(run->to->node), at->parent);

	host_unlock(run->to);
	return is_itself && look_up(run, at, &(struct shown){0}) == ERR_NOENT;
}

/* Remove the entry at a place if it had been removed, or if it is the file that "copied" names. */
static enum err vacate(struct run *run, const struct place *at, struct inode_id copied)
{
	struct shown old;

	if (look_up(run, at, &old) || old.kind != SHOWN_LINK)
		return ERR_OK;
	struct record removal = {
		.kind = REC_LINK, .inode = old.id, .link = {old.n, .has_prev = true, .prev = *at}};

	lock_both(run);
	const enum err e =
		inode_equal(old.id, copied) && node_salvage_redo_may_replace(&run->redo, old.id)
			? run->redo.write(run, &removal)
			: node_salvage_redo_removal(&run->redo, old.id, old.n);

	unlock_both(run);
	return e;
}

static enum err write_record(void *arg, struct record *r)
{
	struct run *run = arg;
	const bool places = r->kind == REC_LINK && r->link.has_place;

	if (r->kind == REC_ATTR && r->attr.field == ATTR_XATTR &&
	    host_is_own_xattr(r->attr.xattr.key))
		return ERR_OK;
	unlock_both(run);
	enum err e = places ? find_directory(run, &r->link.place.parent) : ERR_OK;

	if (!e && places)
		e = vacate(run, &r->link.place, (struct inode_id){0});
	if (!e)
		e = step(run->to, &(struct event){.kind = EV_REDO, .record = r});
	(void)host_pace(run->to, 0);
	lock_both(run);
	return e;
}

static bool is_same(const struct run *run, const struct node_stat *st)
{
	const struct tour_item *item = run->item;

	if (item->a.type != st->a.type)
		return false;
	if (item->a.type == TYPE_SYMLINK)
		return bytes_equal(st->a.target, bytes_text(item->target));
	if (item->a.type != TYPE_FILE || !(st->size || item->size))
		return true;
	if (run->needs_copy)
		return st->size == item->size && st->mtime_ns == item->a.mtime_ns;
	return !st->unsealed && bytes_equal(st->a.content, wr_view(&run->manifest));
}

enum counterpart { ABSENT, SAME, OLDER, CHANGED };

/* Find the entry's inode, or else an equal new entry at its place, as an interrupted repair leaves.
 */
static enum counterpart find_counterpart(struct run *run, const struct place *at, struct shown *ret)
{
	const struct inode_id id = run->item->inode;
	struct node *n = run->to->node;
	struct node_stat st;

	if (!view_find(node_view(n), id, ret) && ret->kind != SHOWN_COPY &&
	    !node_stat(n, id, 0, &st))
		return is_same(run, &st)                               ? SAME
		       : node_salvage_redo_may_replace(&run->redo, id) ? OLDER
								       : CHANGED;
	if (node_lookup(n, at->parent, at->name, ret) || node_stat(n, ret->id, 0, &st) ||
	    !is_same(run, &st))
		return ABSENT;
	struct inode_id other = ret->id;
	const bool is_known =
		translate(run->written, &other) ||
		node_salvage_has_record(run->from->node, (struct dot){ret->id.inc, ret->id.op}) ||
		!node_stat(run->from->node, ret->id, 0, &st);

	return is_known && !inode_equal(ret->id, id) ? ABSENT : SAME;
}

static enum err copy_bytes(struct run *run, uint64_t from, const struct event *made)
{
	uint32_t len = 0;

	for (uint64_t off = 0;; off += len) {
		enum err e = run->to->repair.stop ? ERR_CANCELED
						  : host_seek(run->from, from, false, &off);

		if (!e)
			e = host_read(run->from, from, off, COPY_BYTES, 0, true, run->buffer, &len);
		if (e || !len)
			return e == ERR_NODATA ? ERR_OK : e == ERR_IO ? ERR_DAMAGED : e;
		struct event ev = {.kind = EV_WRITE,
				   .write = {.file = made->make.file, .off = off}};

		(void)host_pace(run->to, len);
		e = host_write(run->to, made->make.inode, (struct bytes){run->buffer, len}, &ev);
		if (e)
			return e;
	}
}

static enum err fill_copy(struct run *run, const struct event *made)
{
	struct event ev = {.kind = EV_OPEN, .open.inode = run->item->inode};
	enum err e = host_step(run->from, &ev);

	if (e)
		return e;
	e = copy_bytes(run, ev.open.file, made);
	(void)!host_release(run->from, ev.open.file, false);
	ev = (struct event){.kind = EV_TRUNCATE,
			    .truncate = {.file = made->make.file, .size = run->item->size}};
	if (!e)
		e = host_step(run->to, &ev);
	ev = (struct event){.kind = EV_SETATTR,
			    .setattr = {.inode = made->make.inode,
					.file = made->make.file,
					.set_mtime = true,
					.mtime_ns = run->item->a.mtime_ns}};
	return e ? e : host_step(run->to, &ev);
}

/* Give the entry TEMPORARY its name. */
static enum err move_into_place(struct run *run, const struct place *at)
{
	const struct place from = {INODE_ROOT, bytes_text(TEMPORARY)};
	struct event rename = {
		.kind = EV_RENAME,
		.rename = {from.parent, at->parent, from.name, at->name, .flags = 0}};
	struct shown s;
	enum err e = vacate(run, at, run->item->inode);

	if (!e && is_vacant(run, at))
		return step(run->to, &rename);
	if (!e)
		e = look_up(run, &from, &s);
	host_lock(run->to);
	if (!e && s.type == TYPE_DIR)
		e = node_salvage_redo_first_name(&run->redo, s.id, &s.n);
	host_unlock(run->to);
	if (e)
		return e;
	struct record r = {.kind = REC_LINK,
			   .inode = s.id,
			   .link = {s.n, true, true, .place = *at, .prev = from}};

	return step(run->to, &(struct event){.kind = EV_REDO, .record = &r});
}

/* Do what an EV_RESTORE asks for with a new inode, or with a link to restore.inode.  I1, I2 */
static enum err create(struct run *run, struct event *ev)
{
	const struct place at = {ev->restore.dir, ev->restore.name};
	const struct bytes name = bytes_text(TEMPORARY);
	const bool copies = run->needs_copy;
	struct event made = {
		.kind = EV_MAKE,
		.make = {INODE_ROOT, name, ev->restore.what, .open = copies, .write = copies}};
	struct event unlink = {.kind = EV_UNLINK, .name = {INODE_ROOT, name}};
	struct event link = {.kind = EV_LINK, .link = {ev->restore.inode, INODE_ROOT, name}};

	if (!copies && inode_none(link.link.inode) && is_vacant(run, &at))
		return step(run->to, ev);
	if (!inode_none(link.link.inode) && !step(run->to, &link))
		return move_into_place(run, &at);
	if (copies)
		made.make.what.content.len = 0;
	enum err e = step(run->to, &made);

	if (e)
		return e;
	ev->restore.inode = made.make.inode;
	e = copies ? fill_copy(run, &made) : ERR_OK;
	if (!e)
		e = move_into_place(run, &at);
	if (e)
		(void)!step(run->to, &unlink);
	const enum err closed = copies ? host_release(run->to, made.make.file, true) : ERR_OK;

	return e ? e : closed;
}

static bool has_contents(const struct run *run)
{
	uint64_t local = 0;

	if (run->needs_copy || !run->manifest.len)
		return true;
	host_lock(run->to);
	const enum err e = node_local_bytes(run->to->node, wr_view(&run->manifest), &local);

	host_unlock(run->to);
	return !e && local >= run->item->size;
}

/* *id is the inode that another name of the file has got, or none.  It is set to the result. */
static enum err restore(struct run *run, struct inode_id *id)
{
	const struct view_attr *a = &run->item->a;
	struct place at = {run->entry.at, {run->entry.name, run->entry.name_len}};
	struct shown now;
	enum err e = run->scope < run->needs ? ERR_AGAIN : find_directory(run, &at.parent);

	if (e)
		return e;
	lock_both(run);
	const enum counterpart found = find_counterpart(run, &at, &now);

	unlock_both(run);
	if (found != SAME && (run->scope == REPAIR_VACANT || run->scope == REPAIR_UNPUBLISHED) &&
	    (found != ABSENT || !look_up(run, &at, &now)))
		return ERR_AGAIN;
	if (!has_contents(run))
		return fail(ERR_UNREACHABLE);
	if (found == SAME) {
		*id = now.id;
		return ERR_OK;
	}
	const bool updates = found == OLDER && !run->needs_copy;

	if (updates)
		at = (struct place){now.at, {now.name, now.name_len}};
	struct event ev = {.kind = EV_RESTORE,
			   .restore = {at.parent,
				       at.name,
				       {a->type, a->mode, a->rdev, a->has_owner, a->uid, a->gid,
					bytes_text(run->item->target), wr_view(&run->manifest),
					.mtime_ns = a->mtime_ns},
				       *id}};

	(void)host_pace(run->to, 0);
	e = updates ? step(run->to, &ev) : create(run, &ev);
	*id = ev.restore.inode;
	run->tally->restored += !e;
	return e;
}

/* A later run must not undo what the user has done with the entry since. */
static enum err restore_once(struct run *run, struct inode_id *id)
{
	const struct tour_item *item = run->item;
	struct inode_id key = item->inode;

	if (item->a.type != TYPE_DIR && item->a.nlink > 1)
		key.op = hash_xxh(bytes_text(item->path), key.op);
	if (!translate(run->written, id))
		*id = (struct inode_id){0};
	if (translate(run->written, &key))
		return ERR_OK;
	enum err e = restore(run, id);

	if (!e)
		e = put_id(run->written, key, *id);
	if (!e && item->a.type == TYPE_DIR) /* it must not stand for a second one */
		e = put_id(run->written, *id, *id);
	return e ? e : put_id(run->written, item->inode, *id);
}

/* Find the counterpart of the current journal's database.  Return false if none was restored. */
static bool find_database(struct run *run, struct bytes name, struct shown *ret)
{
	lock_both(run);
	const bool is_found = !node_lookup(run->from->node, run->entry.at, name, ret) &&
			      translate(run->written, &ret->id) &&
			      !node_find(run->to->node, ret->id, ret);

	unlock_both(run);
	return is_found;
}

/* Copy the current journal to a sidecar of a database.  I4 */
static enum err copy_journal(struct run *run, const struct shown *database, enum sqlite_kind kind)
{
	const struct view_attr *a = &run->item->a;
	auto_wr name = {0};

	wr_raw(&name, database->name, database->name_len);
	wr_raw(&name, sqlite_suffix(kind).at, sqlite_suffix(kind).len);
	if (name.bad)
		return fail(ERR_NOMEM);
	struct event made = {.kind = EV_MAKE,
			     .make = {database->at,
				      wr_view(&name),
				      {TYPE_FILE, a->mode, 0, a->has_owner, a->uid, a->gid},
				      .open = true,
				      .write = true,
				      .sidecar = MAKE_COPIED_SIDECAR,
				      .database = database->id}};
	struct event unlink = {.kind = EV_UNLINK, .name = {database->at, wr_view(&name)}};
	enum err e = step(run->to, &made);

	if (e == ERR_EXIST) /* The database has kept its journal, or a program is using it. */
		return ERR_OK;
	if (e)
		return e;
	e = fill_copy(run, &made);
	if (e)
		(void)!step(run->to, &unlink);
	run->tally->restored += !e;
	const enum err closed = host_release(run->to, made.make.file, true);

	return e ? e : closed;
}

/* Restore the current entry, which is a sidecar.  The tour has visited its database before. */
static enum err restore_journal(struct run *run)
{
	struct inode_id id = run->item->inode;
	struct shown database;
	struct bytes name;
	const enum sqlite_kind kind =
		sqlite_kind_of((struct bytes){run->entry.name, run->entry.name_len}, &name);

	if (kind == SQLITE_SHM) /* SQLite rebuilds it. */
		return ERR_OK;
	if (translate(run->written, &id)) /* An earlier run has restored it. */
		return ERR_OK;
	if (!find_database(run, name, &database)) /* If that is awaited, a later run gets both. */
		return ERR_OK;
	if (run->scope == REPAIR_NONE)
		return ERR_AGAIN;
	const enum err e = copy_journal(run, &database, kind);

	return e ? e : put_id(run->written, id, id);
}

/* Count an entry that was not restored.  ERR_AGAIN means that it waits for a member. */
static void note_error(struct run *run, const char *path, enum err e)
{
	run->is_partial = true;
	run->stop = e == ERR_CANCELED || e == ERR_NOSPC || e == ERR_NOMEM || e == ERR_IO;
	if (run->stop) {
		run->error = e;
		return;
	}
	++*(e == ERR_AGAIN ? &run->tally->awaited : &run->tally->lost);
	if (run->tally->name)
		run->tally->name(run->tally->arg, path, e != ERR_AGAIN);
	else if (e != ERR_AGAIN)
		report(REPORT_WARN, "%s: cannot restore /%s", run->to->store, path);
}

static void note_skipped(void *run, const char *path)
{
	if (!((struct run *)run)->wants_directories)
		note_error(run, path, ERR_NAMETOOLONG);
}

static void visit(void *arg, const struct tour_item *item)
{
	struct run *run = arg;
	struct inode_id id = item->inode;

	if ((item->a.type == TYPE_DIR) != run->wants_directories)
		return;
	run->item = item;
	lock_both(run);
	enum err e = run->to->repair.stop ? ERR_CANCELED : describe(run);
	const bool is_journal = sidecars_is_id(id);

	unlock_both(run);
	if (!e && run->is_missing)
		e = is_journal ? restore_journal(run) : restore_once(run, &id);
	lock_both(run);
	if (!e && !is_journal && run->scope >= run->needs)
		e = node_salvage_redo_attrs(&run->redo, item->file, id);
	unlock_both(run);
	if (e == ERR_AGAIN && run->wants_directories && put_id(run->awaited, item->inode, id))
		e = ERR_NOMEM;
	if (e)
		note_error(run, item->path, e);
}

static void restore_entries(struct run *run, bool directories)
{
	const struct tour_visitor visitor = {.arg = run,
					     .entry = visit,
					     .skipped = note_skipped,
					     .with_journals = true,
					     .stop = &run->stop};

	run->wants_directories = directories;
	const enum err e = run->error ? run->error : tour(run->from, &visitor, &(uint64_t){0});

	run->error = e ? e : run->error;
}

static void redo_names(struct run *run, bool removes)
{
	struct walk walk = {0};

	while (!run->error && run->scope >= REPAIR_OWN && run->scope != REPAIR_VACANT) {
		lock_both(run);
		const enum err e = run->to->repair.stop
					   ? ERR_CANCELED
					   : node_salvage_redo_next(&run->redo, &walk, removes);

		unlock_both(run);
		if (e == ERR_NODATA)
			return;
		if (e == ERR_ROFS || e == ERR_EXIST || e == ERR_NOENT) /* the old name stays */
			note_error(run, "", e);
		else if (e != ERR_AGAIN)
			run->error = e;
	}
}

enum err hostrepair_files(const struct hostsalvage *from, struct host *to, enum repair_scope scope,
			  struct map *written, struct repair_tally *tally)
{
	struct event unlink = {.kind = EV_UNLINK, .name = {INODE_ROOT, bytes_text(TEMPORARY)}};
	struct run *run = calloc(1, sizeof(*run));

	if (!run)
		return fail(ERR_NOMEM);
	run->from = from->host;
	run->to = to;
	run->redo = (struct redo){from->host->node,
				  to->node,
				  scope == REPAIR_PATHS,
				  !from->is_forced,
				  scope >= REPAIR_ALL,
				  write_record,
				  run};
	run->scope = scope;
	run->tally = tally;
	run->written = written;
	run->awaited = map_new();
	run->error = written && run->awaited ? ERR_OK : fail(ERR_NOMEM);
	if (!look_up(run, &(struct place){INODE_ROOT, unlink.name.name}, &run->entry)) {
		unlink.kind = run->entry.type == TYPE_DIR ? EV_RMDIR : EV_UNLINK;
		(void)!step(to, &unlink);
	}
	restore_entries(run, true);
	redo_names(run, false);
	restore_entries(run, false);
	if (!run->is_partial && !from->is_forced) /* I3 */
		redo_names(run, true);
	const enum err e = run->error;

	map_free(run->awaited);
	wr_fini(&run->manifest);
	free(run);
	return e;
}
