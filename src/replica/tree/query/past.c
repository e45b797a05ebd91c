// SPDX-License-Identifier: MIT
/*
 * past.c - the tree and its history asked as one: see past.h
 *
 * An entry stood at a name from the stamp of the record that put it there to that of the record
 * that took it away: rows of history for those that ended, the view for those that did not.  A
 * file's lineage at a name goes on through saving by rename: the files that were replaced there
 * count as its earlier versions.
 */
#include "replica/tree/query/past.h"
#include "base/hash.h"
#include "codec/hlc.h"
#include "codec/manifest.h"
#include "replica/tree/history/history.h"
#include "replica/tree/history/holds.h"
#include "replica/tree/merge/reg.h"
#include "replica/tree/names.h"
#include "replica/tree/query/ancestor.h"
#include "replica/tree/query/doubled.h"
#include "replica/tree/query/saves.h"
#include "replica/tree/rows.h"
#include "replica/tree/times.h"
#include "replica/tree/view/arrival.h"
#include "replica/tree/view/facts.h"
#include "replica/tree/view/thin.h"
#include "replica/tree/yield.h"
#include <stdlib.h>

/* A call begins: failures of the one before are over. */
static void begin(struct view *v)
{
	v->bad = ERR_OK;
}

static enum err absent(struct view *v)
{
	return v->bad ? v->bad : ERR_NOENT;
}

void past_root(struct past_dir *ret)
{
	*ret = (struct past_dir){.count = 1, .at = {INODE_ROOT}};
}

/* ---- moments ---- */

bool past_is_time(uint64_t moment)
{
	return (moment & HLC_COUNTER_MAX) == HLC_COUNTER_MAX;
}

uint64_t past_just_before(uint64_t t)
{
	return past_is_time(t - 1) ? t - 2 : t - 1;
}

bool past_reached(uint64_t moment, uint64_t t, int64_t time_ms)
{
	return past_is_time(moment) ? time_ms <= hlc_ms(moment) : t <= moment;
}

static bool is_written(uint64_t moment, const struct head *h)
{
	return past_reached(moment, h->o.t, h->o.time_ms);
}

static bool version_at(struct view *v, struct inode_id inode, uint64_t t,
		       struct history_version *ret);

/* Find the version of a file that comes next after another one in the order of timestamps. */
static bool find_next_version(struct view *v, struct inode_id file, const struct origin *version,
			      struct origin *ret)
{
	struct walk w = history_versions(file, UINT64_MAX);
	auto_inode i = {0};
	auto_past old = {0};
	bool found = false;

	while (history_versions_next(v, &w, &old) && old.h.o.t > version->t) {
		*ret = old.h.o;
		found = true;
		yield_point(v, 1);
	}
	if (!cells_inode(v, file, &i))
		return found;
	for (uint32_t k = 0; k < i.heads_count; k++) {
		const struct origin *head = &i.heads[k].o;

		if (head->t > version->t && (!found || head->t < ret->t)) {
			*ret = *head;
			found = true;
		}
	}
	return found;
}

/*
 * Correct the arrival of a conflict copy that a save has made of the version that it overwrote.
 * The tree dates each copy by its version, but this version was the file itself until the save.
 * The arrival of any other entry stays as it is.
 */
static void date_copy_by_save(struct view *v, struct inode_id copy, uint64_t *from_t,
			      int64_t *from_ms)
{
	auto_past version = {0};
	struct inode_id file;
	struct origin next;
	struct dot dot;

	if (!inode_derived(copy))
		return;
	if (!history_origin(v, copy, &file, &dot) && !reg_copy(v, copy, &file, &dot))
		return;
	if (!ancestor_version(v, file, dot, &version))
		return;
	if (!find_next_version(v, file, &version.h.o, &next) || next.t <= *from_t)
		return;
	if (!reg_saw(v, &next, &version.h.o)) /* They are concurrent edits. */
		return;
	/* A concurrent edit between the two may have been thinned.  The file then has a gap. */
	if (thin_may_affect(v, next.time_ms - 1))
		return;
	*from_t = next.t;
	*from_ms = next.time_ms;
}

/*
 * Return true if an entry had got its name at moment t.  A clock that was ahead may have dated the
 * name.  A later change of the entry with a much earlier time shows that.
 */
static bool had_come(struct view *v, struct inode_id inode, uint64_t from_t, int64_t from_ms,
		     uint64_t t)
{
	if (t != PAST_NOW)
		date_copy_by_save(v, inode, &from_t, &from_ms);
	const int64_t earlier_ms = from_ms - TIMES_TOLERANCE_MS;
	auto_past h = {0};
	auto_dir d = {0};

	if (past_reached(t, from_t, from_ms))
		return true;
	if (!past_is_time(t))
		return false;
	if (cells_dir(v, inode, &d))
		return d.touched_t > from_t && d.mtime_ms >= TIMES_EARLIEST_MS &&
		       d.mtime_ms < earlier_ms;
	return version_at(v, inode, t, &h) && h.h.o.t > from_t && h.h.o.time_ms < earlier_ms;
}

/* Return true if the name of row h existed at moment t. */
static bool stood_at(struct view *v, const struct history_name *h, uint64_t t)
{
	return !past_reached(t, h->until.t, h->until_ms) &&
	       had_come(v, h->inode, h->from_t, h->from_ms, t);
}

/* ---- entries ---- */

static bool dir_has(const struct past_dir *d, struct inode_id id)
{
	for (uint32_t k = 0; k < d->count; k++)
		if (inode_equal(d->at[k], id))
			return true;
	return false;
}

static void dir_add(struct past_dir *d, struct inode_id id)
{
	if (!dir_has(d, id) && d->count < PAST_PARTS_MAX)
		d->at[d->count++] = id;
}

static void take_shown(struct view *v, struct past_entry *e, const struct showing *s)
{
	const struct arrived arrival = arrival_of_entry(v, s);

	e->type = s->s.type;
	e->inode = s->s.id;
	e->from_t = arrival.stamp.t;
	e->from_ms = arrival.time_ms;
}

/* What is shown there now. */
static bool shown_at(struct view *v, const struct past_dir *dir, struct bytes name,
		     struct past_entry *ret)
{
	auto_showing s = {0};
	auto_parts parts = {0};
	enum err e = ERR_NOENT;

	for (uint32_t k = 0; k < dir->count && e; k++)
		e = place_lookup(v, dir->at[k], name, &s);
	if (e || v->bad)
		return false;
	take_shown(v, ret, &s);
	if (s.s.kind == SHOWN_DIR && dirs_parts(v, s.s.id, &parts))
		for (uint32_t k = 0; k < parts.count; k++)
			dir_add(&ret->dir, parts.at[k]);
	return true;
}

/* Return true if dir is now shown as one with a directory that it does not include. */
static bool has_joined_other(struct view *v, const struct past_dir *dir)
{
	if (dir->count == PAST_PARTS_MAX || !dirs_any_union(v)) /* A full list may lack parts. */
		return false;
	for (uint32_t k = 0; k < dir->count; k++) {
		auto_parts parts = {0};

		(void)dirs_parts(v, dir->at[k], &parts);
		for (uint32_t p = 0; p < parts.count; p++)
			if (!dir_has(dir, parts.at[p]))
				return true;
	}
	return false;
}

/* Like shown_at(), but as if the parts of dir were not merged with any other directory. */
static bool shown_apart(struct view *v, const struct past_dir *dir, struct bytes name,
			struct past_entry *ret)
{
	struct past_dir own = *dir;
	const struct parts parts = {.count = own.count, .at = own.at};
	auto_showing s = {0};
	auto_group g = {0};
	struct inode_id child;
	struct stamp born;

	if (!stands_get(v, &parts, name, &g))
		return false;
	if (g.has_dir)
		stands_show_dir(&s, own.at[0], name, g.dir);
	else
		stands_show(v, &s, own.at[0], name, &g, 0);
	take_shown(v, ret, &s);
	for (uint32_t k = 0; k < own.count; k++)
		for (struct walk w = dirs_children(own.at[k], name);
		     dirs_children_next(v, &w, &child, &born);)
			dir_add(&ret->dir, child);
	return !v->bad;
}

/* Find the present entry at a name that may also have been there at moment t. */
static bool shown_since(struct view *v, const struct past_dir *dir, struct bytes name, uint64_t t,
			struct past_entry *ret)
{
	const bool is_apart = t != PAST_NOW && has_joined_other(v, dir);

	if (is_apart ? !shown_apart(v, dir, name, ret) : !shown_at(v, dir, name, ret))
		return false;
	return had_come(v, ret->inode, ret->from_t, ret->from_ms, t);
}

/* Whether row h, which stood there at t, tells better than what was found so far. */
static bool better(const struct past_entry *found, bool any, const struct history_name *h,
		   uint64_t t)
{
	if (!any)
		return true;
	if (t == PAST_NOW)
		return found->ended && stamp_compare(h->until, found->until) > 0;
	if (found->type == TYPE_DIR || h->type == TYPE_DIR)
		return found->type != TYPE_DIR;
	return h->from_t > found->from_t;
}

static void take_ended(struct past_entry *e, const struct history_name *h)
{
	e->type = h->type;
	e->inode = h->inode;
	e->ended = true;
	e->moved = h->moved;
	e->until = h->until;
	e->from_t = h->from_t;
	e->from_ms = h->from_ms;
	e->until_ms = h->until_ms;
}

static enum err lookup(struct view *v, const struct past_dir *dir, struct bytes name, uint64_t t,
		       struct past_entry *ret)
{
	struct past_entry e = {.name_len = (uint16_t)name.len}, now = {.type = 0};
	struct past_dir dirs = {0};
	struct history_name h;
	bool any = false;

	if (name.len > NAME_BYTES_MAX)
		return ERR_NOENT;
	if (shown_since(v, dir, name, t, &now)) {
		e = now;
		dirs = now.dir;
		any = true;
	}
	e.name_len = (uint16_t)name.len;
	memcpy(e.name, name.at, name.len);
	/* The history cannot improve on a present entry, and a yield could make that one stale. */
	const uint32_t parts = any && t == PAST_NOW ? 0 : dir->count;

	for (uint32_t k = 0; k < parts; k++) {
		struct walk w = history_names(dir->at[k], name);

		while (history_names_next(v, &w, &h)) {
			bool stood = t != PAST_NOW && stood_at(v, &h, t);

			yield_point(v, 1);
			if (h.type == TYPE_DIR && stood)
				dir_add(&dirs, h.inode);
			if ((stood || t == PAST_NOW) && better(&e, any, &h, t)) {
				take_ended(&e, &h);
				any = true;
			}
		}
	}
	if (!any || v->bad)
		return absent(v);
	e.dir = dirs;
	if (e.type == TYPE_DIR)
		dir_add(&e.dir, e.inode);
	*ret = e;
	return ERR_OK;
}

enum err past_lookup(struct view *v, const struct past_dir *dir, struct bytes name, uint64_t t,
		     struct past_entry *ret)
{
	begin(v);
	return lookup(v, dir, name, t, ret);
}

static bool is_shown(struct view *v, struct inode_id dir)
{
	auto_parts parts = {0};

	return dirs_parts(v, dir, &parts);
}

/* Add to a directory that has moved those others from its name that are shown as one with it. */
static void add_moved_along(struct view *v, struct past_entry *e, const struct past_dir *moved)
{
	auto_parts parts = {0};

	(void)dirs_parts(v, e->inode, &parts);
	for (uint32_t k = 0; k < parts.count; k++)
		if (dir_has(moved, parts.at[k]))
			dir_add(&e->dir, parts.at[k]);
}

enum err past_enter(struct view *v, const struct past_dir *dir, struct bytes name,
		    struct past_entry *ret)
{
	struct past_entry e = {.name_len = (uint16_t)name.len};
	struct past_dir gone = {0}, moved = {0};
	struct history_name h;
	bool other = false;

	begin(v);
	if (name.len > NAME_BYTES_MAX)
		return ERR_NOENT;
	if (shown_at(v, dir, name, &e) && e.type != TYPE_DIR) {
		other = true;
		e = (struct past_entry){.name_len = (uint16_t)name.len};
	}
	memcpy(e.name, name.at, name.len);
	for (uint32_t k = 0; k < dir->count; k++) {
		struct walk w = history_names(dir->at[k], name);

		while (history_names_next(v, &w, &h)) {
			yield_point(v, 1);
			if (h.type != TYPE_DIR) {
				other = true;
				continue;
			}
			if (!h.moved && !is_shown(v, h.inode))
				dir_add(&gone, h.inode);
			if (h.moved)
				dir_add(&moved, h.inode);
			if (!e.type || (e.ended && stamp_compare(h.until, e.until) > 0))
				take_ended(&e, &h);
		}
	}
	if (!e.type || v->bad)
		return v->bad ? v->bad : other ? ERR_NOTDIR : ERR_NOENT;
	if (e.ended) {
		dir_add(&e.dir, e.inode);
		add_moved_along(v, &e, &moved);
	}
	for (uint32_t k = 0; k < gone.count; k++)
		dir_add(&e.dir, gone.at[k]);
	*ret = e;
	return ERR_OK;
}

/* The first name > after that anything stands or ended at, in any part of dir. */
static bool next_name(struct view *v, const struct past_dir *dir, struct bytes after,
		      uint8_t ret[NAME_BYTES_MAX], size_t *len)
{
	auto_showing s = {0};
	uint8_t name[NAME_BYTES_MAX];
	size_t n;

	*len = 0;
	for (uint32_t k = 0; k < dir->count && !v->bad; k++) {
		bool shown = place_next(v, dir->at[k], after, &s) == ERR_OK;

		if (shown && (!*len || bytes_compare((struct bytes){s.s.name, s.s.name_len},
						     (struct bytes){ret, *len}) < 0)) {
			*len = s.s.name_len;
			memcpy(ret, s.s.name, *len);
		}
		if (history_name_after(v, dir->at[k], after, name, &n) &&
		    (!*len ||
		     bytes_compare((struct bytes){name, n}, (struct bytes){ret, *len}) < 0)) {
			*len = n;
			memcpy(ret, name, n);
		}
	}
	return *len > 0 && !v->bad;
}

enum err past_next_conflict_name(struct view *v, const struct past_dir *dir, struct bytes name,
				 uint8_t found[NAME_BYTES_MAX], size_t *len)
{
	uint8_t prefix[NAME_BYTES_MAX + 1], after[NAME_BYTES_MAX], original[NAME_BYTES_MAX];
	size_t original_len;

	begin(v);
	if (name.len > NAME_BYTES_MAX)
		return ERR_NOENT;
	/* All of these names are equal up to the device, so two samples give their prefix. */
	struct bytes start = {prefix, 0};

	(void)names_conflict(name, 0, "a", prefix);
	(void)names_conflict(name, 0, "b", after);
	while (prefix[start.len] == after[start.len])
		start.len++;
	if (!*len) {
		*len = start.len;
		memcpy(found, start.at, start.len);
	}
	do {
		memcpy(after, found, *len);
		if (!next_name(v, dir, (struct bytes){after, *len}, found, len) ||
		    !bytes_prefix((struct bytes){found, *len}, start))
			return absent(v);
		yield_point(v, 1);
	} while (!names_original((struct bytes){found, *len}, original, &original_len) ||
		 !bytes_equal((struct bytes){original, original_len}, name));
	return ERR_OK;
}

enum err past_before(struct view *v, const struct past_dir *dir, struct bytes name,
		     struct stamp before, struct past_entry *ret)
{
	struct past_entry e = {.type = 0};
	struct history_name h;

	begin(v);
	for (uint32_t k = 0; k < dir->count && name.len <= NAME_BYTES_MAX; k++) {
		struct walk w = history_names_until(dir->at[k], name, before.t);

		/* The rows are sorted by their timestamps, the latest first. */
		while (history_names_next(v, &w, &h) && h.until.t >= e.until.t) {
			yield_point(v, 1);
			if (stamp_compare(h.until, before) < 0 &&
			    (!e.type || stamp_compare(h.until, e.until) > 0))
				take_ended(&e, &h);
		}
	}
	if (!e.type || v->bad)
		return absent(v);
	e.name_len = (uint16_t)name.len;
	memcpy(e.name, name.at, name.len);
	*ret = e;
	return ERR_OK;
}

/* When something came to that name or went from it last, up to t; *latest only grows. */
static void note_changes(struct view *v, const struct past_dir *dir, struct bytes name, uint64_t t,
			 uint64_t *latest)
{
	struct past_entry now = {.type = 0};
	struct history_name h;

	if (shown_at(v, dir, name, &now) && past_reached(t, now.from_t, now.from_ms))
		*latest = MAX(*latest, times_as_stamp(now.from_t, now.from_ms));
	for (uint32_t k = 0; k < dir->count; k++) {
		struct walk w = history_names(dir->at[k], name);

		while (history_names_next(v, &w, &h)) {
			yield_point(v, 1);
			if (past_reached(t, h.from_t, h.from_ms))
				*latest = MAX(*latest, times_as_stamp(h.from_t, h.from_ms));
			if (past_reached(t, h.until.t, h.until_ms))
				*latest = MAX(*latest, times_as_stamp(h.until.t, h.until_ms));
		}
	}
}

enum err past_step(struct view *v, const struct past_dir *dir, struct bytes after, uint64_t t,
		   struct past_entry *ret, uint64_t *changed)
{
	uint8_t buffer[NAME_BYTES_MAX];
	struct bytes name = {buffer, 0};

	begin(v);
	if (!next_name(v, dir, after, buffer, &name.len))
		return absent(v);
	if (changed)
		note_changes(v, dir, name, t, changed);
	const enum err e = lookup(v, dir, name, t, ret);

	if (e != ERR_NOENT)
		return e;
	*ret = (struct past_entry){.name_len = (uint16_t)name.len};
	memcpy(ret->name, name.at, name.len);
	return ERR_OK;
}

enum err past_next(struct view *v, const struct past_dir *dir, struct bytes after, uint64_t t,
		   struct past_entry *ret, uint64_t *changed)
{
	struct past_entry entry;
	enum err e = past_step(v, dir, after, t, &entry, changed);

	while (!e && !entry.type) {
		yield_point(v, 1);
		e = past_step(v, dir, past_name(&entry), t, &entry, changed);
	}
	if (!e)
		*ret = entry;
	return e;
}

bool past_dir_is_unchanged(struct view *v, struct inode_id id, uint64_t t, int64_t *ret_mtime_ns)
{
	auto_parts parts = {0};
	auto_dir d = {0};
	struct view_attr a;

	begin(v);
	if (!past_is_time(t) || !dirs_parts(v, id, &parts) || parts.count != 1 ||
	    !cells_dir(v, id, &d) || hlc_ms(d.touched_t) > hlc_ms(t) || facts_stat(v, id, &a) ||
	    a.ctime_ns / 1000000 > hlc_ms(t))
		return false;
	*ret_mtime_ns = a.mtime_ns;
	return true;
}

int64_t past_dir_mtime(struct view *v, struct inode_id id, uint64_t t, uint64_t changed)
{
	auto_inode i = {0};
	int64_t mtime_ns;

	if (past_dir_is_unchanged(v, id, t, &mtime_ns))
		return mtime_ns;
	if (!cells_inode(v, id, &i) && !history_inode(v, id, &i))
		return 0;
	/* The time of an attribute record is known only while it is the inode's last change. */
	const uint64_t set_t = i.times_at.t;
	const int64_t set_ms = hlc_ms(set_t) == hlc_ms(i.changed_t) ? i.wall_ms : hlc_ms(set_t);
	if (set_t && past_reached(t, set_t, set_ms) && times_as_stamp(set_t, set_ms) >= changed)
		return i.mtime_ns;
	return (changed ? hlc_ms(changed) : i.made_ms) * 1000000;
}

enum err past_ended(struct view *v, const struct past_dir *dir, struct bytes after,
		    struct past_entry *ret)
{
	struct past_entry e = {.type = 0};
	struct history_name h;
	uint8_t name[NAME_BYTES_MAX];
	size_t n, len = 0;
	bool any = false;

	begin(v);
	for (uint32_t k = 0; k < dir->count; k++)
		if (history_name_after(v, dir->at[k], after, name, &n) &&
		    (!len ||
		     bytes_compare((struct bytes){name, n}, (struct bytes){e.name, len}) < 0)) {
			len = n;
			memcpy(e.name, name, n);
		}
	for (uint32_t k = 0; k < dir->count && len; k++) {
		struct walk w = history_names(dir->at[k], (struct bytes){e.name, len});

		if (!history_names_next(v, &w, &h) || (any && stamp_compare(h.until, e.until) <= 0))
			continue;
		take_ended(&e, &h);
		any = true;
	}
	if (!any || v->bad)
		return absent(v);
	e.name_len = (uint16_t)len;
	if (e.type == TYPE_DIR)
		dir_add(&e.dir, e.inode);
	*ret = e;
	return ERR_OK;
}

bool past_skip_temporary(struct view *v, const struct past_dir *dir, struct past_entry *entry)
{
	struct past_entry now = {.type = 0};
	struct history_name h;
	bool found = false;

	assert(entry->ended);
	begin(v);
	if (entry->type == TYPE_DIR)
		return true;
	if (saves_is_auxiliary(v, past_name(entry), entry->inode))
		return false;
	if (shown_at(v, dir, past_name(entry), &now))
		return true;
	for (uint32_t k = 0; k < dir->count; k++) {
		struct walk w = history_names(dir->at[k], past_name(entry));

		for (uint32_t n = 0; n < PAST_VERSIONS_MAX && history_names_next(v, &w, &h); n++) {
			yield_point(v, 1);
			if (saves_is_temporary(v, &h))
				continue;
			if (!found || stamp_compare(h.until, entry->until) > 0)
				take_ended(entry, &h);
			found = true;
			break;
		}
	}
	if (entry->type == TYPE_DIR)
		dir_add(&entry->dir, entry->inode);
	return found;
}

/* ---- attributes ---- */

/* A copy that was dropped has no registers of its own: it is a version of a file, and has that
 * one's attributes. */
bool past_was_copy(struct view *v, struct inode_id id, struct inode_id *file, struct dot *dot)
{
	auto_inode i = {0};
	uint32_t head;

	return inode_derived(id) && !facts_inode(v, id, &i, &head) && !history_inode(v, id, &i) &&
	       history_origin(v, id, file, dot);
}

enum err past_stat(struct view *v, struct inode_id id, struct view_attr *ret)
{
	struct inode_row *i = &v->result;

	struct inode_id file;
	struct dot dot;

	begin(v);
	if (past_was_copy(v, id, &file, &dot))
		id = file;
	enum err e = facts_stat(v, id, ret);

	if (e != ERR_NOENT)
		return e;
	if (!history_inode(v, id, i))
		return absent(v);
	struct walk w = history_versions(id, UINT64_MAX);
	auto_past last = {0};
	*ret = (struct view_attr){.id = id,
				  .type = i->type,
				  .mode = facts_mode(i),
				  .has_owner = i->owner_at.t || i->owner_at.inc,
				  .uid = i->uid,
				  .gid = i->gid,
				  .rdev = i->rdev,
				  .mtime_ns = i->times_at.t ? i->mtime_ns : facts_ns(i->made_ms),
				  .made_ns = facts_ns(i->made_ms),
				  .target = i->target};
	bool has_last = history_versions_next(v, &w, &last);

	while (has_last && history_is_skipped(&last))
		has_last = history_versions_next(v, &w, &last);
	if (has_last && last.end == HISTORY_GONE) {
		ret->version = last.h.o.dot;
		if (stamp_compare(reg_stamp(&last.h.o), i->times_at) > 0)
			ret->mtime_ns = last.h.mtime_ns;
	}
	return v->bad;
}

enum err past_xattr(struct view *v, struct inode_id id, struct bytes after, struct wr *key,
		    struct wr *value)
{
	struct bytes name, what;
	auto_inode i = {0};
	struct inode_id file;
	struct dot dot;
	uint32_t head;

	begin(v);
	if (past_was_copy(v, id, &file, &dot))
		id = file;
	if (!facts_inode(v, id, &i, &head))
		return history_xattr(v, id, after, key, value) ? ERR_OK
		       : v->bad                                ? v->bad
							       : ERR_NODATA;
	enum err e = facts_xattr_next(v, id, after, &name);
	if (e)
		return e;
	wr_reset(key);
	wr_bytes(key, name);
	e = facts_xattr(v, id, wr_view(key), &what);
	if (e)
		return e;
	wr_reset(value);
	wr_bytes(value, what);
	rows_wr(v, key);
	rows_wr(v, value);
	return v->bad;
}

/* ---- versions ---- */

/* A conflict copy that somebody removed was made a file first. */
static bool is_file(struct view *v, struct inode_id copy)
{
	auto_inode i = {0};
	struct place_row at;

	return cells_inode(v, copy, &i) && reg_anchor(v, &i, &at);
}

static enum past_state state_of(struct view *v, const struct history_version *h)
{
	switch (h->end) {
	case HISTORY_DROPPED:
		return PAST_DROPPED;
	case HISTORY_PROMOTED:
		return is_file(v, hash_copy_id(h->inode, h->h.o.dot)) ? PAST_PROMOTED
								      : PAST_DROPPED;
	case HISTORY_GONE:
		return PAST_REMOVED;
	case HISTORY_REPLACED:
		return PAST_REPLACED;
	}
	return PAST_CURRENT;
}

/* Out of the rows' buffers, for those who ask. */
static enum err give(struct view *v, const struct history_version *h, struct past_version *ret)
{
	uint8_t *content = v->bad ? NULL : malloc(h->h.content.len + 1);

	if (!content)
		return v->bad ? v->bad : fail(ERR_NOMEM);
	memcpy(content, h->h.content.at, h->h.content.len);
	*ret = (struct past_version){.inode = h->inode,
				     .dot = h->h.o.dot,
				     .t = h->h.o.t,
				     .written_ms = h->h.o.time_ms,
				     .mtime_ns = h->h.mtime_ns,
				     .state = state_of(v, h),
				     .until_ms = h->until_ms,
				     .by = h->by,
				     .content = content,
				     .content_len = h->h.content.len};
	return ERR_OK;
}

int64_t past_file_mtime(const struct view_attr *file, const struct past_version *version)
{
	if (dot_compare(file->version, version->dot) == 0)
		return file->mtime_ns;
	return version->content ? version->mtime_ns : file->made_ns;
}

void past_version_fini(struct past_version *v)
{
	free(v->content);
	*v = (struct past_version){.t = 0};
}

static bool version_at(struct view *v, struct inode_id inode, uint64_t t,
		       struct history_version *ret)
{
	struct walk w = history_versions(inode, past_is_time(t) ? UINT64_MAX : t);
	auto_inode i = {0};
	auto_past old = {0};
	struct inode_id file;
	struct dot dot;
	uint32_t head = 0;

	if (past_was_copy(v, inode, &file, &dot))
		return ancestor_version(v, file, dot, ret) && is_written(t, &ret->h);
	bool any = facts_inode(v, inode, &i, &head);

	if (any && !inode_equal(i.id, inode)) { /* a copy that nobody promoted is one version */
		history_head(v, &i, head, ret);
		return is_written(t, &ret->h);
	}
	for (head = 0; any && head < i.heads_count && !is_written(t, &i.heads[head]);)
		head++;
	any = any && head < i.heads_count;
	if (any)
		history_head(v, &i, head, ret);
	do {
		if (!history_versions_next(v, &w, &old) ||
		    (any && stamp_compare(reg_stamp(&old.h.o), reg_stamp(&ret->h.o)) < 0))
			return any;
		yield_point(v, 1);
	} while (!is_written(t, &old.h));
	history_version_fini(ret);
	*ret = old;
	old.raw = (struct wr){0};
	return true;
}

/* Find the oldest version that was written after moment t and is still kept. */
static bool version_after(struct view *v, struct inode_id inode, uint64_t t,
			  struct history_version *ret)
{
	struct walk w = history_versions(inode, UINT64_MAX);
	auto_inode i = {0};
	auto_past old = {0};
	bool any = cells_inode(v, inode, &i) && i.heads_count && !is_written(t, &i.heads[0]);

	if (any)
		history_head(v, &i, 0, ret);
	while (history_versions_next(v, &w, &old) && !is_written(t, &old.h)) {
		yield_point(v, 1);
		if (thin_is_thinned(v, &old))
			continue;
		history_version_fini(ret);
		*ret = old;
		old.raw = (struct wr){0};
		any = true;
	}
	return any;
}

/* Return true if a version was not the file's own when it ended, or is not now. */
static bool is_side_version(struct view *v, const struct history_version *h)
{
	auto_inode i = {0};

	if (h->end)
		return h->end == HISTORY_DROPPED || h->end == HISTORY_PROMOTED;
	return cells_inode(v, h->inode, &i) && i.heads_count > 1 &&
	       dot_compare(i.heads[0].o.dot, h->h.o.dot) != 0;
}

/* Return true if h, the latest version that is known from before t, may hide a thinned one. */
static bool is_gap(struct view *v, struct inode_id inode, uint64_t t,
		   const struct history_version *h)
{
	if (!inode_equal(h->inode, inode)) /* a conflict copy has one version */
		return false;
	if (h->end == HISTORY_REPLACED && past_reached(t, h->until_t, h->until_ms))
		return true;
	if (past_is_time(t) && !thin_may_affect(v, hlc_ms(t)))
		return false;
	return thin_is_thinned(v, h) || (past_is_time(t) && is_side_version(v, h));
}

bool past_is_thinned(struct view *v, struct inode_id inode, uint64_t t)
{
	auto_past h = {0};

	begin(v);
	if (version_at(v, inode, t, &h))
		return is_gap(v, inode, t, &h);
	return past_is_time(t) && thin_may_affect(v, hlc_ms(t));
}

static bool was_made(struct view *v, struct inode_id inode, uint64_t t)
{
	auto_inode i = {0};

	return (cells_inode(v, inode, &i) || history_inode(v, inode, &i)) &&
	       past_reached(t, i.born.t, i.made_ms);
}

/* Return true if next, the oldest known version of a file, was written soon after its creation. */
static bool may_be_first(struct view *v, const struct history_version *next)
{
	const int64_t writing_max_ms = 60 * 1000L;
	const struct origin *version = &next->h.o;

	if (version->dot.inc != next->inode.inc)
		return false;
	return !was_made(v, next->inode, hlc_last_of_ms(version->time_ms - writing_max_ms));
}

/* Return true if a new file was still open for its first version at a time.  Outside a hold, an
 * earlier version may have expired. */
static bool was_unwritten(struct view *v, uint64_t t, const struct history_version *next)
{
	return may_be_first(v, next) && holds_cover_time(v, next->h.o.dot, hlc_ms(t) + 1);
}

bool past_was_unwritten(struct view *v, struct inode_id inode, uint64_t t)
{
	auto_past h = {0};

	begin(v);
	if (!past_is_time(t) || thin_may_affect(v, hlc_ms(t)))
		return false;
	if (version_at(v, inode, t, &h) || !version_after(v, inode, t, &h))
		return false;
	return may_be_first(v, &h) && !v->bad;
}

enum err past_version(struct view *v, struct inode_id inode, uint64_t t, struct past_version *ret)
{
	auto_past h = {0};

	begin(v);
	const bool found = version_at(v, inode, t, &h);
	if (found && !is_gap(v, inode, t, &h))
		return give(v, &h, ret);
	if (!found && !was_made(v, inode, t))
		return absent(v);
	const bool later = version_after(v, inode, t, &h);
	if (later && !past_is_time(t))
		return give(v, &h, ret);
	if (later && !found && was_unwritten(v, t, &h))
		return absent(v);
	if (v->bad)
		return v->bad;
	return found || later || thin_was_saved_over(v, inode) ? ERR_NODATA : ERR_NOENT;
}

enum err past_content(struct view *v, struct inode_id inode, struct dot dot,
		      struct past_version *ret)
{
	auto_past h = {0};

	begin(v);
	return ancestor_version(v, inode, dot, &h) ? give(v, &h, ret) : absent(v);
}

static struct past_version *listed(const struct past_versions *l, struct inode_id inode,
				   struct dot dot)
{
	for (uint32_t k = 0; k < l->count; k++)
		if (inode_equal(l->at[k].inode, inode) && dot_compare(l->at[k].dot, dot) == 0)
			return &l->at[k];
	return NULL;
}

struct stay { /* of an inode at the name whose versions are listed */
	struct inode_id inode;
	uint64_t from_t, until_t;
	int64_t from_ms;
	const struct history_name *gone; /* NULL: it is there */
	bool only_shown; /* for past_shown_versions() */
	uint64_t past_t; /* with only_shown: versions that were replaced before this are left out */
	bool is_saved_over; /* with only_shown: it ended because another file took the name */
};

static bool is_left_out(const struct stay *s, const struct history_version *h, bool is_unfinished)
{
	if (!s->only_shown || h->end != HISTORY_REPLACED)
		return false;
	if (h->until_t < s->past_t)
		return true;
	return is_unfinished && manifest_size(h->h.content) == 0;
}

/* A version could be seen at the name once both were there, unless it had ended before. */
static uint64_t seen_since(const struct stay *s, const struct history_version *h)
{
	if (h->until_t && h->until_t < s->from_t)
		return h->h.o.t;
	return MAX(h->h.o.t, s->from_t);
}

static void set_shown(struct past_version *p, const struct stay *s, const struct history_version *h)
{
	p->shown_t = seen_since(s, h);
	p->shown_ms = p->shown_t == p->t ? p->written_ms : s->from_ms;
}

static void list_add(struct view *v, struct past_versions *l, const struct history_version *h,
		     const struct stay *s, enum past_state state)
{
	if (v->bad || thin_is_thinned(v, h))
		return;
	const bool is_unfinished =
		s->only_shown && h->until_t <= s->until_t && saves_is_unfinished(v, h);

	if (is_left_out(s, h, is_unfinished))
		return;
	struct past_version *p = listed(l, h->inode, h->h.o.dot);

	/* The removal of a backup splits one stay into adjoining ones (move_inherit()). */
	if (p && s->only_shown && s->from_t < p->shown_t && s->until_t >= p->shown_t)
		set_shown(p, s, h);
	if (p)
		return;
	p = rows_grow(v, l->at, l->count, &l->room, sizeof(*l->at));
	if (!p)
		return;
	l->at = p;
	p += l->count;
	rows_fail(v, give(v, h, p));
	if (v->bad)
		return;
	l->count++;
	p->state = state;
	p->is_unfinished = is_unfinished;
	set_shown(p, s, h);
	if (s->gone && (state == PAST_REMOVED || state == PAST_MOVED)) {
		p->until_ms = s->gone->until_ms;
		p->by = s->gone->until.inc;
	}
	if (s->is_saved_over && state == PAST_REMOVED && h->h.o.t <= s->until_t)
		p->state = PAST_REPLACED;
}

/* List the versions that a device wrote after the removal, and that could not revive the file. */
static void list_skipped(struct view *v, struct past_versions *l, const struct stay *s)
{
	struct walk w = history_versions(s->inode, UINT64_MAX);
	auto_past h = {0};

	for (uint32_t k = 0;
	     k < PAST_VERSIONS_MAX && history_versions_next(v, &w, &h) && h.h.o.t > s->until_t;
	     k++) {
		if (history_is_skipped(&h))
			list_add(v, l, &h, s, PAST_REMOVED);
		yield_point(v, 1);
	}
}

/* The versions that one inode had while it was at the name, and before. */
static void list_stay(struct view *v, struct past_versions *l, const struct stay *s)
{
	struct walk w = history_versions(s->inode, s->until_t);
	auto_inode i = {0};
	auto_past h = {0};
	struct inode_id file;
	struct dot dot;
	uint32_t head;

	if (past_was_copy(v, s->inode, &file, &dot) && ancestor_version(v, file, dot, &h))
		list_add(v, l, &h, s, PAST_REMOVED);
	bool known = facts_inode(v, s->inode, &i, &head);
	bool copy = known && !inode_equal(i.id, s->inode);
	for (uint32_t k = 0; known && k < i.heads_count; k++) {
		enum past_state state = k == 0 || copy ? PAST_CURRENT : PAST_COPY;

		if (i.heads[k].o.t > s->until_t || (copy && k != head))
			continue;
		if (s->gone)
			state = s->gone->moved ? PAST_MOVED : PAST_REMOVED;
		history_head(v, &i, k, &h);
		list_add(v, l, &h, s, state);
	}
	const uint32_t before = l->count;
	while (l->count - before < PAST_VERSIONS_MAX && history_versions_next(v, &w, &h)) {
		list_add(v, l, &h, s, state_of(v, &h));
		yield_point(v, 1);
	}
	if (s->gone && !s->gone->moved)
		list_skipped(v, l, s);
}

static int later_first(const void *a, const void *b)
{
	const struct past_version *x = a, *y = b;
	int c = u64_compare(y->shown_t, x->shown_t);

	return c ? c
		 : stamp_compare((struct stamp){y->t, y->dot.inc},
				 (struct stamp){x->t, x->dot.inc});
}

/* Return true if a stay began by replacing a file, or soon after one had left the name. */
static bool is_replacement(struct view *v, const struct past_dir *dir, struct bytes name,
			   const struct stay *s)
{
	struct history_name h;

	for (uint32_t k = 0; k < dir->count; k++) {
		struct walk w = history_names_until(dir->at[k], name, s->from_t);

		if (history_names_next(v, &w, &h) && h.type == TYPE_FILE &&
		    s->from_ms - h.until_ms <= SAVES_STEP_MS)
			return true;
	}
	return false;
}

/* List a stay at an unused name, with what the file's former name had shown.  n is its name id. */
static void list_with_past(struct view *v, struct past_versions *l, struct stay s, struct name_id n)
{
	struct saves_predecessors earlier = {0};

	if (n.t < s.from_t && !inode_derived(s.inode)) /* a conflict copy shares its file's id */
		saves_list_predecessors(v, n, s.inode, s.from_t, &earlier);
	s.past_t = earlier.count ? earlier.at[0].until.t : 0;
	list_stay(v, l, &s);
	for (uint32_t k = 0; k < earlier.count && l->count < PAST_VERSIONS_MAX; k++) {
		const struct saves_predecessor *file = &earlier.at[k];
		const struct history_name end = {.until = file->until, .until_ms = file->until_ms};
		struct stay before = {.inode = file->inode,
				      .until_t = end.until.t,
				      .gone = &end,
				      .only_shown = true,
				      .is_saved_over = true};

		if (k + 1 < earlier.count) {
			before.past_t = before.from_t = file[1].until.t;
			before.from_ms = file[1].until_ms;
		}
		list_stay(v, l, &before);
		yield_point(v, 1);
	}
	free(earlier.at);
}

struct heir { /* the file that had a name next; or zeros */
	struct inode_id inode;
	uint64_t from_t;
};

/* Return true if a row's file was removed by a save by rename. */
static bool is_saved_over(const struct history_name *row, struct heir heir)
{
	if (row->moved || inode_none(heir.inode) || inode_equal(heir.inode, row->inode))
		return false;
	return saves_is_same_instant(row->until.t, heir.from_t) ||
	       saves_is_same_instant(heir.from_t, row->until.t);
}

static void list_file(struct view *v, const struct past_dir *dir, struct bytes name, struct stay *s,
		      struct past_versions *l)
{
	auto_showing now = {0};

	date_copy_by_save(v, s->inode, &s->from_t, &s->from_ms);
	const bool has_past = s->only_shown && !is_replacement(v, dir, name, s);

	if (has_past && s->gone)
		list_with_past(v, l, *s, s->gone->n);
	else if (has_past && !place_find(v, s->inode, &now))
		list_with_past(v, l, *s, now.s.n);
	else
		list_stay(v, l, s);
}

static enum err list_versions(struct view *v, const struct past_dir *dir, struct bytes name,
			      bool only_shown, struct past_versions *ret)
{
	struct past_entry now = {.type = 0};
	struct history_name h;

	begin(v);
	if (shown_at(v, dir, name, &now) && now.type == TYPE_FILE)
		list_file(v, dir, name,
			  &(struct stay){now.inode, now.from_t, UINT64_MAX, now.from_ms, NULL,
					 only_shown, now.from_t, false},
			  ret);
	for (uint32_t k = 0; k < dir->count && name.len <= NAME_BYTES_MAX; k++) {
		struct walk w = history_names(dir->at[k], name);
		struct heir heir = {now.inode, now.from_t}, former = {};

		while (ret->count < PAST_VERSIONS_MAX && history_names_next(v, &w, &h)) {
			const bool is_listed = !only_shown && inode_equal(h.inode, now.inode);
			/* The removal of a backup ends two stays at once (move_inherit()). */
			const bool was_saved = only_shown && (is_saved_over(&h, heir) ||
							      is_saved_over(&h, former));

			former = heir;
			heir = (struct heir){h.inode, h.from_t};
			if (h.type == TYPE_FILE && !is_listed)
				list_file(v, dir, name,
					  &(struct stay){h.inode, h.from_t, h.until.t, h.from_ms,
							 &h, only_shown, h.from_t, was_saved},
					  ret);
			yield_point(v, 1);
		}
	}
	if (v->bad || !ret->count)
		return absent(v);
	qsort(ret->at, ret->count, sizeof(*ret->at), later_first);
	while (ret->count > PAST_VERSIONS_MAX)
		past_version_fini(&ret->at[--ret->count]);
	return ERR_OK;
}

enum err past_versions(struct view *v, const struct past_dir *dir, struct bytes name,
		       struct past_versions *ret)
{
	return list_versions(v, dir, name, false, ret);
}

enum err past_shown_versions(struct view *v, const struct past_dir *dir, struct bytes name,
			     struct past_versions *ret)
{
	return list_versions(v, dir, name, true, ret);
}

void past_versions_fini(struct past_versions *l)
{
	for (uint32_t k = 0; k < l->count; k++)
		past_version_fini(&l->at[k]);
	free(l->at);
	*l = (struct past_versions){0};
}

/* ---- conflicts ---- */

/* The version that an entry shows. */
static void version_of(struct view *v, const struct shown *s, struct history_version *ret)
{
	auto_inode i = {0};
	uint32_t head;

	if (facts_inode(v, s->id, &i, &head) && head < i.heads_count)
		history_head(v, &i, head, ret);
}

/* The entry that s contends with: the file it is a copy of, or what has the name it wanted. */
static bool other_of(struct view *v, const struct shown *s, struct shown *ret)
{
	uint8_t name[NAME_BYTES_MAX];
	auto_showing o = {0};
	struct inode_id file;
	struct dot dot;
	size_t len;
	enum err e = ERR_NOENT;

	if (doubled_is_conflict(v, s, ret))
		return true;
	if (s->kind == SHOWN_COPY)
		e = place_find(v, s->file, &o);
	else if (s->suffixed)
		e = place_lookup(v, s->at, (struct bytes){s->nominal, s->nominal_len}, &o);
	else if (history_origin(v, s->id, &file, &dot))
		e = place_find(v, file, &o);
	if (e && names_original((struct bytes){s->name, s->name_len}, name, &len))
		e = place_lookup(v, s->at, (struct bytes){name, len}, &o);
	if (e || inode_equal(o.s.id, s->id))
		return false;
	*ret = o.s;
	return true;
}

/* Where else somebody put an entry that has one place: it was renamed twice, or its move skipped.
 */
static bool asked_elsewhere(struct view *v, const struct shown *s, struct shown *ret)
{
	struct walk w = cells_links(s->id);
	auto_link l = {0};

	while (s->kind != SHOWN_COPY && cells_links_next(v, &w, &l)) {
		for (uint32_t k = 0; k < l.count; k++) {
			const struct place *at = &l.heads[k].place;
			auto_parts parts = {0};

			if (!l.heads[k].has_place || l.heads[k].pinned ||
			    (s->kind == SHOWN_LINK && name_id_compare(l.n, s->n) != 0) ||
			    !dirs_parts(v, at->parent, &parts) ||
			    (inode_equal(parts.at[0], s->at) &&
			     bytes_equal(at->name, (struct bytes){s->name, s->name_len})))
				continue;
			*ret = *s;
			ret->at = parts.at[0];
			ret->name_len = (uint16_t)at->name.len;
			memcpy(ret->name, at->name.at, at->name.len);
			return true;
		}
	}
	return false;
}

enum err past_conflict(struct view *v, const struct shown *s, struct past_conflict *ret)
{
	auto_past mine = {0}, theirs = {0}, base = {0};
	struct past_conflict c = {.other = {.kind = 0}};
	struct origin moved, gone;

	begin(v);
	version_of(v, s, &mine);
	const bool contends = other_of(v, s, &c.other);
	const bool renamed = !contends && !asked_elsewhere(v, s, &c.other) &&
			     place_renamed(v, s, &c.other, &moved);
	if ((contends || renamed) && c.other.type == TYPE_FILE)
		version_of(v, &c.other, &theirs);
	bool one = mine.h.content.len > 0, two = theirs.h.content.len > 0;
	const struct ancestor_side a = {s, &mine.h.o}, b = {two ? &c.other : NULL, &theirs.h.o};

	if (renamed)
		(void)ancestor_common(v, s->id, &moved, &base);
	else if (one)
		ancestor_find(v, &a, &b, &base);
	if (one && s->kept && ancestor_removal(v, s, &mine.h.o, &gone)) {
		c.removed = reg_stamp(&gone);
		c.removed_ms = gone.time_ms;
	}
	enum err e = one ? give(v, &mine, &c.mine) : v->bad;
	if (!e && two)
		e = give(v, &theirs, &c.theirs);
	if (!e && base.h.content.len)
		e = give(v, &base, &c.base);
	if (e)
		past_conflict_fini(&c);
	else
		*ret = c;
	return e;
}

void past_conflict_fini(struct past_conflict *c)
{
	past_version_fini(&c->mine);
	past_version_fini(&c->theirs);
	past_version_fini(&c->base);
}
