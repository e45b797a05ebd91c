// SPDX-License-Identifier: MIT
/*
 * notes.c - see notes.h
 *
 * Reserved room cannot be part of a version: zeros are holes there, so that equal contents have
 * equal manifests.  It is a floor under the file's count of blocks instead, and writes need not
 * look at it: what is left of it is the floor less what the file has.
 *
 * Rows TABLE_NOTE, 'a', inode -> access time i64, change time i64
 *      TABLE_NOTE, 'r', inode -> floor u64, from u64, to u64
 */
#include "core/notes.h"
#include "base/rd.h"
#include "base/wr.h"
#include "core/tables.h"

#define NOTE_KEY 18
enum { TIMES = 'a', ROOM = 'r' };

struct room {
	uint64_t least; /* the floor */
	uint64_t from, to; /* all ranges lie between */
};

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
	return ERR_OK;
}

enum err notes_set_times(struct kv *kv, struct inode_id i, const struct notes_times *t)
{
	uint8_t key[NOTE_KEY], value[16];
	struct wr w = {.at = value, .room = sizeof(value)};

	wr_u64(&w, (uint64_t)t->atime_ns);
	wr_u64(&w, (uint64_t)t->ctime_ns);
	return kv_put(kv, key_of(key, TIMES, i), wr_view(&w));
}

enum err notes_forget_times(struct kv *kv, struct inode_id i)
{
	uint8_t key[NOTE_KEY];
	struct notes_times t;

	enum err e = notes_times(kv, i, &t); /* most have none, and a deletion is a row, too */
	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	return kv_del(kv, key_of(key, TIMES, i));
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

static struct room room_of(struct bytes value)
{
	struct rd r = rd_of(value);
	struct room room;

	room.least = rd_u64(&r);
	room.from = rd_u64(&r);
	room.to = rd_u64(&r);
	return room;
}

static enum err room_get(const struct notes *n, struct inode_id i, struct room *ret)
{
	uint8_t key[NOTE_KEY];
	struct bytes value;

	enum err e = n->reserved ? kv_get(n->kv, key_of(key, ROOM, i), &value) : ERR_NOENT;
	if (!e)
		*ret = room_of(value);
	return e;
}

static enum err room_put(struct notes *n, struct inode_id i, const struct room *room)
{
	uint8_t key[NOTE_KEY], value[24];
	struct wr w = {.at = value, .room = sizeof(value)};

	wr_u64(&w, room->least);
	wr_u64(&w, room->from);
	wr_u64(&w, room->to);
	return kv_put(n->kv, key_of(key, ROOM, i), wr_view(&w));
}

static enum err room_drop(struct notes *n, struct inode_id i)
{
	uint8_t key[NOTE_KEY];
	enum err e = kv_del(n->kv, key_of(key, ROOM, i));

	n->reserved -= !e;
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

enum err notes_reserve(struct notes *n, const struct notes_file *f, uint64_t off, uint64_t len,
		       uint64_t *spare)
{
	const uint64_t from = block_down(off), to = block_up(off + len),
		       has = block_up(f->allocated);
	struct room r = {0, from, to};

	enum err e = room_get(n, f->inode, &r);
	const bool is_new = e == ERR_NOENT;
	if (e && !is_new)
		return e;
	r.from = MIN(r.from, from);
	r.to = MAX(r.to, to);
	const uint64_t all = MAX(block_up(f->size), r.to);
	const uint64_t most = has + MIN(r.to - r.from, all - MIN(all, has));
	const uint64_t had = MAX(r.least, has);
	const uint64_t more = MIN(to - from, most - MIN(most, had));
	if (more > *spare)
		return fail(ERR_NOSPC);
	if (is_new && (!more || n->reserved >= NOTES_RESERVED_MAX))
		return ERR_OK;
	r.least = had + more;
	e = room_put(n, f->inode, &r);
	if (e)
		return e;
	n->reserved += is_new;
	*spare -= more;
	return ERR_OK;
}

enum err notes_release(struct notes *n, struct inode_id i, uint64_t off, uint64_t end)
{
	struct room r;

	enum err e = room_get(n, i, &r);
	if (e)
		return e == ERR_NOENT ? ERR_OK : e;
	const uint64_t from = MAX(block_up(off), r.from), to = MIN(block_down(end), r.to);
	if (from >= to)
		return ERR_OK;
	if (to - from == r.to - r.from || to - from >= r.least)
		return room_drop(n, i);
	r.least -= to - from;
	r.to = to == r.to ? from : r.to;
	r.from = from == r.from ? to : r.from;
	return room_put(n, i, &r);
}

enum err notes_least(const struct notes *n, struct inode_id i, uint64_t *ret)
{
	struct room r = {0};

	enum err e = room_get(n, i, &r);
	if (e && e != ERR_NOENT)
		return e;
	*ret = r.least;
	return ERR_OK;
}

struct tally {
	struct notes *n;
	uint64_t (*allocated)(void *arg, struct inode_id i);
	void *arg;
	uint64_t sum;
};

static enum err add_unused(void *arg, struct bytes key, struct bytes value)
{
	const uint64_t least = room_of(value).least;
	struct tally *t = arg;
	struct rd r = rd_of(key);
	struct inode_id i;

	(void)rd_u16(&r);
	i.inc = rd_be64(&r);
	i.op = rd_be64(&r);
	if (!rd_done(&r))
		return fail(ERR_DAMAGED);
	const uint64_t has = block_up(MIN(t->allocated(t->arg, i), least));
	if (has >= least)
		return room_drop(t->n, i);
	t->sum += MIN(least - has, INT64_MAX - t->sum);
	return ERR_OK;
}

enum err notes_unused(struct notes *n, uint64_t (*allocated)(void *arg, struct inode_id i),
		      void *arg, uint64_t *ret)
{
	struct tally t = {n, allocated, arg, 0};

	enum err e = n->reserved ? room_each(n, add_unused, &t) : ERR_OK;
	if (!e)
		*ret = t.sum;
	return e;
}
