// SPDX-License-Identifier: MIT
/*
 * pack_table.c - the table of the blocks in a pack that is stored in a bucket
 *
 * An entry:
 *	0	4	offset	of the block's header in the pack
 *	4	40	header	as in the pack
 *
 * The footer:
 *	0	4	magic	"PFT1"
 *	4	16	id
 *	20	4	pack	bytes of the pack
 *	24	4	nodes	bytes of the copies of manifest nodes
 *	28	4	count	of entries
 *	32	8	sum	XXH3-64 of the entries
 *	40	8	sum	XXH3-64 of the footer up to here
 */
#include "codec/pack_table.h"
#include "base/bisect.h"
#include "base/rd.h"
#include "codec/seal.h"

#define FOOTER_SUMMED 40
#define ENTRIES_SUM_AT 32

static const uint8_t magic[4] = {'P', 'F', 'T', '1'};

void pack_table_put_entry(struct wr *w, const struct pack_table_entry *entry)
{
	uint8_t head[PACK_HEAD];

	pack_head_encode(head, &entry->head);
	wr_u32(w, entry->offset);
	wr_raw(w, head, sizeof(head));
}

static enum err decode_entry(const struct pack_table *t, uint32_t k, struct pack_table_entry *ret)
{
	const uint8_t *at = t->entries + (size_t)k * PACK_TABLE_ENTRY;

	ret->offset = bytes_get_u32(at);
	return pack_head_decode(at + 4, &ret->head);
}

struct pack_table_entry pack_table_at(const struct pack_table *t, uint32_t k)
{
	struct pack_table_entry entry;

	assert(k < t->count);
	const enum err e = decode_entry(t, k, &entry);

	assert(!e);
	return entry;
}

void pack_table_put_footer(struct wr *w, const struct pack_id *id, uint32_t pack_bytes)
{
	const size_t start = w->len;
	const struct pack_table t = {.count = (uint32_t)(start / PACK_TABLE_ENTRY),
				     .entries = w->at};
	const uint64_t sum = hash_xxh(wr_view(w), 0);
	uint32_t node_bytes = 0;

	if (w->bad)
		return;
	for (uint32_t k = 0; k < t.count; k++) {
		const struct pack_head head = pack_table_at(&t, k).head;

		node_bytes += head.kind == SEAL_NODE ? head.len : 0;
	}
	wr_raw(w, magic, sizeof(magic));
	wr_raw(w, id->b, sizeof(id->b));
	wr_u32(w, pack_bytes);
	wr_u32(w, node_bytes);
	wr_u32(w, t.count);
	wr_u64(w, sum);
	if (!w->bad)
		wr_u64(w, hash_xxh((struct bytes){w->at + start, FOOTER_SUMMED}, 0));
}

enum err pack_table_decode_footer(struct bytes tail, struct pack_table *ret)
{
	struct pack_table t = {.entries = NULL};

	if (tail.len < PACK_TABLE_FOOTER)
		return fail(ERR_MALFORMED);
	const uint8_t *footer = tail.at + tail.len - PACK_TABLE_FOOTER;
	struct rd r = rd_of((struct bytes){footer + sizeof(magic), FOOTER_SUMMED - sizeof(magic)});

	if (memcmp(footer, magic, sizeof(magic)) != 0 ||
	    bytes_get_u64(footer + FOOTER_SUMMED) !=
		    hash_xxh((struct bytes){footer, FOOTER_SUMMED}, 0))
		return fail(ERR_MALFORMED);
	rd_copy(&r, t.id.b, sizeof(t.id.b));
	t.pack_bytes = rd_u32(&r);
	t.node_bytes = rd_u32(&r);
	t.count = rd_u32(&r);
	if (t.pack_bytes > PACK_TABLE_PACK_MAX || t.node_bytes > t.pack_bytes || t.count == 0 ||
	    t.count > t.pack_bytes / (PACK_HEAD + 1))
		return fail(ERR_MALFORMED);
	*ret = t;
	return ERR_OK;
}

static enum err check_entries(const struct pack_table *t)
{
	uint64_t end = 0, node_bytes = 0;

	for (uint32_t k = 0; k < t->count; k++) {
		struct pack_table_entry entry;

		if (decode_entry(t, k, &entry) || entry.head.kind == PACK_VOID ||
		    entry.offset < end)
			return fail(ERR_MALFORMED);
		end = (uint64_t)entry.offset + PACK_HEAD + entry.head.len;
		node_bytes += entry.head.kind == SEAL_NODE ? entry.head.len : 0;
	}
	return end <= t->pack_bytes && node_bytes == t->node_bytes ? ERR_OK : fail(ERR_MALFORMED);
}

enum err pack_table_decode(struct bytes tail, struct pack_table *ret)
{
	struct pack_table t;

	if (pack_table_decode_footer(tail, &t) || pack_table_bytes(&t) > tail.len)
		return fail(ERR_MALFORMED);
	const size_t len = (size_t)t.count * PACK_TABLE_ENTRY;

	t.entries = tail.at + tail.len - PACK_TABLE_FOOTER - len;
	if (bytes_get_u64(t.entries + len + ENTRIES_SUM_AT) !=
		    hash_xxh((struct bytes){t.entries, len}, 0) ||
	    check_entries(&t))
		return fail(ERR_MALFORMED);
	*ret = t;
	return ERR_OK;
}

uint32_t pack_table_find(const struct pack_table *t, uint32_t offset)
{
	return BISECT(k, t->count,
		      bytes_get_u32(t->entries + (size_t)k * PACK_TABLE_ENTRY) < offset);
}
