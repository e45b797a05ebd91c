// SPDX-License-Identifier: MIT
/*
 * gitblob.c - compute the id that git gives to the contents of a file
 *
 * The id is the hash of "blob SIZE", a NUL and the contents.  libsodium has no SHA-1, and a build
 * with sanitizers has no libgcrypt, so this file follows FIPS 180-4 itself.  Collisions do no harm:
 * a colleague would have to know a file already to make one with it.
 */
#include "codec/gitblob.h"
#include <inttypes.h>
#include <sodium.h>
#include <stdio.h>

constexpr size_t SHA1_LEN = 20;
constexpr size_t SHA1_BLOCK = 64;

struct sha1 {
	uint32_t h[5];
	uint8_t block[SHA1_BLOCK];
	uint64_t len; /* of the message so far */
};

static uint32_t rotate(uint32_t x, unsigned bits)
{
	return x << bits | x >> (32 - bits);
}

/* Return the function of a round plus its constant (sections 4.1.1 and 4.2.1). */
static uint32_t mix(size_t round, uint32_t b, uint32_t c, uint32_t d)
{
	if (round < 20)
		return ((b & c) ^ (~b & d)) + 0x5a827999;
	if (round < 40)
		return (b ^ c ^ d) + 0x6ed9eba1;
	if (round < 60)
		return ((b & c) ^ (b & d) ^ (c & d)) + 0x8f1bbcdc;
	return (b ^ c ^ d) + 0xca62c1d6;
}

/* Section 6.1.2 */
static void sha1_compress(struct sha1 *s)
{
	uint32_t w[80] = {}, a = s->h[0], b = s->h[1], c = s->h[2], d = s->h[3], e = s->h[4];

	for (size_t k = 0; k < SHA1_BLOCK; k++)
		w[k / 4] = w[k / 4] << 8 | s->block[k];
	for (size_t t = 16; t < ARRAY_LEN(w); t++)
		w[t] = rotate(w[t - 3] ^ w[t - 8] ^ w[t - 14] ^ w[t - 16], 1);
	for (size_t t = 0; t < ARRAY_LEN(w); t++) {
		const uint32_t next = rotate(a, 5) + mix(t, b, c, d) + e + w[t];

		e = d;
		d = c;
		c = rotate(b, 30);
		b = a;
		a = next;
	}
	s->h[0] += a;
	s->h[1] += b;
	s->h[2] += c;
	s->h[3] += d;
	s->h[4] += e;
}

static void sha1_add(struct sha1 *s, uint8_t byte)
{
	s->block[s->len++ % SHA1_BLOCK] = byte;
	if (s->len % SHA1_BLOCK == 0)
		sha1_compress(s);
}

/* Section 5.1.1 */
static void sha1_end(struct sha1 *s, uint8_t ret[static SHA1_LEN])
{
	const uint64_t bits = s->len * 8;

	sha1_add(s, 0x80);
	while (s->len % SHA1_BLOCK != SHA1_BLOCK - sizeof(bits))
		sha1_add(s, 0);
	for (int shift = 56; shift >= 0; shift -= 8)
		sha1_add(s, (uint8_t)(bits >> shift));
	for (size_t k = 0; k < SHA1_LEN; k++)
		ret[k] = (uint8_t)(s->h[k / 4] >> (24 - k % 4 * 8));
}

bool gitblob_has_id(struct bytes id, uint64_t size, gitblob_read *read, void *arg)
{
	struct sha1 sha1 = {.h = {0x67452301, 0xefcdab89, 0x98badcfe, 0x10325476, 0xc3d2e1f0}};
	crypto_hash_sha256_state sha256;
	uint8_t digest[crypto_hash_sha256_BYTES];
	char head[sizeof("blob 18446744073709551615")];
	const size_t head_len = (size_t)snprintf(head, sizeof(head), "blob %" PRIu64, size) + 1;
	const bool is_sha1 = id.len == SHA1_LEN;
	uint64_t total = 0;

	(void)crypto_hash_sha256_init(&sha256);
	for (struct bytes part = {(const uint8_t *)head, head_len}; part.len; part = read(arg)) {
		total += part.len;
		if (!is_sha1)
			(void)crypto_hash_sha256_update(&sha256, part.at, part.len);
		for (size_t k = 0; is_sha1 && k < part.len; k++)
			sha1_add(&sha1, part.at[k]);
	}
	if (is_sha1)
		sha1_end(&sha1, digest);
	else
		(void)crypto_hash_sha256_final(&sha256, digest);
	return total - head_len == size &&
	       bytes_equal(id, (struct bytes){digest, is_sha1 ? SHA1_LEN : sizeof(digest)});
}
