/* SPDX-License-Identifier: MIT */
/*
 * pack_table.h - the table of the blocks in a pack that is stored in a bucket: peerfs-store(5)
 *
 * The object consists of the pack, copies of its manifest nodes, and the table.  The table ends
 * with a footer, so it is decoded from the end.
 */
#ifndef PACK_TABLE_H
#define PACK_TABLE_H

#include "base/wr.h"
#include "codec/store.h"

#define PACK_TABLE_ENTRY (4 + PACK_HEAD)
#define PACK_TABLE_FOOTER 48
#define PACK_TABLE_PACK_MAX (256u << 20)
#define PACK_TABLE_BYTES_MAX (PACK_TABLE_PACK_MAX / (PACK_HEAD + 1) * PACK_TABLE_ENTRY)

struct pack_id { /* names the object */
	uint8_t b[16];
};

struct pack_table {
	struct pack_id id;
	uint32_t pack_bytes, node_bytes; /* the first two parts of the object */
	uint32_t count;
	const uint8_t *entries; /* borrowed; NULL after pack_table_decode_footer() */
};

struct pack_table_entry {
	uint32_t offset; /* of the block's header in the pack */
	struct pack_head head;
};

/* Append an entry.  Entries must be in the order of their offsets, and must not overlap. */
void pack_table_put_entry(struct wr *w, const struct pack_table_entry *entry);

/* Append the footer to a buffer that holds only entries. */
void pack_table_put_footer(struct wr *w, const struct pack_id *id, uint32_t pack_bytes);

/* Decode the footer at the end of tail.  ERR_MALFORMED. */
enum err pack_table_decode_footer(struct bytes tail, struct pack_table *ret) MUST_USE;

/* Decode and check the whole table at the end of tail.  ERR_MALFORMED. */
enum err pack_table_decode(struct bytes tail, struct pack_table *ret) MUST_USE;

/* Return entry k of a decoded table. */
struct pack_table_entry pack_table_at(const struct pack_table *t, uint32_t k);

/* Return the number of the first entry at or after offset, or t->count. */
uint32_t pack_table_find(const struct pack_table *t, uint32_t offset);

/* Return the offset after an entry's block. */
static inline uint32_t pack_table_end(const struct pack_table_entry *entry)
{
	return entry->offset + PACK_HEAD + entry->head.len;
}

/* Return the size of the table with its footer, and of the whole object. */
static inline uint64_t pack_table_bytes(const struct pack_table *t)
{
	return (uint64_t)t->count * PACK_TABLE_ENTRY + PACK_TABLE_FOOTER;
}

static inline uint64_t pack_table_object_bytes(const struct pack_table *t)
{
	return (uint64_t)t->pack_bytes + t->node_bytes + pack_table_bytes(t);
}

#endif
