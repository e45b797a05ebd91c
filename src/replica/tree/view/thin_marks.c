// SPDX-License-Identifier: MIT
/* thin_marks.c - see thin_marks.h */
#include "replica/tree/view/thin_marks.h"
#include "codec/hlc.h"
#include "replica/tree/rows.h"

constexpr size_t KEY_HEAD = 3; /* the table, STATE_THIN and the kind of row */
constexpr uint32_t EXPIRE_ROWS = 256; /* that one call looks at */

enum thin_row { THIN_ROW_LATEST = 'e', THIN_ROW_NOTICE = 'n', THIN_ROW_MARK = 'v' };
enum tag { TAG_NOTICE = 1, TAG_MARK = 3, TAG_MASK = 3, TAG_BITS = 2 }; /* of the second number */

struct body {
	uint64_t inc, tagged, number;
};

static bool decode(struct bytes encoded, struct body *ret)
{
	struct rd r = rd_of(encoded);

	ret->inc = rd_u64(&r);
	ret->tagged = rd_u64(&r);
	ret->number = rd_u64(&r);
	return rd_done(&r) && ret->tagged % 2 == 1;
}

static void encode(struct wr *w, struct body body)
{
	wr_u64(w, body.inc);
	wr_u64(w, body.tagged & INT64_MAX); /* Release 0.11.0 refuses a negative time. */
	wr_u64(w, body.number);
}

void thin_marks_encode(struct wr *w, const struct thin_mark *mark)
{
	encode(w, (struct body){mark->version.inc, mark->end_t | TAG_MARK, mark->version.op});
}

void thin_marks_encode_notice(struct wr *w, const struct thin_notice *notice)
{
	encode(w, (struct body){notice->until.inc, notice->since << TAG_BITS | TAG_NOTICE,
				notice->until.seq});
}

bool thin_marks_matches(struct bytes body)
{
	return decode(body, &(struct body){});
}

/* ---- rows ---- */

static struct rkey key_of(enum thin_row row)
{
	struct rkey key = rows_key(TABLE_STATE);

	key.b[key.len++] = STATE_THIN;
	key.b[key.len++] = (uint8_t)row;
	return key;
}

static struct rkey notice_key(uint64_t log)
{
	struct rkey key = key_of(THIN_ROW_NOTICE);

	rows_key_u64(&key, log);
	return key;
}

static struct rkey mark_key(struct dot version)
{
	struct rkey key = key_of(THIN_ROW_MARK);

	rows_key_u64(&key, version.inc);
	rows_key_u64(&key, version.op);
	return key;
}

static bool is_mark(const struct body *body)
{
	return (body->tagged & TAG_MASK) == TAG_MARK;
}

static struct rkey key_of_body(const struct body *body)
{
	return is_mark(body) ? mark_key((struct dot){body->inc, body->number})
			     : notice_key(body->inc);
}

/* Return true if a lookup has found a row. */
static bool is_found(struct view *v, enum err e)
{
	if (e && e != ERR_NOENT)
		rows_fail(v, e);
	return !e;
}

static bool get(struct view *v, const struct rkey *key, struct body *ret)
{
	struct bytes value;

	return is_found(v, kv_get(v->kv, rows_key_bytes(key), &value)) && decode(value, ret);
}

static bool get_next(struct view *v, const struct rkey *after, struct body *ret)
{
	struct bytes key, value;

	return is_found(v,
			kv_next_in(v->kv, rows_key_bytes(after), KEY_HEAD, true, &key, &value)) &&
	       decode(value, ret);
}

enum err thin_marks_put(struct view *v, struct bytes encoded)
{
	const struct rkey latest = key_of(THIN_ROW_LATEST);
	struct body body;

	if (!decode(encoded, &body))
		return fail(ERR_DAMAGED);
	const struct rkey key = key_of_body(&body);
	const enum err e = kv_put(v->kv, rows_key_bytes(&key), encoded);

	if (e || !is_mark(&body) || hlc_ms(body.tagged) <= thin_marks_latest_ms(v))
		return e;
	return kv_put(v->kv, rows_key_bytes(&latest), encoded);
}

bool thin_marks_is_current(struct view *v, struct bytes encoded)
{
	struct body body, row;

	if (!decode(encoded, &body))
		return false;
	const struct rkey key = key_of_body(&body);

	if (!get(v, &key, &row))
		return v->bad != ERR_OK;
	return row.tagged == body.tagged && row.number == body.number;
}

/* ---- marks ---- */

uint64_t thin_marks_find(struct view *v, struct dot version)
{
	const struct rkey key = mark_key(version);
	struct body body;

	return get(v, &key, &body) ? body.tagged : 0;
}

int64_t thin_marks_latest_ms(struct view *v)
{
	const struct rkey key = key_of(THIN_ROW_LATEST);
	struct body body;

	return get(v, &key, &body) ? hlc_ms(body.tagged) : 0;
}

enum err thin_marks_expire(struct view *v, struct dot *cursor, int64_t cutoff_ms)
{
	struct rkey key = mark_key(*cursor);
	enum err e = ERR_OK;

	for (uint32_t rows = 0; rows < EXPIRE_ROWS && !e; rows++) {
		struct body body;

		if (!get_next(v, &key, &body)) {
			*cursor = (struct dot){};
			break;
		}
		*cursor = (struct dot){body.inc, body.number};
		key = mark_key(*cursor);
		if (hlc_ms(body.tagged) < cutoff_ms)
			e = kv_del(v->kv, rows_key_bytes(&key));
	}
	return e;
}

/* ---- notices ---- */

uint32_t thin_marks_list_notices(struct view *v, struct thin_notice *ret, uint32_t max)
{
	struct rkey key = key_of(THIN_ROW_NOTICE);
	uint32_t count = 0;

	for (struct body body; count < max && get_next(v, &key, &body); key = notice_key(body.inc))
		ret[count++] =
			(struct thin_notice){{body.inc, body.number}, body.tagged >> TAG_BITS};
	return count;
}

enum err thin_marks_delete_notice(struct view *v, uint64_t log)
{
	const struct rkey key = notice_key(log);

	return kv_del(v->kv, rows_key_bytes(&key));
}
