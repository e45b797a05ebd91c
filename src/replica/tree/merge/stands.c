// SPDX-License-Identifier: MIT
/*
 * stands.c - what stands at one name, and who of it is shown (peerfs-merge(7), rules 2, 7)
 *
 * A row of TABLE_PLACE stands for each live or kept name, at its nominal place.  Most places hold
 * one such row, or one directory, and show just that.  Where there is more to say (rivals, several
 * versions, kept and pinned names) a row ROW_CONTESTED stands, and the directory counts them.
 *
 * I1  a place is marked if two rows, or a row and a directory, or a row with flags stand there
 */
#include "replica/tree/merge/stands.h"
#include "codec/manifest.h"
#include "replica/tree/rows.h"
#include <stdlib.h>

/* ---- rows ---- */

static bool row_same_place(const struct place_row *a, const struct place_row *b)
{
	return inode_equal(a->parent, b->parent) &&
	       bytes_equal(stands_row_name(a), stands_row_name(b)) &&
	       name_id_compare(a->n, b->n) == 0 && inode_equal(a->i, b->i);
}

void stands_move(struct view *v, const struct place_row *before, const struct place_row *after,
		 const struct record *r)
{
	bool stays = before && after && row_same_place(before, after);

	if (before && !stays) {
		cells_del_place(v, before);
		rows_touch(v, before->parent, stands_row_name(before));
	}
	if (after) {
		cells_put_place(v, after);
		rows_touch(v, after->parent, stands_row_name(after));
	}
	if (stays)
		return;
	if (!before != !after)
		rows_count(v, ROW_NAMES, after ? 1 : -1);
	if (after)
		dirs_gain(v, after->parent, r->wall_ms, r->t);
	if (before)
		dirs_lose(v, before->parent, r->wall_ms, r->t);
}

static struct rkey mark_key(struct inode_id parent, struct bytes name)
{
	struct rkey k = rows_key_view(ROW_CONTESTED);

	rows_key_inode(&k, parent);
	rows_key_text(&k, name);
	return k;
}

bool stands_contested(struct view *v, struct inode_id parent, struct bytes name)
{
	struct dir_glance g;

	if (!cells_glance(v, parent, &g) || g.contested == 0)
		return false;
	struct rkey k = mark_key(parent, name);
	return rows_has(v, &k);
}

void stands_touch_names(struct view *v, const struct inode_row *i)
{
	struct walk w = cells_links(i->id);
	struct place_row p;

	while (reg_next_place(v, &w, i, &p))
		if (dirs_any_union(v) || stands_contested(v, p.parent, stands_row_name(&p)))
			rows_touch(v, p.parent, stands_row_name(&p));
}

static bool is_contested(struct view *v, const struct inode_id *at, uint32_t at_count,
			 struct bytes name)
{
	uint32_t count = 0;
	bool dir = false;

	for (uint32_t k = 0; k < at_count; k++) {
		struct walk w = cells_places(at[k], name);
		struct place_row p;

		while (count < 2 && cells_places_next(v, &w, &p)) {
			count++;
			if (p.flags)
				return true;
		}
	}
	for (uint32_t k = 0; k < at_count && count == 1 && !dir; k++) {
		struct walk c = dirs_children(at[k], name);
		dir = rows_any(v, &c.prefix);
	}
	return count > 1 || (count == 1 && dir);
}

bool stands_contested_in(struct view *v, const struct parts *parts, struct bytes name)
{
	if (parts->count == 1)
		return stands_contested(v, parts->at[0], name);
	return is_contested(v, parts->at, parts->count, name);
}

void stands_mark_touched(struct view *v)
{
	for (uint32_t n = 0; n < v->touched.count; n++) {
		const struct spot *s = &v->touched.at[n];
		struct bytes name = {s->name, s->name_len};
		auto_dir d = {0};
		bool want = is_contested(v, &s->parent, 1, name);
		if (want == stands_contested(v, s->parent, name) || !cells_dir(v, s->parent, &d))
			continue;
		struct rkey k = mark_key(s->parent, name);
		if (want)
			rows_put(v, &k, (struct bytes){NULL, 0});
		else
			rows_del(v, &k);
		d.contested += want ? 1u : (uint32_t)-1;
		cells_put_dir(v, &d);
	}
}

void stands_check(struct view *v, struct inode_id parent, struct bytes name)
{
	bool want = is_contested(v, &parent, 1, name);

	assert(v->bad || stands_contested(v, parent, name) == want);
}

/* ---- one place ---- */

static int rival_compare(const void *a, const void *b)
{
	const struct rival *x = a, *y = b;
	int c = name_id_compare(x->n, y->n); /* the oldest name first */

	if (!c)
		c = stamp_compare(y->at, x->at); /* within one, the latest */
	return c ? c : inode_compare(x->i, y->i);
}

/* Two non-directories at one place that need not both be shown. */
static bool same(struct view *v, const struct inode_row *a, const struct inode_row *b)
{
	rows_spend(v, WORK_ROW + a->raw.len / 8);
	if (inode_equal(a->id, b->id))
		return true;
	if (a->type != b->type)
		return false;
	if (a->type == TYPE_SYMLINK)
		return bytes_equal(a->target, b->target);
	return a->type == TYPE_FILE && a->heads_count > 0 && b->heads_count > 0 &&
	       manifest_equal(a->heads[0].content, b->heads[0].content) &&
	       reg_concurrent(v, &a->heads[0].o, &b->heads[0].o);
}

static void hide_equals(struct view *v, struct group *g)
{
	struct inode_row *rows = calloc(g->count, sizeof(*rows));

	if (!rows) {
		rows_fail(v, fail(ERR_NOMEM));
		return;
	}
	for (uint32_t k = 0; k < g->count && cells_inode(v, g->at[k].i, &rows[k]); k++)
		for (uint32_t n = 0; n < k && g->at[k].behind < 0; n++)
			if (g->at[n].behind < 0 && same(v, &rows[n], &rows[k]))
				g->at[k].behind = (int32_t)n;
	for (uint32_t k = 0; k < g->count; k++)
		cells_inode_fini(&rows[k]);
	free(rows);
}

void stands_fini(struct group *g)
{
	free(g->at);
}

/* What stands at a name of one directory.  Where nothing is contested the first row is the only one
 * (I1), and where no subdirectories are none is looked for: most lookups are one search. */
static void gather(struct view *v, struct inode_id at, struct bytes name, struct group *g,
		   struct stamp *least)
{
	struct walk w = cells_places(at, name);
	struct dir_glance d;
	struct place_row p;
	struct inode_id id;
	struct stamp born;
	uint32_t before = g->count;

	if (!cells_glance(v, at, &d))
		return;
	while ((g->count == before || d.contested) && cells_places_next(v, &w, &p)) {
		struct rival *r = rows_grow(v, g->at, g->count, &g->room, sizeof(g->at[0]));
		if (!r)
			return;
		g->at = r;
		r[g->count++] = (struct rival){p.n, p.i, p.at, p.flags, p.type, -1};
	}
	if (d.subdirs == 0 || (g->count > before && !d.contested))
		return;
	struct walk c = dirs_children(at, name);
	while (dirs_children_next(v, &c, &id, &born)) {
		int o = g->has_dir ? stamp_compare(born, *least) : -1;
		if (o < 0 || (o == 0 && inode_compare(id, g->dir) < 0)) {
			g->dir = id;
			*least = born;
		}
		g->has_dir = true;
	}
}

bool stands_get(struct view *v, const struct parts *parts, struct bytes name, struct group *g)
{
	struct stamp least = {0, 0};

	for (uint32_t k = 0; k < parts->count; k++)
		gather(v, parts->at[k], name, g, &least);
	if (g->count > 1) {
		qsort(g->at, g->count, sizeof(g->at[0]), rival_compare);
		hide_equals(v, g);
	}
	return !v->bad && (g->count > 0 || g->has_dir);
}

/* ---- entries ---- */

void stands_showing_fini(struct showing *s)
{
	free(s->hidden);
	*s = (struct showing){0};
}

/* Room for what is hidden behind s; false: nothing is. */
static bool make_hidden(struct view *v, struct showing *s, uint32_t count)
{
	s->hidden = count ? malloc(count * sizeof(s->hidden[0])) : NULL;
	if (count && !s->hidden)
		rows_fail(v, fail(ERR_NOMEM));
	s->hidden_count = s->hidden ? count : 0;
	return s->hidden;
}

void stands_showing_copy(struct view *v, struct showing *to, const struct showing *from)
{
	stands_showing_fini(to);
	*to = *from;
	if (make_hidden(v, to, from->hidden_count))
		memcpy(to->hidden, from->hidden, from->hidden_count * sizeof(to->hidden[0]));
}

void stands_set_nominal(struct shown *s, struct bytes name)
{
	s->nominal_len = s->name_len = (uint16_t)name.len;
	memcpy(s->nominal, name.at, name.len);
	memcpy(s->name, name.at, name.len);
	s->nominal[name.len] = s->name[name.len] = 0;
}

void stands_set_pref(struct showing *s, struct bytes name)
{
	s->pref_len = (uint16_t)name.len;
	memcpy(s->pref, name.at, name.len);
}

void stands_show_dir(struct showing *ret, struct inode_id at, struct bytes name, struct inode_id id)
{
	stands_showing_fini(ret);
	ret->s.kind = SHOWN_DIR;
	ret->s.type = TYPE_DIR;
	ret->s.id = ret->s.file = id;
	ret->s.at = at;
	stands_set_nominal(&ret->s, name);
	stands_set_pref(ret, name);
}

void stands_show(struct view *v, struct showing *ret, struct inode_id at, struct bytes name,
		 const struct group *g, uint32_t k)
{
	const struct rival *r = &g->at[k];

	stands_showing_fini(ret);
	ret->s.kind = SHOWN_LINK;
	ret->s.type = r->type;
	ret->s.id = ret->s.file = r->i;
	ret->s.n = r->n;
	ret->s.at = at;
	ret->s.kept = r->flags & PLACE_KEPT;
	ret->at = r->at;
	stands_set_nominal(&ret->s, name);
	stands_set_pref(ret, name);
	uint32_t count = 0;
	for (uint32_t n = k + 1; n < g->count; n++)
		count += g->at[n].behind == (int32_t)k;
	if (!make_hidden(v, ret, count))
		return;
	count = 0;
	for (uint32_t n = k + 1; n < g->count; n++)
		if (g->at[n].behind == (int32_t)k)
			ret->hidden[count++] = (struct name_of){g->at[n].n, g->at[n].i};
}

bool stands_marked(struct view *v, const struct parts *parts, uint32_t count, struct bytes name)
{
	bool marked = false;

	for (uint32_t k = 0; k < count && !marked; k++) {
		struct rkey mark = mark_key(parts->at[k], name);
		marked = rows_has(v, &mark);
	}
	return marked;
}

bool stands_in(struct view *v, struct inode_id dir, struct bytes name)
{
	struct walk w = cells_places(dir, name), c = dirs_children(dir, name);

	return rows_any(v, &w.prefix) || rows_any(v, &c.prefix);
}

bool stands_from(struct view *v, struct inode_id dir, struct bytes from, struct wr *ret)
{
	static const enum table tables[2] = {TABLE_PLACE, TABLE_CHILD};
	struct bytes best = {NULL, 0}, name;
	struct dir_glance d;
	struct rkey at[2];

	if (!cells_glance(v, dir, &d))
		return false;
	for (size_t k = 0; k < (d.subdirs ? 2 : 1); k++) {
		struct inode_id parent;
		struct rd r;

		at[k] = rows_key(tables[k]);
		rows_key_inode(&at[k], dir);
		size_t within = at[k].len;
		rows_key_part(&at[k], from);
		if (rows_next(v, &at[k], within, false, &at[k], NULL) &&
		    rows_key_place(&at[k], 1, &parent, &name, &r) &&
		    (!best.at || bytes_compare(name, best) < 0))
			best = name;
	}
	wr_reset(ret);
	wr_bytes(ret, best);
	rows_wr(v, ret);
	return best.at != NULL;
}

bool stands_taken(struct view *v, const struct parts *parts, struct bytes name)
{
	for (uint32_t k = 0; k < parts->count; k++)
		if (stands_in(v, parts->at[k], name))
			return true;
	return false;
}
