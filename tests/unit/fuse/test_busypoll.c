// SPDX-License-Identifier: MIT
/* test_busypoll.c - polling continues while it succeeds, and costs little when it does not */
#include "fuse/busypoll.h"
#include "os/clock.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
// cmocka wants the headers above
#include <cmocka.h>

#define REQUESTS 10000
#define SOON_USEC 10
#define LATE_USEC 1000

static uint64_t now; /* only polling advances it */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): a name of ld --wrap */
typeof(clock_usec) __wrap_clock_usec;

uint64_t __wrap_clock_usec(void)
{
	return now;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static bool has_arrived(void *arrival)
{
	return ++now >= *(const uint64_t *)arrival;
}

/* Wait for count requests that each arrive after delay.  Return the time spent polling. */
static uint64_t serve(struct busypoll *b, unsigned count, uint64_t delay)
{
	const uint64_t begun = now;

	for (unsigned k = 0; k < count; k++)
		busypoll_wait(b, has_arrived, &(uint64_t){now + delay});
	return now - begun;
}

static void test_prompt_requests_are_all_polled_for(void **state)
{
	(void)state;
	assert_int_equal(serve(&(struct busypoll){0}, REQUESTS, SOON_USEC), REQUESTS * SOON_USEC);
}

static void test_an_attempt_is_limited(void **state)
{
	(void)state;
	assert_int_equal(serve(&(struct busypoll){0}, 1, LATE_USEC), BUSYPOLL_USEC);
}

static void test_late_requests_waste_little(void **state)
{
	(void)state;
	assert_in_range(serve(&(struct busypoll){0}, REQUESTS, LATE_USEC), 1, REQUESTS / 4);
}

static void test_polling_resumes_after_the_longest_pause(void **state)
{
	struct busypoll b = {0};

	(void)state;
	(void)serve(&b, REQUESTS, LATE_USEC);
	(void)serve(&b, BUSYPOLL_PAUSE_MAX, SOON_USEC);
	assert_int_equal(serve(&b, REQUESTS, SOON_USEC), REQUESTS * SOON_USEC);
}

static void test_a_rare_failure_skips_one_attempt(void **state)
{
	struct busypoll b = {0};

	(void)state;
	for (unsigned k = 0; k < 100; k++) {
		(void)serve(&b, 1, LATE_USEC);
		assert_int_equal(serve(&b, 10, SOON_USEC), 9 * SOON_USEC);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_prompt_requests_are_all_polled_for),
		cmocka_unit_test(test_an_attempt_is_limited),
		cmocka_unit_test(test_late_requests_waste_little),
		cmocka_unit_test(test_polling_resumes_after_the_longest_pause),
		cmocka_unit_test(test_a_rare_failure_skips_one_attempt),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
