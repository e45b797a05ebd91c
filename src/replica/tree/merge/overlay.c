// SPDX-License-Identifier: MIT
/*
 * overlay.c - derived entries of a directory, and their names (peerfs-merge(7), rules 6, 8)
 *
 * Losers and copies stand beside what they lost to, under names that none of them may take from
 * another: the earlier one has the choice.  They are worked out together when they are first asked
 * for, and kept.  A record then changes what hangs on the names it touches: entries derived from
 * what stands there, entries that asked for one of them, and, as a name that somebody leaves may
 * be what another had asked for, so on.  Where each asks in its order, and an earlier one takes a
 * name from a later one, which asks on, all end where asking one after the other would have led.
 * So the cost is that of the few which want the same name, whatever the directory holds.
 *
 * A directory in which nothing is contested, and that is no union, has none.
 *
 * I1  each entry hangs on the name it is derived from and on each it asked for, its own the last
 * I2  an overlay that is kept is what would be worked out anew
 */
#include "replica/tree/merge/overlay.h"
#include "base/map.h"
#include "replica/tree/names.h"
#include "replica/tree/rows.h"
#include <stdlib.h>

#define OVERLAYS_CACHED_MAX 512

struct derived {
	struct showing s;
	uint64_t number; /* in its overlay, from 1 */
	uint32_t index; /* in all */
	uint32_t asked; /* for so many names */
	bool named; /* has one of them */
	bool fresh; /* has it since the record in hand */
	bool over; /* what it was derived from has changed */
};
struct pile {
	uint32_t count, room;
	struct derived **at;
};
struct overlay {
	struct overlay *next;
	struct inode_id dir;
	struct pile all;
	uint64_t numbers;
	struct map *names; /* shown name: struct derived * */
	struct map *hanging; /* name 0 number: struct derived * */
};
struct work { /* a change of an overlay */
	struct view *v;
	struct overlay *o;
	const struct parts *parts;
	struct spots names; /* touched, and left */
	struct pile todo; /* without a name */
	struct pile came; /* have another than before */
	struct shown *left; /* entries under the names they had before */
	uint32_t left_count, left_room;
};

/* ---- entries ---- */

static void pile_add(struct view *v, struct pile *p, struct derived *d)
{
	struct derived **at = rows_grow(v, p->at, p->count, &p->room, sizeof(p->at[0]));

	if (!at)
		return;
	p->at = at;
	at[p->count++] = d;
}

static int derived_compare(const struct derived *a, const struct derived *b)
{
	int c = stamp_compare(a->s.at, b->s.at);

	return c ? c : inode_compare(a->s.s.id, b->s.s.id);
}

static int pile_compare(const void *a, const void *b)
{
	return derived_compare(*(struct derived *const *)a, *(struct derived *const *)b);
}

static struct derived *in_row(struct bytes value)
{
	struct derived *d;

	assert(value.len == sizeof(d));
	memcpy(&d, value.at, sizeof(d));
	return d;
}

static void put_row(struct view *v, struct map *m, struct bytes key, struct derived *d)
{
	if (map_put(m, key, (struct bytes){(const uint8_t *)&d, sizeof(d)}))
		rows_fail(v, fail(ERR_NOMEM));
}

static struct rkey hanging_key(struct bytes name, uint64_t number)
{
	struct rkey k;

	k.len = 0;
	rows_key_text(&k, name);
	rows_key_u64(&k, number);
	return k;
}

static struct derived *named(const struct overlay *o, struct bytes name)
{
	struct bytes value;

	return o && map_get(o->names, name, &value) ? in_row(value) : NULL;
}

static struct derived *hanging(const struct overlay *o, struct bytes name, uint64_t *at)
{
	struct rkey from = hanging_key(name, *at);
	struct bytes key, value;

	if (!o || !map_next(o->hanging, rows_key_bytes(&from), true, &key, &value) ||
	    !bytes_prefix(key, (struct bytes){from.b, name.len + 1}))
		return NULL;
	struct derived *d = in_row(value);
	*at = d->number;
	return d;
}

static struct bytes nominal_name(const struct shown *s)
{
	return (struct bytes){s->nominal, s->nominal_len};
}

/* The k-th name that d asks for. */
static struct bytes asks(const struct derived *d, uint32_t k, uint8_t buf[NAME_BYTES_MAX + 1])
{
	struct bytes pref = {d->s.pref, d->s.pref_len};

	return k == 0 ? pref : (struct bytes){buf, names_further(pref, d->s.s.id, k - 1, buf)};
}

static void hang(struct work *w, struct derived *d, struct bytes name)
{
	struct rkey k = hanging_key(name, d->number);

	put_row(w->v, w->o->hanging, rows_key_bytes(&k), d);
}

/* It hangs on nothing but what it is derived from. */
static void unhang(struct work *w, struct derived *d)
{
	uint8_t buf[NAME_BYTES_MAX + 1];

	for (; d->asked > 0; d->asked--) {
		struct bytes name = asks(d, d->asked - 1, buf);
		struct rkey k = hanging_key(name, d->number);
		if (!bytes_equal(name, nominal_name(&d->s.s)))
			(void)map_del(w->o->hanging, rows_key_bytes(&k));
	}
}

static void drop(struct work *w, struct derived *d)
{
	struct rkey k = hanging_key(nominal_name(&d->s.s), d->number);
	struct pile *all = &w->o->all;

	(void)map_del(w->o->hanging, rows_key_bytes(&k));
	all->at[d->index] = all->at[--all->count];
	all->at[d->index]->index = d->index;
	stands_showing_fini(&d->s);
	free(d);
}

/* ---- what is derived from one name ---- */

static struct derived *add(struct work *w)
{
	struct derived *d = calloc(1, sizeof(*d));
	uint32_t index = w->o->all.count;

	if (!d)
		rows_fail(w->v, fail(ERR_NOMEM));
	else
		pile_add(w->v, &w->o->all, d);
	if (w->o->all.count == index) {
		free(d);
		return NULL;
	}
	d->index = index;
	d->number = ++w->o->numbers;
	pile_add(w->v, &w->todo, d);
	return d;
}

/* It is told where it hangs, and which name it wants. */
static void begin(struct work *w, struct derived *d, struct bytes name)
{
	char device[NAMES_DEVICE_MAX + 1] = {0};
	uint8_t buf[NAME_BYTES_MAX + 1];

	w->v->hooks.device(w->v->hooks.arg, d->s.at.inc, device);
	device[NAMES_DEVICE_MAX] = 0;
	stands_set_pref(&d->s, (struct bytes){buf, names_conflict(name, d->s.at.t, device, buf)});
	d->s.s.suffixed = true;
	hang(w, d, name);
}

/* The copies shown beside a name, if it is its inode's oldest. */
static void add_copies(struct work *w, const struct rival *r, struct bytes name)
{
	auto_inode i = {0};
	struct place_row anchor;

	if (!(r->flags & PLACE_MULTI) || !cells_inode(w->v, r->i, &i) ||
	    !reg_anchor(w->v, &i, &anchor) || name_id_compare(anchor.n, r->n) != 0)
		return;
	int32_t *behind = reg_behind(w->v, &i);
	for (uint32_t k = 1; behind && k < i.heads_count; k++) {
		struct derived *d = behind[k] < 0 ? add(w) : NULL;
		if (!d)
			continue;
		d->s.s.kind = SHOWN_COPY;
		d->s.s.type = TYPE_FILE;
		d->s.s.id = hash_copy_id(i.id, i.heads[k].o.dot);
		d->s.s.file = i.id;
		d->s.s.n = r->n;
		d->s.s.version = i.heads[k].o.dot;
		d->s.s.at = w->o->dir;
		d->s.at = reg_stamp(&i.heads[k].o);
		stands_set_nominal(&d->s.s, name);
		begin(w, d, name);
	}
	free(behind);
}

static void derive(struct work *w, struct bytes name)
{
	auto_group g = {0};

	if (!stands_get(w->v, w->parts, name, &g))
		return;
	for (uint32_t k = g.has_dir ? 0 : 1; k < g.count; k++) {
		struct derived *d = g.at[k].behind < 0 ? add(w) : NULL;
		if (!d)
			continue;
		stands_show(w->v, &d->s, w->o->dir, name, &g, k);
		begin(w, d, name);
	}
	for (uint32_t k = 0; k < g.count; k++)
		add_copies(w, &g.at[k], name);
}

/* What is contested in one part by itself. */
static void derive_marked(struct work *w, uint32_t k)
{
	struct walk marks = {.prefix = rows_key_view(ROW_CONTESTED)};
	struct inode_id parent;
	struct bytes name;
	struct rd r;

	rows_key_inode(&marks.prefix, w->parts->at[k]);
	while (rows_each(w->v, &marks, NULL))
		if (rows_key_place(&marks.at, 2, &parent, &name, &r) &&
		    !stands_marked(w->v, w->parts, k, name))
			derive(w, name);
}

/*
 * Names that stand in two parts of a union though no part marks them.  Each list leaps to where the
 * other stands, so that a small directory that meets a large one costs what the small one holds.
 */
static void derive_meeting(struct work *w, uint32_t i, uint32_t k)
{
	const struct parts *parts = w->parts;
	auto_wr a = {0}, b = {0};

	while (stands_from(w->v, parts->at[i], wr_view(&b), &a) &&
	       stands_from(w->v, parts->at[k], wr_view(&a), &b)) {
		if (!bytes_equal(wr_view(&a), wr_view(&b)))
			continue;
		bool done = stands_marked(w->v, parts, parts->count, wr_view(&a));
		for (uint32_t n = 0; n < k && !done; n++)
			done = n != i && stands_in(w->v, parts->at[n], wr_view(&a));
		if (!done) /* else the mark tells of it, or the first two that have it */
			derive(w, wr_view(&a));
		wr_u8(&b, 1); /* no name is between */
	}
}

/* ---- names ---- */

/* It has its name no more. */
static void unname(struct work *w, struct derived *d)
{
	(void)map_del(w->o->names, stands_shown_name(&d->s));
	d->named = false;
	pile_add(w->v, &w->todo, d);
	if (d->fresh)
		return;
	struct shown *p =
		rows_grow(w->v, w->left, w->left_count, &w->left_room, sizeof(w->left[0]));
	if (!p)
		return;
	w->left = p;
	p[w->left_count++] = d->s.s;
}

/* The first name it asks for that neither stands here nor belongs to one before it. */
static void name_it(struct work *w, struct derived *d)
{
	uint8_t buf[NAME_BYTES_MAX + 1];
	struct derived *other;
	struct bytes name;

	do {
		name = asks(d, d->asked++, buf);
		hang(w, d, name);
		other = named(w->o, name);
	} while (!w->v->bad &&
		 ((other && derived_compare(other, d) < 0) || stands_taken(w->v, w->parts, name)));
	if (w->v->bad)
		return;
	if (other)
		unname(w, other);
	d->s.s.name_len = (uint16_t)name.len;
	memcpy(d->s.s.name, name.at, name.len);
	d->s.s.name[name.len] = 0;
	put_row(w->v, w->o->names, name, d);
	d->named = true;
	if (!d->fresh)
		pile_add(w->v, &w->came, d);
	d->fresh = true;
}

static void name_all(struct work *w)
{
	if (w->todo.count) /* in their order, so that hardly one takes another's */
		qsort(w->todo.at, w->todo.count, sizeof(w->todo.at[0]), pile_compare);
	for (uint32_t k = 0; k < w->todo.count && !w->v->bad; k++)
		name_it(w, w->todo.at[k]);
}

/* All that hang on a touched name lose theirs, and so all that asked for one of those. */
static void loosen(struct work *w)
{
	const uint32_t touched = w->names.count;
	uint32_t left = 0;

	for (uint32_t n = 0; n < w->names.count && !w->v->bad; n++) {
		const struct spot s = w->names.at[n];
		const struct bytes name = {s.name, s.name_len};
		struct derived *d;
		uint64_t at = 0;
		while ((d = hanging(w->o, name, &at))) {
			d->over |= n < touched && bytes_equal(nominal_name(&d->s.s), name);
			if (!d->named)
				continue;
			unname(w, d);
			rows_spot_push(w->v, &w->names, w->o->dir, stands_shown_name(&d->s));
		}
	}
	for (uint32_t k = 0; k < w->todo.count && !w->v->bad; k++) {
		struct derived *d = w->todo.at[k];
		unhang(w, d);
		if (d->over)
			drop(w, d);
		else
			w->todo.at[left++] = d;
	}
	w->todo.count = left;
	for (uint32_t n = 0; n < touched && !w->v->bad; n++) {
		const struct bytes name = {w->names.at[n].name, w->names.at[n].name_len};
		if (stands_contested_in(w->v, w->parts, name))
			derive(w, name);
	}
}

/* ---- overlays ---- */

static void overlay_free(struct overlay *o)
{
	if (!o)
		return;
	for (uint32_t k = 0; k < o->all.count; k++) {
		stands_showing_fini(&o->all.at[k]->s);
		free(o->all.at[k]);
	}
	free(o->all.at);
	map_free(o->names);
	map_free(o->hanging);
	free(o);
}

static struct overlay **slot(struct view *v, struct inode_id dir)
{
	struct overlay **at = &v->overlays[ids_ino(dir) % BUCKETS];

	while (*at && !inode_equal((*at)->dir, dir))
		at = &(*at)->next;
	return at;
}

void overlay_forget(struct view *v, struct inode_id dir)
{
	struct overlay **at = slot(v, dir), *o = *at;

	if (!o)
		return;
	*at = o->next;
	v->overlays_count--;
	overlay_free(o);
}

void overlay_forget_all(struct view *v)
{
	for (size_t k = 0; v->overlays_count && k < BUCKETS; k++)
		while (v->overlays[k])
			overlay_forget(v, v->overlays[k]->dir);
	assert(v->overlays_count == 0);
}

void overlay_trim(struct view *v)
{
	if (v->overlays_count > OVERLAYS_CACHED_MAX)
		overlay_forget_all(v);
}

static void work_fini(struct work *w)
{
	for (uint32_t k = 0; k < w->came.count; k++)
		w->came.at[k]->fresh = false;
	rows_spots_fini(&w->names);
	free(w->todo.at);
	free(w->came.at);
	free(w->left);
}

/* All entries of a directory; NULL: v->bad. */
static struct overlay *work_out(struct view *v, const struct parts *parts)
{
	struct overlay *o = calloc(1, sizeof(*o));
	struct work w = {.v = v, .o = o, .parts = parts};

	if (!o) {
		rows_fail(v, fail(ERR_NOMEM));
		return NULL;
	}
	o->dir = parts->at[0];
	o->names = map_new();
	o->hanging = map_new();
	if (!o->names || !o->hanging)
		rows_fail(v, fail(ERR_NOMEM));
	for (uint32_t k = 0; k < parts->count && !v->bad; k++) {
		derive_marked(&w, k);
		for (uint32_t i = 0; i < k; i++)
			derive_meeting(&w, i, k);
	}
	name_all(&w);
	work_fini(&w);
	if (!v->bad)
		return o;
	overlay_free(o);
	return NULL;
}

bool overlay_get(struct view *v, const struct parts *parts, const struct overlay **ret)
{
	struct dir_glance g;

	*ret = NULL;
	if (parts->count == 1 && cells_glance(v, parts->at[0], &g) && g.contested == 0)
		return !v->bad;
	struct overlay *o = *slot(v, parts->at[0]);
	if (!o) {
		o = work_out(v, parts);
		if (!o)
			return false;
		*slot(v, o->dir) = o;
		v->overlays_count++;
	}
	*ret = o;
	return !v->bad;
}

bool overlay_of(struct view *v, struct inode_id dir, const struct overlay **ret)
{
	auto_parts parts = {0};

	return dirs_parts(v, dir, &parts) && overlay_get(v, &parts, ret);
}

const struct showing *overlay_at(const struct overlay *o, struct bytes name)
{
	const struct derived *d = named(o, name);

	return d ? &d->s : NULL;
}

const struct showing *overlay_next(const struct overlay *o, struct bytes after)
{
	struct bytes key, value;

	return o && map_next(o->names, after, after.len > 0, &key, &value) ? &in_row(value)->s
									   : NULL;
}

const struct showing *overlay_hanging(const struct overlay *o, struct bytes name, uint64_t *at)
{
	const struct derived *d = hanging(o, name, at);

	return d ? &d->s : NULL;
}

/* ---- changes ---- */

static int shown_compare(const void *a, const void *b)
{
	const struct shown *x = a, *y = b;

	return bytes_compare((struct bytes){x->name, x->name_len},
			     (struct bytes){y->name, y->name_len});
}

static bool same(const struct shown *a, const struct shown *b)
{
	return a->kind == b->kind && inode_equal(a->id, b->id) && a->type == b->type &&
	       name_id_compare(a->n, b->n) == 0;
}

static void tell(struct work *w, const struct overlay_watch *watch)
{
	if (w->left_count)
		qsort(w->left, w->left_count, sizeof(w->left[0]), shown_compare);
	for (uint32_t k = 0; k < w->left_count; k++) {
		const struct shown *was = &w->left[k];
		const struct bytes name = {was->name, was->name_len};
		const struct derived *now = named(w->o, name);
		if (!now || !same(was, &now->s.s))
			watch->tell(watch->arg, w->o->dir, name, was);
	}
	for (uint32_t k = 0; k < w->came.count; k++) {
		const struct shown *s = &w->came.at[k]->s.s;
		if (!w->left_count ||
		    !bsearch(s, w->left, w->left_count, sizeof(*s), shown_compare))
			watch->tell(watch->arg, w->o->dir, (struct bytes){s->name, s->name_len},
				    NULL);
	}
}

static bool part_of(const struct parts *parts, struct inode_id dir)
{
	for (uint32_t k = 0; k < parts->count; k++)
		if (inode_equal(parts->at[k], dir))
			return true;
	return false;
}

void overlay_follow(struct view *v, const struct parts *parts, const struct overlay_watch *watch)
{
	struct overlay *o = *slot(v, parts->at[0]);
	struct work w = {.v = v, .o = o, .parts = parts};
	const struct overlay *new;

	if (!o) { /* it had none, or was not shown: all are new */
		if (!overlay_get(v, parts, &new))
			return;
		struct bytes after = {NULL, 0};
		const struct showing *s;
		while ((s = overlay_next(new, after))) {
			after = stands_shown_name(s);
			watch->tell(watch->arg, parts->at[0], after, NULL);
		}
		return;
	}
	for (uint32_t k = 0; k < v->touched.count; k++) {
		const struct spot *s = &v->touched.at[k];
		if (part_of(parts, s->parent))
			rows_spot_add(v, &w.names, o->dir, (struct bytes){s->name, s->name_len});
	}
	loosen(&w);
	name_all(&w);
	if (!v->bad)
		tell(&w, watch);
	work_fini(&w);
}

void overlay_check(struct view *v)
{
	for (size_t b = 0; b < BUCKETS; b++) {
		for (const struct overlay *o = v->overlays[b]; o && !v->bad; o = o->next) {
			auto_parts parts = {0};
			if (!dirs_parts(v, o->dir, &parts) || !inode_equal(parts.at[0], o->dir)) {
				assert(v->bad || o->all.count == 0);
				continue;
			}
			struct overlay *anew = work_out(v, &parts);
			assert(v->bad || anew->all.count == o->all.count);
			for (uint32_t k = 0; k < o->all.count && !v->bad; k++) {
				const struct showing *s = &o->all.at[k]->s;
				const struct derived *d = named(anew, stands_shown_name(s));
				assert(d && same(&s->s, &d->s.s));
				assert(d->s.hidden_count == s->hidden_count);
				assert(d->asked == o->all.at[k]->asked);
			}
			overlay_free(anew);
		}
	}
}
