// SPDX-License-Identifier: MIT
/*
 * rows_trial.c - count the work of the view, end it at a limit, and take back what it had stored
 *
 * Part of rows.h.  What one record costs has no bound of its own: a move walks up a tree of any
 * depth, a name is compared with all its rivals.  So whatever loops pays as it goes, and a limit
 * stops it by the way that a failing disk does (v->bad).  While there is a limit, what each stored
 * row replaces is written down; rows are put back last first.
 *
 *	an entry of undo:	key, value, key's length u16, value's length u32 (ABSENT: no row)
 */
#include "replica/tree/rows.h"

#define ABSENT UINT32_MAX
#define UNDO_TAIL 6
#define UNDO_KEPT_MAX (1u << 20) /* bytes of room that wait for the next trial */

void rows_overspent(struct view *v)
{
	rows_fail(v, fail(ERR_TOOBIG));
}

void rows_trial_begin(struct view *v, uint64_t work)
{
	assert(!v->trying && v->undo.len == 0);
	v->trying = true;
	v->work_max = v->work + MIN(work, UINT64_MAX - v->work);
}

void rows_trial_note(struct view *v, struct bytes key)
{
	struct bytes old = {NULL, 0};
	const bool is = rows_stored(v, key, &old);

	if (v->bad)
		return;
	const size_t whole = v->undo.len;
	wr_bytes(&v->undo, key);
	if (is)
		wr_bytes(&v->undo, old);
	wr_u16(&v->undo, (uint16_t)key.len);
	wr_u32(&v->undo, is ? (uint32_t)old.len : ABSENT);
	rows_wr(v, &v->undo);
	if (v->bad)
		v->undo.len = whole;
	rows_spend(v, is ? old.len / 8 : 0);
	if (v->undo.len > VIEW_UNDO_BYTES_MAX && v->work <= v->work_max)
		rows_spend(v, v->work_max - v->work + 1);
}

static enum err put_back(struct view *v)
{
	enum err e = ERR_OK;

	for (size_t end = v->undo.len; end && !e;) {
		struct rd r = rd_of((struct bytes){v->undo.at + end - UNDO_TAIL, UNDO_TAIL});
		const size_t key_len = rd_u16(&r);
		const uint32_t len = rd_u32(&r);
		end -= UNDO_TAIL + key_len + (len == ABSENT ? 0 : len);
		const struct bytes key = {v->undo.at + end, key_len};
		e = len == ABSENT ? kv_del(v->kv, key)
				  : kv_put(v->kv, key, (struct bytes){key.at + key_len, len});
	}
	return e;
}

enum err rows_trial_end(struct view *v, bool keep)
{
	enum err e = keep ? ERR_OK : put_back(v);

	v->trying = false;
	v->work_max = UINT64_MAX;
	if (v->undo.bad || v->undo.room > UNDO_KEPT_MAX)
		wr_fini(&v->undo);
	wr_reset(&v->undo);
	return e;
}
