// SPDX-License-Identifier: MIT
/* test_burst.c - when a burst begins and ends, and how long a stage waits in it */
#include "base/burst.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define START 1000000

static void test_backlog_must_be_unbroken(void **state)
{
	struct burst b = {0};

	(void)state;
	burst_arrive(&b, START);
	burst_queued(&b, BURST_BACKLOG - 1);
	burst_queued(&b, 0);
	for (int k = 0; k < BURST_BACKLOG; k++) {
		assert_int_equal(burst_deadline(&b, UINT64_MAX), 0);
		burst_queued(&b, 1);
	}
	assert_int_equal(burst_deadline(&b, UINT64_MAX), START + BURST_QUIET_USEC);
	assert_int_equal(burst_deadline(&b, START + 1), START + 1);
}

static void test_only_a_pause_ends_a_burst(void **state)
{
	const uint64_t next = START + BURST_QUIET_USEC - 1;
	struct burst b = {0};

	(void)state;
	burst_arrive(&b, START);
	burst_queued(&b, 1);
	burst_queued(&b, UINT32_MAX);
	burst_queued(&b, 0);
	burst_arrive(&b, next);
	assert_int_equal(burst_deadline(&b, UINT64_MAX), next + BURST_QUIET_USEC);
	burst_arrive(&b, next + BURST_QUIET_USEC);
	assert_int_equal(burst_deadline(&b, UINT64_MAX), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_backlog_must_be_unbroken),
		cmocka_unit_test(test_only_a_pause_ends_a_burst),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
