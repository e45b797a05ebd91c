// SPDX-License-Identifier: MIT
/*
 * history_item.c - a row of the history as an item of a page: see history_item.h
 *
 * One function for each kind lists its fields for both directions.  It loads a field from the row,
 * codes it, and stores it in the row.  Loading does nothing when a page is read, and storing does
 * nothing when one is written.  If a row changes, its function must keep the item as it is.
 */
#include "replica/tree/pages/history_item.h"
#include "base/hash.h"
#include "replica/tree/history/history.h"
#include "replica/tree/history/history_rows.h"
#include "replica/tree/pages/page_registers.h"

struct coder {
	struct page *p;
	struct rd key, value; /* the row that is written to the page */
	struct rkey *new_key; /* the row that is read from it, or NULL */
	struct wr *new_value;
};

enum part { KEY, VALUE, VALUE_BIG_ENDIAN };

/* ---- fields ---- */

static uint64_t load(struct coder *c, enum part part)
{
	if (part == VALUE)
		return rd_u64(&c->value);
	return rd_be64(part == KEY ? &c->key : &c->value);
}

static void store(struct coder *c, enum part part, uint64_t number)
{
	if (!c->new_key)
		return;
	if (part == KEY)
		rows_key_u64(c->new_key, number);
	else if (part == VALUE)
		wr_u64(c->new_value, number);
	else
		wr_be64(c->new_value, number);
}

static uint8_t code_byte(struct coder *c, uint32_t min, uint32_t max)
{
	uint32_t byte = rd_u8(&c->value);

	page_u32(c->p, &byte, max);
	page_require(c->p, byte >= min);
	if (c->new_key)
		wr_u8(c->new_value, (uint8_t)byte);
	return (uint8_t)byte;
}

static void code_series(struct coder *c, enum part part, enum page_series series)
{
	uint64_t number = load(c, part);

	page_series(c->p, series, &number);
	store(c, part, number);
}

static void code_time(struct coder *c)
{
	int64_t time_ms = (int64_t)load(c, VALUE);

	page_time(c->p, &time_ms);
	store(c, VALUE, (uint64_t)time_ms);
}

/* The writer of a stamp in the history may be unknown, and is then 0. */
static void code_stamp(struct coder *c, enum part part)
{
	code_series(c, part, SERIES_STAMP);
	uint64_t writer = load(c, part);

	page_id(c->p, &writer);
	store(c, part, writer);
}

static void code_name_id(struct coder *c, enum part part)
{
	code_stamp(c, part);
	uint64_t copy = load(c, part);

	page_number(c->p, &copy);
	store(c, part, copy);
}

static struct dot code_dot(struct coder *c, enum part part)
{
	struct dot dot = {.inc = load(c, part)};

	dot.op = load(c, part);
	page_dot(c->p, &dot);
	store(c, part, dot.inc);
	store(c, part, dot.op);
	return dot;
}

static struct inode_id code_inode(struct coder *c, enum part part)
{
	struct inode_id id = {.inc = load(c, part)};

	id.op = load(c, part);
	page_inode(c->p, SERIES_OP, &id);
	store(c, part, id.inc);
	store(c, part, id.op);
	return id;
}

/* Code the timestamp and the dot of a record in a key, where timestamps are inverted. */
static void code_record_key(struct coder *c)
{
	uint64_t t = ~load(c, KEY);

	page_series(c->p, SERIES_STAMP, &t);
	store(c, KEY, ~t);
	(void)code_dot(c, KEY);
}

/* ---- rows; the date has been coded ---- */

static void code_arrival(struct coder *c)
{
	(void)code_dot(c, VALUE);
	(void)code_inode(c, KEY);
	code_stamp(c, KEY);
	code_stamp(c, VALUE);
	code_time(c);
}

static void code_conflict(struct coder *c)
{
	(void)code_inode(c, KEY);
	uint64_t writer = load(c, KEY);

	page_id(c->p, &writer);
	store(c, KEY, writer);
	code_series(c, KEY, SERIES_OP);
}

static void code_follows(struct coder *c)
{
	struct origin followed[HISTORY_FOLLOWS_MAX] = {0};
	uint32_t count = 0;

	(void)code_inode(c, KEY);
	code_record_key(c);
	while (count < HISTORY_FOLLOWS_MAX && rd_left(&c->value))
		followed[count++] = cells_get_origin(&c->value);
	page_u32(c->p, &count, HISTORY_FOLLOWS_MAX);
	for (uint32_t k = 0; k < count; k++) {
		page_registers_origin(c->p, &followed[k]);
		if (c->new_key)
			cells_put_origin(c->new_value, &followed[k]);
	}
}

static void code_deleted_inode(struct coder *c)
{
	auto_inode i = {0};

	(void)code_dot(c, VALUE);
	if (!c->new_key && !cells_read_inode(c->p->view, ids_rd_key_inode(&c->key),
					     rd_bytes(&c->value, rd_left(&c->value)), &i))
		return;
	page_registers_inode(c->p, &i);
	page_require(c->p, !inode_equal(i.id, INODE_ROOT));
	if (!c->new_key)
		return;
	rows_key_inode(c->new_key, i.id);
	cells_write_inode(c->new_value, &i);
}

static void code_name(struct coder *c)
{
	struct place place = {.parent = ids_rd_key_inode(&c->key)};

	if (!c->new_key) {
		place.name = rd_bytes(&c->key, rd_left(&c->key) - 1 - NAME_ID_LEN);
		(void)rd_u8(&c->key);
	}
	page_place(c->p, &place);
	if (c->new_key) {
		rows_key_inode(c->new_key, place.parent);
		rows_key_text(c->new_key, place.name);
	}
	code_record_key(c);
	(void)code_byte(c, false, true); /* moved */
	(void)code_byte(c, TYPE_FILE, TYPE_BLOCK);
	(void)code_inode(c, VALUE_BIG_ENDIAN);
	code_name_id(c, VALUE_BIG_ENDIAN);
	code_series(c, VALUE, SERIES_STAMP);
	code_time(c);
	code_time(c);
}

static void store_writer(struct coder *c, struct dot writer)
{
	store(c, KEY, writer.inc);
	store(c, KEY, writer.op);
}

static void code_copy_origin(struct coder *c)
{
	const struct dot writer = code_dot(c, VALUE);
	const struct inode_id file = code_inode(c, VALUE_BIG_ENDIAN);
	const struct dot version = code_dot(c, VALUE_BIG_ENDIAN);

	if (c->new_key)
		rows_key_inode(c->new_key, hash_copy_id(file, version));
	store_writer(c, writer);
}

static void code_removed(struct coder *c)
{
	const struct dot writer = code_dot(c, VALUE);

	code_name_id(c, KEY);
	(void)code_inode(c, KEY);
	store_writer(c, writer);
}

static void code_save(struct coder *c)
{
	(void)code_dot(c, VALUE);
	(void)code_inode(c, KEY);
	code_time(c);
	code_stamp(c, VALUE);
	(void)code_inode(c, VALUE_BIG_ENDIAN);
}

static void code_ender(struct coder *c)
{
	const struct dot ender = code_dot(c, VALUE);
	struct where in = {.inc = load(c, VALUE)};

	in.seq = load(c, VALUE);
	if (!c->new_key && !in.seq)
		in = c->p->view->hooks.where(c->p->view->hooks.arg, ender);
	page_where(c->p, &in);
	store(c, VALUE, in.inc);
	store(c, VALUE, in.seq);
}

static void code_version(struct coder *c)
{
	(void)code_inode(c, KEY);
	(void)code_byte(c, HISTORY_REPLACED, HISTORY_GONE);
	uint64_t by = load(c, VALUE);

	page_id(c->p, &by);
	store(c, VALUE, by);
	code_series(c, VALUE, SERIES_STAMP);
	code_time(c);
	code_ender(c);
	struct head h = {.o = cells_get_origin(&c->value)};

	h.mtime_ns = (int64_t)load(c, VALUE);
	h.content = rd_bytes(&c->value, rd_left(&c->value));
	page_registers_version(c->p, &h);
	if (!c->new_key)
		return;
	rows_key_name(c->new_key, (struct name_id){~h.o.t, h.o.dot.inc, h.o.dot.op});
	cells_put_origin(c->new_value, &h.o);
	wr_u64(c->new_value, (uint64_t)h.mtime_ns);
	wr_bytes(c->new_value, h.content);
}

static void code_xattr(struct coder *c)
{
	(void)code_dot(c, VALUE);
	(void)code_inode(c, KEY);
	struct xattr_register x = {.key = rd_bytes(&c->key, rd_left(&c->key))};

	page_registers_get_xattr(rd_bytes(&c->value, rd_left(&c->value)), &x);
	page_registers_xattr(c->p, &x);
	if (!c->new_key)
		return;
	rows_key_part(c->new_key, x.key);
	page_registers_put_xattr(c->new_value, &x);
}

/* The number of an item's kind is its position here, from 1. */
static const struct {
	enum history_row row;
	void (*code)(struct coder *c);
} kinds[] = {
	{ROW_VERSION, code_version}, {ROW_NAME, code_name},       {ROW_INODE, code_deleted_inode},
	{ROW_XATTR, code_xattr},     {ROW_REMOVED, code_removed}, {ROW_ORIGIN, code_copy_origin},
	{ROW_FOLLOWS, code_follows}, {ROW_ARRIVAL, code_arrival}, {ROW_CONFLICT, code_conflict},
	{ROW_SAVE, code_save},
};

void history_item_put(struct page *p, const struct rkey *key, struct bytes value)
{
	struct coder c = {.p = p, .key = rd_of(rows_key_bytes(key)), .value = rd_of(value)};
	uint32_t kind = 1;

	while (kind <= ARRAY_LEN(kinds) && kinds[kind - 1].row != key->b[1])
		kind++;
	if (kind > ARRAY_LEN(kinds))
		return;
	(void)rd_span(&c.key, HISTORY_KEY_HEAD);
	page_u32(p, &kind, ARRAY_LEN(kinds));
	code_series(&c, VALUE, SERIES_MS);
	kinds[kind - 1].code(&c);
	if (c.key.bad || !rd_done(&c.value))
		rows_fail(p->view, fail(ERR_DAMAGED));
}

void history_item_get(struct page *p, struct rkey *ret_key, struct wr *ret_value)
{
	const struct rd none = {.bad = true};
	struct coder c = {p, none, none, ret_key, ret_value};
	uint32_t kind;

	*ret_key = rows_key(TABLE_HISTORY);
	wr_reset(ret_value);
	page_u32(p, &kind, ARRAY_LEN(kinds));
	page_require(p, kind != 0);
	if (kind == 0)
		return;
	ret_key->b[ret_key->len++] = (uint8_t)kinds[kind - 1].row;
	code_series(&c, VALUE, SERIES_MS);
	kinds[kind - 1].code(&c);
	if (ret_value->bad)
		p->error = fail(ERR_NOMEM);
}
