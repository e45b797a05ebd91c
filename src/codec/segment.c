// SPDX-License-Identifier: MIT
/* segment.c - encode and decode the files of a compacted journal: see segment.h */
#include "codec/segment.h"
#include "base/hash.h"
#include <stdlib.h>

#define SEGMENT_MAGIC UINT32_C(0x47534650) /* "PFSG" */
#define TAIL_MAGIC UINT32_C(0x4a534650) /* "PFSJ", which is no valid length of a frame */
#define CHECKSUM_LEN 8

void segment_encode_table(struct wr *w, const struct segment *s)
{
	const size_t start = w->len;

	for (uint32_t k = 0; k < s->count; k++) {
		wr_u64(w, s->pages[k].at);
		wr_u32(w, s->pages[k].len);
		wr_u64(w, s->pages[k].checksum);
	}
	wr_u32(w, SEGMENT_MAGIC);
	wr_u32(w, s->count);
	wr_u64(w, s->start);
	wr_u64(w, s->end);
	wr_u64(w, s->horizon);
	if (!w->bad)
		wr_u64(w, hash_xxh((struct bytes){w->at + start, w->len - start}, 0));
}

uint64_t segment_table_size(const uint8_t trailer[SEGMENT_TRAILER])
{
	struct rd r = rd_of((struct bytes){trailer + 4, 4});

	return (uint64_t)rd_u32(&r) * SEGMENT_PAGE_ROW + SEGMENT_TRAILER;
}

static bool decode_pages(struct rd *r, struct segment *s)
{
	uint64_t position = 0, least = s->start;

	for (uint32_t k = 0; k < s->count; k++) {
		struct segment_page *page = &s->pages[k];

		page->at = rd_u64(r);
		page->len = rd_u32(r);
		page->checksum = rd_u64(r);
		page->position = position;
		if (page->at < least || page->at >= s->end || !page->len ||
		    page->len > SEGMENT_PAGE_MAX)
			return false;
		least = page->at + 1;
		position += page->len;
	}
	return true;
}

enum err segment_decode_table(struct bytes from, struct segment *ret)
{
	if (from.len < SEGMENT_TRAILER)
		return fail(ERR_MALFORMED);
	const uint8_t *trailer = from.at + from.len - SEGMENT_TRAILER;
	struct rd r = rd_of((struct bytes){trailer, SEGMENT_TRAILER});
	const uint32_t magic = rd_u32(&r);
	struct segment s = {.count = rd_u32(&r)};

	s.start = rd_u64(&r);
	s.end = rd_u64(&r);
	s.horizon = rd_u64(&r);
	if (magic != SEGMENT_MAGIC || segment_table_size(trailer) != from.len ||
	    rd_u64(&r) != hash_xxh((struct bytes){from.at, from.len - CHECKSUM_LEN}, 0) ||
	    s.start >= s.end || s.end > s.horizon || s.horizon > INT64_MAX)
		return fail(ERR_MALFORMED);
	s.pages = calloc(MAX(s.count, 1u), sizeof(*s.pages));
	if (!s.pages)
		return fail(ERR_NOMEM);
	r = rd_of(from);
	if (!decode_pages(&r, &s)) {
		free(s.pages);
		return fail(ERR_MALFORMED);
	}
	*ret = s;
	return ERR_OK;
}

uint64_t segment_size(const struct segment *s)
{
	const struct segment_page *last = s->count ? &s->pages[s->count - 1] : NULL;

	return (last ? last->position + last->len : 0) + (uint64_t)s->count * SEGMENT_PAGE_ROW +
	       SEGMENT_TRAILER;
}

void segment_encode_entry(struct wr *page, uint32_t gap, uint8_t kind, struct bytes body)
{
	wr_u32(page, gap);
	wr_u8(page, kind);
	wr_u32(page, (uint32_t)body.len);
	wr_bytes(page, body);
}

enum err segment_decode_entry(struct rd *page, uint64_t *next, struct bytes *ret)
{
	const uint32_t gap = rd_u32(page);
	const uint8_t *entry = rd_span(page, 1);
	const struct bytes body = rd_bytes(page, rd_u32(page));

	if (page->bad)
		return fail(ERR_MALFORMED);
	*ret = (struct bytes){entry, SEGMENT_ENTRY_HEAD + body.len};
	*next += gap + ret->len;
	return ERR_OK;
}

void segment_encode_tail(uint8_t to[SEGMENT_TAIL_HEADER], const struct segment_tail *t)
{
	struct wr w = {.room = SEGMENT_TAIL_HEADER};

	w.at = to;
	wr_u32(&w, TAIL_MAGIC);
	wr_u64(&w, t->first);
	wr_u64(&w, t->position);
	wr_u64(&w, hash_xxh(wr_view(&w), 0));
}

enum err segment_decode_tail(struct bytes from, struct segment_tail *ret)
{
	struct rd r = rd_of(from);

	if (rd_u32(&r) != TAIL_MAGIC)
		return ERR_NOENT;
	struct segment_tail t = {.first = rd_u64(&r)};

	t.position = rd_u64(&r);
	const uint64_t checksum = rd_u64(&r);

	if (r.bad || !t.first || t.first > INT64_MAX || t.position < SEGMENT_TAIL_HEADER ||
	    checksum != hash_xxh((struct bytes){from.at, SEGMENT_TAIL_HEADER - CHECKSUM_LEN}, 0))
		return fail(ERR_MALFORMED);
	*ret = t;
	return ERR_OK;
}
