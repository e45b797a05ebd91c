// SPDX-License-Identifier: MIT
/*
 * notes.c - see notes.h
 *
 * Reserved room cannot be part of a version: zeros are holes there, so that equal contents have
 * equal manifests.
 *
 * Rows TABLE_NOTE, 'a', inode -> access time i64, change time i64
 *                                [, no access time u8, arrival i64, late arrival i64, timestamp
 * u64] TABLE_NOTE, 'r', inode -> the file's size then u64; for each range from u64, to u64
 *      TABLE_NOTE, 'u', inode -> last opened i64 [, last fetched i64 [, dot of the version read
 * back]] TABLE_NOTE, 's', the root -> last scrubbed i64, name up to which the next scrub has come
 *      TABLE_NOTE, 'p', inode -> for each reader of a part: program u64, dot of the version
 *      TABLE_NOTE, 'h', the root -> start of the history i64, retention time i64
 *      TABLE_NOTE, 'j', the root -> start of the history according to the journal i64
 */
#include "replica/tree/notes.h"
#include "base/rd.h"
#include "base/wr.h"
#include "replica/db/schema.h"

#define NOTE_KEY 18
enum {
	TIMES = 'a',
	ROOM = 'r',
	USED = 'u',
	READERS = 'p',
	SCRUB = 's',
	HISTORY = 'h',
	STATED_START = 'j'
};

/* NOLINTNEXTLINE(readability-non-const-parameter): it is written through w */
static struct bytes key_of(uint8_t key[NOTE_KEY], uint8_t kind, struct inode_id i)
{
	struct wr w = {.at = key, .room = NOTE_KEY};

	wr_u8(&w, TABLE_NOTE);
	wr_u8(&w, kind);
	wr_be64(&w, i.inc);
	wr_be64(&w, i.op);
	return wr_view(&w);
}

/* ---- times ---- */

enum err notes_times(struct kv *kv, struct inode_id i, struct notes_times *ret)
{
	uint8_t key[NOTE_KEY];
	struct bytes value;

	enum err e = kv_get(kv, key_of(key, TIMES, i), &value);
	if (e)
		return e;
	struct rd r = rd_of(value);
	ret->atime_ns = (int64_t)rd_u64(&r);
	ret->ctime_ns = (int64_t)rd_u64(&r);
	ret->lacks_atime = rd_u8(&r); /* a short row gives zeros */
	ret->arrival_ns = (int64_t)rd_u64(&r);
	ret->late_ns = (int64_t)rd_u64(&r);
	ret->late_t = rd_u64(&r);
	return ERR_OK;
}

enum err notes_set_times(struct kv *kv, struct inode_id i, const struct notes_times *t)
{
	uint8_t key[NOTE_KEY], value[41];
	struct wr w = {.at = value, .room = sizeof(value)};

	wr_u64(&w, (uint64_t)t->atime_ns);
	wr_u64(&w, (uint64_t)t->ctime_ns);
	if (t->arrival_ns) {
		wr_u8(&w, t->lacks_atime);
		wr_u64(&w, (uint64_t)t->arrival_ns);
	}
	if (t->late_ns) {
		wr_u64(&w, (uint64_t)t->late_ns);
		wr_u64(&w, t->late_t);
	}
	return kv_put(kv, key_of(key, TIMES, i), wr_view(&w));
}

enum err notes_use(struct kv *kv, struct inode_id i, struct notes_use *ret)
{
	uint8_t key[NOTE_KEY];
	struct bytes value;

	enum err e = kv_get(kv, key_of(key, USED, i), &value);
	if (e)
		return e;
	struct rd r = rd_of(value);
	ret->used_ms = (int64_t)rd_u64(&r);
	/* STORED(0.5.0): before 0.6.0 a fetch was recorded as a use, so any use may have been a
	 * fetch. */
	ret->fetched_ms = rd_left(&r) ? (int64_t)rd_u64(&r) : ret->used_ms;
	ret->read_back.inc = rd_u64(&r); /* a short row gives zeros */
	ret->read_back.op = rd_u64(&r);
	return ERR_OK;
}

enum err notes_set_use(struct kv *kv, struct inode_id i, const struct notes_use *use)
{
	uint8_t key[NOTE_KEY], value[4 * sizeof(uint64_t)];
	struct wr w = {.at = value, .room = sizeof(value)};

	wr_u64(&w, (uint64_t)use->used_ms);
	wr_u64(&w, (uint64_t)use->fetched_ms);
	if (use->read_back.inc) {
		wr_u64(&w, use->read_back.inc);
		wr_u64(&w, use->read_back.op);
	}
	return kv_put(kv, key_of(key, USED, i), wr_view(&w));
}

enum err notes_used(struct kv *kv, struct inode_id i, int64_t *ret)
{
	struct notes_use use;
	const enum err e = notes_use(kv, i, &use);

	if (!e)
		*ret = use.used_ms;
	return e;
}

enum err notes_set_used(struct kv *kv, struct inode_id i, int64_t ms)
{
	struct notes_use use = {0};
	const enum err e = notes_use(kv, i, &use);

	if (e && e != ERR_NOENT)
		return e;
	use.used_ms = ms;
	return notes_set_use(kv, i, &use);
}

static enum err forget(struct kv *kv, uint8_t kind, struct inode_id i)
{
	uint8_t key[NOTE_KEY];
	struct bytes value;

	/* Most have none, and a deletion is a row, too. */
	enum err e = kv_get(kv, key_of(key, kind, i), &value);
	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	return kv_del(kv, key_of(key, kind, i));
}

struct notes_readers notes_readers(struct kv *kv, struct inode_id i)
{
	struct notes_readers readers = {0};
	uint8_t key[NOTE_KEY];
	struct bytes value;

	if (kv_get(kv, key_of(key, READERS, i), &value))
		return readers;
	for (struct rd r = rd_of(value);
	     !r.bad && rd_left(&r) && readers.count < NOTES_READERS_MAX;) {
		struct notes_reader *reader = &readers.at[readers.count++];

		reader->program = rd_u64(&r);
		reader->version.inc = rd_u64(&r);
		reader->version.op = rd_u64(&r);
	}
	return readers;
}

enum err notes_set_readers(struct kv *kv, struct inode_id i, const struct notes_readers *readers)
{
	uint8_t key[NOTE_KEY], value[sizeof(readers->at)];
	struct wr w = {.at = value, .room = sizeof(value)};

	assert(readers->count <= NOTES_READERS_MAX);
	if (!readers->count)
		return forget(kv, READERS, i);
	for (uint32_t k = 0; k < readers->count; k++) {
		wr_u64(&w, readers->at[k].program);
		wr_u64(&w, readers->at[k].version.inc);
		wr_u64(&w, readers->at[k].version.op);
	}
	return kv_put(kv, key_of(key, READERS, i), wr_view(&w));
}

enum err notes_forget_times(struct kv *kv, struct inode_id i)
{
	enum err e = forget(kv, TIMES, i);

	if (!e)
		e = forget(kv, READERS, i);
	return e ? e : forget(kv, USED, i);
}

enum err notes_scrub(struct kv *kv, struct notes_scrub *ret)
{
	uint8_t key[NOTE_KEY];
	struct bytes value;

	enum err e = kv_get(kv, key_of(key, SCRUB, INODE_ROOT), &value);
	if (e)
		return e;
	struct rd r = rd_of(value);
	ret->ended_ms = (int64_t)rd_u64(&r);
	rd_copy(&r, ret->after.b, HASH_LEN);
	return ERR_OK;
}

enum err notes_set_scrub(struct kv *kv, const struct notes_scrub *s)
{
	uint8_t key[NOTE_KEY], value[8 + HASH_LEN];
	struct wr w = {.at = value, .room = sizeof(value)};

	wr_u64(&w, (uint64_t)s->ended_ms);
	wr_raw(&w, s->after.b, HASH_LEN);
	return kv_put(kv, key_of(key, SCRUB, INODE_ROOT), wr_view(&w));
}

enum err notes_history(struct kv *kv, struct notes_history *ret)
{
	uint8_t key[NOTE_KEY];
	struct bytes value;

	enum err e = kv_get(kv, key_of(key, HISTORY, INODE_ROOT), &value);
	if (e)
		return e;
	struct rd r = rd_of(value);
	ret->start_ms = (int64_t)rd_u64(&r);
	ret->keep_ms = (int64_t)rd_u64(&r);
	return ERR_OK;
}

enum err notes_set_history(struct kv *kv, const struct notes_history *h)
{
	uint8_t key[NOTE_KEY], value[16];
	struct wr w = {.at = value, .room = sizeof(value)};

	wr_u64(&w, (uint64_t)h->start_ms);
	wr_u64(&w, (uint64_t)h->keep_ms);
	return kv_put(kv, key_of(key, HISTORY, INODE_ROOT), wr_view(&w));
}

enum err notes_stated_start(struct kv *kv, int64_t *ret_ms)
{
	uint8_t key[NOTE_KEY];
	struct bytes value;
	const enum err e = kv_get(kv, key_of(key, STATED_START, INODE_ROOT), &value);

	if (e)
		return e;
	struct rd r = rd_of(value);

	*ret_ms = (int64_t)rd_u64(&r);
	return ERR_OK;
}

enum err notes_set_stated_start(struct kv *kv, int64_t start_ms)
{
	uint8_t key[NOTE_KEY], value[sizeof(uint64_t)];

	bytes_put_u64(value, (uint64_t)start_ms);
	return kv_put(kv, key_of(key, STATED_START, INODE_ROOT), BYTES_OF(value));
}

/* ---- room ---- */

static uint64_t block_down(uint64_t bytes)
{
	return bytes - bytes % NOTES_BLOCK;
}

static uint64_t block_up(uint64_t bytes)
{
	return block_down(bytes + NOTES_BLOCK - 1);
}

/* Make those from k to end, which may be none, one range. */
static void replace(struct notes_room *r, uint32_t k, uint32_t end, struct notes_range by)
{
	memmove(&r->at[k + 1], &r->at[end], (r->count - end) * sizeof(r->at[0]));
	r->at[k] = by;
	r->count = r->count + 1 + k - end;
}

static void make_few(struct notes_room *r)
{
	uint32_t best = 1;

	if (r->count <= NOTES_RANGES_MAX)
		return;
	for (uint32_t k = 2; k < r->count; k++)
		if (r->at[k].from - r->at[k - 1].to < r->at[best].from - r->at[best - 1].to)
			best = k;
	replace(r, best - 1, best + 1, (struct notes_range){r->at[best - 1].from, r->at[best].to});
}

void notes_add(struct notes_room *r, struct notes_range bytes)
{
	struct notes_range all = {block_down(bytes.from), block_up(bytes.to)};
	uint32_t k = 0, end;

	while (k < r->count && r->at[k].to < all.from)
		k++;
	for (end = k; end < r->count && r->at[end].from <= all.to; end++)
		all = (struct notes_range){MIN(all.from, r->at[end].from),
					   MAX(all.to, r->at[end].to)};
	replace(r, k, end, all);
	make_few(r);
}

void notes_take(struct notes_room *r, struct notes_range bytes)
{
	const uint64_t from = block_up(bytes.from), to = block_down(bytes.to);
	const struct notes_room was = *r;

	if (from >= to)
		return;
	r->count = 0;
	for (const struct notes_range *x = was.at; x < was.at + was.count; x++) {
		if (x->from < from)
			r->at[r->count++] = (struct notes_range){x->from, MIN(x->to, from)};
		if (x->to > to)
			r->at[r->count++] = (struct notes_range){MAX(x->from, to), x->to};
	}
	make_few(r);
}

/* A chunk takes in zeros beside what was written: the whole is never more than the file is long. */
uint64_t notes_unused(const struct notes_room *r, const struct notes_file *f)
{
	const uint64_t all = MAX(block_up(f->size), r->count ? r->at[r->count - 1].to : 0);
	uint64_t sum = 0;

	for (uint32_t k = 0; k < r->count; k++)
		sum += r->at[k].to - r->at[k].from;
	return MIN(sum, all - MIN(all, block_up(f->allocated)));
}

enum err notes_room(const struct notes *n, const struct notes_file *f, struct notes_room *ret)
{
	uint8_t key[NOTE_KEY];
	struct bytes value;

	ret->count = 0;
	enum err e = n->reserved ? kv_get(n->kv, key_of(key, ROOM, f->inode), &value) : ERR_NOENT;
	ret->stored = !e;
	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	struct rd r = rd_of(value);
	const uint64_t size = rd_u64(&r);
	while (rd_left(&r) >= 16 && ret->count < NOTES_RANGES_MAX) {
		const uint64_t from = rd_u64(&r);
		ret->at[ret->count++] = (struct notes_range){from, rd_u64(&r)};
	}
	if (f->size < size) /* by another device, or by what a start found in the journal */
		notes_take(ret, (struct notes_range){f->size, UINT64_MAX});
	return ERR_OK;
}

enum err notes_set_room(struct notes *n, const struct notes_file *f, const struct notes_room *r)
{
	uint8_t key[NOTE_KEY], value[8 + 16 * NOTES_RANGES_MAX];
	struct wr w = {.at = value, .room = sizeof(value)};
	const struct bytes k = key_of(key, ROOM, f->inode);

	if (!r->stored && (!r->count || n->reserved >= NOTES_RESERVED_MAX))
		return ERR_OK;
	wr_u64(&w, f->size);
	for (const struct notes_range *x = r->at; x < r->at + r->count; x++) {
		wr_u64(&w, x->from);
		wr_u64(&w, x->to);
	}
	enum err e = r->count ? kv_put(n->kv, k, wr_view(&w)) : kv_del(n->kv, k);
	if (!e)
		n->reserved = n->reserved + !r->stored - !r->count;
	return e;
}

static enum err room_each(struct notes *n, kv_show *show, void *arg)
{
	static const uint8_t rows[] = {TABLE_NOTE, ROOM};

	return kv_each(n->kv, BYTES_OF(rows), show, arg);
}

static enum err count(void *notes, struct bytes key, struct bytes value)
{
	(void)key, (void)value;
	((struct notes *)notes)->reserved++;
	return ERR_OK;
}

enum err notes_load(struct notes *n)
{
	n->reserved = 0;
	return room_each(n, count, n);
}

struct tally {
	struct notes *n;
	bool (*look)(void *arg, struct notes_file *f);
	void *arg;
	uint64_t sum;
};

static enum err add_unused(void *arg, struct bytes key, struct bytes value)
{
	struct notes_room room = {.stored = true};
	struct notes_file f = {.size = 0};
	struct tally *t = arg;
	struct rd r = rd_of(key);

	(void)value, (void)rd_u16(&r);
	f.inode = ids_rd_key_inode(&r);
	if (!rd_done(&r))
		return fail(ERR_DAMAGED);
	enum err e = t->look(t->arg, &f) ? notes_room(t->n, &f, &room) : ERR_OK;
	const uint64_t unused = e ? 0 : notes_unused(&room, &f);
	t->sum += MIN(unused, INT64_MAX - t->sum);
	room.count = 0;
	return e || unused ? e : notes_set_room(t->n, &f, &room);
}

enum err notes_unused_all(struct notes *n, bool (*look)(void *arg, struct notes_file *f), void *arg,
			  uint64_t *ret)
{
	struct tally t = {n, look, arg, 0};

	enum err e = n->reserved ? room_each(n, add_unused, &t) : ERR_OK;
	if (!e)
		*ret = t.sum;
	return e;
}
