// SPDX-License-Identifier: MIT
/*
 * page.c - the fields of snapshot pages and history pages: see page.h
 *
 * Neighbouring items mostly have the same writers and vectors, and similar counters and times.  A
 * page therefore defines each id and each vector once, and stores other numbers as differences.
 * No state outlasts a page.
 */
#include "replica/tree/pages/page.h"
#include "base/hash.h"
#include "codec/hlc.h"
#include "codec/manifest.h"
#include <stdlib.h>

#define NUMBER_BYTES_MAX 10

struct page page_writer(struct view *v, enum page_format format, struct wr *to)
{
	wr_u8(to, (uint8_t)format);
	return (struct page){.view = v, .w = to};
}

struct page page_reader(struct view *v, enum page_format format, struct bytes from)
{
	struct page p = {.view = v, .r = rd_of(from)};

	if (from.len)
		page_require(&p, rd_u8(&p.r) == format);
	return p;
}

static void table_fini(struct page_table *t)
{
	wr_fini(&t->values);
	map_free(t->numbers);
}

void page_fini(struct page *p)
{
	table_fini(&p->writers);
	table_fini(&p->vectors);
}

enum err page_error(const struct page *p)
{
	if (p->view && p->view->bad)
		return p->view->bad;
	if (p->error)
		return p->error;
	if ((p->w && p->w->bad) || (p->hashed && p->hashed->bad))
		return fail(ERR_NOMEM);
	return p->r.bad ? fail(ERR_MALFORMED) : ERR_OK;
}

bool page_has_more(const struct page *p)
{
	return !page_error(p) && rd_left(&p->r) > 0;
}

static void run_out_of_memory(struct page *p)
{
	p->error = fail(ERR_NOMEM);
	p->r.bad = true;
}

static void hash_bytes(struct page *p, const void *at, size_t len)
{
	if (p->hashed && !p->muted)
		wr_raw(p->hashed, at, len);
}

static void hash_number(struct page *p, uint64_t value)
{
	if (p->hashed && !p->muted)
		wr_u64(p->hashed, value);
}

/* ---- numbers ---- */

static void put_number(struct wr *w, uint64_t value)
{
	for (; value > 0x7f; value >>= 7)
		wr_u8(w, (uint8_t)(value | 0x80));
	wr_u8(w, (uint8_t)value);
}

static uint64_t get_number(struct rd *r)
{
	uint64_t value = 0;

	for (unsigned k = 0; k < NUMBER_BYTES_MAX; k++) {
		const uint8_t byte = rd_u8(r);

		if (k == NUMBER_BYTES_MAX - 1 && byte > 1)
			break;
		value |= (uint64_t)(byte & 0x7f) << (7 * k);
		if (byte <= 0x7f)
			return value;
	}
	r->bad = true;
	return 0;
}

void page_number(struct page *p, uint64_t *value)
{
	if (p->w) {
		put_number(p->w, *value);
		return;
	}
	*value = get_number(&p->r);
	hash_number(p, *value);
}

void page_u32(struct page *p, uint32_t *value, uint32_t max)
{
	uint64_t wide = p->w ? *value : 0;

	page_number(p, &wide);
	page_require(p, wide <= max);
	*value = p->r.bad ? 0 : (uint32_t)wide;
}

void page_flag(struct page *p, bool *value)
{
	uint32_t number = p->w && *value;

	page_u32(p, &number, 1);
	*value = number;
}

/* The sign of the difference is the lowest bit, so that small differences are small numbers. */
void page_series(struct page *p, enum page_series series, uint64_t *value)
{
	if (p->w) {
		const uint64_t difference = *value - p->previous[series];

		put_number(p->w, difference << 1 ^ (0 - (difference >> 63)));
	} else {
		const uint64_t number = get_number(&p->r);

		*value = p->previous[series] + (number >> 1 ^ (0 - (number & 1)));
		hash_number(p, *value);
	}
	p->previous[series] = *value;
}

void page_signed(struct page *p, enum page_series series, int64_t *value)
{
	uint64_t bits = p->w ? (uint64_t)*value : 0;

	page_series(p, series, &bits);
	*value = (int64_t)bits;
}

void page_time(struct page *p, int64_t *time_ms)
{
	page_signed(p, SERIES_MS, time_ms);
	if (!p->w)
		*time_ms = MIN(MAX(*time_ms, 0), hlc_ms(UINT64_MAX));
}

void page_bytes(struct page *p, struct bytes *value, size_t max)
{
	uint64_t len = p->w ? value->len : 0;

	page_number(p, &len);
	if (p->w) {
		wr_bytes(p->w, *value);
		return;
	}
	page_require(p, len <= max);
	*value = rd_bytes(&p->r, (size_t)len);
	hash_bytes(p, value->at, value->len);
}

/* ---- tables ---- */

static const uint8_t *table_at(const struct page_table *t, uint64_t number, size_t size)
{
	return t->values.at + (number - 1) * size;
}

/* Return the number of a value, or 0 if the page has not defined it. */
static uint64_t table_find(struct page_table *t, struct bytes value)
{
	struct bytes found;

	if (t->latest && memcmp(table_at(t, t->latest, value.len), value.at, value.len) == 0)
		return t->latest;
	if (!t->numbers || !map_get(t->numbers, value, &found))
		return 0;
	t->latest = bytes_get_u64(found.at);
	return t->latest;
}

static void table_add(struct page *p, struct page_table *t, struct bytes value)
{
	uint8_t number[sizeof(t->count)];

	wr_bytes(&t->values, value);
	if (t->values.bad) {
		run_out_of_memory(p);
		return;
	}
	t->latest = ++t->count;
	if (!p->w)
		return;
	bytes_put_u64(number, t->count);
	if (!t->numbers)
		t->numbers = map_new();
	if (!t->numbers || map_put(t->numbers, value, BYTES_OF(number)))
		run_out_of_memory(p);
}

/* Code a reference to a value.  Return false if the value is new, so that its definition follows.
 */
static bool table_refer(struct page *p, struct page_table *t, uint8_t *value, size_t size)
{
	if (p->w) {
		const uint64_t number = table_find(t, (struct bytes){value, size});

		put_number(p->w, number);
		return number != 0;
	}
	const uint64_t number = get_number(&p->r);

	page_require(p, number <= t->count);
	if (p->r.bad)
		memset(value, 0, size);
	else if (number)
		memcpy(value, table_at(t, number, size), size);
	return number != 0 || p->r.bad;
}

/* ---- ids ---- */

void page_id(struct page *p, uint64_t *value)
{
	uint8_t id[sizeof(*value)];

	bytes_put_u64(id, p->w ? *value : 0);
	if (!table_refer(p, &p->writers, id, sizeof(id))) {
		if (p->w)
			wr_bytes(p->w, BYTES_OF(id));
		else
			rd_copy(&p->r, id, sizeof(id));
		table_add(p, &p->writers, BYTES_OF(id));
	}
	*value = bytes_get_u64(id);
	hash_number(p, *value);
}

void page_dot(struct page *p, struct dot *value)
{
	page_id(p, &value->inc);
	page_series(p, SERIES_OP, &value->op);
	page_require(p, page_is_writer(value->inc) && value->op != 0);
}

void page_where(struct page *p, struct where *value)
{
	page_id(p, &value->inc);
	page_series(p, SERIES_SEQ, &value->seq);
	page_require(p, page_is_writer(value->inc) || (value->inc == 0 && value->seq == 0));
}

void page_stamp(struct page *p, struct stamp *value)
{
	page_series(p, SERIES_STAMP, &value->t);
	page_id(p, &value->inc);
	page_require(p, page_is_writer(value->inc));
}

void page_inode(struct page *p, enum page_series series, struct inode_id *value)
{
	page_id(p, &value->inc);
	page_series(p, series, &value->op);
	page_require(p, inode_equal(*value, INODE_ROOT) || inode_derived(*value) ||
				(value->inc != 0 && value->op != 0));
}

void page_name_id(struct page *p, struct name_id *value)
{
	page_series(p, SERIES_STAMP, &value->t);
	page_id(p, &value->inc);
	page_number(p, &value->h);
	page_require(p, page_is_writer(value->inc));
}

void page_place(struct page *p, struct place *value)
{
	page_inode(p, SERIES_PARENT, &value->parent);
	page_bytes(p, &value->name, NAME_BYTES_MAX);
	page_require(p, p->w || name_ok(value->name));
}

void page_content(struct page *p, struct bytes *manifest)
{
	struct manifest decoded;

	page_bytes(p, manifest, MANIFEST_BYTES_MAX);
	page_require(p, p->w || manifest_decode(*manifest, &decoded) == ERR_OK);
}

/* ---- vectors ---- */

static void put_vector(struct page *p, const uint8_t key[VEC_KEY_LEN])
{
	const struct vector *vec = rows_vector(p->view, key);

	put_number(p->w, vec ? vec->count : 0);
	for (uint32_t k = 0; vec && k < vec->count; k++) {
		uint64_t log = vec->at[k].inc;

		page_id(p, &log);
		put_number(p->w, vec->at[k].seq);
	}
}

static void get_vector(struct page *p, uint8_t key[VEC_KEY_LEN])
{
	auto_wr encoded = {0};
	uint32_t count;

	page_u32(p, &count, VECTOR_MAX);
	wr_u32(&encoded, count);
	for (uint32_t k = 0; k < count && !p->r.bad; k++) {
		uint64_t log = 0;

		page_id(p, &log);
		wr_u64(&encoded, log);
		wr_u64(&encoded, get_number(&p->r));
	}
	memset(key, 0, VEC_KEY_LEN);
	if (encoded.bad)
		run_out_of_memory(p);
	if (p->r.bad || count == 0)
		return;
	struct rd r = rd_of(wr_view(&encoded));
	struct vector *vec;

	p->error = vector_decode(&r, &vec);
	p->r.bad = p->error != ERR_OK;
	if (p->r.bad)
		return;
	vector_unref(vec);
	rows_vector_name(wr_view(&encoded), key);
	if (!p->view)
		return;
	rows_vector_put(p->view, key, wr_view(&encoded));
	rows_flush(p->view);
}

void page_vector(struct page *p, uint8_t key[VEC_KEY_LEN])
{
	if (!table_refer(p, &p->vectors, key, VEC_KEY_LEN)) {
		p->muted++;
		if (p->w)
			put_vector(p, key);
		else
			get_vector(p, key);
		p->muted--;
		table_add(p, &p->vectors, (struct bytes){key, VEC_KEY_LEN});
	}
	hash_bytes(p, key, VEC_KEY_LEN);
}
