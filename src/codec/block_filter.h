/* SPDX-License-Identifier: MIT */
/*
 * block_filter.h - a Bloom filter of block ids, with the layout of peerfs-wire(5)
 *
 * A filter may claim to have a block that was never added, but it never misses one that was.  Its
 * salt decides which blocks it is wrong about.
 */
#ifndef BLOCK_FILTER_H
#define BLOCK_FILTER_H

#include "base/err.h"
#include "base/ids.h"

/* A filter has 2^order bytes. */
#define BLOCK_FILTER_ORDER_MIN 10
#define BLOCK_FILTER_ORDER_MAX 22
#define BLOCK_FILTER_BYTES_PER_BLOCK 2 /* it is then wrong about 1 block in 400 */

struct block_filter { /* zeroed: it has no bits yet, and contains nothing */
	uint8_t *bits; /* owned */
	uint64_t salt;
	uint8_t order;
};

/* Return the order of a filter that is to hold this many blocks. */
uint8_t block_filter_order(uint64_t blocks);

/* Replace a filter, which may be zeroed, by an empty one.  Returns ERR_NOMEM and leaves it zeroed.
 */
enum err block_filter_reset(struct block_filter *f, uint64_t salt, uint8_t order) MUST_USE;
void block_filter_fini(struct block_filter *f); /* It is zeroed afterwards. */

void block_filter_add(struct block_filter *f, const struct hash *block);
bool block_filter_has(const struct block_filter *f, const struct hash *block);
struct bytes block_filter_bytes(const struct block_filter *f);

/* Add the bits of another filter of the same salt and order. */
void block_filter_merge(struct block_filter *f, struct bytes other);

/* Return true if more than half of the bits are set: the filter is too small for its blocks. */
bool block_filter_is_crowded(struct bytes bits);

#endif
