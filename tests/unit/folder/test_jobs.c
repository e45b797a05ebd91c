// SPDX-License-Identifier: MIT
/* test_jobs.c - when background jobs start, and when they wake the timer */
#include "folder/jobs.h"
#include <setjmp.h>
#include <stdarg.h>
// cmocka needs the headers above.
#include <cmocka.h>

static struct jobs *jobs;
static uint64_t now;
static unsigned wakes;
static enum err result, refusal;
static void (*queued)(void *arg);
static void *queued_arg;

uint64_t __wrap_clock_usec(void);
uint64_t __wrap_clock_usec(void)
{
	return now;
}

static enum err run(struct host *h)
{
	(void)h;
	return result;
}

static void no_lock(struct host *h)
{
	(void)h;
}

static enum err submit(struct host *h, void (*job)(void *arg), void *arg)
{
	(void)h;
	assert_null(queued);
	queued = refusal ? NULL : job;
	queued_arg = arg;
	return refusal;
}

static void wake(void *arg)
{
	(void)arg;
	wakes++;
}

/* Let the job that waits in the pool end with e. */
static void finish(enum err e)
{
	assert(queued);
	result = e;
	queued(queued_arg);
	queued = NULL;
}

/* Act as the timer at this time, and return the next one. */
static uint64_t tick(uint64_t usec)
{
	now = usec;
	jobs_run_due(jobs);
	return jobs_set_timer(jobs);
}

static int setup(void **state)
{
	static const struct job_kind kind = {.run = run, .retry_usec = 10, .doublings = 2};
	struct jobs_config c = {
		.lock = no_lock, .unlock = no_lock, .submit = submit, .sooner = wake};

	(void)state;
	for (int id = 0; id < JOB_COUNT; id++)
		c.kinds[id] = &kind;
	jobs = jobs_new(&c);
	wakes = 0;
	refusal = ERR_OK;
	return jobs && tick(1) == JOB_NEVER ? 0 : -1;
}

static int teardown(void **state)
{
	(void)state;
	jobs_free(jobs);
	return 0;
}

static void test_idle_jobs_set_no_timer(void **state)
{
	(void)state;
	jobs_update_timer(jobs);
	jobs_start(jobs, JOB_GIT);
	finish(ERR_OK);
	assert_int_equal(wakes, 0);
	assert_int_equal(jobs_set_timer(jobs), JOB_NEVER);
}

static void test_the_earliest_request_counts(void **state)
{
	(void)state;
	jobs_schedule(jobs, JOB_GIT, 50);
	jobs_schedule(jobs, JOB_GIT, 70);
	assert_int_equal(wakes, 1);
	assert_int_equal(tick(49), 50);
	assert_null(queued);
	assert_int_equal(tick(50), JOB_NEVER);
	finish(ERR_OK);
	assert_true(jobs_is_idle(jobs, JOB_GIT));
}

static void test_a_request_during_a_run_waits_for_its_end(void **state)
{
	(void)state;
	jobs_start(jobs, JOB_GIT);
	jobs_start(jobs, JOB_GIT);
	jobs_schedule(jobs, JOB_GIT, 5);
	assert_int_equal(tick(6), JOB_NEVER);
	finish(ERR_OK);
	assert_int_equal(wakes, 1);
	assert_int_equal(jobs_set_timer(jobs), 5);
}

static void test_failures_in_a_row_double_the_back_off(void **state)
{
	(void)state;
	static const uint64_t waits[] = {10, 20, 40, 40};

	jobs_start(jobs, JOB_GIT);
	for (size_t k = 0; k < ARRAY_LEN(waits); k++) {
		finish(ERR_IO);
		jobs_start(jobs, JOB_GIT);
		assert_int_equal(jobs_get(jobs, JOB_GIT)->error, ERR_IO);
		assert_int_equal(jobs_set_timer(jobs), now + waits[k]);
		(void)tick(now + waits[k]);
	}
	finish(ERR_OK);
	jobs_start(jobs, JOB_GIT);
	finish(ERR_IO);
	assert_int_equal(jobs_set_timer(jobs), now + 10);
}

static void test_a_reset_covers_the_run_in_progress(void **state)
{
	(void)state;
	jobs_start(jobs, JOB_GIT);
	jobs_reset(jobs, JOB_GIT);
	finish(ERR_IO);
	assert_int_equal(jobs_get(jobs, JOB_GIT)->error, ERR_OK);
	(void)tick(now);
	finish(ERR_IO);
	assert_int_equal(jobs_get(jobs, JOB_GIT)->error, ERR_IO);
}

static void test_a_job_that_the_pool_refuses_stays_due(void **state)
{
	(void)state;
	refusal = ERR_NOMEM;
	jobs_start(jobs, JOB_GIT);
	assert_int_equal(jobs_set_timer(jobs), now + SECOND_USEC);
}

static void test_nothing_starts_after_a_stop(void **state)
{
	(void)state;
	jobs_stop(jobs);
	jobs_start(jobs, JOB_GIT);
	assert_int_equal(wakes, 0);
	assert_int_equal(tick(now), JOB_NEVER);
	assert_null(queued);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_idle_jobs_set_no_timer),
		TEST(test_the_earliest_request_counts),
		TEST(test_a_request_during_a_run_waits_for_its_end),
		TEST(test_failures_in_a_row_double_the_back_off),
		TEST(test_a_reset_covers_the_run_in_progress),
		TEST(test_a_job_that_the_pool_refuses_stays_due),
		TEST(test_nothing_starts_after_a_stop),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
