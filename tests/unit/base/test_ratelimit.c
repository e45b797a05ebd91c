// SPDX-License-Identifier: MIT
/* test_ratelimit.c - rate limits, by example and against their formulas written out in full */
#include "base/ratelimit.h"
#include "base/rng.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define SECOND UINT64_C(1000000)
#define SEEDS 500
#define USES 200

static void test_take(void **state)
{
	uint64_t bucket = 0;

	(void)state;
	for (int i = 0; i < 4; i++)
		assert_int_equal(ratelimit_take(&bucket, 3, 100, 5000), i < 3);
	assert_false(ratelimit_take(&bucket, 3, 100, 5099));
	assert_true(ratelimit_take(&bucket, 3, 100, 5100));
	for (int i = 0; i < 4; i++) /* at most one burst is saved up */
		assert_int_equal(ratelimit_take(&bucket, 3, 100, 99000), i < 3);
}

static void test_charge(void **state)
{
	uint64_t bucket = 0;

	(void)state;
	assert_int_equal(ratelimit_charge(&bucket, 50, 50, 10, SECOND), 0);
	assert_int_equal(ratelimit_charge(&bucket, 20, 50, 10, SECOND), 2 * SECOND);
	assert_int_equal(ratelimit_charge(&bucket, 0, 50, 10, 3 * SECOND - 1), 1);
	assert_int_equal(ratelimit_charge(&bucket, 51, 50, 10, 900 * SECOND), SECOND / 10);
}

static void test_bandwidth(void **state)
{
	const uint64_t ready = 6 * SECOND - RATELIMIT_BURST_USEC;
	struct ratelimit limit = {0};

	(void)state;
	ratelimit_spend(&limit, UINT32_MAX, SECOND);
	assert_true(ratelimit_allows(&limit, SECOND));
	ratelimit_set(&limit, 1000);
	ratelimit_spend(&limit, 1000, 5 * SECOND);
	ratelimit_set(&limit, 1000);
	assert_false(ratelimit_allows(&limit, ready - 1));
	assert_true(ratelimit_allows(&limit, ready));
	ratelimit_set(&limit, 2000);
	assert_true(ratelimit_allows(&limit, 5 * SECOND));
}

/* Return a number below 2^bits.  Every order of magnitude is equally likely. */
static uint32_t random_size(struct rng *rng, unsigned bits)
{
	return (uint32_t)rng_below(rng, UINT64_C(1) << rng_below(rng, bits + 1));
}

static void compare_take(struct rng *rng)
{
	const uint32_t burst = random_size(rng, 8), interval = random_size(rng, 32);
	uint64_t now = 0, full = 0, expected = 0;

	for (int i = 0; i < USES; i++, now += random_size(rng, 20)) {
		const uint64_t then = MAX(expected, now) + interval;
		const bool taken = then - now <= (uint64_t)burst * interval;

		if (taken)
			expected = then;
		assert_int_equal(ratelimit_take(&full, burst, interval, now), taken);
		assert_int_equal(full, expected);
	}
}

static void compare_charge(struct rng *rng)
{
	const uint32_t burst = random_size(rng, 32);
	const uint64_t rate = UINT64_C(1) + random_size(rng, 32);
	uint64_t now = 0, full = 0, expected = 0;

	for (int i = 0; i < USES; i++, now += random_size(rng, 28)) {
		const uint32_t amount = random_size(rng, 32);
		const uint64_t allowed = now + burst * SECOND / rate;

		expected = MAX(expected, now) + amount * SECOND / rate;
		assert_int_equal(ratelimit_charge(&full, amount, burst, rate, now),
				 expected > allowed ? expected - allowed : 0);
		assert_int_equal(full, expected);
	}
}

static void compare_spend(struct rng *rng)
{
	const uint64_t rate = random_size(rng, 32);
	struct ratelimit limit = {0};
	uint64_t now = 0, expected = 0;

	ratelimit_set(&limit, rate);
	for (int i = 0; i < USES; i++, now += random_size(rng, 18)) {
		const uint32_t bytes = random_size(rng, 32);

		assert_int_equal(ratelimit_allows(&limit, now), expected <= now);
		if (rate)
			expected = MAX(expected, now - MIN(now, 20000)) + bytes * SECOND / rate;
		ratelimit_spend(&limit, bytes, now);
		assert_int_equal(limit.ready_usec, expected);
	}
}

static void test_formulas(void **state)
{
	struct rng rng;

	(void)state;
	for (uint64_t seed = 0; seed < SEEDS; seed++) {
		rng_init_number(&rng, seed);
		compare_take(&rng);
		compare_charge(&rng);
		compare_spend(&rng);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_take),
		cmocka_unit_test(test_charge),
		cmocka_unit_test(test_bandwidth),
		cmocka_unit_test(test_formulas),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
