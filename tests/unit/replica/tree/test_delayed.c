// SPDX-License-Identifier: MIT
/* test_delayed.c - the arrival times of changes that took a while */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#undef fail

#include "base/duration.h"
#include "replica/tree/delayed.h"

#define START (1000 * DAY_MS)

static struct delayed found;

static int begin(void **state)
{
	*state = kv_new_map();
	return !*state;
}

static int end(void **state)
{
	kv_free_map(*state);
	return 0;
}

static void note(struct kv *kv, uint64_t inc, uint64_t t, int64_t made_ms, int64_t arrived_ms)
{
	assert_int_equal(
		delayed_note(kv, (struct stamp){t, inc}, START + made_ms, START + arrived_ms),
		ERR_OK);
}

/* Return when a record arrived, if it was on its way at since_ms; or else -1. */
static int64_t arrival(struct kv *kv, uint64_t inc, uint64_t t, int64_t since_ms)
{
	assert_int_equal(delayed_load(kv, START + since_ms, &found), ERR_OK);
	const int64_t ms = delayed_arrival(&found, (struct stamp){t, inc});

	return ms ? ms - START : -1;
}

static void test_runs(void **state)
{
	struct kv *kv = *state;

	note(kv, 1, 5, 0, DELAYED_MIN_MS - 1);
	assert_int_equal(arrival(kv, 1, 5, 1), -1);
	note(kv, 1, 10, 2000, DAY_MS);
	note(kv, 2, 15, HOUR_MS, DAY_MS + 1);
	note(kv, 1, 20, HOUR_MS, DAY_MS + 5000);
	note(kv, 1, 30, DAY_MS + 1000, DAY_MS + 9000); /* made after the run began to arrive */
	note(kv, 1, 40, 2 * HOUR_MS, 2 * DAY_MS); /* after a pause */
	assert_int_equal(arrival(kv, 1, 10, 3 * HOUR_MS), DAY_MS + 5000);
	assert_int_equal(found.oldest_ms, START + 2000);
	assert_int_equal(arrival(kv, 2, 15, 3 * HOUR_MS), DAY_MS + 1);
	assert_int_equal(arrival(kv, 2, 10, 3 * HOUR_MS), -1);
	assert_int_equal(arrival(kv, 0, 20, 3 * HOUR_MS), DAY_MS + 5000);
	assert_int_equal(arrival(kv, 1, 20, DAY_MS + 5001), -1);
	assert_int_equal(arrival(kv, 1, 30, DAY_MS + 5001), DAY_MS + 9000);
	assert_int_equal(arrival(kv, 1, 40, 2 * DAY_MS), 2 * DAY_MS);
	assert_int_equal(arrival(kv, 1, 40, 2 * DAY_MS + 1), -1);
	assert_int_equal(found.oldest_ms, START + 2 * DAY_MS + 1);
}

static enum err count_row(void *count, struct bytes, struct bytes)
{
	++*(uint32_t *)count;
	return ERR_OK;
}

/* A clock that is some seconds behind makes every change look delayed. */
static void test_short_delays_make_way(void **state)
{
	struct kv *kv = *state;
	uint32_t rows = 0;

	note(kv, 1, 1, 0, DAY_MS);
	for (uint32_t k = 1; k <= 2 * DELAYED_RUNS_MAX; k++)
		note(kv, 2, k, DAY_MS + k * HOUR_MS, DAY_MS + k * HOUR_MS + 5000);
	assert_int_equal(arrival(kv, 1, 1, HOUR_MS), DAY_MS);
	assert_int_equal(kv_each(kv, bytes_text("t"), count_row, &rows), ERR_OK);
	assert_int_equal(rows, DELAYED_RUNS_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_runs, begin, end),
		cmocka_unit_test_setup_teardown(test_short_delays_make_way, begin, end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
