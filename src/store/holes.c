// SPDX-License-Identifier: MIT
/*
 * holes.c - the holes inside chunks: see holes.h
 *
 * A new version takes over most chunks of its base without reading them.  Their holes are those of
 * the whole base, less those of the ranges that were replaced.  A replaced range that cannot be
 * read counts as one hole.
 *
 * I1  the count of a manifest is never higher than the number of zeros in its holes
 */
#include "store/holes.h"
#include "replica/parts/query/node_query.h"
#include <stdlib.h>

#define PAGE_BYTES 4096
#define INNER_HOLE_MIN_BYTES (32U << 10)
#define SPARE_READS 4096 /* of replaced entries, besides one for each new chunk */

/* Return the end of the page at a position in a chunk, or the chunk's end if that is earlier. */
static size_t page_end(const struct holes_chunk *chunk, size_t at)
{
	return MIN(at + PAGE_BYTES - (size_t)((chunk->off + at) % PAGE_BYTES), chunk->plain.len);
}

static bool is_zero(const uint8_t *at, size_t len)
{
	return at[0] == 0 && memcmp(at, at + 1, len - 1) == 0;
}

/* Return the first hole that begins at *at or later, and advance *at past it. */
static struct span next_hole(const struct holes_chunk *chunk, size_t *at)
{
	size_t start = *at;

	while (*at < chunk->plain.len) {
		const size_t end = page_end(chunk, *at);

		if (!is_zero(chunk->plain.at + *at, end - *at)) {
			if (*at - start >= (start ? INNER_HOLE_MIN_BYTES : 1))
				break;
			start = end;
		}
		*at = end;
	}
	return (struct span){chunk->off + start, *at - start};
}

struct span holes_find(const struct holes_chunk *chunk, uint64_t from)
{
	struct span hole;
	size_t at = 0;

	do
		hole = next_hole(chunk, &at);
	while (hole.len && hole.off + hole.len <= from);
	return hole;
}

static uint64_t count_in_chunk(const struct holes_chunk *chunk)
{
	uint64_t bytes = 0;

	for (size_t at = 0; at < chunk->plain.len;)
		bytes += next_hole(chunk, &at).len;
	return bytes;
}

/* ---- the count of a version ---- */

void holes_add_new(struct holes_tally *tally, const struct holes_chunk *chunk)
{
	tally->new_chunks++;
	tally->in_new_chunks += count_in_chunk(chunk);
}

static void add_replaced(struct holes_tally *tally, uint64_t end)
{
	assert(end >= tally->reused_end);
	const struct span range = {tally->reused_end, end - tally->reused_end};

	if (range.len)
		wr_raw(&tally->replaced, &range, sizeof(range));
}

void holes_add_reused(struct holes_tally *tally, const struct entry *entry, uint64_t off)
{
	add_replaced(tally, off);
	tally->reused_end = off + entry->len;
	if (entry->kind == ENTRY_HOLE)
		tally->reused_hole_bytes += entry->len;
	else
		tally->reused_chunk_bytes += entry->len;
}

void holes_fini(struct holes_tally *tally)
{
	wr_fini(&tally->replaced);
}

struct recount {
	const struct holes_base *base;
	struct manifest root; /* of the base */
	uint8_t *buffer; /* for one chunk */
	uint64_t reads_left;
};

/* Count the holes in a range of whole entries of the base.  The result may be too high (I1). */
static uint64_t count_in_range(struct recount *r, struct span range)
{
	const struct holes_base *base = r->base;
	const uint64_t end = range.off + range.len;
	uint64_t data = 0;
	struct piece entry;

	for (uint64_t off = range.off; off < end && r->reads_left; off += entry.len) {
		r->reads_left--;
		base->lock(base->arg);
		const enum err e = node_query_entry(base->node, &r->root, off, &entry);

		base->unlock(base->arg);
		if (e && e != ERR_AGAIN)
			break;
		if (e || entry.kind != PIECE_CHUNK)
			continue;
		if (entry.from || entry.len > end - off) /* Another device has made the manifest. */
			break;
		const struct holes_chunk chunk = {{r->buffer, (size_t)entry.len}, off};

		if (!reader_copy(base->reader, &entry, 0, r->buffer, chunk.plain.len))
			data += entry.len - count_in_chunk(&chunk);
	}
	return range.len - data;
}

static uint64_t count_in_reused_chunks(struct holes_tally *tally, const struct holes_base *base)
{
	struct recount r = {.base = base, .reads_left = SPARE_READS + tally->new_chunks};

	base->lock(base->arg);
	const bool has_base = node_query_base(base->node, base->work, &r.root);

	base->unlock(base->arg);
	if (!has_base || r.root.holes <= tally->reused_hole_bytes)
		return 0;
	uint64_t bytes = r.root.holes - tally->reused_hole_bytes;

	add_replaced(tally, r.root.size);
	if (tally->replaced.bad)
		return 0;
	r.buffer = malloc(CHUNK_BYTES_MAX);
	if (!r.buffer)
		return 0;
	for (struct rd list = rd_of(wr_view(&tally->replaced)); bytes && rd_left(&list);) {
		struct span range;

		rd_copy(&list, &range, sizeof(range));
		const uint64_t replaced = count_in_range(&r, range);

		bytes -= MIN(bytes, replaced);
	}
	free(r.buffer);
	return MIN(bytes, tally->reused_chunk_bytes); /* another device has stated the count */
}

void holes_complete(struct holes_tally *tally, const struct holes_base *base, struct manifest *root)
{
	uint64_t in_chunks = tally->in_new_chunks;

	if (tally->reused_chunk_bytes)
		in_chunks += count_in_reused_chunks(tally, base);
	/* cp(1) copies a file with holes range by range, which shares no chunks.  A few zeros in a
	 * large file are not worth that. */
	if (root->holes || in_chunks >= root->size / 2)
		root->holes += in_chunks;
	assert(root->holes <= root->size);
}
