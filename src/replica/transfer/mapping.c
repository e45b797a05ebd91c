// SPDX-License-Identifier: MIT
/*
 * mapping.c - walks manifests: see mapping.h
 *
 * A walk goes from the root to one leaf at a time, decoding entries one by one, so that neither
 * recursion nor a large buffer is needed.
 */
#include "replica/transfer/mapping.h"
#include "replica/db/schema.h"

#define NODE_HEAD_BYTES 3 /* depth and count: checked when the node was stored */
#define RANGE_LOOKS_MAX 4096
#define LOOKS_MAX (1u << 16) /* half a second */

static struct piece *add(struct sink *k, uint64_t len)
{
	if (k->count == k->max) {
		k->full = true;
		return NULL;
	}
	struct piece *p = &k->pieces[k->count++];
	*p = (struct piece){.len = len};
	k->len += len;
	return p;
}

void sink_zero(struct sink *k, uint64_t len)
{
	if (k->count && k->pieces[k->count - 1].kind == PIECE_ZERO) {
		k->pieces[k->count - 1].len += len;
		k->len += len;
		return;
	}
	struct piece *p = add(k, len);
	if (p)
		p->kind = PIECE_ZERO;
}

void sink_data(struct sink *k, uint64_t addr, uint64_t len)
{
	struct piece *p = add(k, len);

	if (p) {
		p->kind = PIECE_DATA;
		p->addr = addr;
	}
}

void sink_missing(struct sink *k, const struct missing *m)
{
	for (uint32_t i = k->missing_count; i > 0; i--)
		if (memcmp(&k->missing[i - 1].name, &m->name, sizeof(m->name)) == 0)
			return;
	if (k->missing_count < k->missing_max)
		k->missing[k->missing_count++] = *m;
}

static struct missing piece_of(const struct entry *e)
{
	return (struct missing){.name = e->name,
				.kind = e->kind == ENTRY_NODE ? SEAL_NODE : SEAL_CHUNK,
				.stored = e->stored};
}

static void name_key(struct step_key *k, uint8_t table, const struct hash *name)
{
	step_key_init(k, table);
	step_key_raw(k, name->b, HASH_LEN);
}

enum err mapping_put_piece(struct kv *kv, const struct hash *name, uint8_t kind, uint64_t addr,
			   uint32_t stored)
{
	struct step_key k;
	uint8_t value[13];
	struct wr w = {.at = value, .room = sizeof(value)};

	name_key(&k, TABLE_PIECE, name);
	wr_u64(&w, addr);
	wr_u8(&w, kind);
	wr_u32(&w, stored);
	return kv_put(kv, step_key_view(&k), wr_view(&w));
}

static enum err decode_piece(struct bytes value, uint64_t *addr, uint8_t *kind, uint32_t *stored)
{
	struct rd r = rd_of(value);

	*addr = rd_u64(&r);
	*kind = rd_u8(&r);
	*stored = rd_u32(&r);
	return rd_done(&r) ? ERR_OK : fail(ERR_DAMAGED);
}

enum err mapping_piece(struct kv *kv, const struct hash *name, uint64_t *addr, uint8_t *kind,
		       uint32_t *stored)
{
	struct step_key k;
	struct bytes value;

	name_key(&k, TABLE_PIECE, name);
	enum err e = kv_get(kv, step_key_view(&k), &value);
	return e ? e : decode_piece(value, addr, kind, stored);
}

enum err mapping_has(struct kv *kv, const struct hash *name)
{
	struct step_key k;

	name_key(&k, TABLE_PIECE, name);
	return kv_has(kv, step_key_view(&k));
}

enum err mapping_has_row(struct kv *kv, const struct hash *name)
{
	uint64_t addr;
	uint32_t stored;
	uint8_t kind;

	return mapping_piece(kv, name, &addr, &kind, &stored);
}

enum err mapping_move_piece(struct kv *kv, const struct hash *name, uint64_t from, uint64_t to)
{
	uint64_t addr;
	uint32_t stored;
	uint8_t kind;
	const enum err e = mapping_piece(kv, name, &addr, &kind, &stored);

	if (e)
		return e;
	return addr == from ? mapping_put_piece(kv, name, kind, to, stored) : ERR_NOENT;
}

enum err mapping_next_piece(struct kv *kv, struct hash *name, uint64_t *addr, uint8_t *kind,
			    uint32_t *stored)
{
	struct bytes key, value;
	struct step_key k;

	name_key(&k, TABLE_PIECE, name);
	const enum err e = kv_next_in(kv, step_key_view(&k), 1, true, &key, &value);

	if (e || key.len != 1 + HASH_LEN)
		return e ? e : fail(ERR_DAMAGED);
	memcpy(name->b, key.at + 1, HASH_LEN);
	return decode_piece(value, addr, kind, stored);
}

enum err mapping_pieces(struct kv *kv, struct hash *after, uint32_t most, struct wr *to)
{
	for (uint32_t count = 0; count < most; count++) {
		struct bytes key, value;
		struct step_key k;

		name_key(&k, TABLE_PIECE, after);
		enum err e = kv_next_in(kv, step_key_view(&k), 1, true, &key, &value);
		if (e == ERR_NOENT)
			break;
		if (e || key.len != 1 + HASH_LEN)
			return e ? e : fail(ERR_DAMAGED);
		memcpy(after->b, key.at + 1, HASH_LEN);
		wr_raw(to, after->b, HASH_LEN);
	}
	return to->bad ? fail(ERR_NOMEM) : ERR_OK;
}

enum err mapping_put_node(struct kv *kv, const struct hash *name, struct bytes plain)
{
	struct step_key k;

	name_key(&k, TABLE_NODE, name);
	return kv_put(kv, step_key_view(&k), plain);
}

bool mapping_has_node(struct kv *kv, const struct hash *name)
{
	struct step_key k;
	struct bytes plain;

	name_key(&k, TABLE_NODE, name);
	return !kv_get(kv, step_key_view(&k), &plain);
}

enum err mapping_node_is(struct kv *kv, const struct hash *name, struct bytes plain)
{
	struct step_key k;
	struct bytes has;

	name_key(&k, TABLE_NODE, name);
	const enum err e = kv_get(kv, step_key_view(&k), &has);
	return e || bytes_equal(has, plain) ? e : ERR_NOENT;
}

enum err mapping_put_known(struct kv *kv, const struct entry *e)
{
	struct step_key k;
	uint8_t value[ENTRY_BYTES];
	struct wr w = {.at = value, .room = sizeof(value)};

	name_key(&k, TABLE_KNOWN, &e->id);
	entry_encode(&w, e);
	return kv_put(kv, step_key_view(&k), wr_view(&w));
}

enum err mapping_known(struct kv *kv, const struct hash *id, struct entry *ret)
{
	struct step_key k;
	struct bytes value;
	struct entry e;

	name_key(&k, TABLE_KNOWN, id);
	enum err err = kv_get(kv, step_key_view(&k), &value);
	if (err)
		return err;
	struct rd r = rd_of(value);
	err = entry_decode(&r, &e);
	if (err)
		return fail(ERR_DAMAGED);
	err = mapping_has_row(kv, &e.name);
	if (!err)
		*ret = e;
	return err;
}

/* Among the entries read from r, the one over byte off, when the first starts at *start. */
static enum err child_over(struct rd *r, uint64_t off, struct entry *ret, uint64_t *start)
{
	entry_skip(r, off, start);
	return entry_decode(r, ret) ? fail(ERR_DAMAGED) : ERR_OK;
}

/* One level down: replace the node entry by its child over off. */
static enum err descend(struct kv *kv, uint64_t off, struct entry *e, uint64_t *start,
			struct missing *lacks)
{
	struct step_key k;
	struct bytes plain;

	name_key(&k, TABLE_NODE, &e->name);
	enum err err = kv_get(kv, step_key_view(&k), &plain);
	if (err == ERR_NOENT) {
		*lacks = piece_of(e);
		return ERR_AGAIN;
	}
	if (err)
		return err;
	struct rd r = rd_of(plain);
	(void)rd_span(&r, NODE_HEAD_BYTES);
	return child_over(&r, off, e, start);
}

/* The entry of the root over byte off. */
static enum err top_over(const struct manifest *m, uint64_t off, struct entry *ret, uint64_t *start)
{
	uint32_t k = 0;

	for (*start = 0; k < m->count && off >= *start + m->at[k].len; k++)
		*start += m->at[k].len;
	if (k == m->count)
		return fail(ERR_INVAL);
	*ret = m->at[k];
	return ERR_OK;
}

enum err mapping_names(struct kv *kv, const struct manifest *m, uint64_t *off, struct wr *to,
		       bool *lacks_node)
{
	struct missing lacks;
	struct entry e = {0};
	uint64_t at;
	enum err err = top_over(m, *off, &e, &at);

	for (uint32_t depth = 0; !err; depth++) {
		err = e.kind == ENTRY_HOLE || at != *off ? ERR_NOENT : mapping_has(kv, &e.name);
		if (!err)
			wr_raw(to, e.name.b, HASH_LEN);
		if (err && err != ERR_NOENT)
			return err;
		err = e.kind != ENTRY_NODE         ? ERR_AGAIN
		      : depth < MANIFEST_DEPTH_MAX ? descend(kv, *off, &e, &at, &lacks)
						   : fail(ERR_DAMAGED);
	}
	*off = at + e.len;
	if (lacks_node && e.kind == ENTRY_NODE)
		*lacks_node = true;
	return err != ERR_AGAIN ? err : to->bad ? fail(ERR_NOMEM) : ERR_OK;
}

enum err mapping_find(struct kv *kv, const struct manifest *m, uint64_t off, struct entry *ret,
		      uint64_t *start, struct missing *lacks)
{
	struct entry e = {0};
	uint64_t at;
	enum err err = top_over(m, off, &e, &at);

	for (uint32_t depth = 0; e.kind == ENTRY_NODE && !err; depth++)
		err = depth < MANIFEST_DEPTH_MAX ? descend(kv, off, &e, &at, lacks)
						 : fail(ERR_DAMAGED);
	if (err && err != ERR_AGAIN)
		return err;
	*ret = e;
	*start = at;
	return err;
}

enum err mapping_at_depth(struct kv *kv, const struct manifest *m, uint64_t off, uint8_t depth,
			  struct entry *ret, uint64_t *start)
{
	assert(!m->is_inline && depth <= m->depth);
	enum err err = top_over(m, off, ret, start);

	for (uint8_t above = m->depth; !err && above > depth && ret->kind == ENTRY_NODE; above--)
		err = descend(kv, off, ret, start, &(struct missing){0});
	return err;
}

enum err mapping_last_entries(struct kv *kv, const struct manifest *m, uint8_t depth,
			      struct entry *ret, uint32_t *ret_count)
{
	assert(!m->is_inline && m->count > 0 && depth <= m->depth);
	memcpy(ret, m->at, m->count * sizeof(*ret));
	*ret_count = m->count;
	for (uint8_t above = m->depth; above > depth; above--) {
		struct step_key k;
		struct bytes plain;
		uint8_t found;

		name_key(&k, TABLE_NODE, &ret[*ret_count - 1].name);
		const enum err e = kv_get(kv, step_key_view(&k), &plain);

		if (e)
			return e;
		if (node_decode(plain, &found, ret, ret_count) || found != above - 1 || !*ret_count)
			return fail(ERR_DAMAGED);
	}
	return ERR_OK;
}

/* Advance *off past the largest entry that both versions have there.  ERR_NOENT: there is none. */
static enum err skip_shared(struct kv *kv, const struct manifest *const m[2], uint64_t *off,
			    struct missing *lacks)
{
	struct entry e[2] = {0};
	uint64_t at[2] = {0};
	int depth[2] = {m[0]->depth, m[1]->depth};
	enum err err = top_over(m[0], *off, &e[0], &at[0]);

	if (!err)
		err = top_over(m[1], *off, &e[1], &at[1]);
	while (!err) {
		const bool same = at[0] == at[1] && e[0].len == e[1].len &&
				  memcmp(&e[0].id, &e[1].id, sizeof(e[0].id)) == 0;
		if (e[0].kind == e[1].kind && (same || e[0].kind == ENTRY_HOLE)) {
			*off = MIN(at[0] + e[0].len, at[1] + e[1].len);
			return ERR_OK;
		}
		const int k =
			e[0].kind != ENTRY_NODE || (e[1].kind == ENTRY_NODE && depth[1] > depth[0]);
		if (e[k].kind != ENTRY_NODE || depth[k]-- == 0)
			return ERR_NOENT;
		err = descend(kv, *off, &e[k], &at[k], lacks);
	}
	return err;
}

enum err mapping_shared_prefix(struct kv *kv, const struct manifest *a, const struct manifest *b,
			       uint64_t *ret, struct missing *lacks)
{
	const struct manifest *const both[2] = {a, b};
	const uint64_t end = a->is_inline || b->is_inline ? 0 : MIN(a->size, b->size);
	enum err e = ERR_OK;

	*ret = 0;
	for (uint32_t looks = 0; !e && *ret < end && looks < RANGE_LOOKS_MAX; looks++)
		e = skip_shared(kv, both, ret, lacks);
	*ret = MIN(*ret, end);
	return e == ERR_NOENT ? ERR_OK : e;
}

static enum err map_streamed(const struct entry *e, struct bytes plain, struct span part,
			     struct sink *sink)
{
	if (plain.len != e->len)
		return fail(ERR_DAMAGED);
	struct piece *p = add(sink, part.len);
	if (p) {
		p->kind = PIECE_INLINE;
		p->data = plain.at + part.off;
		p->from = (uint32_t)part.off;
		p->entry = *e;
	}
	return ERR_OK;
}

/* One chunk: bytes [from, from + len) of it. */
static enum err map_chunk(struct kv *kv, const struct entry *e, uint64_t from, uint64_t len,
			  struct sink *sink)
{
	uint64_t addr;
	uint32_t stored;
	uint8_t kind;
	struct bytes plain;
	enum err err = mapping_piece(kv, &e->name, &addr, &kind, &stored);

	if (err == ERR_NOENT && streambuf_get(sink->stream, &e->name, &plain))
		return map_streamed(e, plain, (struct span){from, len}, sink);
	if (err == ERR_NOENT) {
		const struct missing lacks = piece_of(e);
		sink_missing(sink, &lacks);
		sink->len += len;
		return ERR_OK;
	}
	struct piece *p = err ? NULL : add(sink, len);
	if (p) {
		p->kind = PIECE_CHUNK;
		p->addr = addr;
		p->from = (uint32_t)from;
		p->entry = *e;
	}
	return err;
}

static enum err map_inline(const struct manifest *m, uint64_t off, uint64_t len, struct sink *sink)
{
	struct piece *p = add(sink, len);

	if (p) {
		p->kind = PIECE_INLINE;
		p->data = m->data.at + off;
	}
	return ERR_OK;
}

enum err mapping_range(struct kv *kv, const struct manifest *m, uint64_t off, uint64_t len,
		       struct sink *sink)
{
	uint64_t end = off + len, in = MIN(end, m->size);
	enum err err = ERR_OK;

	if (sink->stream)
		kv = streambuf_index(sink->stream);
	if (m->is_inline && off < in) {
		err = map_inline(m, off, in - off, sink);
		off = in;
	}
	for (uint32_t looks = 0; off < in && !sink->full && !err; looks++) {
		if (looks ==
		    RANGE_LOOKS_MAX) { /* chunks of a byte, or holes: no more in one step */
			sink->full = true;
			break;
		}
		struct entry e;
		struct missing lacks;
		uint64_t start;
		err = mapping_find(kv, m, off, &e, &start, &lacks);
		if (err && err != ERR_AGAIN)
			return err;
		uint64_t n = MIN(in, start + e.len) - off;
		if (err == ERR_AGAIN) {
			sink->seen = sink->blind ? sink->seen : sink->len;
			sink->blind = true;
			lacks.below = (struct span){off - start, MIN(n, (uint64_t)WIRE_BELOW_MAX)};
			sink_missing(sink, &lacks);
			sink->len += n;
			err = ERR_OK;
		} else if (e.kind == ENTRY_HOLE) {
			sink_zero(sink, n);
		} else {
			err = map_chunk(kv, &e, off - start, n, sink);
		}
		off += n;
	}
	if (!err && !sink->full && off < end)
		sink_zero(sink, end - off);
	return err;
}

enum err mapping_count(struct kv *kv, const struct manifest *m, uint32_t looks,
		       struct mapping_count *c)
{
	if (m->is_inline)
		c->off = c->here = m->size;
	for (; c->off < m->size && looks; looks--, c->chunks++) {
		struct entry e;
		struct missing lacks;
		uint64_t start;
		enum err err = mapping_find(kv, m, c->off, &e, &start, &lacks);
		if (err && err != ERR_AGAIN)
			return err;
		bool here = !err && (e.kind == ENTRY_HOLE || !mapping_has(kv, &e.name));
		c->here += here ? e.len : 0;
		c->off = start + e.len;
	}
	c->here = MIN(c->here, m->size); /* a node may hold more than its parent says */
	return c->off < m->size ? ERR_AGAIN : ERR_OK;
}

/* A node may be named many times, so a few nodes can stand for more chunks than could ever be
 * looked at: what lies behind the first LOOKS_MAX is taken to be like them. */
enum err mapping_local(struct kv *kv, const struct manifest *m, uint64_t *ret)
{
	struct mapping_count c = {0};
	const enum err e = mapping_count(kv, m, LOOKS_MAX, &c);

	if (e && e != ERR_AGAIN)
		return e;
	*ret = !e ? c.here : c.here >= c.off ? m->size : m->size / c.off * c.here;
	return ERR_OK;
}

/* ---- every piece ---- */

struct level { /* a node that is being walked */
	struct hash name;
	uint64_t at, end; /* where its next entry begins in the file; and where it ends itself */
	size_t read; /* bytes of its plaintext before that entry */
};

/* The next entry of a node that ends behind off.  ERR_AGAIN: the node is not known; ERR_NOENT. */
static enum err next_entry(struct kv *kv, struct level *l, uint64_t off, struct entry *ret)
{
	struct step_key k;
	struct bytes plain;

	name_key(&k, TABLE_NODE, &l->name);
	enum err err = kv_get(kv, step_key_view(&k), &plain);
	if (err)
		return err == ERR_NOENT ? ERR_AGAIN : err;
	struct rd r = rd_of(plain);
	(void)rd_span(&r, l->read ? l->read : NODE_HEAD_BYTES);
	while (rd_left(&r) && l->at < l->end) {
		if (entry_decode(&r, ret))
			return fail(ERR_DAMAGED);
		ret->len = MIN(ret->len,
			       l->end - l->at); /* a node may hold more than its parent says */
		l->at += ret->len;
		l->read = (size_t)(r.at - plain.at);
		if (l->at > off)
			return ERR_OK;
	}
	return ERR_NOENT;
}

/* What lies below a node, up to the file's byte end. */
static enum err walk_below(struct kv *kv, const struct level *top, uint64_t end,
			   struct mapping_walk *w)
{
	struct level path[MANIFEST_DEPTH_MAX + 1] = {*top};
	const uint64_t from = w->off;
	enum err err = ERR_OK;

	for (uint32_t depth = 1; depth && w->looks && w->off < end && !err;) {
		struct level *l = &path[depth - 1];
		struct entry e;
		err = next_entry(kv, l, w->off, &e);
		if (err == ERR_AGAIN || err == ERR_NOENT) {
			w->blind |= err == ERR_AGAIN;
			w->off = l->end;
			depth--;
			err = ERR_OK;
			continue;
		}
		if (err || (e.kind == ENTRY_NODE && depth == ARRAY_LEN(path)))
			return err ? err : fail(ERR_DAMAGED);
		struct missing piece = piece_of(&e);
		const uint64_t start = l->at - e.len, first = MAX(from, start);
		w->looks--;
		if (e.kind == ENTRY_NODE) {
			piece.below = (struct span){first - start, MIN(MIN(end, l->at) - first,
								       (uint64_t)WIRE_BELOW_MAX)};
			path[depth++] = (struct level){.name = e.name, .at = start, .end = l->at};
		}
		err = e.kind == ENTRY_HOLE ? ERR_OK : w->show(w->arg, &piece);
		if (!err && e.kind != ENTRY_NODE)
			w->off = l->at;
	}
	return err;
}

enum err mapping_below(struct kv *kv, const struct hash *node, struct span range,
		       mapping_show *show, void *arg)
{
	struct mapping_walk w = {show, arg, range.off, MAPPING_BELOW_MAX, false};
	const struct level top = {.name = *node, .end = range.off + range.len};

	return walk_below(kv, &top, top.end, &w);
}

enum err mapping_walk(struct kv *kv, const struct manifest *m, struct mapping_walk *w)
{
	uint64_t end = 0;
	enum err err = ERR_OK;

	if (m->is_inline)
		w->off = m->size;
	for (uint32_t k = 0; !m->is_inline && k < m->count && w->looks && !err; k++) {
		const struct entry *e = &m->at[k];
		const struct level top = {.name = e->name, .at = end, .end = end + e->len};
		const struct missing piece = piece_of(e);
		end = top.end;
		if (end <= w->off)
			continue;
		err = e->kind == ENTRY_HOLE ? ERR_OK : w->show(w->arg, &piece);
		if (!err && e->kind == ENTRY_NODE) {
			err = walk_below(kv, &top, end, w);
		} else if (!err) {
			w->off = end;
			w->looks--;
		}
	}
	return err;
}
