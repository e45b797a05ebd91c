/* SPDX-License-Identifier: MIT */
/*
 * block.h - all rows of one range of keys, as one compressed value with a sum
 *
 * The range is what lies above low, up to and including high.  One thread at a time for a press.
 */
#ifndef BLOCK_H
#define BLOCK_H

#include "base/err.h"
#include "base/rd.h"
#include "base/wr.h"

struct block_row {
	struct bytes key, value;
};
struct block { /* opened; all is borrowed */
	struct bytes low, high;
	struct bytes rows; /* by key rising, as block_put_row() writes them */
	const uint8_t *starts; /* of each in rows, u32 */
	uint32_t count;
	uint32_t found; /* by block_find(), the last time */
};
struct block_press { /* memory for zstd; zeroed at first */
	struct ZSTD_CCtx_s *closing;
	struct ZSTD_DCtx_s *opening;
	struct wr plain;
};
void block_press_fini(struct block_press *p);

void block_put_row(struct wr *to, struct block_row row);
struct block_row block_get_row(struct rd *r);

/* What is to be stored of b, of which low, high and rows count, in place of what to has.
 * ERR_NOMEM. */
enum err block_close(struct block_press *p, const struct block *b, struct wr *to) MUST_USE;
/* What was stored under high, for block_of(), in place of what to has.  ERR_DAMAGED: it is not what
 * was stored, or not under that key; ERR_NOMEM. */
enum err block_open(struct block_press *p, struct bytes high, struct bytes stored,
		    struct wr *to) MUST_USE;
struct block block_of(struct bytes high, struct bytes opened); /* which may be a copy */
/* Find the next stored block in raw bytes of the index file, and advance *rest past it.  Its low
 * bound is lent until p is used again.  Nothing is verified.  Returns false at the end. */
bool block_search(struct block_press *p, struct bytes *rest, struct bytes *ret_stored,
		  struct bytes *ret_low);

/* Whether key is in its range; beyond: whether what comes right behind key is. */
bool block_covers(const struct block *b, struct bytes key, bool beyond);
/* The number of its first row at key (beyond: behind it) or later; count if there is none. */
uint32_t block_find(struct block *b, struct bytes key, bool beyond);
struct block_row block_at(const struct block *b, uint32_t k); /* k is below count */
struct bytes block_key(const struct block *b, uint32_t k); /* likewise */

#endif
