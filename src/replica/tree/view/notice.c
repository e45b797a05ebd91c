// SPDX-License-Identifier: MIT
/*
 * notice.c - what a record changed for those who look
 *
 * The files that keep the rows only note which places they touched.  Here the state before is
 * asked once more, the write set is stored, and the state after is asked: what a touched place
 * shows is always told; of derived entries and of directories that unite or part, whose entries
 * move without any row of theirs changing, exactly what differs.
 */
#include "replica/tree/view/notice.h"
#include "base/ignore.h"
#include "base/map.h"
#include "replica/tree/generation.h"
#include "replica/tree/rows.h"
#include <stdlib.h>

struct seen { /* an entry as it was shown */
	struct inode_id dir, id;
	uint8_t type;
	uint16_t name_len;
	uint8_t name[NAME_BYTES_MAX];
};
struct seens {
	uint32_t count, room;
	struct seen *at;
};
struct was { /* what a spot to be told showed before */
	bool known;
	uint8_t type; /* enum inode_type; 0: nothing */
	struct inode_id id;
};
struct notice {
	struct spots tell;
	struct was *was; /* of the first was_count of them */
	uint32_t was_count, was_room;
	struct ids dirs; /* in which something was touched */
	struct ids wide; /* directories that are, were or become parts of unions */
	struct seens before, after;
};

static struct bytes spot_name(const struct spot *s)
{
	return (struct bytes){s->name, s->name_len};
}

/* ---- link counts ---- */

/* Report the link count of a file with several names, because one of them may have become hidden
 * or visible without a record about that file. */
static void note_links(struct view *v, struct inode_id file)
{
	struct walk w = cells_links(file);
	auto_link l = {0};
	uint32_t names = 0;

	while (names < 2 && cells_links_next(v, &w, &l))
		names += reg_placed(&l) >= 0;
	if (names > 1)
		rows_news(v, CHANGE_LINKS, file);
}

/* Call note_links() for the files that are hidden at a touched name. */
static void note_hidden(struct view *v, const struct parts *parts, struct bytes name)
{
	auto_group g = {0};

	if (!stands_contested_in(v, parts, name) || !stands_get(v, parts, name, &g))
		return;
	for (uint32_t k = 0; k < g.count; k++)
		if (g.at[k].behind >= 0)
			note_links(v, g.at[k].i);
}

/* ---- what was there ---- */

static void was_add(struct view *v, struct notice *n, struct was w)
{
	struct was *p = rows_grow(v, n->was, n->was_count, &n->was_room, sizeof(*n->was));

	if (!p)
		return;
	n->was = p;
	p[n->was_count++] = w;
}

/* Of all spots noted so far, while the rows are those from before. */
static void note_before(struct view *v, struct notice *n)
{
	for (uint32_t k = n->was_count; k < n->tell.count && v->tell_before && !v->bad; k++) {
		const struct spot *s = &n->tell.at[k];
		auto_showing is = {0};
		struct was w = {.known = true};
		if (place_lookup(v, s->parent, spot_name(s), &is) == ERR_OK) {
			w.type = (uint8_t)is.s.type;
			w.id = is.s.id;
		}
		was_add(v, n, w);
	}
}

/* Before: where the spot is shown; what hangs on it there is worked out, to be compared. */
static void look_before(struct view *v, struct notice *n, const struct spot *s)
{
	auto_parts parts = {0};
	const struct overlay *o;

	if (!dirs_parts(v, s->parent, &parts)) {
		overlay_forget(v, s->parent); /* it may come to life with others */
		return;
	}
	rows_spot_add(v, &n->tell, parts.at[0], spot_name(s));
	note_hidden(v, &parts, spot_name(s));
	if (rows_ids_add(v, &n->dirs, parts.at[0]))
		(void)overlay_get(v, &parts, &o);
}

/* ---- unions ---- */

static void add_children(struct view *v, struct ids *s, struct inode_id parent, struct bytes name)
{
	struct walk w = dirs_children(parent, name);
	struct inode_id id;
	struct stamp born;

	while (dirs_children_next(v, &w, &id, &born))
		(void)rows_ids_add(v, s, id);
}

/* Those from before and those to come: what a record brings to life may have a name in common with
 * what was there. */
static void add_children_ever(struct view *v, struct ids *s, struct inode_id parent,
			      struct bytes name)
{
	const bool old = v->old;

	v->old = true;
	add_children(v, s, parent, name);
	v->old = false;
	add_children(v, s, parent, name);
	v->old = old;
}

struct widening {
	struct ids *wide;
	struct map *in; /* its members */
	struct map *names; /* of directories in them -> the first that was met */
};

static void widen(struct view *v, struct widening *w, struct inode_id id)
{
	const struct bytes key = {(const uint8_t *)&id, sizeof(id)};
	struct bytes none = {(const uint8_t *)"", 0};

	if (map_get(w->in, key, &none))
		return;
	rows_fail(v, map_put(w->in, key, none));
	rows_ids_push(v, w->wide, id);
}

/* Directories in dir whose name another of the wide ones has, too: those may unite or part. */
static void add_shared(struct view *v, struct widening *w, struct inode_id dir)
{
	struct walk all = {.prefix = rows_key(TABLE_CHILD)};
	struct inode_id parent, first;
	struct bytes name, value;
	struct rd r;

	rows_key_inode(&all.prefix, dir);
	while (rows_each(v, &all, NULL) && rows_key_place(&all.at, 1, &parent, &name, &r)) {
		const struct inode_id id = ids_rd_key_inode(&r);
		if (!map_get(w->names, name, &value)) {
			rows_fail(v, map_put(w->names, name,
					     (struct bytes){(const uint8_t *)&id, sizeof(id)}));
			continue;
		}
		memcpy(&first, value.at, sizeof(first));
		if (inode_equal(first, id))
			continue;
		widen(v, w, first);
		widen(v, w, id);
	}
}

static int id_compare(const void *a, const void *b)
{
	return inode_compare(*(const struct inode_id *)a, *(const struct inode_id *)b);
}

/*
 * The directories whose entries may move to or from another shown directory as the touched places
 * gain or lose directories, and so on below, wherever two share a name; ascending.
 */
static void find_wide(struct view *v, struct notice *n)
{
	struct widening w = {&n->wide, map_new(), map_new()};

	if (!w.in || !w.names)
		rows_fail(v, fail(ERR_NOMEM));
	for (uint32_t k = 0; k < v->touched.count && !v->bad; k++) {
		const struct spot *s = &v->touched.at[k];
		auto_parts parts = {0};
		struct ids group = {0};

		(void)dirs_parts(v, s->parent, &parts); /* one that is not live has none */
		for (uint32_t p = 0; p < parts.count; p++)
			add_children_ever(v, &group, parts.at[p], spot_name(s));
		add_children_ever(v, &group, s->parent, spot_name(s));
		for (uint32_t p = 0; p < group.count && group.count > 1; p++)
			widen(v, &w, group.at[p]);
		free(group.at);
	}
	for (uint32_t k = 0; k < n->wide.count && !v->bad; k++) {
		v->old = false;
		add_shared(v, &w, n->wide.at[k]);
		v->old = true;
		add_shared(v, &w, n->wide.at[k]);
	}
	if (n->wide.count)
		qsort(n->wide.at, n->wide.count, sizeof(n->wide.at[0]), id_compare);
	map_free(w.in);
	map_free(w.names);
}

static bool is_wide(const struct notice *n, struct inode_id dir)
{
	return n->wide.count && bsearch(&dir, n->wide.at, n->wide.count, sizeof(dir), id_compare);
}

/* Everything that directories of the list show now under their own id. */
static void list_wide(struct view *v, const struct ids *wide, struct seens *to)
{
	for (uint32_t k = 0; k < wide->count; k++) {
		auto_parts parts = {0};
		auto_showing s = {0};

		if (!dirs_parts(v, wide->at[k], &parts) || !inode_equal(parts.at[0], wide->at[k]))
			continue;
		uint8_t name[NAME_BYTES_MAX];
		struct bytes after = {name, 0};
		while (place_next(v, wide->at[k], after, &s) == ERR_OK) {
			struct seen *p =
				rows_grow(v, to->at, to->count, &to->room, sizeof(to->at[0]));
			if (!p)
				return;
			to->at = p;
			p = &to->at[to->count++];
			p->dir = wide->at[k];
			p->id = s.s.id;
			p->type = (uint8_t)s.s.type;
			p->name_len = s.s.name_len;
			memcpy(p->name, s.s.name, s.s.name_len);
			memcpy(name, s.s.name, s.s.name_len);
			after.len = s.s.name_len;
		}
	}
}

static int seen_compare(const void *a, const void *b)
{
	const struct seen *x = a, *y = b;
	int c = inode_compare(x->dir, y->dir);

	return c ? c
		 : bytes_compare((struct bytes){x->name, x->name_len},
				 (struct bytes){y->name, y->name_len});
}

static void compare_lists(struct view *v, struct notice *n)
{
	const struct seens *a = &n->before, *b = &n->after;
	uint32_t i = 0, k = 0;

	if (a->count)
		qsort(a->at, a->count, sizeof(a->at[0]), seen_compare);
	if (b->count)
		qsort(b->at, b->count, sizeof(b->at[0]), seen_compare);
	while (i < a->count || k < b->count) {
		int c = i == a->count ? 1 : k == b->count ? -1 : seen_compare(&a->at[i], &b->at[k]);
		const struct seen *s = c <= 0 ? &a->at[i] : &b->at[k];
		if (c != 0 || !inode_equal(a->at[i].id, b->at[k].id)) {
			rows_spot_push(v, &n->tell, s->dir, (struct bytes){s->name, s->name_len});
			if (c <= 0)
				note_links(v, a->at[i].id);
			if (c >= 0)
				note_links(v, b->at[k].id);
		}
		i += c <= 0;
		k += c >= 0;
	}
}

/* ---- the whole ---- */

struct late { /* spots found after the rows changed */
	struct view *v;
	struct notice *n;
};

static void tell_late(void *arg, struct inode_id dir, struct bytes name, const struct shown *was)
{
	const struct late *l = arg;
	struct notice *n = l->n;
	uint32_t before = n->tell.count;
	struct was w = {.known = true}, unknown = {.known = false};

	if (was) {
		w.type = (uint8_t)was->type;
		w.id = was->id;
	}
	rows_spot_add(l->v, &n->tell, dir, name);
	while (l->v->tell_before && !l->v->bad && n->was_count < n->tell.count)
		was_add(l->v, n, n->was_count < before ? unknown : w);
}

static void look_after(struct view *v, struct notice *n)
{
	struct late late = {v, n};
	const struct overlay_watch watch = {tell_late, &late};

	for (uint32_t k = 0; k < v->touched.count; k++) {
		const struct spot *s = &v->touched.at[k];
		auto_parts parts = {0};
		if (!dirs_parts(v, s->parent, &parts))
			continue;
		rows_spot_add(v, &n->tell, parts.at[0], spot_name(s));
		note_hidden(v, &parts, spot_name(s));
		(void)rows_ids_add(v, &n->dirs, parts.at[0]);
	}
	for (uint32_t k = 0; k < n->dirs.count; k++) {
		auto_parts parts = {0};
		if (is_wide(n, n->dirs.at[k]))
			continue;
		if (!dirs_parts(v, n->dirs.at[k], &parts)) /* shown no more, with all it had */
			parts = (struct parts){.count = 1, .one = n->dirs.at[k], .at = &parts.one};
		overlay_follow(v, &parts, &watch);
	}
	list_wide(v, &n->wide, &n->after);
	compare_lists(v, n);
}

/* What a spot showed that was found after the rows changed: all entries of wide directories were
 * listed before, and are sorted by now. */
static struct was was_listed(const struct notice *n, const struct spot *s)
{
	struct seen key = {.dir = s->parent, .name_len = s->name_len};
	struct was w = {.known = is_wide(n, s->parent)};

	memcpy(key.name, s->name, s->name_len);
	const struct seen *p = w.known && n->before.count
				       ? bsearch(&key, n->before.at, n->before.count,
						 sizeof(n->before.at[0]), seen_compare)
				       : NULL;
	if (p) {
		w.type = p->type;
		w.id = p->id;
	}
	return w;
}

static void tell(struct view *v, const struct notice *n)
{
	struct change c;

	for (uint32_t k = 0; k < n->tell.count; k++) {
		const struct spot *s = &n->tell.at[k];
		c = (struct change){.kind = CHANGE_ENTRY, .inode = s->parent};
		c.name_len = (uint8_t)s->name_len;
		memcpy(c.name, s->name, s->name_len);
		struct was w = {.known = false};
		if (k < n->was_count)
			w = n->was[k];
		if (!w.known && v->tell_before)
			w = was_listed(n, s);
		c.was_known = w.known;
		c.was_type = w.type;
		c.was = w.id;
		if (bytes_prefix(spot_name(s),
				 bytes_text(IGNORE_FILE_NAME))) /* or a conflict copy */
			generation_note_name(v, bytes_text(IGNORE_FILE_NAME));
		v->hooks.changed(v->hooks.arg, &c);
	}
	for (uint32_t k = 0; k < v->news_count; k++) {
		c = (struct change){.kind = v->news[k].kind, .inode = v->news[k].inode};
		v->hooks.changed(v->hooks.arg, &c);
	}
}

static void notice_fini(struct notice *n)
{
	free(n->was);
	free(n->dirs.at);
	free(n->wide.at);
	free(n->before.at);
	free(n->after.at);
	rows_spots_fini(&n->tell);
}

void notice_flush(struct view *v)
{
	__attribute__((cleanup(notice_fini))) struct notice n = {0};
	struct rkey unions = rows_key_view(ROW_UNION);

	bool wide = v->dirs_touched && rows_any(v, &unions);
	v->old = true;
	if (v->dirs_touched) {
		v->has_unions = rows_any(v, &unions);
		wide |= v->has_unions > 0;
	}
	for (uint32_t k = 0; k < v->touched.count && !v->bad; k++)
		look_before(v, &n, &v->touched.at[k]);
	if (wide) {
		find_wide(v, &n);
		list_wide(v, &n.wide, &n.before);
	}
	note_before(v, &n);
	v->old = false;
	rows_flush(v);
	if (v->dirs_touched)
		dirs_forget_cache(v);
	for (uint32_t k = 0; k < n.wide.count; k++)
		overlay_forget(v, n.wide.at[k]);
	if (!v->bad)
		look_after(v, &n);
	if (v->bad)
		overlay_forget_all(v);
	else
		tell(v, &n);
}
