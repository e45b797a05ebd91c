// SPDX-License-Identifier: MIT
/*
 * holds.c - history that must not expire, because its replacement has not arrived: see holds.h
 *
 * Row: STATE_HOLDS -> a list of (author, from, from_ms, until_ms, given_up_ms).  It is never empty.
 */
#include "replica/tree/history/holds.h"
#include "replica/tree/rows.h"

#define CONTACT_PRECISION_MS (2 * DAY_MS) /* the last contact may have been this much later */
#define ROUNDING_MS 1000 /* times_of_record() may be this much later than a row's date */

static const uint8_t key[] = {TABLE_STATE, STATE_HOLDS};

enum hold_kind holds_kind(const struct hold *hold)
{
	return hold->from.inc ? HOLD_UNDELIVERED : HOLD_LAST_DAYS;
}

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

bool holds_get(struct view *v, const struct device_id *author, enum hold_kind kind,
	       struct hold *ret)
{
	for (struct rd list = rd_of(stored_list(v)); decode_next(v, &list, ret);)
		if (device_equal(&ret->author, author) && holds_kind(ret) == kind)
			return true;
	return false;
}

bool holds_includes(const struct hold *hold, struct dot writer, int64_t since_ms)
{
	if (since_ms < hold->given_up_ms) /* The user has given the row up. */
		return false;
	if (since_ms > hold->until_ms) /* The hold had ended. */
		return false;
	if (holds_kind(hold) == HOLD_UNDELIVERED && writer.inc == hold->from.inc)
		return writer.op >= hold->from.op;
	/* The hold has no record, or the author has restarted.  A row is dated no earlier than its
	 * record, so comparing the dates errs towards keeping it. */
	return since_ms >= hold->from_ms - ROUNDING_MS;
}

static bool find_author(struct view *v, struct dot writer, struct device_id *ret)
{
	return stored_list(v).len && v->hooks.author &&
	       v->hooks.author(v->hooks.arg, writer.inc, ret);
}

enum hold_kind holds_cover_stored(struct view *v, struct dot writer, int64_t since_ms)
{
	enum hold_kind found = HOLD_NONE;
	struct device_id author;
	struct hold hold;

	if (find_author(v, writer, &author))
		for (struct rd list = rd_of(stored_list(v)); decode_next(v, &list, &hold);)
			if (device_equal(&hold.author, &author) &&
			    holds_includes(&hold, writer, since_ms))
				found = MAX(found, holds_kind(&hold));
	return v->bad ? HOLD_UNDELIVERED : found;
}

bool holds_cover_time(struct view *v, struct dot writer, int64_t time_ms)
{
	struct device_id author;
	struct hold hold;

	if (!find_author(v, writer, &author) || !holds_get(v, &author, HOLD_UNDELIVERED, &hold))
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

bool holds_need_directory(struct view *v, int64_t made_ms, int64_t ended_ms)
{
	struct hold hold;

	for (struct rd list = rd_of(stored_list(v)); decode_next(v, &list, &hold);) {
		/* An undelivered version replaces only what existed before it. */
		const int64_t span_ms = holds_kind(&hold) == HOLD_LAST_DAYS
						? HOLDS_LAST_DAYS_MS + CONTACT_PRECISION_MS
						: 0;

		if (made_ms <= hold.from_ms + span_ms &&
		    ended_ms >= MAX(hold.from_ms, hold.given_up_ms))
			return true;
	}
	return v->bad != ERR_OK;
}
