// SPDX-License-Identifier: MIT
/* saved_edits.c - the marks of saved edits, one empty row for each: see saved_edits.h */
#include "replica/tree/merge/saved_edits.h"
#include "base/hash.h"

#define PREFIX_LEN 2

static struct rkey key_of(struct bytes mark)
{
	struct rkey k = rows_key_view(ROW_SAVED);

	rows_key_part(&k, mark);
	return k;
}

struct saved_edits_mark saved_edits_make(enum mark_kind kind, struct dot id, uint64_t t,
					 struct bytes content)
{
	uint8_t head[1 + 3 * sizeof(uint64_t)] = {(uint8_t)kind};
	const struct bytes parts[] = {BYTES_OF(head), content};
	struct saved_edits_mark mark;
	struct hash hash;

	bytes_put_u64(head + 1, id.inc);
	bytes_put_u64(head + 9, id.op);
	bytes_put_u64(head + 17, t);
	hash_blake_all(parts, ARRAY_LEN(parts), &hash);
	memcpy(mark.b, hash.b, SAVED_EDITS_MARK_LEN);
	return mark;
}

enum err saved_edits_emit(const struct emitter *emitter, const struct saved_edits_mark *mark)
{
	struct record r = {.kind = REC_SAVED, .inode = INODE_ROOT, .unknown = BYTES_OF(mark->b)};

	return emitter->emit(emitter->arg, &r);
}

bool saved_edits_apply(struct view *v, const struct record *r)
{
	struct saved_edits_mark mark;

	if (r->unknown.len != SAVED_EDITS_MARK_LEN)
		return false;
	memcpy(mark.b, r->unknown.at, SAVED_EDITS_MARK_LEN);
	if (saved_edits_has(v, &mark))
		return false;
	saved_edits_add(v, &mark);
	return true;
}

void saved_edits_add(struct view *v, const struct saved_edits_mark *mark)
{
	const struct rkey k = key_of(BYTES_OF(mark->b));

	rows_put(v, &k, (struct bytes){NULL, 0});
}

bool saved_edits_has(struct view *v, const struct saved_edits_mark *mark)
{
	const struct rkey k = key_of(BYTES_OF(mark->b));

	return rows_has(v, &k);
}

bool saved_edits_next(struct view *v, const struct saved_edits_mark *after,
		      struct saved_edits_mark *ret)
{
	struct rkey k = after ? key_of(BYTES_OF(after->b)) : rows_key_view(ROW_SAVED);

	if (!rows_next(v, &k, PREFIX_LEN, true, &k, NULL))
		return false;
	if (k.len != PREFIX_LEN + SAVED_EDITS_MARK_LEN) {
		rows_fail(v, fail(ERR_DAMAGED));
		return false;
	}
	memcpy(ret->b, k.b + PREFIX_LEN, SAVED_EDITS_MARK_LEN);
	return true;
}
