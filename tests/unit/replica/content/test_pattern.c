// SPDX-License-Identifier: MIT
/* test_pattern.c - readers in order, in strides and backward are foreseen, others are not */
#include "base/rng.h"
#include "replica/content/pattern.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define BLOCK (128u << 10)
#define BLOCKS 8192

struct outcome {
	uint32_t missed, fetched; /* blocks: read and not foreseen; foreseen */
};

/* So many reads of a block each, from that one on, so many apart (0: anywhere). */
static struct outcome reading(int64_t at, int64_t step, uint32_t count)
{
	static bool told[BLOCKS];
	struct span spans[PATTERN_STRIDES_MAX];
	struct pattern p = {0};
	struct outcome o = {0};
	struct rng rng;

	rng_init(&rng, (const uint8_t[32]){0});
	memset(told, 0, sizeof(told));
	for (; count--; at = step ? at + step : (int64_t)rng_below(&rng, BLOCKS)) {
		const struct span read = {(uint64_t)at * BLOCK, BLOCK};
		o.missed += !told[at];
		const uint32_t n = pattern_read(&p, read, (uint64_t)BLOCKS * BLOCK, spans);
		assert_int_equal(pattern_read(&p, read, (uint64_t)BLOCKS * BLOCK, spans + n % 32),
				 0);
		for (const struct span *s = spans; s < spans + n; s++) {
			assert_in_range(s->off + s->len, s->off + 1, (uint64_t)BLOCKS * BLOCK);
			for (uint64_t b = s->off / BLOCK; b * BLOCK < s->off + s->len; b++) {
				o.fetched += !told[b];
				told[b] = true;
			}
		}
	}
	return o;
}

static void test_in_order(void **state)
{
	(void)state;
	assert_in_range(reading(0, 1, BLOCKS).missed, 0, 3);
	assert_in_range(reading(4000, 1, 4000).missed, 0, 3);
	assert_int_equal(reading(0, 1, 1).fetched, 0); /* a header */
	assert_in_range(reading(0, 1, 10).fetched, 1, 50);
}

static void test_in_strides(void **state)
{
	(void)state;
	for (int64_t step = -40; step <= 40; step += 80) {
		const struct outcome o = reading(step < 0 ? BLOCKS - 1 : 100, step, 200);
		assert_in_range(o.missed, 0, 4);
		assert_in_range(o.fetched, 0, 200 + PATTERN_STRIDES_MAX);
	}
}

static void test_backward(void **state)
{
	(void)state;
	assert_in_range(reading(BLOCKS - 1, -1, BLOCKS).missed, 0, 16);
}

static void test_at_random(void **state)
{
	(void)state;
	assert_in_range(reading(77, 0, 1000).fetched, 0, 10);
}

/* What could not be looked at is told again. */
static void test_told_again(void **state)
{
	struct span spans[PATTERN_STRIDES_MAX];
	struct pattern p = {0};

	(void)state;
	assert_int_equal(pattern_read(&p, (struct span){0, BLOCK}, 1u << 30, spans), 0);
	assert_int_equal(pattern_read(&p, (struct span){BLOCK, BLOCK}, 1u << 30, spans), 1);
	assert_int_equal(spans[0].len, PATTERN_NEAR);
	pattern_again_from(&p, 4 * BLOCK);
	pattern_again_from(&p, 5 * BLOCK);
	assert_int_equal(pattern_read(&p, (struct span){2 * BLOCK, BLOCK}, 1u << 30, spans), 1);
	assert_int_equal(spans[0].off, 4 * BLOCK);
}

/* The largest file, and leaps from end to end of it. */
static void test_far_out(void **state)
{
	struct span spans[PATTERN_STRIDES_MAX];
	struct pattern p = {0};

	(void)state;
	for (int k = -3; k <= 3; k++) {
		const uint64_t off = (INT64_MAX - 1) / 3 * (uint64_t)(3 - (k < 0 ? -k : k));
		const uint32_t n = pattern_read(&p, (struct span){off, 1}, INT64_MAX, spans);
		for (uint32_t i = 0; i < n; i++)
			assert_true(spans[i].off + spans[i].len <= INT64_MAX);
	}
}

/* As the kernel does it: a megabyte each, two at a time; each is parked and comes again. */
static void test_large_reads_come_twice(void **state)
{
	const uint64_t mib = 1 << 20;
	struct span spans[PATTERN_STRIDES_MAX];
	struct pattern p = {.begin = 0};

	(void)state;
	for (uint64_t k = 0; k < 40; k += 2)
		for (uint64_t n = 0; n < 4; n++) {
			const uint64_t at =
				k + (n & 1 ? k != 20 : k == 20); /* once the second is first */
			(void)pattern_read(&p, (struct span){at * mib, mib}, 1000 * mib, spans);
		}
	assert_int_equal(p.window, PATTERN_WINDOW_MAX);
	assert_true(p.done > 80 * mib);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_large_reads_come_twice),
		cmocka_unit_test(test_in_order),
		cmocka_unit_test(test_in_strides),
		cmocka_unit_test(test_backward),
		cmocka_unit_test(test_at_random),
		cmocka_unit_test(test_far_out),
		cmocka_unit_test(test_told_again),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
