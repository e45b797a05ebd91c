// SPDX-License-Identifier: MIT
/* test_write_state.c - the phases in which a device may write, and the transitions between them */
#include "replica/parts/core/write_state.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void a_restart_resumes_the_incarnation(void **state)
{
	struct write_state w = {0};

	(void)state;
	assert_false(write_state_is_started(&w));
	assert_false(write_state_is_resumed(&w));
	write_state_start(&w, true);
	assert_true(write_state_is_active(&w));
	assert_true(write_state_is_resumed(&w));
	write_state_begun(&w);
	assert_true(write_state_is_active(&w));
	assert_false(write_state_is_resumed(&w));
}

static void a_new_or_moved_store_needs_an_incarnation(void **state)
{
	struct write_state stores[2] = {0};

	(void)state;
	write_state_start(&stores[0], false);
	write_state_set_moved(&stores[1], true);
	write_state_start(&stores[1], true);
	for (size_t k = 0; k < 2; k++) {
		struct write_state *w = &stores[k];
		assert_true(write_state_is_pending(w));
		assert_false(write_state_is_active(w));
		assert_false(write_state_is_resumed(w));
		write_state_begun(w);
		assert_true(write_state_is_active(w));
	}
}

/* A peer can cause an attempt at any time, so no phase may refuse its result. */
static void every_phase_takes_the_result_of_an_attempt(void **state)
{
	(void)state;
	for (enum write_phase phase = 0; phase < WRITE_PHASES; phase++) {
		const struct write_state before = {.phase = phase};
		const bool started = write_state_is_started(&before);
		struct write_state begun = before, failed = before;

		write_state_begun(&begun);
		assert_int_equal(begun.phase, started ? WRITE_ACTIVE : WRITE_WAITING);
		write_state_no_slot(&failed);
		assert_int_equal(failed.phase, started ? WRITE_FULL : WRITE_WAITING_FULL);
		assert_true(write_state_is_full(&failed));
		assert_int_equal(write_state_is_resumed(&failed), started);
	}
}

static void only_a_waiting_device_may_start(void **state)
{
	(void)state;
	for (enum write_phase phase = 0; phase < WRITE_PHASES; phase++) {
		const bool waiting = !write_state_is_started(&(struct write_state){.phase = phase});

		assert_int_equal(write_state_allows(phase, WRITE_RESUME), waiting);
		assert_int_equal(write_state_allows(phase, WRITE_RENEW), waiting);
	}
}

static void a_start_frees_no_slot(void **state)
{
	(void)state;
	for (int has_incarnation = 0; has_incarnation < 2; has_incarnation++) {
		struct write_state w = {0};

		write_state_no_slot(&w);
		write_state_start(&w, has_incarnation);
		assert_true(write_state_is_started(&w));
		assert_true(write_state_is_full(&w));
		assert_int_equal(write_state_is_pending(&w), !has_incarnation);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_restart_resumes_the_incarnation),
		cmocka_unit_test(a_new_or_moved_store_needs_an_incarnation),
		cmocka_unit_test(every_phase_takes_the_result_of_an_attempt),
		cmocka_unit_test(only_a_waiting_device_may_start),
		cmocka_unit_test(a_start_frees_no_slot),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
