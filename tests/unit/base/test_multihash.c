// SPDX-License-Identifier: MIT
/* test_multihash.c - every result must equal libsodium's hash of that message alone */
#include "base/hash.h"
#include "base/multihash.h"
#include "base/rng.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

static struct rng rng;

/* Check multihash_blake() and each method that this processor supports.  key may be NULL. */
static void check_methods(const uint8_t *key, const struct bytes *messages, size_t count)
{
	struct hash expected[MULTIHASH_MAX + 1] = {0}, actual[MULTIHASH_MAX + 1] = {0};

	for (size_t k = 0; k < count; k++)
		if (key)
			hash_keyed(key, messages[k], &expected[k]);
		else
			hash_blake(messages[k], &expected[k]);
	multihash_blake(key, messages, count, actual);
	assert_memory_equal(actual, expected, sizeof(expected));
	for (enum multihash_method method = 0; method <= multihash_supported(); method++) {
		memset(actual, 0, sizeof(actual));
		multihash_blake_with(method, key, messages, count, actual);
		assert_memory_equal(actual, expected, sizeof(expected));
	}
}

/* Each message ends with its allocation, so that a sanitizer sees a read beyond it. */
static void check_lengths(const size_t *lens, size_t count)
{
	struct bytes messages[MULTIHASH_MAX] = {0};
	uint8_t *buffers[MULTIHASH_MAX], key[KEY_LEN];

	for (size_t k = 0; k < count; k++) {
		const size_t misalignment = 1 + rng_u64(&rng) % 64;

		buffers[k] = malloc(misalignment + lens[k]);
		assert_non_null(buffers[k]);
		rng_bytes(&rng, buffers[k], misalignment + lens[k]);
		messages[k] = (struct bytes){lens[k] ? buffers[k] + misalignment : NULL, lens[k]};
	}
	rng_bytes(&rng, key, sizeof(key));
	check_methods(key, messages, count);
	check_methods(NULL, messages, count);
	for (size_t k = 0; k < count; k++)
		free(buffers[k]);
}

static void test_every_short_length_in_every_lane(void **state)
{
	(void)state;
	for (size_t len = 0; len <= 700; len++) {
		const size_t lens[] = {len, len, len, len, len, 700, 700 - len, len, len, len, len};

		for (size_t count = 0; count <= ARRAY_LEN(lens); count++)
			check_lengths(lens, count);
	}
}

static void test_lanes_that_end_at_different_times(void **state)
{
	size_t lens[MULTIHASH_MAX];

	(void)state;
	for (size_t round = 0; round < 2000; round++) {
		for (size_t k = 0; k < MULTIHASH_MAX; k++) {
			const size_t boundary = rng_u64(&rng) % 12 * 128;

			lens[k] = boundary + rng_u64(&rng) % 3 - (boundary > 0);
		}
		check_lengths(lens, 1 + round % MULTIHASH_MAX);
	}
}

static void test_lengths_of_real_blocks(void **state)
{
	const size_t one_long[] = {20000, 516u << 10, 30000, 25000};
	size_t lens[MULTIHASH_MAX];

	(void)state;
	check_lengths(one_long, ARRAY_LEN(one_long));
	for (size_t count = 1; count <= MULTIHASH_MAX; count += 3) {
		for (size_t k = 0; k < count; k++)
			lens[k] = rng_u64(&rng) % (516u << 10);
		check_lengths(lens, count);
	}
}

static void test_the_choice_of_a_method(void **state)
{
	enum { KIB = 1024 };
	static const struct {
		size_t longest, total;
		enum multihash_method with_avx2, with_avx512;
	} rows[] = {
		{0, 0, MULTIHASH_PORTABLE, MULTIHASH_PORTABLE},
		{300 * KIB, 300 * KIB, MULTIHASH_PORTABLE, MULTIHASH_PORTABLE},
		{300 * KIB, 600 * KIB, MULTIHASH_PORTABLE, MULTIHASH_PORTABLE},
		{300 * KIB, 600 * KIB + 1, MULTIHASH_FOUR_AVX2, MULTIHASH_FOUR_AVX512},
		{100 * KIB, 400 * KIB, MULTIHASH_FOUR_AVX2, MULTIHASH_FOUR_AVX512},
		{100 * KIB, 400 * KIB + 1, MULTIHASH_FOUR_AVX2, MULTIHASH_EIGHT_AVX512},
		{16 * KIB, 256 * KIB - 1, MULTIHASH_FOUR_AVX2, MULTIHASH_FOUR_AVX512},
		{16 * KIB, 256 * KIB, MULTIHASH_FOUR_AVX2, MULTIHASH_EIGHT_AVX512},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const size_t longest = rows[k].longest, total = rows[k].total;

		assert_int_equal(multihash_choose(MULTIHASH_PORTABLE, longest, total),
				 MULTIHASH_PORTABLE);
		assert_int_equal(multihash_choose(MULTIHASH_FOUR_AVX2, longest, total),
				 rows[k].with_avx2);
		assert_int_equal(multihash_choose(MULTIHASH_FOUR_AVX512, longest, total),
				 MIN(rows[k].with_avx512, MULTIHASH_FOUR_AVX512));
		assert_int_equal(multihash_choose(MULTIHASH_EIGHT_AVX512, longest, total),
				 rows[k].with_avx512);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_short_length_in_every_lane),
		cmocka_unit_test(test_lanes_that_end_at_different_times),
		cmocka_unit_test(test_lengths_of_real_blocks),
		cmocka_unit_test(test_the_choice_of_a_method),
	};

	if (multihash_supported() != MULTIHASH_EIGHT_AVX512)
		print_message("This processor lacks AVX-512, so some methods are not tested.\n");
	rng_init_number(&rng, 1);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
