// SPDX-License-Identifier: MIT
/*
 * block_filter.c - a Bloom filter of block ids
 *
 * A block id is already a hash, so each of its four 64-bit words selects one bit, by multiply-shift
 * hashing with the salt.
 */
#include "codec/block_filter.h"
#include <stdlib.h>

#define WORDS (HASH_LEN / 8)

uint8_t block_filter_order(uint64_t blocks)
{
	uint8_t order = BLOCK_FILTER_ORDER_MIN;

	while (order < BLOCK_FILTER_ORDER_MAX &&
	       (UINT64_C(1) << order) / BLOCK_FILTER_BYTES_PER_BLOCK < blocks)
		order++;
	return order;
}

enum err block_filter_reset(struct block_filter *f, uint64_t salt, uint8_t order)
{
	assert(order >= BLOCK_FILTER_ORDER_MIN && order <= BLOCK_FILTER_ORDER_MAX);
	block_filter_fini(f);
	f->bits = calloc(1, (size_t)1 << order);
	if (!f->bits)
		return fail(ERR_NOMEM);
	f->salt = salt;
	f->order = order;
	return ERR_OK;
}

void block_filter_fini(struct block_filter *f)
{
	free(f->bits);
	*f = (struct block_filter){.bits = NULL};
}

static uint64_t bit_of(const struct block_filter *f, const struct hash *block, size_t word)
{
	return bytes_get_be64(block->b + 8 * word) * (f->salt | 1) >> (64 - 3 - f->order);
}

void block_filter_add(struct block_filter *f, const struct hash *block)
{
	for (size_t word = 0; f->bits && word < WORDS; word++) {
		const uint64_t bit = bit_of(f, block, word);
		f->bits[bit / 8] |= (uint8_t)(1u << bit % 8);
	}
}

bool block_filter_has(const struct block_filter *f, const struct hash *block)
{
	if (!f->bits)
		return false;
	for (size_t word = 0; word < WORDS; word++) {
		const uint64_t bit = bit_of(f, block, word);
		if (!(f->bits[bit / 8] >> bit % 8 & 1))
			return false;
	}
	return true;
}

struct bytes block_filter_bytes(const struct block_filter *f)
{
	return (struct bytes){f->bits, f->bits ? (size_t)1 << f->order : 0};
}

void block_filter_merge(struct block_filter *f, struct bytes other)
{
	assert(other.len == block_filter_bytes(f).len);
	for (size_t k = 0; k < other.len; k++)
		f->bits[k] |= other.at[k];
}

bool block_filter_is_crowded(struct bytes bits)
{
	size_t set = 0;

	for (size_t k = 0; k + 8 <= bits.len; k += 8)
		set += (size_t)__builtin_popcountll(bytes_get_be64(bits.at + k));
	return set > bits.len * 4;
}
