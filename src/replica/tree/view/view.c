// SPDX-License-Identifier: MIT
/*
 * view.c - the front of the view: applies records, answers questions
 *
 * A record goes through four rooms: reg puts it into its registers; place and dirs let their rows
 * follow; marks of contested places follow those; notice stores all of it at once and tells what
 * changed.  Until then everything is in the write set, so a malformed record changes nothing.
 */
#include "replica/tree/view/view.h"
#include "replica/tree/generation.h"
#include "replica/tree/history/history.h"
#include "replica/tree/merge/discards.h"
#include "replica/tree/merge/link_summary.h"
#include "replica/tree/merge/orphans.h"
#include "replica/tree/merge/place.h"
#include "replica/tree/merge/recent.h"
#include "replica/tree/merge/saved_edits.h"
#include "replica/tree/view/alerts.h"
#include "replica/tree/view/facts.h"
#include "replica/tree/view/forget.h"
#include "replica/tree/view/notice.h"
#include "replica/tree/view/thin.h"
#include "replica/tree/view/tombstones.h"
#include "replica/tree/view/walk.h"
#include <stdlib.h>

struct view *view_new(struct kv *kv, const struct view_hooks *hooks)
{
	struct view *v = calloc(1, sizeof(*v));

	if (!v || !rows_cache_new(v)) {
		free(v);
		return NULL;
	}
	v->kv = kv;
	v->hooks = *hooks;
	v->has_unions = -1;
	v->work_max = UINT64_MAX;
	auto_dir root = {0};
	if (!cells_dir(v, INODE_ROOT, &root)) {
		dirs_add_root(v);
		rows_flush(v);
	}
	if (v->bad) {
		view_free(v);
		return NULL;
	}
	return v;
}

static void forget_caches(struct view *v)
{
	for (size_t k = 0; k < VECTORS_CACHED; k++)
		vector_unref(v->vectors[k].vec);
	memset(v->vectors, 0, sizeof(v->vectors));
	vector_unref(v->vec_last);
	v->vec_last = NULL;
	rows_cache_clear(v);
	dirs_forget_cache(v);
	generation_note_all(v);
	overlay_forget_all(v);
}

void view_reload(struct view *v)
{
	v->bad = ERR_OK;
	forget_caches(v);
	recent_stop(v);
	v->batch = 0;
	v->doubtful = false;
}

void view_free(struct view *v)
{
	if (!v)
		return;
	forget_caches(v);
	recent_stop(v);
	rows_cache_free(v);
	ended_unref(v->ended);
	rows_spots_fini(&v->touched);
	free(v->news);
	free(v->named);
	free(v->ws);
	wr_fini(&v->ws_bytes);
	wr_fini(&v->undo);
	cells_inode_fini(&v->result);
	cells_inode_fini(&v->last_stat.row);
	wr_fini(&v->result_bytes);
	free(v);
}

void view_set_ended(struct view *v, const struct ended *table)
{
	ended_ref(table);
	ended_unref(v->ended);
	v->ended = table;
	for (size_t k = 0; k < VECTORS_CACHED; k++)
		vector_bind(v->vectors[k].vec, table);
}

void view_tell_before(struct view *v, bool yes)
{
	v->tell_before = yes;
}

void view_skip_discards(struct view *v)
{
	v->skips_discards = true;
}

void view_write_discards(struct view *v, bool yes)
{
	v->writes_discards = yes;
}

/* A call begins: failures of the one before are over. */
static void begin(struct view *v)
{
	v->bad = ERR_OK;
	overlay_trim(v);
}

/* ---- applying ---- */

struct places { /* what stood or stands for one inode */
	uint32_t count, room;
	struct place_row *at;
};

static void places_add(struct view *v, struct places *s, const struct place_row *p)
{
	struct place_row *at = rows_grow(v, s->at, s->count, &s->room, sizeof(s->at[0]));

	if (!at)
		return;
	s->at = at;
	at[s->count++] = *p;
}

static void all_places(struct view *v, struct inode_id id, struct places *s)
{
	auto_inode i = {0};
	struct walk w = cells_links(id);
	struct place_row p;

	if (!cells_inode(v, id, &i))
		return;
	while (reg_next_place(v, &w, &i, &p))
		places_add(v, s, &p);
	if (s->count == 0 && reg_kept(v, &i, &p))
		places_add(v, s, &p);
}

/* Whether a head that places a name of inode i tells where it was. */
static bool was_renamed(struct view *v, struct inode_id i)
{
	struct walk w = cells_links(i);
	auto_link l = {0};
	int32_t k = -1;

	while ((k < 0 || !l.heads[k].has_prev) && cells_links_next(v, &w, &l))
		k = reg_placed(&l);
	return k >= 0 && l.heads[k].has_prev;
}

/* The rows of places follow the versions of an inode, which a record has changed. */
static void follow_versions(struct view *v, const struct record *r, struct inode_id id)
{
	auto_inode before = {0}, after = {0};
	struct places a = {0}, b = {0};

	v->old = true;
	(void)cells_inode(v, id, &before); /* else the record would have been refused */
	v->old = false;
	if (!cells_inode(v, id, &after))
		return;
	if (v->hooks.touched)
		v->hooks.touched(v->hooks.arg, id);
	stands_touch_names(v, &after);
	bool flags = (before.heads_count > 1) != (after.heads_count > 1);
	bool live = reg_live_name(v, id, NULL);
	if (!live || after.listed || after.gone_count)
		forget_follow(v, id);
	if (!flags && live && !was_renamed(v, id))
		return;
	v->old = true;
	all_places(v, id, &a);
	v->old = false;
	all_places(v, id, &b);
	for (uint32_t k = 0; k < MAX(a.count, b.count); k++) {
		/* Names are the same and in order, or it is one kept name for another. */
		const struct place_row *x = k < a.count ? &a.at[k] : NULL;
		const struct place_row *y = k < b.count ? &b.at[k] : NULL;
		if (flags || !live || !x || !y || x->flags != y->flags)
			stands_move(v, x, y, r);
	}
	free(a.at);
	free(b.at);
}

static enum err apply_link(struct view *v, const struct record *r, bool *done)
{
	auto_inode i = {0};
	struct place_row before, after;

	bool had = cells_inode(v, r->inode, &i) && i.type != TYPE_DIR &&
		   reg_current(v, &i, r->link.name, &before);
	link_summary_prepare(v, r);
	enum err e = reg_apply_link(v, r, done);
	rows_link_slot(v, r->inode)->expects_write = false;
	if (e)
		return e;
	if (i.is_orphan)
		orphans_note_applied(v, r);
	dirs_note_link(v, r);
	if (i.type == TYPE_DIR) {
		dirs_update(v, r);
		if (!v->plain || i.listed)
			forget_follow(v, r->inode);
		return v->bad;
	}
	if (i.type == TYPE_FILE && v->hooks.touched)
		v->hooks.touched(v->hooks.arg, i.id);
	if (i.type == TYPE_FILE && !r->link.has_place)
		history_removed(v, r);
	bool has = reg_current(v, &i, r->link.name, &after);
	stands_move(v, had ? &before : NULL, has ? &after : NULL, r);
	if (i.heads_count > 1) { /* its copies may move to another name of it */
		v->old = true;
		stands_touch_names(v, &i);
		v->old = false;
		stands_touch_names(v, &i);
	}
	bool kept = had && before.flags & PLACE_KEPT; /* with removals, yet not listed */
	if (!v->plain || i.listed || kept)
		forget_follow(v, r->inode);
	return v->bad;
}

static enum err apply_inode(struct view *v, const struct record *r, bool *done)
{
	auto_inode was = {0};
	const bool again = r->ino.has_origin && cells_inode(v, r->inode, &was);
	enum err e = reg_apply_inode(v, r, done);

	if (e)
		return e;
	if (r->ino.type == TYPE_DIR)
		dirs_add(v, r->inode, r->ino.born, &r->ino.birth);
	if (r->ino.has_origin)
		follow_versions(v, r, r->ino.origin_inode);
	if (again) /* by a liar it may have another version now */
		follow_versions(v, r, r->inode);
	return v->bad;
}

/* Give a file without live names its kept name, or take that away.  One of the places is NULL. */
static void move_kept(struct view *v, const struct place_row *before, const struct place_row *after,
		      const struct record *r)
{
	stands_move(v, before, after, r);
	rows_news(v, CHANGE_LINKS, r->inode);
	if (v->hooks.touched)
		v->hooks.touched(v->hooks.arg, r->inode);
	forget_follow(v, r->inode);
}

/*
 * A discard record normally makes a kept file disappear.  It can also bring one back: a record that
 * was published twice has seen more in its second bundle, and a discard record that replaces it may
 * know only the first.
 */
static enum err apply_discard(struct view *v, const struct record *r, bool *done)
{
	auto_inode i = {0};
	struct place_row before, after;

	*done = true;
	if (v->skips_discards || !cells_inode(v, r->inode, &i) || i.type != TYPE_FILE)
		return v->bad;
	const bool was_kept = reg_kept(v, &i, &before);

	*done = !discards_apply(v, &i, r);
	if (*done || reg_live_name(v, i.id, NULL) || reg_kept(v, &i, &after) == was_kept)
		return v->bad;
	move_kept(v, was_kept ? &before : NULL, was_kept ? NULL : &after, r);
	return v->bad;
}

/* *done: it was applied before, so nothing of what this does is kept. */
static enum err apply_kind(struct view *v, const struct record *r, bool *done)
{
	enum err e;

	switch (r->kind) {
	case REC_INODE:
		return apply_inode(v, r, done);
	case REC_LINK:
		return apply_link(v, r, done);
	case REC_CONTENT:
		e = reg_apply_content(v, r, done);
		if (!e && !*done && !r->content.dropped && !v->skips_history)
			history_followed(v, r);
		if (!e)
			follow_versions(v, r, r->inode);
		return e ? e : v->bad;
	case REC_ATTR:
		return reg_apply_attr(v, r, done);
	case REC_DISCARD:
		return apply_discard(v, r, done);
	case REC_DECISION: /* for alerts_note() */
		*done = !v->alert_rules;
		return ERR_OK;
	case REC_SAVED:
		*done = !saved_edits_apply(v, r);
		return v->bad;
	default: /* a kind of a later version: carried by the log, no part of the tree */
		*done = true;
		return ERR_OK;
	}
}

/* Records of a bundle share its vector: look its key up once. */
static void remember_vector(struct view *v, const struct vector *vec)
{
	uint8_t key[VEC_KEY_LEN];

	if (vec == v->vec_last)
		return;
	rows_vector_key(v, vec, key);
	vector_unref(v->vec_last);
	v->vec_last = vector_ref(vec);
	memcpy(v->vec_last_key, key, VEC_KEY_LEN);
	if (!v->bad && v->ws_count)
		rows_flush(v); /* the row of the vector stays, whatever becomes of the record */
}

static void note_past(struct view *v, const struct record *r)
{
	if (v->skips_history)
		return;
	history_left(v, r);
	thin_note(v, r);
	alerts_note(v, r);
}

/* Store the write set of a record without finding out what it has changed. */
static void flush_silently(struct view *v)
{
	rows_flush(v);
	if (v->dirs_touched)
		dirs_forget_cache(v);
	overlay_forget_all(v);
}

/* An inode whose first link record was skipped is garbage, and no later record may say so. */
static void list_if_nameless(struct view *v, struct inode_id id)
{
	const struct walk links = cells_links(id);

	if (v->bad || rows_any(v, &links.prefix))
		return;
	forget_follow(v, id);
	rows_flush(v);
}

static void begin_change(struct view *v)
{
	begin(v);
	assert(v->ws_count == 0 && !v->old);
	v->touched.count = 0;
	v->news_count = 0;
	v->named_count = 0;
	v->dirs_touched = false;
}

static void flush_change(struct view *v, const struct record *r)
{
	if (v->skips_history)
		flush_silently(v);
	else
		notice_flush(v);
	recent_note(v, r);
}

/* The hook's work differs between devices, so it must not count towards the limit of a bundle. */
static void call_applied(struct view *v, const struct record *r)
{
	const uint64_t work = v->work, work_max = v->work_max;

	if (!v->hooks.applied || !r->in.seq || v->bad)
		return;
	v->work_max = UINT64_MAX;
	v->hooks.applied(v->hooks.arg, r);
	v->work = work;
	v->work_max = work_max;
}

enum err view_apply(struct view *v, const struct record *r)
{
	struct record redirected;
	bool done = false;

	begin_change(v);
	vector_bind(r->vec, v->ended);
	remember_vector(v, r->vec);
	r = orphans_redirect(v, r, &redirected);
	enum err e = v->bad ? v->bad : apply_kind(v, r, &done);
	if (!e && !done) {
		forget_settle(v);
		stands_mark_touched(v);
		tombstones_note(v, r);
		note_past(v, r);
		e = v->bad;
	}
	if (e || done) {
		rows_drop(v);
		v->has_unions = -1; /* it may have been asked of what is dropped now */
		if (e != ERR_MALFORMED || r->kind != REC_LINK)
			return e;
		orphans_note_skipped(v, r);
		list_if_nameless(v, r->inode);
		return v->bad ? v->bad : e;
	}
	flush_change(v, r);
	call_applied(v, r);
	v->applied += v->bad ? 0 : 1;
	return v->bad;
}

static bool is_kept_at(struct view *v, struct inode_id file, const struct place *at,
		       struct place_row *ret)
{
	struct walk w = cells_places(at->parent, at->name);

	while (cells_places_next(v, &w, ret))
		if (inode_equal(ret->i, file) && ret->flags & PLACE_KEPT)
			return true;
	return false;
}

/* Find the stored row of a file's kept name, whatever the registers say now. */
static bool find_kept_row(struct view *v, struct inode_id file, struct place_row *ret)
{
	struct walk w = cells_links(file);
	auto_link l = {0};

	while (cells_links_next(v, &w, &l))
		for (uint32_t k = 0; k < l.count; k++)
			if (l.heads[k].has_prev && is_kept_at(v, file, &l.heads[k].prev, ret))
				return true;
	return false;
}

enum err view_review_kept(struct view *v, const struct record *r)
{
	auto_inode i = {0};
	struct place_row before, after;

	begin_change(v);
	if (!cells_inode(v, r->inode, &i) || i.type != TYPE_FILE || reg_live_name(v, i.id, NULL))
		return v->bad;
	const bool was_kept = find_kept_row(v, i.id, &before);

	if (reg_kept(v, &i, &after) == was_kept || v->bad)
		return v->bad;
	move_kept(v, was_kept ? &before : NULL, was_kept ? NULL : &after, r);
	forget_settle(v);
	stands_mark_touched(v);
	if (v->bad)
		rows_drop(v);
	else
		flush_change(v, r);
	return v->bad;
}

uint64_t view_work(const struct view *v)
{
	return v->work;
}

void view_spend(struct view *v, uint64_t work)
{
	rows_spend(v, work);
}

void view_try(struct view *v, uint64_t work)
{
	rows_trial_begin(v, work);
}

enum err view_tried(struct view *v, bool *undone)
{
	*undone = v->work > v->work_max;
	enum err e = rows_trial_end(v, !*undone);

	if (*undone) {
		forget_caches(v);
		v->batch = 0;
		v->doubtful = false;
	}
	return e;
}

/* ---- what is shown ---- */

static enum err give(enum err e, const struct showing *s, struct shown *ret)
{
	if (e)
		return e;
	*ret = s->s;
	return ERR_OK;
}

enum err view_lookup(struct view *v, struct inode_id dir, struct bytes name, struct shown *ret)
{
	auto_showing s = {0};

	begin(v);
	return give(place_lookup(v, dir, name, &s), &s, ret);
}

enum err view_next(struct view *v, struct inode_id dir, struct bytes after, struct shown *ret)
{
	auto_showing s = {0};

	begin(v);
	return give(place_next(v, dir, after, &s), &s, ret);
}

enum err view_find(struct view *v, struct inode_id id, struct shown *ret)
{
	return view_find_kth(v, id, 0, ret);
}

enum err view_find_kth(struct view *v, struct inode_id id, uint32_t k, struct shown *ret)
{
	auto_showing s = {0};

	begin(v);
	return give(place_find_kth(v, id, k, &s), &s, ret);
}

enum err view_path(struct view *v, struct inode_id id, char *buf, size_t size)
{
	auto_showing s = {0};
	size_t at = size;

	begin(v);
	enum err e = place_find(v, id, &s);
	while (!e && s.s.kind != SHOWN_ROOT) {
		if (at < s.s.name_len + 2u)
			return fail(ERR_RANGE);
		at -= s.s.name_len + 1u;
		buf[at] = '/';
		memcpy(buf + at + 1, s.s.name, s.s.name_len);
		e = place_find(v, s.s.at, &s);
	}
	if (e)
		return e;
	if (at == size && at < 2)
		return fail(ERR_RANGE);
	if (at == size)
		buf[--at] = '/';
	memmove(buf, buf + at, size - at);
	buf[size - at] = 0;
	return ERR_OK;
}

enum err view_born(struct view *v, struct inode_id id, struct stamp *ret)
{
	begin(v);
	return facts_born(v, id, ret);
}

enum err view_stat(struct view *v, struct inode_id id, struct view_attr *ret)
{
	begin(v);
	return facts_stat(v, id, ret);
}

bool view_removed_by(struct view *v, struct inode_id id, bool (*is)(void *arg, uint64_t life),
		     void *arg)
{
	auto_inode i = {0};

	begin(v);
	return cells_inode(v, id, &i) && reg_removed_by(v, &i, is, arg);
}

bool view_is_shown(struct view *v, struct inode_id id)
{
	auto_showing s = {0};

	begin(v);
	return place_find(v, id, &s) == ERR_OK;
}

bool view_is_itself(struct view *v, struct inode_id dir)
{
	auto_parts parts = {0};

	begin(v);
	return dirs_parts(v, dir, &parts) && inode_equal(parts.at[0], dir);
}

bool view_parent(struct view *v, struct inode_id dir, struct inode_id *ret)
{
	begin(v);
	return dirs_parent(v, dir, ret);
}

enum err view_xattr(struct view *v, struct inode_id id, struct bytes key, struct bytes *value)
{
	begin(v);
	return facts_xattr(v, id, key, value);
}

enum err view_xattr_next(struct view *v, struct inode_id id, struct bytes after, struct bytes *key)
{
	begin(v);
	return facts_xattr_next(v, id, after, key);
}

enum err view_bases(struct view *v, struct inode_id id, struct dot *ret, uint32_t max,
		    uint32_t *count)
{
	begin(v);
	return facts_bases(v, id, ret, max, count);
}

enum err view_digest(struct view *v, struct hash *ret)
{
	struct hash h;

	begin(v);
	walk_digest(v, &h);
	if (!v->bad)
		*ret = h;
	return v->bad;
}

/* Nothing shown hangs on what goes: no notice, and what is cached stays true. */
enum err view_forget(struct view *v, const struct forget_below *b, struct forgotten *ret)
{
	begin(v);
	assert(v->ws_count == 0 && !v->old);
	v->named_count = 0;
	enum err e = forget_step(v, b, ret);
	if (e)
		rows_drop(v);
	return e;
}

bool view_doubtful(struct view *v)
{
	bool was = v->doubtful;

	v->doubtful = false;
	return was;
}

/* Whether versions or places of an inode stand beside each other, a removed file is kept or
 * disputed, or one was renamed, perhaps while it was edited. */
static bool is_contested(struct view *v, struct inode_id id)
{
	struct walk w = cells_links(id);
	struct place_row p;
	auto_inode i = {0};
	auto_link l = {0};
	bool several = false;

	if (!cells_inode(v, id, &i))
		return false;
	while (!several && cells_links_next(v, &w, &l))
		several = l.count > 1;
	return several || i.heads_count > 1 || was_renamed(v, id) ||
	       (!reg_live_name(v, id, NULL) && reg_fate(v, &i, &p) != FATE_GONE);
}

bool view_contested(struct view *v, const struct record *r)
{
	begin(v);
	return is_contested(v, r->inode) ||
	       (r->kind == REC_INODE && r->ino.has_origin && is_contested(v, r->ino.origin_inode));
}

bool view_depends_on_discards(struct view *v)
{
	begin(v);
	return discards_are_needed(v);
}

enum err view_note_stray(struct view *v)
{
	struct rkey k = rows_key_view(ROW_STRAY);

	begin(v);
	rows_put(v, &k, (struct bytes){NULL, 0});
	rows_flush(v);
	return v->bad;
}

enum err view_is_stray(struct view *v, bool *ret)
{
	struct rkey k = rows_key_view(ROW_STRAY);

	begin(v);
	*ret = rows_has(v, &k);
	return v->bad;
}

enum err view_forgot(struct view *v, struct vector **ret)
{
	begin(v);
	*ret = forget_below(v);
	return v->bad;
}

enum err view_forgetting(struct view *v, struct forgetting *ret)
{
	begin(v);
	forget_count(v, ret);
	return v->bad;
}

uint64_t view_inodes(struct view *v)
{
	begin(v);
	return rows_counted(v, ROW_COUNT) + 1; /* and the root */
}

uint64_t view_names(struct view *v)
{
	begin(v);
	return rows_counted(v, ROW_NAMES);
}

void view_check(struct view *v)
{
	begin(v);
	link_summary_check(v);
	walk_check(v);
}
