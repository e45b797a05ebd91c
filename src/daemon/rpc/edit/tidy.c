// SPDX-License-Identifier: MIT
/*
 * tidy.c - create directories and links, and change, rename, delete and restore entries
 *
 * A deletion first lists and checks the whole tree.  It then removes only the listed entries, each
 * in a step that checks it again, so it never takes a change that arrives meanwhile.
 */
#include "base/cleanup.h"
#include "base/room.h"
#include "daemon/rpc/edit/edit.h"
#include "daemon/rpc/edit/edit_mark.h"
#include "daemon/rpc/edit/file_patch.h"
#include "daemon/rpc/edit/guest_follow.h"
#include "daemon/rpc/edit/guest_publish.h"
#include "daemon/rpc/edit/tree_feed.h"
#include "daemon/rpc/entry_stamp.h"
#include "daemon/rpc/health/guard.h"
#include "daemon/rpc/history/restore_method.h"
#include "daemon/rpc/history/version_request.h"
#include "daemon/rpc/save_wait.h"
#include "replica/tree/names.h"

static enum exits on_mkdir(struct asked *a)
{
	struct edit edit;
	enum err e = edit_begin(a, a->rest, true, &edit);

	if (e || (e = edit_make_parents(&edit)))
		return edit_end(a, e);
	e = edit_make(&edit, &(struct event){.make = {.name = edit.at.name, .what.type = TYPE_DIR}},
		      false);
	if (e != ERR_EXIST || !edit.exists)
		return edit_end(a, e);
	if (edit.entry.type == TYPE_DIR && field_flag(a->parameters, "parents")) /* as mkdir -p */
		e = ERR_OK;
	return edit_end(a, e);
}

static enum exits on_symlink(struct asked *a)
{
	const char *target = method_path(a, "target");
	struct edit edit;

	if (!target || !target[0] || strlen(target) >= PATHS_ENTRY_MAX)
		return method_lacks(a, "target");
	enum err e = edit_begin(a, a->rest, false, &edit);

	if (e || (e = edit_make_parents(&edit)))
		return edit_end(a, e);
	struct event ev = {.make = {.name = edit.at.name,
				    .what = {.type = TYPE_SYMLINK, .target = bytes_text(target)}}};

	return edit_end(a, edit_make(&edit, &ev, false));
}

static enum exits on_edit_probe(struct asked *a)
{
	struct edit edit;
	const enum err e = edit_begin(a, a->rest, field_flag(a->parameters, "directory"), &edit);

	a->result = json_pack("{s:b, s:b}", "ignored", edit.is_ignored, "holds_ignored",
			      edit.holds_ignored);
	return edit_end(a, edit.is_ignored ? ERR_OK : e);
}

/* Check that an entry may be changed, and that it still has the request's "stamp", if any. */
static enum err check_stamp(struct edit *edit, struct node *n)
{
	const struct bytes shown = bytes_text(field_text(edit->a->parameters, "stamp"));
	const enum err e = edit_check_entry(edit, n);
	struct entry_stamp stamp = {0};

	if (e || !edit->exists)
		return e ? e : ERR_NOENT;
	entry_stamp_add(&stamp, &edit->entry, &edit->st);
	json_auto_t *text = entry_stamp_text(&stamp);

	if (!text || !bytes_prefix(bytes_text(json_string_value(text)), shown))
		return edit_refuse(edit->a, ERR_STALE, ENTRY_STAMP_CHANGED);
	return ERR_OK;
}

struct attribute_change {
	struct edit edit;
	struct event event;
	struct record pin;
};

static enum err prepare_attributes(void *attribute_change, struct node *n)
{
	struct attribute_change *c = attribute_change;
	const struct asked *a = c->edit.a;
	const enum err e = check_stamp(&c->edit, n);

	if (e)
		return e;
	if (!edit_is_owner(&c->edit, &c->edit.st.a) || c->edit.entry.type == TYPE_SYMLINK)
		return fail(ERR_PERM);
	const uint32_t kept_bits = c->edit.entry.type == TYPE_DIR ? c->edit.st.a.mode & 07000 : 0;

	c->event.setattr.inode = c->edit.entry.id;
	c->event.setattr.set_mode = json_object_get(a->parameters, "mode");
	c->event.setattr.mode = kept_bits | ((uint32_t)field_number(a->parameters, "mode") & 0777);
	c->event.setattr.set_mtime = json_object_get(a->parameters, "mtime_ns");
	c->event.setattr.mtime_ns = method_integer(a, "mtime_ns");
	return ERR_OK;
}

/* Write the record that makes a file with the name of a conflict copy a conflict. */
static enum err prepare_pin(void *attribute_change, struct node *n)
{
	struct attribute_change *c = attribute_change;
	const struct shown *s = &c->edit.entry;
	const enum err e = edit_check_name(&c->edit, n);

	if (e || !c->edit.exists)
		return e ? e : ERR_NOENT;
	if (s->kind != SHOWN_LINK || !names_is_dated(c->edit.at.name))
		return fail(ERR_INVAL);
	c->pin = (struct record){.kind = REC_LINK, .inode = s->id};
	c->pin.link.name = s->n;
	c->pin.link.pinned = c->pin.link.has_place = c->pin.link.has_prev = true;
	c->pin.link.place = c->pin.link.prev = c->edit.at;
	return ERR_OK;
}

static enum exits on_set_attributes(struct asked *a)
{
	struct attribute_change c = {.event = {.kind = EV_SETATTR, .by_daemon = true}};
	const enum err e = edit_begin(a, a->rest, false, &c.edit);
	const bool pins = field_flag(a->parameters, "conflict");

	if (e || !c.edit.exists)
		return edit_end(a, e ? e : ERR_NOENT);
	/* The client may just have uploaded the file, which is refused until it has a version. */
	if (pins && save_wait_for(a, a->folder, (struct saves_query){.inode = c.edit.entry.id}))
		return edit_end(a, fail(ERR_CLOSED));
	if (pins)
		c.event = (struct event){.kind = EV_REDO, .by_daemon = true, .record = &c.pin};
	a->changes_tree = true;
	return edit_end(a, host_step_if(a->folder->host, &c.event,
					pins ? prepare_pin : prepare_attributes, &c));
}

static enum err check_rename(void *arg, struct node *n)
{
	struct edit *ends = arg;
	const enum err e = check_stamp(&ends[0], n);

	return e ? e : edit_check_name(&ends[1], n);
}

static enum exits on_rename(struct asked *a)
{
	const size_t root_len = (size_t)(a->rest - a->path);
	const char *to = method_path(a, "to");
	struct edit ends[2];

	if (!to || strncmp(to, a->path, root_len) != 0)
		return method_lacks(a, "to");
	enum err e = edit_begin(a, a->rest, false, &ends[0]);

	if (e || (e = edit_begin(a, to + root_len, ends[0].entry.type == TYPE_DIR, &ends[1])))
		return edit_end(a, e);
	if (!ends[0].exists || ends[1].lacks_parent)
		return edit_end(a, ERR_NOENT);
	struct event ev = {.kind = EV_RENAME,
			   .by_daemon = true,
			   .rename = {ends[0].at.parent, ends[1].at.parent, ends[0].at.name,
				      ends[1].at.name, LOCAL_NOREPLACE}};
	const uint64_t began_t = edit_mark_begin(&ends[1]);

	a->changes_tree = true;
	e = host_step_if(a->folder->host, &ev, check_rename, ends);
	if (!e)
		edit_mark_changed(&ends[1], began_t);
	return edit_end(a, e);
}

/* ---- deleting ---- */

struct deletion {
	struct edit edit;
	struct item {
		struct inode_id parent, id;
		size_t name; /* the offset in names */
		struct entry_stamp stamp;
		bool is_dir, is_conflict_copy;
	} *items; /* each directory precedes its entries */
	uint32_t count, capacity;
	struct wr names;
	struct entry_stamp stamp;
	uint64_t files, bytes;
};

/* Add the entry that d->edit has found. */
static enum err add_item(struct deletion *d)
{
	const struct shown *s = &d->edit.entry;
	struct item item = {d->edit.at.parent, s->id, d->names.len, .is_dir = s->type == TYPE_DIR};
	struct item *items = room_for_one(d->items, d->count, &d->capacity, sizeof(item));

	wr_raw(&d->names, s->name, s->name_len);
	wr_u8(&d->names, 0);
	d->items = items ? items : d->items;
	if (!items || d->names.bad)
		return fail(ERR_NOMEM);
	if (edit_is_protected(d->edit.a, d->edit.at.name))
		return edit_refuse(d->edit.a, ERR_REFUSED, "it holds a git repository or settings");
	entry_stamp_add(&item.stamp, s, &d->edit.st);
	entry_stamp_add(&d->stamp, s, &d->edit.st);
	item.is_conflict_copy = s->kind == SHOWN_COPY;
	d->files += !item.is_dir;
	d->bytes += item.is_dir ? 0 : d->edit.st.size;
	d->items[d->count++] = item;
	return ERR_OK;
}

static enum err add_directory(struct deletion *d, struct node *n, struct inode_id dir)
{
	struct bytes after = bytes_text("");
	struct shown next;
	enum err e;

	while (!(e = view_next(node_view(n), dir, after, &next))) {
		d->edit.at = (struct place){dir, {next.name, next.name_len}};
		if ((e = edit_check_name(&d->edit, n)) || (e = add_item(d)))
			return e;
		after = (struct bytes){d->edit.entry.name, d->edit.entry.name_len};
		host_yield(d->edit.host);
	}
	return e == ERR_NOENT ? ERR_OK : e;
}

static enum err list_tree(struct deletion *d)
{
	if (d->edit.holds_ignored && !edit_holds_only_clutter(&d->edit))
		return edit_refuse(d->edit.a, ERR_REFUSED,
				   "it holds ignored files, which have no history");
	if (!d->edit.exists)
		return ERR_NOENT;
	host_lock(d->edit.host);
	struct node *n = host_node(d->edit.host);
	enum err e = edit_check_entry(&d->edit, n);

	if (!e) /* The check has looked the name up again. */
		e = d->edit.exists ? add_item(d) : ERR_NOENT;
	for (uint32_t i = 0; !e && i < d->count; i++)
		if (d->items[i].is_dir)
			e = add_directory(d, n, d->items[i].id);
	host_unlock(d->edit.host);
	return e;
}

/* A file reaches the history only once its writes are a version. */
static bool is_saved(const struct deletion *d)
{
	uint32_t i = 0;

	host_lock(d->edit.host);
	while (i < d->count && !node_is_written(host_node(d->edit.host), d->items[i].id))
		i++;
	host_unlock(d->edit.host);
	return i == d->count;
}

static bool has_changed(const struct item *listed, const struct edit *found)
{
	struct entry_stamp now = {0};

	assert(found->exists);
	entry_stamp_add(&now, &found->entry, &found->st);
	if (now.attributes != listed->stamp.attributes)
		return true;
	if (found->st.unsealed) /* The history lacks these writes. */
		return true;
	if (listed->stamp.lacks_version) /* The listed writes have become a version since. */
		return false;
	if (listed->is_conflict_copy) /* It gets a new version when its file is deleted. */
		return false;
	return now.versions != listed->stamp.versions;
}

static enum err check_last_item(void *deletion, struct node *n)
{
	struct deletion *d = deletion;
	const enum err e = edit_check_name(&d->edit, n);

	assert(d->count > 0);
	if (e || !d->edit.exists)
		return e;
	if (has_changed(&d->items[d->count - 1], &d->edit))
		return edit_refuse(d->edit.a, ERR_STALE, ENTRY_STAMP_CHANGED);
	return ERR_OK;
}

static enum err remove_tree(struct asked *a, struct deletion *d)
{
	const struct bytes shown = bytes_text(field_text(a->parameters, "stamp"));
	enum err e = ERR_OK;

	assert(d->count > 0);
	if (shown.len < ENTRY_STAMP_MIN) /* A short prefix would match other trees. */
		return edit_refuse(a, ERR_STALE, ENTRY_STAMP_CHANGED);
	if (!bytes_prefix(bytes_text(field_text(a->result, "stamp")), shown))
		return edit_refuse(a, ERR_STALE, ENTRY_STAMP_CHANGED);
	if (!is_saved(d))
		return edit_refuse(a, ERR_STALE, edit_why_written(a));
	if (d->edit.holds_ignored) /* Everything else that goes can be restored. */
		e = edit_remove_clutter(&d->edit, d->items[0].id);
	a->changes_tree = true;
	for (; !e && d->count; d->count--) {
		const struct item *item = &d->items[d->count - 1];
		struct event ev = {
			.kind = item->is_dir ? EV_RMDIR : EV_UNLINK,
			.by_daemon = true,
			.is_intended = field_flag(a->parameters, "intended"),
			.name = {item->parent, bytes_text((const char *)d->names.at + item->name)}};

		d->edit.at = (struct place){ev.name.dir, ev.name.name};
		(void)host_pace(d->edit.host, 0);
		const uint64_t began_t = edit_mark_begin(&d->edit);

		edit_mark_removal(&d->edit, began_t, false);
		e = host_step_if(d->edit.host, &ev, check_last_item, d);
		if (e)
			edit_mark_removal(&d->edit, began_t, true);
		e = e ? e : edit_remove_journals(&d->edit);
		e = e == ERR_NOENT ? ERR_OK : e;
	}
	return e;
}

static enum exits on_delete(struct asked *a)
{
	struct deletion d = {0};
	enum err e = edit_begin(a, a->rest, false, &d.edit);

	e = e ? e : list_tree(&d);
	a->result = json_pack("{s:I, s:I, s:o}", "files", (json_int_t)d.files, "size",
			      (json_int_t)d.bytes, "stamp", entry_stamp_text(&d.stamp));
	if (!e && !field_flag(a->parameters, "dry_run"))
		e = remove_tree(a, &d);
	free(d.items);
	wr_fini(&d.names);
	return edit_end(a, e);
}

/* ---- restoring ---- */

static enum err check_put_back(struct edit *edit)
{
	enum err e;

	host_lock(edit->host);
	struct node *n = host_node(edit->host);

	if (field_flag(edit->a->parameters, "protect_settings"))
		e = edit_check_entry(edit, n);
	else /* Like the command, the local page also restores a read-only file. */
		e = edit_check_name(edit, n);
	host_unlock(edit->host);
	return e;
}

/* Run "restore" after the checks of an edit. */
static enum exits on_put_back(struct asked *a)
{
	struct version_choice old;
	struct edit edit;
	enum err e = edit_begin(a, a->rest, false, &edit);

	if (e)
		return edit_end(a, e);
	if (edit.exists && !method_text(a, "version")) /* Undoing a deletion replaces nothing. */
		return edit_end(a, ERR_EXIST);
	if (edit.exists && edit.entry.type != TYPE_FILE) /* A version replaces only a file. */
		return edit_end(a, ERR_EXIST);
	field_set_flag(a->parameters, "exclusive", !edit.exists);
	enum exits x = version_request_choose(a, 0, false, &old);

	if (x)
		return x;
	past_version_fini(&old.version);
	if (old.entry.type == TYPE_DIR) /* further ignore rules apply */
		e = edit_begin(a, a->rest, true, &edit);
	if (!e)
		e = check_put_back(&edit);
	if (e)
		return edit_end(a, e);
	if (method_path(a, "to")) /* The checks do not cover another destination. */
		return edit_end(a, ERR_INVAL);
	field_set_number(a->parameters, "at", 0);
	const uint64_t began_t = edit_mark_begin(&edit);

	x = restore_method_answer(a);
	if (x)
		return x;
	edit_mark_changed(&edit, began_t);
	guard_end_restored(a->folder);
	return edit_end(a, ERR_OK);
}

const struct method tidy_methods[] = {
	{"mkdir", BY_PATH | AT_ONCE, on_mkdir, KEEPS_DATA},
	{"symlink", BY_PATH | AT_ONCE, on_symlink, KEEPS_DATA},
	{"edit_probe", BY_PATH | AT_ONCE, on_edit_probe, KEEPS_DATA},
	{"set_attributes", BY_PATH | OWN_WAIT, on_set_attributes, KEEPS_DATA},
	{"rename", BY_PATH | AT_ONCE, on_rename, KEEPS_DATA},
	{"delete", BY_PATH | AFTER_SAVES, on_delete, KEEPS_DATA},
	{"put_back", BY_PATH | AFTER_SAVES, on_put_back, KEEPS_DATA},
	{"file_diff", BY_PATH | AT_ONCE, file_patch_diff, KEEPS_DATA},
	{"tree_feed", BY_NAME | AT_ONCE, tree_feed_changes, KEEPS_DATA},
	{"tree_list", BY_NAME | WITH_PATH | AT_ONCE, tree_feed_list, KEEPS_DATA},
	{"guest_follow", BY_PATH | AT_ONCE, guest_follow_answer, KEEPS_DATA},
	{"guest_publish", BY_NAME | AT_ONCE, guest_publish_answer, KEEPS_DATA},
	{0},
};
