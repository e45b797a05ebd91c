// SPDX-License-Identifier: MIT
/*
 * holds.c - history that must not expire, because its replacement has not arrived: see holds.h
 *
 * Row: STATE_HOLDS -> a list of (author, from, from_ms, until_ms, given_up_ms).  It is never empty.
 */
#include "replica/tree/history/holds.h"
#include "replica/tree/rows.h"

#define ROUNDING_MS 1000 /* times_of_record() may be this much later than a row's date */

static const uint8_t key[] = {TABLE_STATE, STATE_HOLDS};

void holds_encode(struct wr *list, const struct hold *hold)
{
	wr_bytes(list, BYTES_OF(hold->author.b));
	wr_u64(list, hold->from.inc);
	wr_u64(list, hold->from.op);
	wr_u64(list, (uint64_t)hold->from_ms);
	wr_u64(list, (uint64_t)hold->until_ms);
	wr_u64(list, (uint64_t)hold->given_up_ms);
}

static bool decode_next(struct view *v, struct rd *list, struct hold *ret)
{
	if (!rd_left(list))
		return false;
	rd_copy(list, ret->author.b, sizeof(ret->author.b));
	ret->from.inc = rd_u64(list);
	ret->from.op = rd_u64(list);
	ret->from_ms = (int64_t)rd_u64(list);
	ret->until_ms = (int64_t)rd_u64(list);
	ret->given_up_ms = (int64_t)rd_u64(list);
	if (list->bad)
		rows_fail(v, fail(ERR_DAMAGED));
	return !list->bad;
}

/* Return the stored list, which is valid until the next use of the index. */
static struct bytes stored_list(struct view *v)
{
	struct bytes list;
	const enum err e = kv_get(v->kv, BYTES_OF(key), &list);

	if (e && e != ERR_NOENT)
		rows_fail(v, e);
	return e ? (struct bytes){key, 0} : list;
}

void holds_store(struct view *v, struct bytes list)
{
	if (bytes_equal(stored_list(v), list))
		return;
	rows_fail(v, list.len ? kv_put(v->kv, BYTES_OF(key), list) : kv_del(v->kv, BYTES_OF(key)));
}

bool holds_get(struct view *v, const struct device_id *author, struct hold *ret)
{
	for (struct rd list = rd_of(stored_list(v)); decode_next(v, &list, ret);)
		if (device_equal(&ret->author, author))
			return true;
	return false;
}

bool holds_includes(const struct hold *hold, struct dot writer, int64_t since_ms)
{
	if (since_ms < hold->given_up_ms) /* The user has given the row up. */
		return false;
	if (since_ms > hold->until_ms) /* The hold had ended. */
		return false;
	if (writer.inc == hold->from.inc)
		return writer.op >= hold->from.op;
	/* The author has restarted.  A row is dated no earlier than its record, so comparing the
	 * dates errs towards keeping it. */
	return since_ms >= hold->from_ms - ROUNDING_MS;
}

static bool get_of_writer(struct view *v, struct dot writer, struct hold *ret)
{
	struct device_id author;

	if (!stored_list(v).len || !v->hooks.author)
		return false;
	return v->hooks.author(v->hooks.arg, writer.inc, &author) && holds_get(v, &author, ret);
}

bool holds_cover_stored(struct view *v, struct dot writer, int64_t since_ms)
{
	struct hold hold;

	if (!get_of_writer(v, writer, &hold))
		return v->bad != ERR_OK;
	return holds_includes(&hold, writer, since_ms);
}

bool holds_cover_time(struct view *v, struct dot writer, int64_t time_ms)
{
	struct hold hold;

	if (!get_of_writer(v, writer, &hold))
		return false;
	return time_ms >= MAX(hold.from_ms, hold.given_up_ms) && time_ms <= hold.until_ms;
}

bool holds_begin_between(struct view *v, int64_t first_ms, int64_t last_ms)
{
	struct hold hold;

	for (struct rd list = rd_of(stored_list(v)); decode_next(v, &list, &hold);)
		if (first_ms <= hold.from_ms && last_ms >= MAX(hold.from_ms, hold.given_up_ms))
			return true;
	return v->bad != ERR_OK;
}
