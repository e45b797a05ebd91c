// SPDX-License-Identifier: MIT
/* test_eventcount.c - waiting for a condition: no lost wake-up, no polling, bounded cost */
#include "os/clock.h"
#include "os/eventcount.h"
#include <setjmp.h>
#include <stdarg.h>
#include <unistd.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define HANG_SECONDS 120
#define PLAYERS 3
#define ROUNDS 300
#define SLOW_TEST_USEC UINT64_C(2000)

static const struct eventcount_limits forever = {.timeout_ms = EVENTCOUNT_FOREVER};
static struct eventcount events;
static _Atomic unsigned turn;

static bool never(void *arg)
{
	++*(unsigned *)arg;
	return false;
}

/* Without a change, the condition is tested only at the start and at the timeout. */
static void test_idle_wait_does_not_poll(void **state)
{
	const struct eventcount_limits limits = {.timeout_ms = 100, .rest_ms = 1};
	const uint64_t began = clock_usec();
	unsigned tests = 0;

	(void)state;
	assert_false(eventcount_wait(&events, limits, never, &tests));
	assert_in_range(tests, 1, 2);
	assert_true(clock_usec() - began >= 100000);
	tests = 0;
	assert_false(eventcount_wait(&events, (struct eventcount_limits){0}, never, &tests));
	assert_int_equal(tests, 1);
}

static bool change_during_test(void *arg)
{
	eventcount_signal(&events);
	return ++*(unsigned *)arg == 3;
}

static void test_change_during_a_test_is_seen(void **state)
{
	unsigned tests = 0;

	(void)state;
	assert_true(eventcount_wait(&events, forever, change_during_test, &tests));
	assert_int_equal(tests, 3);
}

static bool is_my_turn(void *arg)
{
	return turn % PLAYERS == *(const unsigned *)arg;
}

static void *play(void *arg)
{
	for (int i = 0; i < ROUNDS && eventcount_wait(&events, forever, is_my_turn, arg); i++) {
		turn++;
		eventcount_signal(&events);
	}
	return NULL;
}

/* Threads take turns.  One lost wake-up would stop them all. */
static void test_no_wakeup_is_lost(void **state)
{
	pthread_t threads[PLAYERS];
	unsigned numbers[PLAYERS];

	(void)state;
	for (unsigned i = 0; i < PLAYERS; i++) {
		numbers[i] = i;
		assert_int_equal(pthread_create(&threads[i], NULL, play, &numbers[i]), 0);
	}
	for (unsigned i = 0; i < PLAYERS; i++)
		assert_int_equal(pthread_join(threads[i], NULL), 0);
	assert_int_equal(turn, PLAYERS * ROUNDS);
}

static bool slow_change_during_test(void *arg)
{
	const uint64_t until = clock_usec() + SLOW_TEST_USEC;

	while (clock_usec() < until)
		eventcount_signal(&events);
	return change_during_test(arg);
}

/* Three tests have two rests between them, although there are changes all the time. */
static void test_waiter_rests_between_tests(void **state)
{
	const struct eventcount_limits limits = {.timeout_ms = EVENTCOUNT_FOREVER, .rest_ms = 10};
	const struct eventcount_limits expensive = {.timeout_ms = EVENTCOUNT_FOREVER,
						    .expensive = true};
	uint64_t began = clock_usec();
	unsigned tests = 0;

	(void)state;
	assert_true(eventcount_wait(&events, limits, change_during_test, &tests));
	assert_true(clock_usec() - began >= 20000);
	began = clock_usec();
	tests = 0;
	assert_true(eventcount_wait(&events, expensive, slow_change_during_test, &tests));
	assert_true(clock_usec() - began >= (3 + 2 * 4) * SLOW_TEST_USEC);
}

static void test_rest_ends_at_the_timeout(void **state)
{
	const struct eventcount_limits limits = {.timeout_ms = 1, .rest_ms = UINT32_MAX};
	unsigned tests = 0;

	(void)state;
	assert_false(eventcount_wait(&events, limits, never, &tests));
	assert_in_range(tests, 1, 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_idle_wait_does_not_poll),
		cmocka_unit_test(test_change_during_a_test_is_seen),
		cmocka_unit_test(test_no_wakeup_is_lost),
		cmocka_unit_test(test_waiter_rests_between_tests),
		cmocka_unit_test(test_rest_ends_at_the_timeout),
	};

	(void)alarm(HANG_SECONDS);
	eventcount_init(&events);
	const int failed = cmocka_run_group_tests(tests, NULL, NULL);

	eventcount_destroy(&events);
	return failed;
}
