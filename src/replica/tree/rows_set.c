// SPDX-License-Identifier: MIT
/*
 * rows_set.c - keys, the write set, and vectors by their key
 *
 * Reading merges the few rows written for the record in hand over those of the kv; with v->old set
 * it does not, and shows the state before that record.  Nothing reaches the kv before
 * rows_flush().  Values are copied out, as what a kv hands out dies with the next call on it.
 *
 *	'V' 'b' batch			t, state, vector	see tree/forget
 *	'V' 'c' parent name 0		(empty)		contested place
 *	'V' 'f'				vector		see tree/forget
 *	'V' 'h' derived id		inode, dot	head that may be shown as a copy
 *	'V' 'n'				u64		inodes known
 *	'V' 'q' batch, inode		(empty)		listed: see tree/forget
 *	'V' 'o' / 's' / 't' directory	(empty)		survivor / skipped move / moved twice
 *	'V' 'u' parent name 0		(empty)		united directories
 *	'V' 'y'				(empty)		to be made again
 *	'v' hash[16]			vector
 */
#include "base/hash.h"
#include "base/room.h"
#include "replica/tree/rows.h"
#include <stdlib.h>

/* ---- keys ---- */

static void key_raw(struct rkey *k, const void *from, size_t len)
{
	assert(k->len + len <= sizeof(k->b));
	if (len)
		memcpy(k->b + k->len, from, len);
	k->len += len;
}

static void key_be64(struct rkey *k, uint64_t x)
{
	assert(k->len + 8 <= sizeof(k->b));
	bytes_put_be64(k->b + k->len, x);
	k->len += 8;
}

struct rkey rows_key(enum table t)
{
	struct rkey k;

	k.len = 1;
	k.b[0] = (uint8_t)t;
	return k;
}

struct rkey rows_key_view(enum view_row r)
{
	struct rkey k = rows_key(TABLE_VIEW);

	k.b[k.len++] = (uint8_t)r;
	return k;
}

struct rkey rows_key_of_inode(enum table t, struct inode_id i)
{
	struct rkey k = rows_key(t);

	rows_key_inode(&k, i);
	return k;
}

struct rkey rows_key_mark(enum mark_row r, struct inode_id i)
{
	struct rkey k = rows_key_view(ROW_MARK);

	k.b[k.len++] = (uint8_t)r;
	rows_key_inode(&k, i);
	return k;
}

struct inode_id rows_key_inode_at(const struct rkey *k, size_t offset)
{
	struct rd r = rd_of(rows_key_bytes(k));

	(void)rd_span(&r, offset);
	return ids_rd_key_inode(&r);
}

void rows_key_inode(struct rkey *k, struct inode_id i)
{
	key_be64(k, i.inc);
	key_be64(k, i.op);
}

void rows_key_name(struct rkey *k, struct name_id n)
{
	key_be64(k, n.t);
	key_be64(k, n.inc);
	key_be64(k, n.h);
}

void rows_key_u64(struct rkey *k, uint64_t x)
{
	key_be64(k, x);
}

void rows_key_text(struct rkey *k, struct bytes name)
{
	key_raw(k, name.at, name.len);
	k->b[k->len++] = 0; /* no name has this byte, so names order as their bytes do */
}

void rows_key_part(struct rkey *k, struct bytes b)
{
	key_raw(k, b.at, b.len);
}

void rows_key_after(struct rkey *k, struct bytes name)
{
	key_raw(k, name.at, name.len);
	k->b[k->len++] = 1; /* a longer name goes on with 1 or more */
}

struct bytes rows_key_bytes(const struct rkey *k)
{
	return (struct bytes){k->b, k->len};
}

bool rows_key_place(const struct rkey *k, size_t skip, struct inode_id *parent, struct bytes *name,
		    struct rd *r)
{
	*r = (struct rd){.at = k->b + skip, .end = k->b + k->len};
	*parent = ids_rd_key_inode(r);
	const uint8_t *end = r->bad ? NULL : memchr(r->at, 0, rd_left(r));
	if (!end || end - r->at > NAME_BYTES_MAX)
		return false;
	*name = rd_bytes(r, (size_t)(end - r->at));
	(void)rd_u8(r);
	return true;
}

/* ---- the write set ---- */

void *rows_grow(struct view *v, void *at, uint32_t count, uint32_t *room, size_t size)
{
	void *p = room_for_one(at, count, room, size);

	if (!p)
		rows_fail(v, fail(ERR_NOMEM));
	return p;
}

static struct bytes ws_key(const struct view *v, const struct ws_row *r)
{
	assert(v->ws_bytes.at);
	return (struct bytes){v->ws_bytes.at + r->key_at, r->key_len};
}

static struct ws_row *ws_find(struct view *v, struct bytes key)
{
	rows_spend(v, v->ws_count);
	for (uint32_t k = 0; k < v->ws_count; k++)
		if (bytes_equal(ws_key(v, &v->ws[k]), key))
			return &v->ws[k];
	return NULL;
}

static struct bytes ws_value(const struct view *v, const struct ws_row *r)
{
	return (struct bytes){v->ws_bytes.at + r->value_at, r->value_len};
}

static void copy_out(struct view *v, struct wr *to, struct bytes b)
{
	rows_spend(v, b.len / 8); /* it is taken apart, too */
	wr_reset(to);
	wr_bytes(to, b);
	rows_wr(v, to);
}

bool rows_peek(struct view *v, const struct rkey *k, struct bytes *ret)
{
	const struct ws_row *r = v->old ? NULL : ws_find(v, rows_key_bytes(k));

	rows_spend(v, WORK_ROW);
	if (v->bad || (r && r->del))
		return false;
	if (!r)
		return rows_stored(v, rows_key_bytes(k), ret);
	*ret = ws_value(v, r);
	return true;
}

bool rows_get(struct view *v, const struct rkey *k, struct wr *value)
{
	struct bytes b;

	if (!rows_peek(v, k, &b))
		return false;
	copy_out(v, value, b);
	return !v->bad;
}

bool rows_has(struct view *v, const struct rkey *k)
{
	struct bytes b;

	return rows_peek(v, k, &b);
}

/* ---- walks ---- */

static void key_copy(struct rkey *k, struct bytes b)
{
	k->len = 0;
	key_raw(k, b.at, b.len);
}

/* The first row of the kv from there on that the write set does not touch, both borrowed. */
static bool kv_untouched(struct view *v, struct kv_from f, struct bytes *key, struct bytes *value)
{
	struct rkey at;

	for (;;) {
		if (!rows_stored_next(v, &f, key, value) || key->len > sizeof(at.b))
			return false; /* keys of ours are shorter: another room's table */
		if (v->old || !ws_find(v, *key))
			return true;
		key_copy(&at, *key);
		f.key = rows_key_bytes(&at);
		f.beyond = true;
	}
}

/* What rows_next() finds, with the value borrowed until the next call; *ended as in struct walk. */
static bool next_row(struct view *v, struct kv_from from, struct rkey *key, struct bytes *value,
		     uint64_t *ended)
{
	const struct bytes prefix = {from.key.at, from.within};
	const struct ws_row *best = NULL;
	struct bytes at;
	bool last = false;

	rows_spend(v, 2 * WORK_ROW + v->ws_count);
	if (v->bad)
		return false;
	from.last = &last;
	bool found = *ended != v->changes && kv_untouched(v, from, &at, value);
	if (v->bad)
		return false;
	for (uint32_t k = 0; !v->old && k < v->ws_count; k++) {
		const struct ws_row *r = &v->ws[k];
		int c = bytes_compare(ws_key(v, r), from.key);
		if (r->del || c < 0 || (c == 0 && from.beyond) ||
		    !bytes_prefix(ws_key(v, r), prefix))
			continue;
		if (!best || bytes_compare(ws_key(v, r), ws_key(v, best)) < 0)
			best = r;
	}
	if (!found && !best)
		return false;
	if (best && (!found || bytes_compare(ws_key(v, best), at) < 0)) {
		at = ws_key(v, best);
		*value = ws_value(v, best);
		last = false;
	}
	if (last)
		*ended = v->changes;
	key_copy(key, at);
	return true;
}

bool rows_next(struct view *v, const struct rkey *from, size_t within, bool beyond,
	       struct rkey *key, struct wr *value)
{
	uint64_t ended = 0;
	struct bytes b;

	if (!next_row(v, (struct kv_from){rows_key_bytes(from), beyond, within, NULL}, key, &b,
		      &ended))
		return false;
	if (value)
		copy_out(v, value, b);
	return !v->bad;
}

bool rows_any(struct view *v, const struct rkey *prefix)
{
	struct rkey at;

	return rows_next(v, prefix, prefix->len, false, &at, NULL);
}

bool rows_each_peek(struct view *v, struct walk *w, struct bytes *value)
{
	const struct rkey *from = w->begun ? &w->at : &w->prefix;

	if (!w->begun)
		w->ended = 0;
	if (!next_row(v, (struct kv_from){rows_key_bytes(from), w->begun, w->prefix.len, NULL},
		      &w->at, value, &w->ended))
		return false;
	w->begun = true;
	return true;
}

bool rows_each(struct view *v, struct walk *w, struct wr *value)
{
	struct bytes b;

	if (!rows_each_peek(v, w, &b))
		return false;
	if (value)
		copy_out(v, value, b);
	return !v->bad;
}

struct link_summary *rows_link_summary(struct view *v, struct inode_id file)
{
	struct link_summary *s = rows_link_slot(v, file);

	return s->epoch == v->links_epoch && inode_equal(s->file, file) ? s : NULL;
}

/* Discard the summary of a file, unless it is prepared for a change of this link row. */
static void discard_link_summary(struct view *v, const struct rkey *k)
{
	struct rd r = {.at = k->b + 1, .end = k->b + k->len};
	struct link_summary *s = rows_link_summary(v, ids_rd_key_inode(&r));

	if (!s)
		return;
	if (!s->expects_write || name_id_compare(ids_rd_key_name(&r), s->excluded) != 0)
		s->epoch = 0;
	s->expects_write = false;
}

static bool may_add_rivals(const struct view *v, const struct rkey *k)
{
	if (k->b[0] == TABLE_VIEW)
		return k->b[1] == ROW_CONTESTED || k->b[1] == ROW_UNION;
	return k->b[0] == TABLE_CHILD && v->kinds[ROW_UNION];
}

/* The row of the write set for that key, made if need be; NULL: v->bad. */
static struct ws_row *ws_row(struct view *v, const struct rkey *k)
{
	struct ws_row *r = ws_find(v, rows_key_bytes(k));

	assert(!v->old);
	if (k->b[0] == TABLE_LINK)
		discard_link_summary(v, k);
	if (v->bad || r)
		return v->bad ? NULL : r;
	struct ws_row *p = rows_grow(v, v->ws, v->ws_count, &v->ws_room, sizeof(v->ws[0]));
	if (!p)
		return NULL;
	v->ws = p;
	r = &v->ws[v->ws_count];
	*r = (struct ws_row){.key_at = v->ws_bytes.len, .key_len = k->len};
	wr_bytes(&v->ws_bytes, rows_key_bytes(k));
	rows_wr(v, &v->ws_bytes);
	if (v->bad)
		return NULL; /* a row without its key is none */
	v->ws_count++;
	return r;
}

struct wr *rows_begin(struct view *v, const struct rkey *k)
{
	struct ws_row *r = ws_row(v, k);

	v->links_epoch += may_add_rivals(v, k);
	v->ws_open = r ? (uint32_t)(r - v->ws) : v->ws_count;
	if (r)
		r->value_at = v->ws_bytes.len;
	return &v->ws_bytes;
}

void rows_end(struct view *v)
{
	rows_wr(v, &v->ws_bytes);
	if (v->ws_open == v->ws_count)
		return;
	struct ws_row *r = &v->ws[v->ws_open];
	r->del = false;
	r->value_len = v->ws_bytes.len - r->value_at;
	if (r->value_len > KV_VALUE_MAX)
		rows_fail(v, fail(ERR_FULL));
}

void rows_put(struct view *v, const struct rkey *k, struct bytes value)
{
	wr_bytes(rows_begin(v, k), value);
	rows_end(v);
}

void rows_del(struct view *v, const struct rkey *k)
{
	struct ws_row *r = ws_row(v, k);

	rows_wr(v, &v->ws_bytes);
	if (!r)
		return;
	r->del = true;
	r->value_len = 0;
}

void rows_flush(struct view *v)
{
	v->changes += v->ws_count;
	for (uint32_t k = 0; k < v->ws_count && !v->bad; k++) {
		const struct ws_row *r = &v->ws[k];
		const struct bytes value = ws_value(v, r);
		rows_spend(v, 4 * WORK_ROW + value.len / 8);
		if (v->trying)
			rows_trial_note(v, ws_key(v, r));
		if (!v->bad)
			rows_store(v, ws_key(v, r), r->del ? NULL : &value);
	}
	if (v->bad)
		rows_cache_clear(v); /* what came of the last row is not known */
	rows_drop(v);
}

void rows_drop(struct view *v)
{
	v->ws_count = 0;
	wr_reset(&v->ws_bytes);
}

/* ---- passes ---- */

bool rows_pass_next(struct view *v, struct rows_pass *pass, const char *prefix, struct wr *value)
{
	if (!pass->at.len)
		key_copy(&pass->at, bytes_text(prefix));
	if (rows_next(v, &pass->at, strlen(prefix), true, &pass->at, value))
		return true;
	if (!v->bad) {
		pass->phase++;
		pass->at.len = 0;
	}
	return false;
}

bool rows_run_pass(struct view *v, struct rows_pass *pass, const struct rows_phase *phases,
		   size_t count)
{
	const uint64_t until = v->work + ROWS_PASS_WORK;
	auto_wr value = {0};

	while (pass->phase < count && v->work < until && !v->bad) {
		if (!rows_pass_next(v, pass, phases[pass->phase].prefix, &value))
			continue;
		phases[pass->phase].visit(v, &pass->at, wr_view(&value));
		rows_flush(v);
	}
	return pass->phase >= count;
}

/* ---- vectors ---- */

uint64_t rows_counted(struct view *v, enum view_row which)
{
	struct rkey k = rows_key_view(which);
	auto_wr w = {0};

	if (!rows_get(v, &k, &w))
		return 0;
	struct rd r = rd_of(wr_view(&w));
	return rd_u64(&r);
}

void rows_count(struct view *v, enum view_row which, int by)
{
	struct rkey k = rows_key_view(which);
	uint8_t value[8];
	struct wr w = {.at = value, .room = sizeof(value)};

	wr_u64(&w, rows_counted(v, which) + (uint64_t)(int64_t)by);
	rows_put(v, &k, wr_view(&w));
}

void rows_vector_name(struct bytes encoded, uint8_t key[VEC_KEY_LEN])
{
	struct hash h;

	hash_blake(encoded, &h);
	memcpy(key, h.b, VEC_KEY_LEN);
}

void rows_vector_put(struct view *v, const uint8_t key[VEC_KEY_LEN], struct bytes encoded)
{
	struct rkey k = rows_key(TABLE_VECTOR);

	key_raw(&k, key, VEC_KEY_LEN);
	if (!rows_has(v, &k))
		rows_put(v, &k, encoded);
}

void rows_vector_key(struct view *v, const struct vector *vec, uint8_t key[VEC_KEY_LEN])
{
	memset(key, 0, VEC_KEY_LEN);
	if (!vec || vec->count == 0)
		return;
	if (vec == v->vec_last) { /* all records of a bundle share one */
		memcpy(key, v->vec_last_key, VEC_KEY_LEN);
		return;
	}
	auto_wr w = {0};
	vector_encode(&w, vec);
	rows_wr(v, &w);
	rows_vector_name(wr_view(&w), key);
	rows_vector_put(v, key, wr_view(&w));
}

static bool key_empty(const uint8_t key[VEC_KEY_LEN])
{
	static const uint8_t zeros[VEC_KEY_LEN];

	return memcmp(key, zeros, VEC_KEY_LEN) == 0;
}

const struct vector *rows_vector(struct view *v, const uint8_t key[VEC_KEY_LEN])
{
	if (key_empty(key))
		return NULL;
	struct vector_cached *c = &v->vectors[key[0] % VECTORS_CACHED];
	if (c->vec && memcmp(c->key, key, VEC_KEY_LEN) == 0)
		return c->vec;
	struct rkey k = rows_key(TABLE_VECTOR);
	key_raw(&k, key, VEC_KEY_LEN);
	auto_wr w = {0};
	if (!rows_get(v, &k, &w)) {
		rows_fail(v, fail(ERR_DAMAGED));
		return NULL;
	}
	struct rd r = rd_of(wr_view(&w));
	struct vector *vec;
	enum err e = vector_decode(&r, &vec);
	if (e) {
		rows_fail(v, e);
		return NULL;
	}
	vector_bind(vec, v->ended);
	vector_unref(c->vec);
	c->vec = vec;
	memcpy(c->key, key, VEC_KEY_LEN);
	return vec;
}

/* ---- spots ---- */

bool rows_spot_in(const struct spots *s, struct inode_id parent, struct bytes name)
{
	for (uint32_t k = 0; k < s->count; k++)
		if (inode_equal(s->at[k].parent, parent) &&
		    bytes_equal((struct bytes){s->at[k].name, s->at[k].name_len}, name))
			return true;
	return false;
}

/* Without looking whether it is there. */
void rows_spot_push(struct view *v, struct spots *s, struct inode_id parent, struct bytes name)
{
	assert(name.len <= NAME_BYTES_MAX);
	struct spot *p = rows_grow(v, s->at, s->count, &s->room, sizeof(s->at[0]));
	if (!p)
		return;
	s->at = p;
	struct spot *one = &s->at[s->count++];
	one->parent = parent;
	one->name_len = (uint16_t)name.len;
	memcpy(one->name, name.at, name.len);
}

void rows_spot_add(struct view *v, struct spots *s, struct inode_id parent, struct bytes name)
{
	rows_spend(v, s->count);
	if (!v->bad && !rows_spot_in(s, parent, name))
		rows_spot_push(v, s, parent, name);
}

void rows_touch(struct view *v, struct inode_id parent, struct bytes name)
{
	rows_spot_add(v, &v->touched, parent, name);
}

void rows_news(struct view *v, enum change_kind kind, struct inode_id i)
{
	rows_spend(v, v->news_count);
	for (uint32_t k = 0; k < v->news_count && !v->bad; k++)
		if (v->news[k].kind == kind && inode_equal(v->news[k].inode, i))
			return;
	struct news *p = rows_grow(v, v->news, v->news_count, &v->news_room, sizeof(v->news[0]));
	if (!p)
		return;
	v->news = p;
	v->news[v->news_count++] = (struct news){kind, i};
}

void rows_spots_fini(struct spots *s)
{
	free(s->at);
	*s = (struct spots){0};
}

/* ---- inodes ---- */

bool rows_ids_in(const struct ids *s, struct inode_id id)
{
	for (uint32_t k = 0; k < s->count; k++)
		if (inode_equal(s->at[k], id))
			return true;
	return false;
}

void rows_ids_push(struct view *v, struct ids *s, struct inode_id id)
{
	struct inode_id *p = rows_grow(v, s->at, s->count, &s->room, sizeof(s->at[0]));

	if (!p)
		return;
	s->at = p;
	p[s->count++] = id;
}

bool rows_ids_add(struct view *v, struct ids *s, struct inode_id id)
{
	uint32_t before = s->count;

	rows_spend(v, s->count);
	if (!v->bad && !rows_ids_in(s, id))
		rows_ids_push(v, s, id);
	return s->count > before;
}

void rows_ids_fini(struct ids *s)
{
	free(s->at);
}
