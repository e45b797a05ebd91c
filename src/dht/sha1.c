// SPDX-License-Identifier: MIT
/* sha1.c - see sha1.h */
#include "dht/sha1.h"
#include <assert.h>

#define BLOCK_LEN 64
#define ROUNDS 80

static uint32_t rotate(uint32_t word, unsigned bits)
{
	return word << bits | word >> (32 - bits);
}

/* Return the sum of a round's function and its constant (RFC 3174, section 5). */
static uint32_t mix(size_t round, uint32_t b, uint32_t c, uint32_t d)
{
	if (round < 20)
		return ((b & c) | (~b & d)) + 0x5a827999;
	if (round < 40)
		return (b ^ c ^ d) + 0x6ed9eba1;
	if (round < 60)
		return ((b & c) | (b & d) | (c & d)) + 0x8f1bbcdc;
	return (b ^ c ^ d) + 0xca62c1d6;
}

void sha1_short(struct bytes input, uint8_t digest[SHA1_LEN])
{
	static const uint32_t initial[] = {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476,
					   0xc3d2e1f0};
	uint8_t block[BLOCK_LEN] = {0};
	uint32_t w[ROUNDS];
	uint32_t h[ARRAY_LEN(initial)];

	assert(input.len <= SHA1_INPUT_MAX);
	memcpy(block, input.at, input.len);
	block[input.len] = 0x80;
	bytes_put_be64(block + BLOCK_LEN - 8, input.len * 8);

	for (size_t i = 0; i < BLOCK_LEN / 4; i++)
		w[i] = __builtin_bswap32(bytes_get_u32(block + 4 * i));
	for (size_t i = BLOCK_LEN / 4; i < ROUNDS; i++)
		w[i] = rotate(w[i - 3] ^ w[i - 8] ^ w[i - 14] ^ w[i - 16], 1);

	memcpy(h, initial, sizeof(h));
	for (size_t i = 0; i < ROUNDS; i++) {
		const uint32_t next = rotate(h[0], 5) + mix(i, h[1], h[2], h[3]) + h[4] + w[i];

		h[4] = h[3];
		h[3] = h[2];
		h[2] = rotate(h[1], 30);
		h[1] = h[0];
		h[0] = next;
	}
	for (size_t i = 0; i < ARRAY_LEN(h); i++)
		bytes_put_u32(digest + 4 * i, __builtin_bswap32(h[i] + initial[i]));
}
