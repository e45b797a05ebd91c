// SPDX-License-Identifier: MIT
/*
 * cells.c - the rows of inodes, links, directories and places: bytes <-> structs
 *
 * Rows are this device's own and derived, so damage is an error of the disk, never a peer's lie.
 * All integers in values are little-endian, ids in keys big-endian; a name is a length byte and
 * its bytes.
 *
 *	origin		dot inc op, t, time, in inc seq, vector key[16]
 *	'I' inode	type rdev target born birth made wall changed, stamped mode owner mtime,
 *			listed flags,
 *			heads: origin mtime content; gone: origin; discards: origin, to the end
 *	'L' inode n	heads: origin wall flags [place] [prev]
 *	'D' directory	flags level at born candidates contested subdirs named mtime
 *			touched late
 *	'P' parent name 0 n inode	flags type at
 */
#include "replica/tree/cells.h"
#include "replica/tree/rows.h"
#include <stdlib.h>

#define ORIGIN_LEN 64
#define INODE_ATTRS_LEN 101 /* from made to flags */
#define INODE_TIDIED 1
#define INODE_ORPHAN 2
#define DIR_FIXED_LEN 67 /* all but the candidates */

/* Return a cursor over the next len bytes, or over zeros if r has fewer.  Its length is a constant,
 * so the compiler drops the bounds check of each field. */
static inline struct rd fixed_part(struct rd *r, size_t len)
{
	static_assert(ORIGIN_LEN <= INODE_ATTRS_LEN && DIR_FIXED_LEN <= INODE_ATTRS_LEN);
	static const uint8_t zeros[INODE_ATTRS_LEN];
	const uint8_t *at = rd_span(r, len);

	return rd_of((struct bytes){at ? at : zeros, len});
}

static void put_inode(struct wr *w, struct inode_id i)
{
	wr_u64(w, i.inc);
	wr_u64(w, i.op);
}

static struct inode_id get_inode(struct rd *r)
{
	uint64_t inc = rd_u64(r);

	return (struct inode_id){inc, rd_u64(r)};
}

static void put_stamp(struct wr *w, struct stamp s)
{
	wr_u64(w, s.t);
	wr_u64(w, s.inc);
}

static inline struct stamp get_stamp(struct rd *r)
{
	uint64_t t = rd_u64(r);

	return (struct stamp){t, rd_u64(r)};
}

static void put_place(struct wr *w, const struct place *p)
{
	put_inode(w, p->parent);
	wr_u8(w, (uint8_t)p->name.len);
	wr_bytes(w, p->name);
}

static struct place get_place(struct rd *r)
{
	struct inode_id parent = get_inode(r);
	uint8_t len = rd_u8(r);

	return (struct place){parent, rd_bytes(r, len)};
}

void cells_put_origin(struct wr *w, const struct origin *o)
{
	wr_u64(w, o->dot.inc);
	wr_u64(w, o->dot.op);
	wr_u64(w, o->t);
	wr_u64(w, (uint64_t)o->time_ms);
	wr_u64(w, o->in.inc);
	wr_u64(w, o->in.seq);
	wr_raw(w, o->vec, VEC_KEY_LEN);
}

struct origin cells_get_origin(struct rd *r)
{
	struct rd f = fixed_part(r, ORIGIN_LEN);
	struct origin o;

	o.dot.inc = rd_u64(&f);
	o.dot.op = rd_u64(&f);
	o.t = rd_u64(&f);
	o.time_ms = (int64_t)rd_u64(&f);
	o.in.inc = rd_u64(&f);
	o.in.seq = rd_u64(&f);
	memcpy(o.vec, f.at, VEC_KEY_LEN);
	return o;
}

/* The end of reading a row: false, and an error, if it was cut short. */
static bool row_done(struct view *v, const struct rd *r)
{
	if (!rd_done(r))
		rows_fail(v, fail(ERR_DAMAGED));
	return !v->bad;
}

static void *row_array(struct view *v, void *old, uint32_t count, size_t size)
{
	void *p = realloc(old, MAX(count, 1u) * size);

	if (!p)
		rows_fail(v, fail(ERR_NOMEM));
	return p;
}

/* Like row_array(), but use the row's inline_heads while they suffice. */
static void *heads_array(struct view *v, void *old, void *inline_heads, uint32_t count, size_t size)
{
	if (old && old != inline_heads)
		return row_array(v, old, count, size);
	return count <= INLINE_HEADS ? inline_heads : row_array(v, NULL, count, size);
}

static struct wr *raw_buffer(struct wr *raw, uint8_t inline_raw[INLINE_BYTES])
{
	if (!raw->at)
		*raw = wr_start_in(inline_raw, INLINE_BYTES);
	return raw;
}

/* ---- inodes ---- */

static struct rkey inode_key(struct inode_id id)
{
	struct rkey k = rows_key(TABLE_INODE);

	rows_key_inode(&k, id);
	return k;
}

static bool get_heads(struct view *v, struct rd *r, struct inode_row *i)
{
	i->quoted = (struct dot){0, 0};
	i->heads_count = rd_u32(r);
	i->gone_count = rd_u32(r);
	if (r->bad || i->heads_count > rd_left(r) / ORIGIN_LEN ||
	    i->gone_count > rd_left(r) / ORIGIN_LEN) {
		i->heads_count = i->gone_count = 0;
		rows_fail(v, fail(ERR_DAMAGED));
		return false;
	}
	/* Room for one more, as a record adds one at most. */
	struct head *h = heads_array(v, i->heads, i->inline_heads, i->heads_count + 1, sizeof(*h));
	i->heads = h ? h : i->heads;
	struct origin *g = i->gone;
	if (i->gone_count) /* most have none */
		g = row_array(v, g, i->gone_count, sizeof(*g));
	i->gone = g ? g : i->gone;
	if (!h || (i->gone_count && !g)) {
		i->heads_count = i->gone_count = 0; /* callers walk what there is before they ask */
		return false;
	}
	for (uint32_t k = 0; k < i->heads_count; k++) {
		i->heads[k].o = cells_get_origin(r);
		if (inode_derived(i->id) && rd_u8(r))
			i->quoted = i->heads[k].o.dot;
		i->heads[k].mtime_ns = (int64_t)rd_u64(r);
		uint32_t len = rd_u32(r);
		i->heads[k].content = rd_bytes(r, len);
	}
	for (uint32_t k = 0; k < i->gone_count; k++)
		i->gone[k] = cells_get_origin(r);
	return true;
}

static bool get_discards(struct view *v, struct rd *r, struct inode_row *i)
{
	const uint32_t count = (uint32_t)(rd_left(r) / ORIGIN_LEN);

	if (count == 0)
		return true;
	struct origin *discards = row_array(v, i->discards, count, sizeof(*discards));

	if (!discards)
		return false;
	i->discards = discards;
	while (i->discards_count < count)
		discards[i->discards_count++] = cells_get_origin(r);
	return true;
}

bool cells_inode(struct view *v, struct inode_id id, struct inode_row *i)
{
	struct rkey k = inode_key(id);

	i->heads_count = i->gone_count = i->discards_count = 0;
	return rows_get(v, &k, raw_buffer(&i->raw, i->inline_raw)) &&
	       cells_read_inode(v, id, wr_view(&i->raw), i);
}

bool cells_read_inode(struct view *v, struct inode_id id, struct bytes row, struct inode_row *i)
{
	struct rd r = rd_of(row);

	i->id = id;
	i->type = rd_u8(&r);
	i->rdev = rd_u32(&r);
	uint16_t len = rd_u16(&r);
	i->target = rd_bytes(&r, len);
	i->born = get_stamp(&r);
	i->has_birth = rd_u8(&r);
	if (i->has_birth)
		i->birth = get_place(&r);
	struct rd f = fixed_part(&r, INODE_ATTRS_LEN);
	i->made_ms = (int64_t)rd_u64(&f);
	i->wall_ms = (int64_t)rd_u64(&f);
	i->changed_t = rd_u64(&f);
	i->mode_at = get_stamp(&f);
	i->owner_at = get_stamp(&f);
	i->times_at = get_stamp(&f);
	i->mode = rd_u32(&f);
	i->uid = rd_u32(&f);
	i->gid = rd_u32(&f);
	i->mtime_ns = (int64_t)rd_u64(&f);
	i->listed = rd_u64(&f);
	const uint8_t flags = rd_u8(&f);
	i->tidied = flags & INODE_TIDIED;
	i->is_orphan = flags & INODE_ORPHAN;
	assert(rd_done(&f));
	i->discards_count = 0;
	return get_heads(v, &r, i) && get_discards(v, &r, i) && row_done(v, &r);
}

void cells_put_inode(struct view *v, const struct inode_row *i)
{
	struct rkey k = inode_key(i->id);
	struct wr *w = rows_begin(v, &k);

	cells_write_inode(w, i);
	rows_end(v);
}

void cells_write_inode(struct wr *w, const struct inode_row *i)
{
	wr_u8(w, (uint8_t)i->type);
	wr_u32(w, i->rdev);
	wr_u16(w, (uint16_t)i->target.len);
	wr_bytes(w, i->target);
	put_stamp(w, i->born);
	wr_u8(w, i->has_birth);
	if (i->has_birth)
		put_place(w, &i->birth);
	wr_u64(w, (uint64_t)i->made_ms);
	wr_u64(w, (uint64_t)i->wall_ms);
	wr_u64(w, i->changed_t);
	put_stamp(w, i->mode_at);
	put_stamp(w, i->owner_at);
	put_stamp(w, i->times_at);
	wr_u32(w, i->mode);
	wr_u32(w, i->uid);
	wr_u32(w, i->gid);
	wr_u64(w, (uint64_t)i->mtime_ns);
	wr_u64(w, i->listed);
	wr_u8(w, (i->tidied ? INODE_TIDIED : 0) | (i->is_orphan ? INODE_ORPHAN : 0));
	wr_u32(w, i->heads_count);
	wr_u32(w, i->gone_count);
	for (uint32_t n = 0; n < i->heads_count; n++) {
		cells_put_origin(w, &i->heads[n].o);
		if (inode_derived(i->id))
			wr_u8(w, dot_compare(i->heads[n].o.dot, i->quoted) == 0);
		wr_u64(w, (uint64_t)i->heads[n].mtime_ns);
		wr_u32(w, (uint32_t)i->heads[n].content.len);
		wr_bytes(w, i->heads[n].content);
	}
	for (uint32_t n = 0; n < i->gone_count; n++)
		cells_put_origin(w, &i->gone[n]);
	for (uint32_t n = 0; n < i->discards_count; n++)
		cells_put_origin(w, &i->discards[n]);
}

void cells_detach_heads(struct view *v, struct inode_row *i)
{
	if (i->heads != i->inline_heads)
		return;
	i->heads = row_array(v, NULL, INLINE_HEADS, sizeof(*i->heads));
	if (i->heads)
		memcpy(i->heads, i->inline_heads, sizeof(i->inline_heads));
	else
		i->heads_count = 0;
}

void cells_inode_fini(struct inode_row *i)
{
	if (i->heads != i->inline_heads)
		free(i->heads);
	free(i->gone);
	free(i->discards);
	wr_fini(&i->raw);
	memset(i, 0, offsetof(struct inode_row, inline_heads));
}

/* ---- links ---- */

static struct rkey link_key(struct inode_id id)
{
	struct rkey k = rows_key(TABLE_LINK);

	rows_key_inode(&k, id);
	return k;
}

enum { LINK_PLACE = 1, LINK_PREV = 2, LINK_PINNED = 4 };

static bool get_link(struct view *v, struct bytes row, struct link_row *l)
{
	struct rd r = rd_of(row);

	l->count = rd_u32(&r);
	if (r.bad || l->count > rd_left(&r) / ORIGIN_LEN) {
		l->count = 0;
		rows_fail(v, fail(ERR_DAMAGED));
		return false;
	}
	struct link_head *h = heads_array(v, l->heads, l->inline_heads, l->count + 1, sizeof(*h));
	if (!h) {
		l->count = 0;
		return false;
	}
	l->heads = h;
	for (uint32_t k = 0; k < l->count; k++) {
		h[k].o = cells_get_origin(&r);
		h[k].wall_ms = (int64_t)rd_u64(&r);
		uint8_t flags = rd_u8(&r);
		h[k].has_place = flags & LINK_PLACE;
		h[k].has_prev = flags & LINK_PREV;
		h[k].pinned = flags & LINK_PINNED;
		h[k].place = h[k].prev = (struct place){0};
		if (h[k].has_place)
			h[k].place = get_place(&r);
		if (h[k].has_prev)
			h[k].prev = get_place(&r);
	}
	return row_done(v, &r);
}

bool cells_link(struct view *v, struct inode_id id, struct name_id n, struct link_row *l)
{
	struct rkey k = link_key(id);

	rows_key_name(&k, n);
	l->id = id;
	l->n = n;
	l->count = 0;
	return rows_get(v, &k, raw_buffer(&l->raw, l->inline_raw)) &&
	       get_link(v, wr_view(&l->raw), l);
}

bool cells_read_link(struct view *v, const struct rkey *key, struct bytes row, struct link_row *l)
{
	struct rd r = {.at = key->b + 1, .end = key->b + key->len};

	l->id = ids_rd_key_inode(&r);
	l->n = ids_rd_key_name(&r);
	return get_link(v, row, l);
}

void cells_put_link(struct view *v, const struct link_row *l)
{
	struct rkey k = link_key(l->id);

	rows_key_name(&k, l->n);
	struct wr *w = rows_begin(v, &k);

	wr_u32(w, l->count);
	for (uint32_t n = 0; n < l->count; n++) {
		const struct link_head *h = &l->heads[n];
		cells_put_origin(w, &h->o);
		wr_u64(w, (uint64_t)h->wall_ms);
		wr_u8(w, (uint8_t)((h->has_place ? LINK_PLACE : 0) | (h->has_prev ? LINK_PREV : 0) |
				   (h->pinned ? LINK_PINNED : 0)));
		if (h->has_place)
			put_place(w, &h->place);
		if (h->has_prev)
			put_place(w, &h->prev);
	}
	rows_end(v);
}

void cells_link_fini(struct link_row *l)
{
	if (l->heads != l->inline_heads)
		free(l->heads);
	wr_fini(&l->raw);
	memset(l, 0, offsetof(struct link_row, inline_heads));
}

struct walk cells_links(struct inode_id id)
{
	struct walk w;

	w.begun = false;
	w.ended = 0;
	w.at.len = 0;
	w.prefix = link_key(id);
	return w;
}

struct walk cells_live_links(struct view *v, struct inode_id id)
{
	const struct link_summary *s = rows_link_summary(v, id);
	struct walk w = cells_links(id);

	if (s) {
		w.begun = true;
		w.at = w.prefix;
		rows_key_u64(&w.at, s->first_live.t);
	}
	return w;
}

bool cells_links_next(struct view *v, struct walk *w, struct link_row *l)
{
	return rows_each(v, w, raw_buffer(&l->raw, l->inline_raw)) &&
	       cells_read_link(v, &w->at, wr_view(&l->raw), l);
}

/* ---- directories ---- */

static struct rkey dir_key(struct inode_id id)
{
	struct rkey k = rows_key(TABLE_DIR);

	rows_key_inode(&k, id);
	return k;
}

bool cells_dir(struct view *v, struct inode_id id, struct dir_row *d)
{
	struct rkey k = dir_key(id);

	if (!rows_get(v, &k, raw_buffer(&d->raw, d->inline_raw)))
		return false;
	struct rd r = rd_of(wr_view(&d->raw));
	struct rd f = fixed_part(&r, DIR_FIXED_LEN);
	d->id = id;
	uint8_t flags = rd_u8(&f);
	d->own = flags & 1;
	d->live = flags & 2;
	d->level = rd_u8(&f);
	d->at = get_stamp(&f);
	d->born = get_stamp(&f);
	d->contested = rd_u32(&f);
	d->subdirs = rd_u32(&f);
	d->named = rd_u32(&f);
	d->mtime_ms = (int64_t)rd_u64(&f);
	d->touched_t = rd_u64(&f);
	d->late = rd_u32(&f);
	d->count = rd_u8(&f);
	assert(rd_done(&f));
	if (d->count > CANDIDATES_MAX)
		r.bad = true;
	for (uint8_t n = 0; n < d->count && !r.bad; n++)
		d->cands[n] = get_place(&r);
	return row_done(v, &r);
}

bool cells_glance(struct view *v, struct inode_id id, struct dir_glance *ret)
{
	const bool settled = v->old || v->ws_count == 0;
	struct bytes b;

	/* Who lists or looks up names asks several times for each of one directory. */
	if (settled && v->glanced.at == v->changes && inode_equal(v->glanced.id, id)) {
		*ret = v->glanced.dir;
		return !v->bad;
	}
	struct rkey k = dir_key(id);
	if (!rows_peek(v, &k, &b))
		return false;
	struct rd r = rd_of(b);
	ret->live = rd_u8(&r) & 2;
	(void)rd_span(&r, 1 + 16 + 16); /* level, at, born */
	ret->contested = rd_u32(&r);
	ret->subdirs = rd_u32(&r);
	if (r.bad)
		rows_fail(v, fail(ERR_DAMAGED));
	if (settled && !v->bad) {
		v->glanced.id = id;
		v->glanced.at = v->changes;
		v->glanced.dir = *ret;
	}
	return !v->bad;
}

void cells_put_dir(struct view *v, const struct dir_row *d)
{
	struct rkey k = dir_key(d->id);
	struct wr *w = rows_begin(v, &k);

	wr_u8(w, (uint8_t)((d->own ? 1 : 0) | (d->live ? 2 : 0)));
	wr_u8(w, d->level);
	put_stamp(w, d->at);
	put_stamp(w, d->born);
	wr_u32(w, d->contested);
	wr_u32(w, d->subdirs);
	wr_u32(w, d->named);
	wr_u64(w, (uint64_t)d->mtime_ms);
	wr_u64(w, d->touched_t);
	wr_u32(w, d->late);
	wr_u8(w, d->count);
	for (uint8_t n = 0; n < d->count; n++)
		put_place(w, &d->cands[n]);
	rows_end(v);
}

void cells_dir_fini(struct dir_row *d)
{
	wr_fini(&d->raw);
	memset(d, 0, offsetof(struct dir_row, inline_raw));
}

void cells_name(struct view *v, const struct place *p, int32_t by)
{
	if (inode_equal(p->parent, INODE_ROOT)) /* it stays anyway */
		return;
	for (uint32_t k = 0; k < v->named_count; k++) {
		if (inode_equal(v->named[k].id, p->parent)) {
			v->named[k].by += by;
			return;
		}
	}
	struct named *n =
		rows_grow(v, v->named, v->named_count, &v->named_room, sizeof(v->named[0]));
	if (!n)
		return;
	v->named = n;
	n[v->named_count++] = (struct named){p->parent, by};
}

/* ---- places ---- */

static struct rkey place_key(const struct place_row *p)
{
	struct rkey k = rows_key(TABLE_PLACE);

	rows_key_inode(&k, p->parent);
	rows_key_text(&k, (struct bytes){p->name, p->name_len});
	rows_key_name(&k, p->n);
	rows_key_inode(&k, p->i);
	return k;
}

void cells_put_place(struct view *v, const struct place_row *p)
{
	struct rkey k = place_key(p);
	struct wr *w = rows_begin(v, &k);

	wr_u8(w, p->flags);
	wr_u8(w, (uint8_t)p->type);
	put_stamp(w, p->at);
	rows_end(v);
}

void cells_del_place(struct view *v, const struct place_row *p)
{
	struct rkey k = place_key(p);

	rows_del(v, &k);
}

struct walk cells_places(struct inode_id parent, struct bytes name)
{
	struct walk w;

	w.begun = false;
	w.ended = 0;
	w.at.len = 0;
	w.prefix = rows_key(TABLE_PLACE);
	rows_key_inode(&w.prefix, parent);
	rows_key_text(&w.prefix, name);
	return w;
}

bool cells_places_next(struct view *v, struct walk *w, struct place_row *p)
{
	struct bytes name, value;
	struct rd r;

	if (!rows_each_peek(v, w, &value))
		return false;
	if (!rows_key_place(&w->at, 1, &p->parent, &name, &r)) {
		rows_fail(v, fail(ERR_DAMAGED));
		return false;
	}
	p->name_len = (uint16_t)name.len;
	memcpy(p->name, name.at, name.len);
	p->n = ids_rd_key_name(&r);
	p->i = ids_rd_key_inode(&r);
	r = rd_of(value);
	p->flags = rd_u8(&r);
	p->type = rd_u8(&r);
	p->at = get_stamp(&r);
	return row_done(v, &r);
}
