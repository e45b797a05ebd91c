// SPDX-License-Identifier: MIT
/*
 * place.c - what a name, a directory and an id show
 *
 * Nominal names are evaluated one by one, whatever the size of the directory; its derived entries
 * are what tree/overlay has of it.
 */
#include "replica/tree/merge/place.h"
#include "replica/tree/rows.h"

static enum err absent(struct view *v, enum err e)
{
	return v->bad ? v->bad : e; /* absence is an answer: no note in the trail */
}

enum err place_lookup(struct view *v, struct inode_id dir, struct bytes name, struct showing *ret)
{
	auto_parts parts = {0};
	auto_group g = {0};
	const struct overlay *o;

	if (!dirs_parts(v, dir, &parts))
		return absent(v, ERR_NOTDIR);
	if (!overlay_get(v, &parts, &o))
		return v->bad;
	const struct showing *s = overlay_at(o, name);
	if (s) {
		stands_showing_copy(v, ret, s);
		return v->bad;
	}
	if (name.len > NAME_BYTES_MAX || !stands_get(v, &parts, name, &g))
		return absent(v, ERR_NOENT);
	if (g.has_dir)
		stands_show_dir(ret, parts.at[0], name, g.dir);
	else
		stands_show(v, ret, parts.at[0], name, &g, 0);
	return v->bad;
}

/* Behind all rows of a name, in a walk over those of the whole directory. */
static void walk_from(struct walk *w, enum table t, struct inode_id dir, struct bytes after)
{
	w->prefix = rows_key(t);
	rows_key_inode(&w->prefix, dir);
	w->at = w->prefix;
	rows_key_after(&w->at, after);
	w->begun = true;
	w->ended = 0;
}

/* The same where neither names nor directories meet: each row is an entry. */
static enum err next_row_shown(struct view *v, struct inode_id dir, struct bytes after,
			       struct showing *ret)
{
	struct inode_id child, at;
	struct walk files, dirs;
	struct dir_glance g;
	struct place_row p;
	struct stamp born;
	struct bytes name;
	struct rd r;

	walk_from(&files, TABLE_PLACE, dir, after);
	const bool file = cells_places_next(v, &files, &p);
	const bool any_dir = cells_glance(v, dir, &g) && g.subdirs;
	if (any_dir)
		walk_from(&dirs, TABLE_CHILD, dir, after);
	if (any_dir && dirs_children_next(v, &dirs, &child, &born) &&
	    rows_key_place(&dirs.at, 1, &at, &name, &r) &&
	    (!file || bytes_compare(name, stands_row_name(&p)) < 0)) {
		stands_show_dir(ret, dir, name, child);
		return v->bad;
	}
	if (!file)
		return absent(v, ERR_NOENT);
	struct rival one = {p.n, p.i, p.at, p.flags, p.type, -1};
	stands_show(v, ret, dir, stands_row_name(&p), &(struct group){.at = &one, .count = 1}, 0);
	return v->bad;
}

enum err place_next(struct view *v, struct inode_id dir, struct bytes after, struct showing *ret)
{
	uint8_t room[3][NAME_BYTES_MAX + 1];
	struct wr from = {.at = room[0], .room = sizeof(room[0])}, name = from, best = from;
	auto_parts parts = {0};
	const struct overlay *o;

	name.at = room[1];
	best.at = room[2];
	if (after.len > NAME_BYTES_MAX)
		after.len = NAME_BYTES_MAX; /* no name is longer, so none is between */
	if (!dirs_parts(v, dir, &parts))
		return absent(v, ERR_NOTDIR);
	if (!overlay_get(v, &parts, &o))
		return v->bad;
	if (!o && parts.count == 1 && !dirs_any_union(v))
		return next_row_shown(v, parts.at[0], after, ret);
	wr_bytes(&from, after);
	wr_u8(&from, 1); /* no name is between, and none is empty */
	for (uint32_t k = 0; k < parts.count; k++) {
		if (!stands_from(v, parts.at[k], wr_view(&from), &name) ||
		    (best.len && bytes_compare(wr_view(&best), wr_view(&name)) <= 0))
			continue;
		wr_reset(&best);
		wr_bytes(&best, wr_view(&name));
	}
	if (v->bad)
		return v->bad;
	const struct showing *s = overlay_next(o, after);
	if (s && (best.len == 0 || bytes_compare(stands_shown_name(s), wr_view(&best)) < 0)) {
		stands_showing_copy(v, ret, s);
		return v->bad;
	}
	if (best.len == 0)
		return absent(v, ERR_NOENT);
	return place_lookup(v, dir, wr_view(&best), ret);
}

enum err place_of_name(struct view *v, const struct place_row *p, struct showing *ret)
{
	auto_parts parts = {0};
	auto_group g = {0};
	const struct overlay *o;

	if (!dirs_parts(v, p->parent, &parts) || !stands_get(v, &parts, stands_row_name(p), &g))
		return absent(v, ERR_NOENT);
	uint32_t k = 0;
	while (k < g.count &&
	       !(inode_equal(g.at[k].i, p->i) && name_id_compare(g.at[k].n, p->n) == 0))
		k++;
	if (k == g.count || g.at[k].behind >= 0)
		return absent(v, ERR_NOENT);
	if (k == 0 && !g.has_dir) {
		stands_show(v, ret, parts.at[0], stands_row_name(p), &g, 0);
		return v->bad;
	}
	if (!overlay_get(v, &parts, &o))
		return v->bad;
	const struct showing *s;
	uint64_t at = 0;
	while ((s = overlay_hanging(o, stands_row_name(p), &at))) {
		/* Of several names that a file has there, one is shown. */
		if (s->s.kind == SHOWN_LINK && inode_equal(s->s.id, p->i)) {
			stands_showing_copy(v, ret, s);
			return v->bad;
		}
	}
	return absent(v, ERR_NOENT);
}

static enum err find_dir(struct view *v, struct inode_id id, struct showing *ret)
{
	auto_parts parts = {0}, up = {0};
	auto_dir d = {0};

	if (!dirs_parts(v, id, &parts) || !cells_dir(v, parts.at[0], &d))
		return absent(v, ERR_NOENT);
	if (inode_equal(id, INODE_ROOT)) {
		stands_show_dir(ret, INODE_ROOT, (struct bytes){(const uint8_t *)"", 0}, id);
		ret->s.kind = SHOWN_ROOT;
		return ERR_OK;
	}
	const struct place *at = dirs_effective(&d);
	if (!dirs_parts(v, at->parent, &up))
		return absent(v, ERR_NOENT);
	stands_show_dir(ret, up.at[0], at->name, parts.at[0]);
	return ERR_OK;
}

static enum err find_copy(struct view *v, struct inode_id id, struct showing *ret)
{
	auto_inode i = {0};
	struct inode_id file;
	struct dot dot;
	struct place_row anchor;
	const struct overlay *o;

	if (!reg_copy(v, id, &file, &dot) || !cells_inode(v, file, &i) ||
	    !reg_anchor(v, &i, &anchor) || !overlay_of(v, anchor.parent, &o))
		return absent(v, ERR_NOENT);
	const struct showing *s;
	uint64_t at = 0;
	while ((s = overlay_hanging(o, stands_row_name(&anchor), &at))) {
		if (s->s.kind == SHOWN_COPY && inode_equal(s->s.id, id)) {
			stands_showing_copy(v, ret, s);
			return v->bad;
		}
	}
	return absent(v, ERR_NOENT);
}

enum err place_find_kth(struct view *v, struct inode_id id, uint32_t k, struct showing *ret)
{
	auto_inode i = {0};
	struct place_row p;

	const bool is = cells_inode(v, id, &i);
	if (v->bad || (k && (!is || i.type == TYPE_DIR)))
		return absent(v, ERR_NOENT);
	if (!is)
		return find_copy(v, id, ret);
	if (i.type == TYPE_DIR)
		return find_dir(v, id, ret);
	struct walk w = cells_live_links(v, id);
	bool any = false;
	while (reg_next_place(v, &w, &i, &p)) {
		enum err e = place_of_name(v, &p, ret);
		if (e && e != ERR_NOENT)
			return e;
		if (!e && k-- == 0)
			return ERR_OK;
		any = true;
	}
	if (!any && k == 0 && !v->bad && reg_kept(v, &i, &p))
		return place_of_name(v, &p, ret);
	return absent(v, ERR_NOENT);
}

enum err place_find(struct view *v, struct inode_id id, struct showing *ret)
{
	return place_find_kth(v, id, 0, ret);
}

static bool placed(struct view *v, const struct shown *s, struct link_row *l,
		   const struct link_head **ret)
{
	if (s->kind != SHOWN_LINK || s->kept || !cells_link(v, s->id, s->n, l))
		return false;
	const int32_t k = reg_placed(l);
	*ret = k >= 0 ? &l->heads[k] : NULL;
	return k >= 0;
}

bool place_renamed(struct view *v, const struct shown *s, struct shown *other, struct origin *moved)
{
	auto_link mine = {0}, theirs = {0};
	const struct link_head *h, *put;
	auto_showing o = {0};
	auto_inode i = {0};

	if (!placed(v, s, &mine, &h) || !h->has_prev || !cells_inode(v, s->id, &i) ||
	    place_lookup(v, h->prev.parent, h->prev.name, &o) != ERR_OK ||
	    !inode_equal(o.s.at, h->prev.parent) || inode_equal(o.s.id, s->id) ||
	    !placed(v, &o.s, &theirs, &put))
		return false;
	uint32_t n = reg_unaware(v, &i, h, 0);
	while (n < i.heads_count && !reg_concurrent(v, &put->o, &i.heads[n].o))
		n = reg_unaware(v, &i, h, n + 1);
	if (n == i.heads_count)
		return false;
	*other = o.s;
	*moved = h->o;
	return true;
}
