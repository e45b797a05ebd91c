// SPDX-License-Identifier: MIT
/*
 * node_local.c - what programs on the mount do to the tree and to contents
 *
 * An operation on the tree is one group of records in the outbox.
 */
#include "replica/parts/fs/node_local.h"
#include "replica/content/appends.h"
#include "replica/content/barrier.h"
#include "replica/content/closes.h"
#include "replica/content/content_database.h"
#include "replica/content/content_sidecar.h"
#include "replica/content/equal_copies.h"
#include "replica/content/first_versions.h"
#include "replica/content/flushed.h"
#include "replica/content/loads.h"
#include "replica/content/overtaken.h"
#include "replica/parts/accept/node_guard.h"
#include "replica/parts/accept/node_mtimes.h"
#include "replica/parts/accept/node_notes.h"
#include "replica/parts/accept/node_start.h"
#include "replica/parts/core/core.h"
#include "replica/parts/core/tree_state.h"
#include "replica/parts/fs/node_absent.h"
#include "replica/parts/fs/node_unread.h"
#include "replica/parts/gc/node_late.h"
#include "replica/parts/keeping/node_keep.h"
#include "replica/transfer/mapping.h"

static enum err set_one(struct node *n, const struct emitter *em, struct inode_id inode,
			struct attr_value v)
{
	const enum err e = local_set(n->view, em, inode, &v);

	if (e != ERR_NOENT || !content_set_dropped(n->content, inode, &v))
		return e;
	return v.field == ATTR_XATTR ? fail(ERR_NOTSUP) : ERR_OK;
}

static enum err emit_setattr(struct node *n, const struct emitter *em, struct event *ev)
{
	struct inode_id i = ev->setattr.inode;
	bool done = false;
	enum err e = ERR_OK;

	if (ev->setattr.set_mode)
		e = set_one(n, em, i,
			    (struct attr_value){.field = ATTR_MODE, .mode = ev->setattr.mode});
	if (!e && ev->setattr.set_owner)
		e = set_one(n, em, i,
			    (struct attr_value){.field = ATTR_OWNER,
						.owner = {ev->setattr.uid, ev->setattr.gid}});
	if (!e && ev->setattr.set_mtime)
		e = content_touch(n->content, &n->step, i, ev->setattr.file, ev->setattr.mtime_ns,
				  &done);
	if (!e && ev->setattr.set_mtime && !done)
		e = set_one(
			n, em, i,
			(struct attr_value){.field = ATTR_TIMES, .mtime_ns = ev->setattr.mtime_ns});
	return e;
}

static enum err emit_xattr(struct node *n, const struct emitter *em, struct event *ev)
{
	struct bytes old;
	enum err e = view_xattr(n->view, ev->xattr.inode, ev->xattr.key, &old);

	if (e && e != ERR_NODATA)
		return e;
	if (e == ERR_NODATA && (ev->xattr.replace || !ev->xattr.value.at))
		return ERR_NODATA;
	if (!e && ev->xattr.create)
		return ERR_EXIST;
	if (ev->xattr.key.len == 0 || ev->xattr.key.len > XATTR_NAME_MAX_BYTES)
		return fail(ERR_RANGE);
	if (ev->xattr.value.len > XATTR_VALUE_MAX_BYTES)
		return fail(ERR_TOOBIG);
	return set_one(n, em, ev->xattr.inode,
		       (struct attr_value){.field = ATTR_XATTR,
					   .xattr = {ev->xattr.key, ev->xattr.value}});
}

static enum err emit_link(struct node *n, const struct emitter *em, struct event *ev)
{
	const struct inode_id i = ev->link.inode;
	struct view_attr a;

	/* It never had a name, and its last close has discarded what was written. */
	if (!view_stat(n->view, i, &a) && a.type == TYPE_FILE && !a.nlink && !a.content.len &&
	    !content_is_written(n->content, i))
		return fail(ERR_NOENT);
	return local_link(n->view, em, i, ev->link.dir, ev->link.name);
}

static enum err emit_make(struct node *n, const struct emitter *em, struct event *ev)
{
	return local_make(n->view, em, ev->make.dir, ev->make.name, &ev->make.what,
			  &ev->make.inode);
}

static enum err emit_unlink(struct node *n, const struct emitter *em, struct event *ev)
{
	return local_unlink(n->view, em, ev->name.dir, ev->name.name);
}

static enum err emit_rmdir(struct node *n, const struct emitter *em, struct event *ev)
{
	return local_rmdir(n->view, em, ev->name.dir, ev->name.name);
}

static enum err emit_rename(struct node *n, const struct emitter *em, struct event *ev)
{
	return local_rename(n->view, em, &(struct place){ev->rename.from_dir, ev->rename.from},
			    &(struct place){ev->rename.to_dir, ev->rename.to}, ev->rename.flags);
}

static enum err emit_redo(struct node *n, const struct emitter *em, struct event *ev)
{
	(void)n;
	return em->emit(em->arg, ev->record);
}

static enum err emit_settle(struct node *n, const struct emitter *em, struct event *ev)
{
	return local_settle(n->view, em, &ev->settle);
}

/*
 * A version is on its way: its dot is given, or it will stand on what is shown now.  One that is
 * put over the file meanwhile would count as having seen it.
 */
static bool is_written(struct node *n, const struct event *ev)
{
	struct place at = {ev->restore.dir, ev->restore.name};
	struct shown s;

	/* Unpublished commits of a database are in neither side of its conflict. */
	for (uint32_t k = 0; ev->kind == EV_SETTLE && ev->settle.keep >= 0 && k < ev->settle.count;
	     k++)
		if (!view_lookup(n->view, ev->settle.dir, ev->settle.names[k], &s) &&
		    content_database_state(n->databases, s.id) &&
		    content_is_written(n->content, s.id))
			return true;
	if (ev->kind == EV_SETTLE && ev->settle.base)
		at = (struct place){ev->settle.dir, ev->settle.names[ev->settle.keep]};
	else if (ev->kind != EV_RESTORE)
		return false;
	return view_lookup(n->view, at.parent, at.name, &s) == ERR_OK &&
	       content_is_written(n->content, s.id);
}

/* Refuse to remove a version on the strength of contents that are not its own. */
static enum err protect_entry(struct node *n, struct inode_id dir, struct bytes name)
{
	struct shown s;

	if (view_lookup(n->view, dir, name, &s) || !content_database_misleads(n->databases, &s))
		return ERR_OK;
	step_report(&n->step, true,
		    "cannot remove %.100s: another computer has changed the database while it is "
		    "in use here. Close it first",
		    (const char *)s.name);
	return ERR_BUSY;
}

static enum err protect_databases(struct node *n, const struct event *ev)
{
	enum err e = ERR_OK;

	if (!content_database_any(n->databases))
		return ERR_OK;
	if (ev->kind == EV_UNLINK)
		return protect_entry(n, ev->name.dir, ev->name.name);
	if (ev->kind == EV_RENAME)
		return protect_entry(n, ev->rename.to_dir, ev->rename.to);
	for (uint32_t k = 0;
	     !e && ev->kind == EV_SETTLE && ev->settle.keep >= 0 && k < ev->settle.count; k++)
		e = protect_entry(n, ev->settle.dir, ev->settle.names[k]);
	return e;
}

/* Return true if an operation on the tree must wait until this device has caught up. */
static bool is_guarded(struct node *n, const struct event *ev)
{
	for (uint32_t k = 0; ev->kind == EV_SETTLE && k < ev->settle.count; k++)
		if (node_late_guards_name(n, ev->settle.dir, ev->settle.names[k]))
			return true;
	if (ev->kind == EV_RESTORE) /* the blocks of a current version are not fetched first */
		return node_late_is_catching_up(n) && ev->restore.what.content.len &&
		       !node_absent_is_stored(n, ev->restore.what.content);
	if (ev->kind == EV_UNLINK || ev->kind == EV_RMDIR)
		return node_late_guards_name(n, ev->name.dir, ev->name.name);
	if (ev->kind == EV_RENAME)
		return node_late_guards_name(n, ev->rename.from_dir, ev->rename.from) ||
		       node_late_guards_name(n, ev->rename.to_dir, ev->rename.to);
	return (ev->kind == EV_LINK && node_late_guards_file(n, ev->link.inode)) ||
	       (ev->kind == EV_SETATTR && node_late_guards_file(n, ev->setattr.inode)) ||
	       (ev->kind == EV_XATTR && node_late_guards_file(n, ev->xattr.inode));
}

static enum err refuse_late(struct node *n)
{
	step_report(&n->step, true,
		    "cannot change a file yet: its version is weeks old, and newer ones may still "
		    "arrive. Connect the computer that wrote it, and run: peerfs wait");
	return ERR_UNREACHABLE;
}

/* The file whose name the operation takes, if that is its last. */
static enum err before_loss(struct node *n, const struct event *ev)
{
	struct place at = {ev->name.dir, ev->name.name};
	struct shown s;
	struct view_attr a;

	if (ev->kind == EV_RENAME)
		at = (struct place){ev->rename.to_dir, ev->rename.to};
	if ((ev->kind != EV_UNLINK && ev->kind != EV_RENAME) ||
	    (ev->kind == EV_RENAME && ev->rename.flags))
		return ERR_OK;
	if (view_lookup(n->view, at.parent, at.name, &s) || s.kind != SHOWN_LINK ||
	    s.type != TYPE_FILE || view_stat(n->view, s.id, &a) || a.nlink > 1)
		return ERR_OK; /* the operation itself tells what is wrong */
	return content_beside(n->content, &n->step, s.id, &at);
}

static enum err (*const emitters[])(struct node *, const struct emitter *, struct event *) = {
	[EV_MAKE] = emit_make,     [EV_UNLINK] = emit_unlink, [EV_RMDIR] = emit_rmdir,
	[EV_RENAME] = emit_rename, [EV_LINK] = emit_link,     [EV_SETATTR] = emit_setattr,
	[EV_XATTR] = emit_xattr,   [EV_SETTLE] = emit_settle, [EV_RESTORE] = node_unread_restore,
	[EV_REDO] = emit_redo,
};

/* Find the name at which an operation puts a file.  Returns false if there is none. */
static bool find_new_name(const struct event *ev, struct place *ret)
{
	if (ev->kind == EV_MAKE)
		*ret = (struct place){ev->make.dir, ev->make.name};
	else if (ev->kind == EV_RENAME)
		*ret = (struct place){ev->rename.to_dir, ev->rename.to};
	else if (ev->kind == EV_LINK)
		*ret = (struct place){ev->link.dir, ev->link.name};
	else
		return false;
	return true;
}

static bool replaces_entry(struct node *n, const struct event *ev)
{
	return ev->kind == EV_RENAME &&
	       !view_lookup(n->view, ev->rename.to_dir, ev->rename.to, &(struct shown){0});
}

static bool renames_to_itself(const struct event *ev)
{
	return ev->kind == EV_RENAME && inode_equal(ev->rename.from_dir, ev->rename.to_dir) &&
	       bytes_equal(ev->rename.from, ev->rename.to);
}

/* Tell overtaken.c about the names that an operation has changed, which may be a save. */
static void note_names(struct node *n, struct event *ev, bool has_replaced)
{
	struct place at;

	if (renames_to_itself(ev)) /* It saves nothing. */
		return;
	if (ev->kind == EV_UNLINK)
		overtaken_note_removal(n->content, &(struct place){ev->name.dir, ev->name.name},
				       ev->caller);
	if (ev->kind == EV_RENAME)
		overtaken_note_removal(n->content,
				       &(struct place){ev->rename.from_dir, ev->rename.from},
				       ev->caller);
	if (!find_new_name(ev, &at))
		return;
	if (!has_replaced) /* A program that replaces a file unread will mean to do that again. */
		overtaken_note_creation(n->content, &at, ev);
	overtaken_note_name(n->content, &at, ev->caller);
}

/* Run an operation on the tree.  The records that its emitter writes form one group. */
enum err node_local_on_tree(struct node *n, struct event *ev)
{
	bool done = false;
	/* A reader needs sidecars, too, but must not move them to another database. */
	enum err e = node_may_write(n) || ev->kind != EV_RENAME
			     ? content_sidecar_operate(n->content, &n->step, ev, &done)
			     : ERR_OK;

	if (e || done) /* a database that has got a hot journal will need a writer id */
		return e || ev->kind != EV_RENAME ? e : node_begin_write(n);
	if (!node_may_write(n))
		return fail(ERR_ROFS);
	if (is_written(n, ev))
		return ERR_AGAIN;
	if (is_guarded(n, ev))
		return refuse_late(n);
	const bool new_file = ev->kind == EV_MAKE && ev->make.what.type == TYPE_FILE &&
			      !ev->make.what.content.len;
	if (new_file && !content_has_room(n->content))
		return fail(ERR_NFILE); /* before its name is made */
	if ((ev->kind == EV_MAKE || ev->kind == EV_RESTORE) &&
	    view_inodes(n->view) >= node_inodes_max(n))
		return fail(ERR_NOSPC);
	e = protect_databases(n, ev);
	if (!e)
		e = node_begin_write(n);
	if (!e && ev->program && ev->kind != EV_MAKE)
		e = flushed_before_names(n->content, &n->step);
	if (!e)
		e = first_versions_naming(n->content, &n->step, ev);
	if (!e)
		e = before_loss(n, ev);
	if (e)
		return e;
	const bool has_replaced = replaces_entry(n, ev);

	outbox_begin(n->outbox, &n->step);
	const struct emitter em =
		ev->is_intended ? node_guard_intending_emitter(n) : outbox_emitter(n->outbox);
	e = node_absent_preserve(n, &em, ev);
	if (!e)
		e = emitters[ev->kind](n, &em, ev);
	enum err e2 = outbox_end(n->outbox);
	e = e ? e : e2;
	if (!e && new_file)
		e = content_made(n->content, &n->step, ev);
	if (!e && ev->kind == EV_MAKE && !n->config.is_private)
		e = first_versions_made(n->content, &n->step, ev);
	if (!e && ev->kind == EV_LINK) /* it may have had no name until now */
		content_wake(n->content, &n->step, ev->link.inode);
	if (e)
		return e;
	note_names(n, ev, has_replaced);
	return node_keep_tree_changed(n, ev);
}

/* Of a version that is named, past ones too. */
static enum err open_version(struct node *n, struct event *ev)
{
	struct past_version v;

	if (ev->open.write)
		return fail(ERR_INVAL);
	enum err e = past_content(n->view, ev->open.inode, ev->open.version, &v);
	if (e)
		return e;
	e = content_open_version(n->content, &v, &ev->open.file);
	past_version_fini(&v);
	return e;
}

enum err node_local_on_open(struct node *n, struct event *ev)
{
	if (sidecars_is_id(ev->open.inode)) {
		const enum err e = content_open(n->content, ev);
		return e ? e : content_database_after(n->databases, &n->step, ev);
	}
	if (ev->open.write && !node_may_write(n))
		return fail(ERR_ROFS);
	if (ev->open.version.inc)
		return open_version(n, ev);
	if (ev->open.write && node_late_guards_file(n, ev->open.inode))
		return refuse_late(n);
	enum err e = node_keep_opened(n, ev);
	if (!e)
		e = node_mtimes_opened(n, ev->open.inode);
	if (!e)
		e = content_open(n->content, ev);
	if (!e)
		overtaken_note_open(n->content, ev);
	return e;
}

static enum err change_content(struct node *n, struct event *ev,
			       enum err (*change)(struct content *, struct step *, struct event *))
{
	const bool may_write = node_may_write(n);
	bool is_sidecar = false;
	enum err e = content_database_before(n->databases, ev, may_write, &is_sidecar);

	if (!e && !may_write && !is_sidecar)
		e = fail(ERR_ROFS);
	if (!e && may_write)
		e = node_begin_write(n);
	if (!e)
		e = change(n->content, &n->step, ev);
	if (!e)
		e = content_database_after(n->databases, &n->step, ev);
	return e ? e : node_notes_changed(n, ev);
}

enum err node_local_on_write(struct node *n, struct event *ev)
{
	first_versions_written(n->content, &n->step, ev->write.file);
	return change_content(n, ev, content_write);
}

enum err node_local_on_truncate(struct node *n, struct event *ev)
{
	if (!ev->truncate.file && node_late_guards_file(n, ev->truncate.inode))
		return refuse_late(n);
	return change_content(n, ev, content_truncate);
}

enum err node_local_on_zero(struct node *n, struct event *ev)
{
	return change_content(n, ev, content_zero);
}

/* Return true if an open version is on a keeper, or completely here.  Otherwise its author may have
 * the only copy, and would not know that a second file depends on it. */
static bool may_share_blocks(struct node *n, uint64_t file)
{
	const struct content_opened from = content_describe_open(n->content, file);
	struct manifest manifest;
	uint64_t local = 0;

	if (!from.manifest.len)
		return true;
	if (keepers_copies(n->keepers, from.inode, KEEPERS_SILENT))
		return true;
	if (manifest_decode(from.manifest, &manifest) || mapping_local(n->kv, &manifest, &local))
		return false;
	return local == manifest.size;
}

enum err node_local_on_copy(struct node *n, struct event *ev)
{
	if (!may_share_blocks(n, ev->copy.from))
		return ERR_NOTSUP;
	if (content_is_outdated(n->content, ev->copy.from) ||
	    node_late_guards_file(n, content_shown_inode(n->content, ev->copy.from)))
		return ERR_NOTSUP; /* its blocks may be gone elsewhere */
	const enum err e = change_content(n, ev, content_copy);

	if (!e)
		loads_note_read(content_loads(n->content), ev->copy.from);
	return e;
}

enum err node_local_on_release(struct node *n, struct event *ev)
{
	bool is_sidecar = false;
	enum err e = content_database_before(n->databases, ev, true, &is_sidecar);

	if (ev->file.write)
		closes_note_release(n->content, ev->file.file);
	overtaken_note_close(n->content, ev);
	first_versions_closing(n->content, &n->step, ev);
	appends_closing(n->appends, n->content, &n->step, ev);
	if (!e)
		e = barrier_closing(n->content, &n->step, ev);
	if (!e)
		e = content_release(n->content, &n->step, ev);
	return e || !is_sidecar ? e : content_database_after(n->databases, &n->step, ev);
}

enum err node_local_on_sidecar(struct node *n, struct event *ev)
{
	if (ev->sidecar.what != SIDECAR_ADOPT)
		return content_database_enter(n->databases, ev);
	if (!node_may_write(n))
		return fail(ERR_ROFS);
	const enum err e = node_begin_write(n);

	return e ? e : content_sidecar_adopt(n->content, &n->step, &ev->sidecar.at);
}

enum err node_local_on_exited(struct node *n, struct event *ev)
{
	for (uint32_t i = 0; i < ev->exited.count; i++)
		loads_note_exit(content_loads(n->content), ev->exited.pids[i]);
	return ERR_OK;
}

enum err node_local_on_ignoring(struct node *n, struct event *ev)
{
	first_versions_ignoring(n->content, ev);
	return ERR_OK;
}

bool node_local_get_fill_entry(struct node *n, uint32_t index, struct inode_id *ret)
{
	return first_versions_get_entry(n->content, index, ret);
}

uint32_t node_local_list_readers(struct node *n, const struct process_id *sibling, uint32_t *ret)
{
	return loads_list_running(content_loads(n->content), sibling, ret);
}

static bool may_end_save(const struct event *ev)
{
	/* A program that has only read a file expects to find the same names afterwards. */
	if (ev->kind == EV_RELEASE)
		return ev->file.write;
	return ev->kind == EV_SEALED || ev->kind == EV_RENAME || ev->kind == EV_LINK ||
	       ev->kind == EV_UNLINK;
}

/* Remove a conflict copy that has the same contents as the save which has caused it.  An operation
 * on a name removes only the copy of a save that it has ended itself. */
static enum err remove_duplicate(struct node *n, bool is_by_name)
{
	struct shown copy;

	if (!equal_copies_take(n->content, !is_by_name, &copy) || !node_may_write(n))
		return ERR_OK;
	outbox_begin(n->outbox, &n->step);
	const struct emitter em = node_guard_intending_emitter(n);
	const enum err e =
		local_unlink(n->view, &em, copy.at, (struct bytes){copy.name, copy.name_len});
	const enum err ended = outbox_end(n->outbox);

	/* If the removal is refused, the copy stays and the save has still succeeded. */
	return e == ERR_NOMEM || e == ERR_IO ? e : ended;
}

/* Send the close records that are due.  A step has room for only a few. */
static enum err report_closes(struct node *n, const struct event *ev)
{
	constexpr int CLOSES_MAX = 16;
	struct inode_id file = {};

	if (ev->kind != EV_RELEASE && ev->kind != EV_SEALED && ev->kind != EV_TICK)
		return ERR_OK;
	if (!closes_are_due(n->content) || !node_may_write(n))
		return ERR_OK;
	for (int k = 0; k < CLOSES_MAX; k++) {
		enum err e = closes_next(n->content, &file);

		if (e)
			return e == ERR_NOENT ? ERR_OK : e;
		e = node_begin_write(n);
		if (e || !log_life(n->log))
			return e;
		e = closes_report(n->content, &n->step, file);
		if (e)
			return e;
	}
	closes_start(n->content, !n->config.is_private); /* The next tick continues. */
	return ERR_OK;
}

enum err node_local_finish(struct node *n, const struct event *ev)
{
	const bool may_publish = !n->write.cuts_due && log_life(n->log);
	enum err e = n->may_journal && may_publish ? flushed_commit(n->content, &n->step) : ERR_OK;
	const bool names = ev->kind == EV_MAKE || ev->kind == EV_UNLINK || ev->kind == EV_RENAME ||
			   ev->kind == EV_LINK;

	if (!e && n->may_journal && may_publish && may_end_save(ev))
		e = remove_duplicate(n, names);
	if (!e && may_end_save(ev))
		equal_copies_note_overdue(n->content);
	if (!e && n->may_journal && !n->write.cuts_due)
		e = report_closes(n, ev);
	const struct database_step step = {.may_journal = n->may_journal,
					   .may_publish = may_publish,
					   .by_program = names,
					   .changes = n->tree->changes.at,
					   .changes_count = n->tree->changes.count};

	return e ? e : content_database_finish(n->databases, &n->step, &step);
}

/* ---- hooks ---- */

static enum err start(struct node *n)
{
	closes_start(n->content, !n->config.is_private);
	return content_database_start(n->databases, &n->step);
}

static void begin_step(struct node *n, const struct event *ev)
{
	flushed_begin_step(n->content, ev->program);
	overtaken_begin_step(n->content, ev->now_usec);
	if (ev->caller.pid && (ev->kind != EV_OPEN || ev->open.write))
		loads_note_running(content_loads(n->content), ev->caller);
}

static enum err rebuilt(struct node *n)
{
	struct action *all = step_act(&n->step, ACT_NOTIFY);

	if (all)
		all->notify = (struct change){.kind = CHANGE_ALL};
	const enum err e = content_recheck(n->content, &n->step);
	return e ? e : start(n);
}

static uint64_t deadline(const struct node *n)
{
	const uint64_t drafts = content_deadline(n->content);
	const uint64_t appends = appends_deadline(n->appends, n->content);
	const uint64_t databases = content_database_deadline(n->databases);
	const uint64_t first_versions = first_versions_deadline(n->content);

	return MIN(MIN(drafts, first_versions), MIN(appends, databases));
}

static enum err tick(struct node *n)
{
	enum err e = first_versions_tick(n->content, &n->step);

	if (!e)
		e = appends_tick(n->appends, n->content, &n->step);
	return e ? e : content_tick(n->content, &n->step);
}

static enum err full_tick(struct node *n)
{
	barrier_disk_full(n->content);
	return ERR_OK;
}

static void check(struct node *n)
{
	appends_check(n->appends, n->content);
	first_versions_check(n->content);
}

const struct part node_local_part = {
	PART_STATE(appends), .start = start,         .rebuilt = rebuilt, .deadline = deadline,
	.tick = tick,        .full_tick = full_tick, .check = check,     .begin_step = begin_step,
};
