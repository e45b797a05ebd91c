// SPDX-License-Identifier: MIT
/* saved.c - the marks of saved edits, one empty row for each: see saved.h */
#include "replica/tree/saved.h"

#define PREFIX_LEN 2

static struct rkey key_of(struct bytes mark)
{
	struct rkey k = rows_key_view(ROW_SAVED);

	rows_key_part(&k, mark);
	return k;
}

enum err saved_emit(const struct emitter *emitter, const struct saved_mark *mark)
{
	struct record r = {.kind = REC_SAVED, .inode = INODE_ROOT, .unknown = BYTES_OF(mark->b)};

	return emitter->emit(emitter->arg, &r);
}

bool saved_apply(struct view *v, const struct record *r)
{
	struct saved_mark mark;

	if (r->unknown.len != SAVED_MARK_LEN)
		return false;
	memcpy(mark.b, r->unknown.at, SAVED_MARK_LEN);
	if (saved_has(v, &mark))
		return false;
	saved_add(v, &mark);
	return true;
}

void saved_add(struct view *v, const struct saved_mark *mark)
{
	const struct rkey k = key_of(BYTES_OF(mark->b));

	rows_put(v, &k, (struct bytes){NULL, 0});
}

bool saved_has(struct view *v, const struct saved_mark *mark)
{
	const struct rkey k = key_of(BYTES_OF(mark->b));

	return rows_has(v, &k);
}

bool saved_next(struct view *v, const struct saved_mark *after, struct saved_mark *ret)
{
	struct rkey k = after ? key_of(BYTES_OF(after->b)) : rows_key_view(ROW_SAVED);

	if (!rows_next(v, &k, PREFIX_LEN, true, &k, NULL))
		return false;
	if (k.len != PREFIX_LEN + SAVED_MARK_LEN) {
		rows_fail(v, fail(ERR_DAMAGED));
		return false;
	}
	memcpy(ret->b, k.b + PREFIX_LEN, SAVED_MARK_LEN);
	return true;
}
