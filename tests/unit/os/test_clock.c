// SPDX-License-Identifier: MIT
/* test_clock.c - the time-out for a deadline, with a clock that advances at each reading */
#include "base/bytes.h"
#include "os/clock.h"
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

constexpr uint64_t NOW_USEC = 5'000'000;
constexpr uint64_t READING_USEC = 2'000; /* as if the thread were interrupted after each reading */

static uint64_t next_usec;

int __wrap_clock_gettime(clockid_t which, struct timespec *ret);
int __wrap_clock_gettime([[maybe_unused]] clockid_t which, struct timespec *ret)
{
	*ret = clock_at(next_usec);
	next_usec += READING_USEC;
	return 0;
}

static void test_timeouts([[maybe_unused]] void **state)
{
	static const struct {
		uint64_t deadline_usec;
		int timeout_ms;
	} rows[] = {
		{0, 0},
		{NOW_USEC - 1, 0},
		{NOW_USEC, 0},
		{NOW_USEC + 1, 1},
		{NOW_USEC + 1000, 1},
		{NOW_USEC + 1001, 2},
		{NOW_USEC + UINT64_C(1000) * INT_MAX, INT_MAX},
		{NOW_USEC + UINT64_C(1000) * INT_MAX + 1, INT_MAX},
		{UINT64_MAX, INT_MAX},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		next_usec = NOW_USEC;
		assert_int_equal(clock_timeout_ms(rows[k].deadline_usec), rows[k].timeout_ms);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_timeouts)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
