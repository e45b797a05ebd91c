// SPDX-License-Identifier: MIT
/* work.c - works as rows and journal entries: see work.h */
#include "replica/content/work.h"
#include "replica/db/schema.h"

enum { IS_CUT = 1, HAS_CLOSED = 2, IS_HELD = 4 }; /* flags of row 'd' */

struct work *work_new(uint64_t no, struct inode_id inode, uint64_t since)
{
	struct work *w = calloc(1, sizeof(*w));

	if (w) {
		w->no = no;
		w->inode = inode;
		w->since = since;
	}
	return w;
}

void work_free(struct work *w)
{
	if (!w)
		return;
	vector_unref(w->seen);
	vector_unref(w->at.vec);
	wr_fini(&w->base);
	wr_fini(&w->early.origin);
	free(w);
}

static void work_key(struct step_key *k, uint64_t no, uint8_t part)
{
	step_key_init(k, TABLE_WORK);
	step_key_u64(k, no);
	step_key_u8(k, part);
}

void work_write_new(struct wr *w, const struct work *k)
{
	wr_u64(w, k->no);
	wr_u64(w, k->inode.inc);
	wr_u64(w, k->inode.op);
	wr_u64(w, k->since);
	wr_u64(w, k->over);
	wr_u64(w, k->base_version.inc);
	wr_u64(w, k->base_version.op);
	wr_u32(w, (uint32_t)k->base.len);
	wr_bytes(w, wr_view(&k->base));
	wr_u64(w, k->size);
	wr_u64(w, k->base_limit);
	wr_u64(w, (uint64_t)k->mtime_ns);
	if (k->seen)
		vector_encode(w, k->seen);
}

/* Read the optional vector at the end of a WORK entry. */
static enum err read_seen(struct rd *r, struct work *w)
{
	struct vector *seen;

	if (rd_done(r))
		return ERR_OK;
	const enum err e = vector_decode(r, &seen);

	if (e)
		return e == ERR_NOMEM ? e : fail(ERR_DAMAGED);
	w->seen = seen;
	return rd_done(r) ? ERR_OK : fail(ERR_DAMAGED);
}

enum err work_read_new(struct bytes body, struct work **ret)
{
	struct rd r = rd_of(body);
	uint64_t no = rd_u64(&r), inc = rd_u64(&r), op = rd_u64(&r), since = rd_u64(&r);
	struct work *w = work_new(no, (struct inode_id){inc, op}, since);

	if (!w)
		return fail(ERR_NOMEM);
	w->over = rd_u64(&r);
	w->base_version.inc = rd_u64(&r);
	w->base_version.op = rd_u64(&r);
	wr_bytes(&w->base, rd_bytes(&r, rd_u32(&r)));
	w->size = rd_u64(&r);
	w->base_limit = rd_u64(&r);
	w->mtime_ns = (int64_t)rd_u64(&r);
	const enum err e = w->base.bad ? fail(ERR_NOMEM) : read_seen(&r, w);

	if (e) {
		work_free(w);
		return e;
	}
	*ret = w;
	return ERR_OK;
}

void work_write_cut(struct wr *w, const struct work *k)
{
	wr_u64(w, k->at.dot.inc);
	wr_u64(w, k->at.dot.op);
	wr_u64(w, k->at.t);
	wr_u64(w, (uint64_t)k->at.wall_ms);
	vector_encode(w, k->at.vec);
	wr_u32(w, k->bases_count);
	for (uint32_t i = 0; i < k->bases_count; i++) {
		wr_u64(w, k->bases[i].inc);
		wr_u64(w, k->bases[i].op);
	}
}

enum err work_read_cut(struct rd *r, struct work *k)
{
	struct vector *vec;

	k->at.dot.inc = rd_u64(r);
	k->at.dot.op = rd_u64(r);
	k->at.t = rd_u64(r);
	k->at.wall_ms = (int64_t)rd_u64(r);
	enum err e = vector_decode(r, &vec);
	if (e)
		return fail(ERR_DAMAGED);
	vector_unref(k->at.vec);
	k->at.vec = vec;
	k->bases_count = rd_u32(r);
	if (k->bases_count > WORK_BASES_MAX)
		return fail(ERR_DAMAGED);
	for (uint32_t i = 0; i < k->bases_count; i++) {
		k->bases[i].inc = rd_u64(r);
		k->bases[i].op = rd_u64(r);
	}
	k->cut = true;
	return rd_done(r) ? ERR_OK : fail(ERR_DAMAGED);
}

enum err work_store_static(struct kv *kv, const struct work *w)
{
	struct step_key k;
	struct wr value = {0};

	work_key(&k, w->no, 's');
	work_write_new(&value, w);
	enum err e = value.bad ? fail(ERR_NOMEM) : kv_put(kv, step_key_view(&k), wr_view(&value));
	wr_fini(&value);
	return e;
}

enum err work_store(struct kv *kv, const struct work *w)
{
	struct step_key k;
	struct wr value = {0};

	work_key(&k, w->no, 'd');
	wr_u64(&value, w->size);
	wr_u64(&value, w->base_limit);
	wr_u64(&value, (uint64_t)w->mtime_ns);
	wr_u64(&value, w->over);
	wr_u64(&value, w->journal_at);
	wr_u8(&value, (uint8_t)((w->cut ? IS_CUT : 0) | (w->closed ? HAS_CLOSED : 0) |
				(w->held ? IS_HELD : 0)));
	if (w->closed)
		wr_u64(&value, w->closed);
	if (w->cut)
		work_write_cut(&value, w);
	enum err e = value.bad ? fail(ERR_NOMEM) : kv_put(kv, step_key_view(&k), wr_view(&value));
	wr_fini(&value);
	return e;
}

/* All that has changed since before has done so in w. */
static void follow_sum(struct work *w, const struct extents *x, struct extents_sum before)
{
	w->sum.written += extents_sum(x).written - before.written;
	w->sum.zeros += extents_sum(x).zeros - before.zeros;
}

enum err work_put(struct kv *kv, struct extents *x, struct work *w, struct extent e)
{
	const struct extents_sum before = extents_sum(x);
	enum err err = extents_put(x, w->no, e);

	follow_sum(w, x, before);
	if (e.off != w->size || e.addr == EXTENTS_ZERO) /* It does not append written bytes. */
		w->early.no = 0;
	w->seeks += e.off != w->write_end && e.off < w->base_limit;
	w->write_end = e.off + e.len;
	w->size = MAX(w->size, e.off + e.len);
	return err ? err : work_store(kv, w);
}

enum err work_truncate(struct kv *kv, struct extents *x, struct work *w, uint64_t size)
{
	const struct extents_sum before = extents_sum(x);
	enum err e = extents_cut(x, w->no, size, UINT64_MAX);

	follow_sum(w, x, before);
	w->early.no = 0;
	w->early.origin_limit = MIN(w->early.origin_limit, size);
	w->base_limit = MIN(w->base_limit, size);
	w->size = size;
	return e ? e : work_store(kv, w);
}

enum err work_absorb(struct kv *kv, struct extents *x, struct work *w, const struct work *over)
{
	const struct place beside = {over->beside_dir, {over->beside_name, over->beside_len}};
	struct extent next = {0};
	enum err e = work_truncate(kv, x, w, over->base_limit);

	while (!e && !(e = extents_find(x, over->no, next.off + next.len, &next)))
		e = work_put(kv, x, w, next);
	if (e != ERR_NOENT)
		return e;
	w->held = w->held || over->held;
	w->size = over->size;
	w->mtime_ns = over->mtime_ns;
	w->first_usec = over->first_usec;
	w->last_usec = over->last_usec;
	e = work_store(kv, w);
	if (!e && over->beside)
		e = work_put_beside(kv, w, &beside);
	return e ? e : work_drop(kv, x, over);
}

enum err work_drop(struct kv *kv, struct extents *x, const struct work *w)
{
	struct step_key k;
	enum err e = extents_cut(x, w->no, 0, UINT64_MAX);

	const char *parts = sidecars_is_id(w->inode) ? "sdj" : "sdp";

	for (const char *part = parts; *part && !e; part++) {
		work_key(&k, w->no, (uint8_t)*part);
		e = kv_del(kv, step_key_view(&k));
	}
	return e;
}

enum err work_store_beside(struct kv *kv, const struct work *w, const struct place *at)
{
	struct step_key k;
	uint8_t room[INODE_ID_LEN + 1 + NAME_BYTES_MAX];
	struct wr value = {.at = room, .room = sizeof(room)};

	assert(at->name.len && at->name.len <= NAME_BYTES_MAX);
	wr_u64(&value, at->parent.inc);
	wr_u64(&value, at->parent.op);
	wr_u8(&value, (uint8_t)at->name.len);
	wr_bytes(&value, at->name);
	work_key(&k, w->no, 'p');
	return kv_put(kv, step_key_view(&k), wr_view(&value));
}

enum err work_put_beside(struct kv *kv, struct work *w, const struct place *at)
{
	const enum err e = work_store_beside(kv, w, at);

	w->beside = true;
	w->beside_dir = at->parent;
	w->beside_len = (uint8_t)at->name.len;
	memcpy(w->beside_name, at->name.at, at->name.len);
	return e;
}

enum err work_put_sidecar(struct kv *kv, const struct work *w, const struct sidecar_state *is)
{
	struct step_key k;
	uint8_t room[sizeof(*is)];
	struct wr value = {.at = room, .room = sizeof(room)};

	sidecars_encode(&value, is);
	work_key(&k, w->no, 'j');
	return kv_put(kv, step_key_view(&k), wr_view(&value));
}

enum err work_get_sidecar(struct kv *kv, const struct work *w, struct sidecar_state *ret)
{
	struct step_key k;
	struct bytes value;

	work_key(&k, w->no, 'j');
	const enum err e = kv_get(kv, step_key_view(&k), &value);
	if (e)
		return e;
	struct rd r = rd_of(value);
	return sidecars_decode(&r, ret);
}

static enum err read_beside(struct kv *kv, struct work *w)
{
	struct step_key k;
	struct bytes value;

	work_key(&k, w->no, 'p');
	enum err e = kv_get(kv, step_key_view(&k), &value);
	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	struct rd r = rd_of(value);
	w->beside_dir.inc = rd_u64(&r);
	w->beside_dir.op = rd_u64(&r);
	struct bytes name = rd_bytes(&r, rd_u8(&r));
	if (!rd_done(&r) || !name_ok(name))
		return fail(ERR_DAMAGED);
	w->beside = true;
	w->beside_len = (uint8_t)name.len;
	memcpy(w->beside_name, name.at, name.len);
	return ERR_OK;
}

static enum err read_changing(struct kv *kv, struct work *w)
{
	struct step_key k;
	struct bytes value;

	work_key(&k, w->no, 'd');
	enum err e = kv_get(kv, step_key_view(&k), &value);
	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	struct rd r = rd_of(value);
	w->size = rd_u64(&r);
	w->base_limit = rd_u64(&r);
	w->mtime_ns = (int64_t)rd_u64(&r);
	w->over = rd_u64(&r);
	w->journal_at = rd_u64(&r);
	const uint8_t flags = rd_u8(&r);
	w->held = flags & IS_HELD;
	if (flags & HAS_CLOSED)
		w->closed = rd_u64(&r);
	if (flags & IS_CUT)
		return work_read_cut(&r, w);
	return rd_done(&r) ? ERR_OK : fail(ERR_DAMAGED);
}

struct loading {
	struct kv *kv;
	enum err (*show)(void *arg, struct work *take);
	void *arg;
};

static enum err load(void *arg, struct bytes key, struct bytes value)
{
	const struct loading *l = arg;
	struct work *w;

	if (key.len != 10)
		return fail(ERR_DAMAGED);
	if (key.at[9] != 's')
		return ERR_OK; /* a further part of one */
	enum err e = work_read_new(value, &w);
	if (e)
		return e;
	e = read_changing(l->kv, w);
	if (!e)
		e = read_beside(l->kv, w);
	if (!e)
		return l->show(l->arg, w);
	work_free(w);
	return e;
}

enum err work_load(struct kv *kv, enum err (*show)(void *arg, struct work *take), void *arg)
{
	static const uint8_t rows[] = {TABLE_WORK};

	return kv_each(kv, BYTES_OF(rows), load, &(struct loading){kv, show, arg});
}
