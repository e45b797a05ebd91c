// SPDX-License-Identifier: MIT
/*
 * block.c - neighbours among the rows of the index, compressed together: see block.h
 *
 * One row does not compress; but it differs from the next in a few bytes only.
 *
 *	stored	sum u64 of high and frame, a zstd frame (RFC 8878) of plain
 *	plain	length u16 and bytes of low, rows
 *	row	length u16 of the key, length u32 of the value, key, value
 *	opened	plain, start u32 of each row, count u32
 */
#include "store/block.h"
#include "base/hash.h"
#include <zstd.h>

#define LEVEL (-1) /* literals stay as they are: a table for them costs more than all the rest */
#define SUM_LEN 8
#define ROW_HEAD 6
#define SEARCH_BYTES_MAX (64u << 10) /* block_search() skips larger blocks */

void block_press_fini(struct block_press *p)
{
	(void)ZSTD_freeCCtx(p->closing);
	(void)ZSTD_freeDCtx(p->opening);
	wr_fini(&p->plain);
	*p = (struct block_press){0};
}

void block_put_row(struct wr *to, struct block_row row)
{
	wr_u16(to, (uint16_t)row.key.len);
	wr_u32(to, (uint32_t)row.value.len);
	wr_bytes(to, row.key);
	wr_bytes(to, row.value);
}

struct block_row block_get_row(struct rd *r)
{
	const uint16_t key_len = rd_u16(r);
	const uint32_t value_len = rd_u32(r);
	const struct bytes key = rd_bytes(r, key_len);

	return (struct block_row){key, rd_bytes(r, value_len)};
}

static uint64_t sum_of(struct bytes high, struct bytes frame)
{
	return hash_xxh(frame, hash_xxh(high, 0));
}

enum err block_close(struct block_press *p, const struct block *b, struct wr *to)
{
	wr_reset(&p->plain);
	wr_u16(&p->plain, (uint16_t)b->low.len);
	wr_bytes(&p->plain, b->low);
	wr_bytes(&p->plain, b->rows);
	if (!p->closing)
		p->closing = ZSTD_createCCtx();
	const size_t room = ZSTD_compressBound(p->plain.len);
	wr_reset(to);
	uint8_t *at = wr_span(to, SUM_LEN + room);
	if (!at || !p->closing || p->plain.bad)
		return fail(ERR_NOMEM);
	size_t len =
		ZSTD_compressCCtx(p->closing, at + SUM_LEN, room, p->plain.at, p->plain.len, LEVEL);
	if (ZSTD_isError(len))
		return fail(ERR_NOMEM);
	bytes_put_u64(at, sum_of(b->high, (struct bytes){at + SUM_LEN, len}));
	to->len = SUM_LEN + len;
	return ERR_OK;
}

/* Make plain opened. */
static enum err add_starts(struct wr *w)
{
	const size_t end = w->len;
	struct rd r = rd_of(wr_view(w));
	uint32_t count = 0;

	(void)rd_span(&r, rd_u16(&r));
	const size_t all = rd_left(&r);
	for (size_t left = all; left && !r.bad; left = rd_left(&r), count++) {
		wr_u32(w, (uint32_t)(all - left)); /* which may move it */
		r = rd_of((struct bytes){w->at + end - left, left});
		(void)block_get_row(&r);
	}
	wr_u32(w, count);
	if (w->bad)
		return fail(ERR_NOMEM);
	return r.bad ? fail(ERR_DAMAGED) : ERR_OK;
}

enum err block_open(struct block_press *p, struct bytes high, struct bytes stored, struct wr *to)
{
	struct rd r = rd_of(stored);
	const uint64_t sum = rd_u64(&r);
	const struct bytes frame = rd_bytes(&r, rd_left(&r));

	if (r.bad || sum != sum_of(high, frame))
		return fail(ERR_DAMAGED);
	const unsigned long long len = ZSTD_getFrameContentSize(frame.at, frame.len);
	if (len > UINT32_MAX) /* so are its errors */
		return fail(ERR_DAMAGED);
	if (!p->opening)
		p->opening = ZSTD_createDCtx();
	wr_reset(to);
	uint8_t *at = wr_span(to, (size_t)len);
	if (!at || !p->opening)
		return fail(ERR_NOMEM);
	if (ZSTD_decompressDCtx(p->opening, at, (size_t)len, frame.at, frame.len) != len)
		return fail(ERR_DAMAGED);
	return add_starts(to);
}

struct block block_of(struct bytes high, struct bytes opened)
{
	struct block b = {.high = high, .count = bytes_get_u32(opened.at + opened.len - 4)};
	struct rd r = rd_of((struct bytes){opened.at, opened.len - 4 - 4 * (size_t)b.count});

	b.low = rd_bytes(&r, rd_u16(&r));
	b.rows = rd_bytes(&r, rd_left(&r));
	b.starts = r.end;
	return b;
}

bool block_search(struct block_press *p, struct bytes *rest, struct bytes *ret_stored,
		  struct bytes *ret_low)
{
	static const uint8_t magic[] = {0x28, 0xb5, 0x2f, 0xfd}; /* RFC 8878, 3.1.1 */
	const uint8_t *end = rest->at + rest->len;

	if (!p->opening)
		p->opening = ZSTD_createDCtx();
	wr_reset(&p->plain);
	uint8_t *plain = wr_span(&p->plain, SEARCH_BYTES_MAX);

	for (const uint8_t *at = rest->at;
	     plain && p->opening && (at = memmem(at, (size_t)(end - at), magic, sizeof(magic)));
	     at++) {
		const size_t stored = ZSTD_findFrameCompressedSize(at, (size_t)(end - at));
		const size_t len = ZSTD_isError(stored)
					   ? stored
					   : ZSTD_decompressDCtx(p->opening, plain,
								 SEARCH_BYTES_MAX, at, stored);
		struct rd r = rd_of((struct bytes){plain, ZSTD_isError(len) ? 0 : len});

		*ret_low = rd_bytes(&r, rd_u16(&r));
		if (r.bad)
			continue;
		*ret_stored = (struct bytes){at, stored};
		*rest = (struct bytes){at + stored, (size_t)(end - at) - stored};
		return true;
	}
	return false;
}

/* Whether a search from key on comes to that one. */
static bool reaches(struct bytes key, bool beyond, struct bytes that)
{
	const int order = bytes_compare(key, that);

	return order < 0 || (order == 0 && !beyond);
}

bool block_covers(const struct block *b, struct bytes key, bool beyond)
{
	return reaches(key, beyond, b->high) && !reaches(key, beyond, b->low);
}

struct block_row block_at(const struct block *b, uint32_t k)
{
	assert(k < b->count);
	struct rd r = {.at = b->rows.at + bytes_get_u32(b->starts + 4 * (size_t)k),
		       .end = b->starts};

	return block_get_row(&r);
}

struct bytes block_key(const struct block *b, uint32_t k)
{
	assert(k < b->count);
	const uint8_t *row = b->rows.at + bytes_get_u32(b->starts + 4 * (size_t)k);

	return (struct bytes){row + ROW_HEAD,
			      row[0] | (size_t)row[1] << 8}; /* add_starts() has looked */
}

/* Most searches end where the last one did, or one row on: those are tried before the middle. */
uint32_t block_find(struct block *b, struct bytes key, bool beyond)
{
	uint32_t low = 0, high = b->count;

	for (unsigned tries = 0; low < high; tries++) {
		const uint32_t near = MIN(MAX(b->found, low), high - 1);
		const uint32_t mid = tries < 2 ? near : low + (high - low) / 2;
		if (reaches(key, beyond, block_key(b, mid)))
			high = mid;
		else
			low = mid + 1;
	}
	return b->found = low;
}
