// SPDX-License-Identifier: MIT
/*
 * extents.c - see extents.h
 *
 * I1  no two extents of a work overlap
 * I2  live[segment] is the sum of the lengths of all extents there; no entry is zero
 */
#include "replica/content/extents.h"
#include "base/room.h"
#include "replica/db/schema.h"

struct live {
	uint64_t segment, bytes;
};
struct extents {
	struct kv *kv;
	struct live *live;
	uint32_t count, room;
	struct extents_sum sum;
};

struct extents *extents_new(struct kv *kv)
{
	struct extents *x = calloc(1, sizeof(*x));

	if (x)
		x->kv = kv;
	return x;
}

void extents_free(struct extents *x)
{
	if (x)
		free(x->live);
	free(x);
}

/* What is left of e from byte off on. */
static struct extent tail(const struct extent *e, uint64_t off)
{
	uint64_t skip = off - e->off;

	return (struct extent){off, e->len - skip,
			       e->addr == EXTENTS_ZERO ? EXTENTS_ZERO : e->addr + skip};
}

static uint64_t *part_for(struct extents_sum *sum, const struct extent *e)
{
	return e->addr == EXTENTS_ZERO ? &sum->zeros : &sum->written;
}

static enum err live_add(struct extents *x, const struct extent *e)
{
	uint64_t segment = e->addr / EXTENTS_SEGMENT_BYTES;

	*part_for(&x->sum, e) += e->len;
	if (e->addr == EXTENTS_ZERO)
		return ERR_OK;
	for (uint32_t k = 0; k < x->count; k++) {
		if (x->live[k].segment == segment) {
			x->live[k].bytes += e->len;
			return ERR_OK;
		}
	}
	struct live *p = room_for_one(x->live, x->count, &x->room, sizeof(*p));
	if (!p)
		return fail(ERR_NOMEM);
	x->live = p;
	x->live[x->count++] = (struct live){segment, e->len};
	return ERR_OK;
}

static void live_sub(struct extents *x, const struct extent *e)
{
	uint64_t segment = e->addr / EXTENTS_SEGMENT_BYTES;

	*part_for(&x->sum, e) -= e->len;
	if (e->addr == EXTENTS_ZERO)
		return;
	for (uint32_t k = 0; k < x->count; k++) {
		if (x->live[k].segment != segment)
			continue;
		assert(x->live[k].bytes >= e->len); /* I2 */
		x->live[k].bytes -= e->len;
		if (!x->live[k].bytes)
			x->live[k] = x->live[--x->count];
		return;
	}
	assert(!"an extent in a segment without live bytes");
}

bool extents_in_use(const struct extents *x, uint64_t segment)
{
	for (uint32_t k = 0; k < x->count; k++)
		if (x->live[k].segment == segment)
			return true;
	return false;
}

struct extents_sum extents_sum(const struct extents *x)
{
	return x->sum;
}

enum err extents_sum_of(struct extents *x, uint64_t work, struct extents_sum *ret)
{
	struct extents_sum sum = {0, 0};
	struct extent e = {0};
	enum err err;

	while (!(err = extents_find(x, work, e.off + e.len, &e)))
		*part_for(&sum, &e) += e.len;
	if (err != ERR_NOENT)
		return err;
	*ret = sum;
	return ERR_OK;
}

static void row_key(struct step_key *k, uint64_t work, uint64_t last)
{
	step_key_init(k, TABLE_EXTENT);
	step_key_u64(k, work);
	step_key_u64(k, last);
}

static enum err row_put(struct extents *x, uint64_t work, const struct extent *e)
{
	struct step_key k;
	uint8_t value[16];
	struct wr w = {.at = value, .room = sizeof(value)};

	row_key(&k, work, e->off + e->len - 1);
	wr_u64(&w, e->off);
	wr_u64(&w, e->addr);
	enum err err = kv_put(x->kv, step_key_view(&k), wr_view(&w));
	return err ? err : live_add(x, e);
}

static enum err row_del(struct extents *x, uint64_t work, const struct extent *e)
{
	struct step_key k;

	row_key(&k, work, e->off + e->len - 1);
	enum err err = kv_del(x->kv, step_key_view(&k));
	if (!err)
		live_sub(x, e);
	return err;
}

static enum err row_read(struct bytes key, struct bytes value, struct extent *ret)
{
	struct rd rk = {.at = key.at + 9, .end = key.at + key.len};
	struct rd r = rd_of(value);
	uint64_t last = rd_be64(&rk);

	ret->off = rd_u64(&r);
	ret->addr = rd_u64(&r);
	ret->len = last - ret->off + 1;
	return rd_done(&r) && rd_done(&rk) && ret->off <= last ? ERR_OK : fail(ERR_DAMAGED);
}

enum err extents_find(struct extents *x, uint64_t work, uint64_t off, struct extent *ret)
{
	struct step_key k;
	struct bytes key, value;
	struct extent e;

	row_key(&k, work, off);
	enum err err = kv_next_in(x->kv, step_key_view(&k), 9, false, &key, &value);
	if (err)
		return err;
	err = row_read(key, value, &e);
	if (!err)
		*ret = e;
	return err;
}

enum err extents_cut(struct extents *x, uint64_t work, uint64_t off, uint64_t end)
{
	struct extent e;

	/* Each search begins behind the extent before, as rows just deleted lie in the way of it.
	 */
	for (uint64_t at = off; at < end; at = e.off + e.len) {
		enum err err = extents_find(x, work, at, &e);
		if (err)
			return err == ERR_NOENT ? ERR_OK : err;
		if (e.off >= end)
			return ERR_OK;
		uint64_t e_end = e.off + e.len;
		err = row_del(x, work, &e);
		if (!err && e.off < off)
			err = row_put(x, work, &(struct extent){e.off, off - e.off, e.addr});
		if (!err && e_end > end) {
			const struct extent rest = tail(&e, end);
			err = row_put(x, work, &rest);
		}
		if (err)
			return err;
	}
	return ERR_OK;
}

/* Whether b goes on where a ends, in the file and in the log. */
static bool continues(const struct extent *a, const struct extent *b)
{
	if (a->off + a->len != b->off)
		return false;
	if (a->addr == EXTENTS_ZERO || b->addr == EXTENTS_ZERO)
		return a->addr == b->addr;
	return a->addr + a->len == b->addr &&
	       a->addr / EXTENTS_SEGMENT_BYTES == b->addr / EXTENTS_SEGMENT_BYTES;
}

enum err extents_put(struct extents *x, uint64_t work, struct extent e)
{
	struct extent before;
	enum err err = extents_cut(x, work, e.off, e.off + e.len);

	if (!err) /* before the first byte: nothing is found behind the last offset there is */
		err = extents_find(x, work, e.off - 1, &before);
	if (err && err != ERR_NOENT)
		return err;
	if (!err && continues(&before, &e)) {
		err = row_del(x, work, &before);
		if (err)
			return err;
		e = (struct extent){before.off, before.len + e.len, before.addr};
	}
	return row_put(x, work, &e);
}

static enum err load(void *arg, struct bytes key, struct bytes value)
{
	struct extent e;
	enum err err = row_read(key, value, &e);

	return err ? err : live_add(arg, &e);
}

enum err extents_load(struct extents *x)
{
	static const uint8_t rows[] = {TABLE_EXTENT};

	return kv_each(x->kv, BYTES_OF(rows), load, x);
}
