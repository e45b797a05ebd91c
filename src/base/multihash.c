// SPDX-License-Identifier: MIT
/*
 * multihash.c - BLAKE2b (RFC 7693) of four or eight messages side by side, with AVX2 or AVX-512
 *
 * The steps of one BLAKE2b computation depend on each other, so vector instructions hardly speed it
 * up.  Here each 64-bit lane of a vector belongs to another message.  A lane that has finished its
 * message takes the next one, and the longest messages go first, so that the lanes end together.
 *
 * No branch or address depends on a key or on the bytes of a message.  Without AVX2, or with too
 * few messages, libsodium hashes one message after another.
 */
#include "base/multihash.h"
#include "base/hash.h"
#include <stdlib.h>

/* Some processors lower their clock for a while after instructions on 512 bits. */
#define EIGHT_LANES_BYTES_MIN (256u << 10)

struct task {
	struct bytes message;
	struct hash *result;
	const uint8_t *key; /* or NULL */
};

#ifdef __x86_64__
#include <immintrin.h>

#define LANES_MAX 8
#define BLOCK_BYTES 128
#define ROUNDS 12
#define PARAMETERS (0x01010000 | HASH_LEN) /* section 2.5: no key, and the length of the hash */
#define AVX2 __attribute__((target("avx2")))
#define AVX512 __attribute__((target("avx512vl,avx512bw")))
#define INLINE inline __attribute__((always_inline))

/* One word for each lane */
typedef uint64_t words4 __attribute__((vector_size(32)));
typedef uint64_t words8 __attribute__((vector_size(64)));

/* Section 2.6 */
static const uint64_t iv[8] = {0x6a09e667f3bcc908, 0xbb67ae8584caa73b, 0x3c6ef372fe94f82b,
			       0xa54ff53a5f1d36f1, 0x510e527fade682d1, 0x9b05688c2b3e6c1f,
			       0x1f83d9abfb41bd6b, 0x5be0cd19137e2179};
/* Section 2.7: the order in which each round uses the words of a block */
static const uint8_t schedule[10][16] = {{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15},
					 {14, 10, 4, 8, 9, 15, 13, 6, 1, 12, 0, 2, 11, 7, 5, 3},
					 {11, 8, 12, 0, 5, 2, 15, 13, 10, 14, 3, 6, 7, 1, 9, 4},
					 {7, 9, 3, 1, 13, 12, 11, 14, 2, 6, 5, 10, 4, 0, 15, 8},
					 {9, 0, 5, 7, 2, 4, 10, 15, 14, 1, 11, 12, 6, 8, 3, 13},
					 {2, 12, 6, 10, 0, 11, 8, 3, 4, 13, 7, 5, 15, 14, 1, 9},
					 {12, 5, 1, 15, 14, 13, 4, 10, 0, 7, 6, 3, 9, 2, 8, 11},
					 {13, 11, 7, 14, 12, 1, 3, 9, 5, 0, 15, 4, 8, 6, 2, 10},
					 {6, 15, 14, 9, 11, 3, 0, 8, 12, 2, 13, 7, 1, 4, 10, 5},
					 {10, 2, 8, 4, 7, 6, 1, 5, 15, 11, 9, 14, 3, 12, 13, 0}};

struct lanes {
	uint64_t state[8][LANES_MAX];
	uint64_t hashed[LANES_MAX]; /* bytes, including the current block */
	uint64_t is_last[LANES_MAX]; /* all ones if the current block ends the message */
	const uint8_t *block[LANES_MAX];
	const struct task *task[LANES_MAX]; /* NULL: the lane is idle, and its result is ignored */
	uint8_t padded[LANES_MAX][BLOCK_BYTES];
};

/* ---- four lanes ---- */

static INLINE AVX2 words4 load4(const void *from)
{
	return (words4)_mm256_loadu_si256(from);
}

/* Rotate each word right.  AVX2 has no instruction for that, but can shuffle whole bytes. */
static INLINE AVX2 words4 rotate4(words4 x, unsigned bits, bool has_avx512)
{
	const uint64_t identity = 0x0706050403020100;
	const uint64_t even = identity >> bits | identity << (64 - bits);
	const uint64_t odd = even + 0x0808080808080808;

	if (has_avx512)
		return x >> bits | x << (64 - bits);
	if (bits == 63)
		return (x + x) | x >> 63;
	return (words4)_mm256_shuffle_epi8((__m256i)x, (__m256i)(words4){even, odd, even, odd});
}

/*
 * Apply one half of the function G (section 3.1) to the four columns of v, or to its four
 * diagonals. order points at the first of the round's message words that this half uses.
 */
static INLINE AVX2 void mix4(words4 v[16], const words4 m[16], const uint8_t *order, bool diagonal,
			     bool second, bool has_avx512)
{
#pragma GCC unroll 4
	for (size_t k = 0; k < 4; k++) {
		const size_t shift = diagonal;
		words4 *a = &v[k], *b = &v[4 + (k + shift) % 4];
		words4 *c = &v[8 + (k + 2 * shift) % 4], *d = &v[12 + (k + 3 * shift) % 4];

		*a = *a + m[order[2 * k]] + *b;
		*d = rotate4(*d ^ *a, second ? 16 : 32, has_avx512);
		*c += *d;
		*b = rotate4(*b ^ *c, second ? 63 : 24, has_avx512);
	}
}

/* Load two words of one block into the low half of a vector, and two of another into the high. */
static INLINE AVX2 __m256i load_pairs(const uint8_t *low, const uint8_t *high)
{
	return _mm256_set_m128i(_mm_loadu_si128((const void *)high),
				_mm_loadu_si128((const void *)low));
}

/* Apply the function F (section 3.2) in every lane, offset bytes after its current block. */
static INLINE AVX2 void compress4(struct lanes *l, size_t offset, bool has_avx512)
{
	words4 m[16], v[16];

#pragma GCC unroll 8
	for (size_t k = 0; k < 8; k++) {
		const size_t at = offset + 16 * k;
		const __m256i even = load_pairs(l->block[0] + at, l->block[2] + at);
		const __m256i odd = load_pairs(l->block[1] + at, l->block[3] + at);

		m[2 * k] = (words4)_mm256_unpacklo_epi64(even, odd);
		m[2 * k + 1] = (words4)_mm256_unpackhi_epi64(even, odd);
		v[k] = load4(l->state[k]);
		v[8 + k] = (words4){0} + iv[k];
	}
	v[12] ^= load4(l->hashed) + offset;
	v[14] ^= load4(l->is_last);
#pragma GCC unroll 12
	for (size_t round = 0; round < ROUNDS; round++) {
		const uint8_t *order = schedule[round % 10];

		mix4(v, m, order, false, false, has_avx512);
		mix4(v, m, order + 1, false, true, has_avx512);
		mix4(v, m, order + 8, true, false, has_avx512);
		mix4(v, m, order + 9, true, true, has_avx512);
	}
#pragma GCC unroll 8
	for (size_t k = 0; k < 8; k++)
		_mm256_storeu_si256((void *)l->state[k],
				    (__m256i)(load4(l->state[k]) ^ v[k] ^ v[8 + k]));
}

static AVX2 void compress4_avx2(struct lanes *l, size_t offset)
{
	compress4(l, offset, false);
}

/* The same code is faster with the rotations and the 32 registers of AVX-512. */
static AVX512 void compress4_avx512(struct lanes *l, size_t offset)
{
	compress4(l, offset, true);
}

/* ---- eight lanes ---- */

static INLINE AVX512 words8 load8(const void *from)
{
	return (words8)_mm512_loadu_si512(from);
}

static INLINE AVX512 words8 rotate8(words8 x, unsigned bits)
{
	return x >> bits | x << (64 - bits);
}

/* Do the same as mix4(). */
static INLINE AVX512 void mix8(words8 v[16], const words8 m[16], const uint8_t *order,
			       bool diagonal, bool second)
{
#pragma GCC unroll 4
	for (size_t k = 0; k < 4; k++) {
		const size_t shift = diagonal;
		words8 *a = &v[k], *b = &v[4 + (k + shift) % 4];
		words8 *c = &v[8 + (k + 2 * shift) % 4], *d = &v[12 + (k + 3 * shift) % 4];

		*a = *a + m[order[2 * k]] + *b;
		*d = rotate8(*d ^ *a, second ? 16 : 32);
		*c += *d;
		*b = rotate8(*b ^ *c, second ? 63 : 24);
	}
}

/* Load four words from each lane's block, so that m[k] has word k of all lanes. */
static INLINE AVX512 void load_transposed(const struct lanes *l, size_t offset, words8 m[4])
{
	const __m512i low = _mm512_set_epi64(13, 12, 5, 4, 9, 8, 1, 0);
	const __m512i high = _mm512_set_epi64(15, 14, 7, 6, 11, 10, 3, 2);
	__m512i rows[4]; /* the words of lane k, and then those of lane k + 4 */

#pragma GCC unroll 4
	for (size_t k = 0; k < 4; k++)
		rows[k] = _mm512_inserti64x4(
			_mm512_castsi256_si512((__m256i)load4(l->block[k] + offset)),
			(__m256i)load4(l->block[k + 4] + offset), 1);
	const __m512i even01 = _mm512_unpacklo_epi64(rows[0], rows[1]);
	const __m512i even23 = _mm512_unpacklo_epi64(rows[2], rows[3]);
	const __m512i odd01 = _mm512_unpackhi_epi64(rows[0], rows[1]);
	const __m512i odd23 = _mm512_unpackhi_epi64(rows[2], rows[3]);

	m[0] = (words8)_mm512_permutex2var_epi64(even01, low, even23);
	m[1] = (words8)_mm512_permutex2var_epi64(odd01, low, odd23);
	m[2] = (words8)_mm512_permutex2var_epi64(even01, high, even23);
	m[3] = (words8)_mm512_permutex2var_epi64(odd01, high, odd23);
}

/* Do the same as compress4(). */
static AVX512 void compress8_avx512(struct lanes *l, size_t offset)
{
	words8 m[16], v[16];

#pragma GCC unroll 4
	for (size_t k = 0; k < 16; k += 4)
		load_transposed(l, offset + 8 * k, &m[k]);
#pragma GCC unroll 8
	for (size_t k = 0; k < 8; k++) {
		v[k] = load8(l->state[k]);
		v[8 + k] = (words8){0} + iv[k];
	}
	v[12] ^= load8(l->hashed) + offset;
	v[14] ^= load8(l->is_last);
#pragma GCC unroll 12
	for (size_t round = 0; round < ROUNDS; round++) {
		const uint8_t *order = schedule[round % 10];

		mix8(v, m, order, false, false);
		mix8(v, m, order + 1, false, true);
		mix8(v, m, order + 8, true, false);
		mix8(v, m, order + 9, true, true);
	}
#pragma GCC unroll 8
	for (size_t k = 0; k < 8; k++)
		_mm512_storeu_si512(l->state[k], (__m512i)(load8(l->state[k]) ^ v[k] ^ v[8 + k]));
}

/* ---- messages in lanes ---- */

static const struct compressor {
	size_t lanes;
	void (*compress)(struct lanes *l, size_t offset);
} compressors[] = {
	[MULTIHASH_FOUR_AVX2] = {4, compress4_avx2},
	[MULTIHASH_FOUR_AVX512] = {4, compress4_avx512},
	[MULTIHASH_EIGHT_AVX512] = {8, compress8_avx512},
};

static void start_lane(struct lanes *l, size_t lane, const struct task *task)
{
	for (size_t k = 0; k < 8; k++)
		l->state[k][lane] = k ? iv[k] : iv[k] ^ PARAMETERS ^ (task->key ? KEY_LEN << 8 : 0);
	l->hashed[lane] = l->is_last[lane] = 0;
	l->task[lane] = task;
}

/*
 * Make the next block of a lane's message the current one.  The last is padded with zeros.
 * Return how many blocks, starting with this one, can be compressed without another call.
 */
static size_t advance_lane(struct lanes *l, size_t lane)
{
	const struct bytes message = l->task[lane]->message;
	const uint8_t *key = l->task[lane]->key;

	if (key && !l->hashed[lane]) { /* section 3.3: the key is the first block */
		memset(l->padded[lane], 0, BLOCK_BYTES);
		l->block[lane] = memcpy(l->padded[lane], key, KEY_LEN);
		l->hashed[lane] = BLOCK_BYTES;
		l->is_last[lane] = message.len ? 0 : UINT64_MAX;
		return 1;
	}
	const size_t offset = l->hashed[lane] - (key ? BLOCK_BYTES : 0);
	const size_t left = message.len - offset;

	l->hashed[lane] += MIN(left, (size_t)BLOCK_BYTES);
	if (left > BLOCK_BYTES) {
		l->block[lane] = message.at + offset;
		return (left - 1) / BLOCK_BYTES;
	}
	memset(l->padded[lane], 0, BLOCK_BYTES);
	if (left)
		memcpy(l->padded[lane], message.at + offset, left);
	l->block[lane] = l->padded[lane];
	l->is_last[lane] = UINT64_MAX;
	return 1;
}

/* Compress as many blocks as every busy lane has in a row.  At least one lane is busy. */
static void compress_run(struct lanes *l, const struct compressor *c)
{
	const uint8_t *readable = NULL;
	size_t blocks = SIZE_MAX;

	for (size_t lane = 0; lane < c->lanes; lane++) {
		if (!l->task[lane])
			continue;
		const size_t in_a_row = advance_lane(l, lane);

		blocks = MIN(blocks, in_a_row);
		readable = l->block[lane];
	}
	assert(readable);
	for (size_t lane = 0; lane < c->lanes; lane++)
		if (!l->task[lane])
			l->block[lane] = readable;
	for (size_t k = 0; k < blocks; k++)
		c->compress(l, k * BLOCK_BYTES);
	for (size_t lane = 0; lane < c->lanes; lane++)
		l->hashed[lane] += (blocks - 1) * BLOCK_BYTES;
}

static void finish_lane(struct lanes *l, size_t lane)
{
	for (size_t k = 0; k < HASH_LEN / 8; k++)
		bytes_put_u64(l->task[lane]->result->b + 8 * k, l->state[k][lane]);
	l->task[lane] = NULL;
}

static void hash_in_lanes(enum multihash_method method, const struct task *tasks, size_t count)
{
	const struct compressor *c = &compressors[method];
	alignas(words8) struct lanes l = {0};
	size_t started = 0, finished = 0;

	while (finished < count) {
		for (size_t lane = 0; lane < c->lanes && started < count; lane++)
			if (!l.task[lane])
				start_lane(&l, lane, &tasks[started++]);
		compress_run(&l, c);
		for (size_t lane = 0; lane < c->lanes; lane++) {
			if (l.task[lane] && l.is_last[lane]) {
				finish_lane(&l, lane);
				finished++;
			}
		}
	}
	explicit_bzero(&l, sizeof(l));
}

enum multihash_method multihash_supported(void)
{
	if (!__builtin_cpu_supports("avx2"))
		return MULTIHASH_PORTABLE;
	if (!__builtin_cpu_supports("avx512vl") || !__builtin_cpu_supports("avx512bw"))
		return MULTIHASH_FOUR_AVX2;
	return MULTIHASH_EIGHT_AVX512;
}

/* Processors with AVX-512 that are older than VBMI2, such as Skylake, lower their clock so much
 * after instructions on 512 bits that the other work loses more than the hashes gain. */
static enum multihash_method best_method(void)
{
	const enum multihash_method supported = multihash_supported();

	if (supported == MULTIHASH_EIGHT_AVX512 && !__builtin_cpu_supports("avx512vbmi2"))
		return MULTIHASH_FOUR_AVX512;
	return supported;
}

#else

enum multihash_method multihash_supported(void)
{
	return MULTIHASH_PORTABLE;
}

static enum multihash_method best_method(void)
{
	return MULTIHASH_PORTABLE;
}

#endif

enum multihash_method multihash_choose(enum multihash_method supported, size_t longest,
				       size_t total)
{
	assert(longest <= total);

	if (total <= 2 * longest) /* One lane is half as fast as libsodium. */
		return MULTIHASH_PORTABLE;
	if (supported != MULTIHASH_EIGHT_AVX512)
		return supported;
	if (total <= 4 * longest) /* Further lanes would wait for the longest message. */
		return MULTIHASH_FOUR_AVX512;
	if (total < EIGHT_LANES_BYTES_MIN)
		return MULTIHASH_FOUR_AVX512;
	return MULTIHASH_EIGHT_AVX512;
}

static void hash_tasks(enum multihash_method method, const struct task *tasks, size_t count)
{
	assert(method <= multihash_supported());
#ifdef __x86_64__
	if (method != MULTIHASH_PORTABLE) {
		hash_in_lanes(method, tasks, count);
		return;
	}
#endif
	for (size_t k = 0; k < count; k++)
		if (tasks[k].key)
			hash_keyed(tasks[k].key, tasks[k].message, tasks[k].result);
		else
			hash_blake(tasks[k].message, tasks[k].result);
}

static int longest_first(const void *a, const void *b)
{
	const struct task *x = a, *y = b;

	return (x->message.len < y->message.len) - (x->message.len > y->message.len);
}

static void make_sorted_tasks(const uint8_t *key, const struct bytes *messages, size_t count,
			      struct hash *results, struct task ret[MULTIHASH_MAX])
{
	assert(count <= MULTIHASH_MAX);
	for (size_t k = 0; k < count; k++)
		ret[k] = (struct task){messages[k], &results[k], key};
	qsort(ret, count, sizeof(*ret), longest_first);
}

void multihash_blake_with(enum multihash_method method, const uint8_t *key,
			  const struct bytes *messages, size_t count, struct hash *ret)
{
	struct task tasks[MULTIHASH_MAX];

	make_sorted_tasks(key, messages, count, ret, tasks);
	hash_tasks(method, tasks, count);
}

void multihash_blake(const uint8_t *key, const struct bytes *messages, size_t count,
		     struct hash *ret)
{
	struct task tasks[MULTIHASH_MAX];
	size_t total = 0;

	make_sorted_tasks(key, messages, count, ret, tasks);
	for (size_t k = 0; k < count; k++)
		total += tasks[k].message.len;
	for (size_t k = 0; k < count;) {
		const size_t longest = tasks[k].message.len;
		const enum multihash_method method =
			multihash_choose(best_method(), longest, total);
		/* Lanes may be worthwhile for the messages after a very long one. */
		const size_t taken = method == MULTIHASH_PORTABLE ? 1 : count - k;

		hash_tasks(method, &tasks[k], taken);
		total -= longest;
		k += taken;
	}
}
