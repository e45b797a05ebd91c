// SPDX-License-Identifier: MIT
/* test_arrivals.c - order, batches, waiting for them, the number of jobs, and the size limit */
#include "base/duration.h"
#include "folder/arrivals.h"
#include "os/clock.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define MIB ((size_t)1 << 20)

static const struct outlook urgent = {.is_urgent = true};
static const struct outlook transfer = {.owed_bytes = 4 * MIB, .rate = 100 * MIB};

static enum arrivals_result add_with(struct arrivals *q, uint8_t number, const struct outlook *peer)
{
	return arrivals_add(q, number, (struct bytes){&number, 1}, peer);
}

static enum arrivals_result add(struct arrivals *q, uint8_t number)
{
	return add_with(q, number, &urgent);
}

static void expect_batch(struct arrivals *q, struct arrivals_batch *b, size_t first, size_t count)
{
	arrivals_take(q, b);
	assert_int_equal(b->count, count);
	for (size_t k = 0; k < count; k++) {
		assert_int_equal(b->at[k]->session, first + k);
		assert_int_equal(b->at[k]->len, 1);
		assert_int_equal(b->at[k]->sealed[0], first + k);
	}
}

static void test_blocks_gather_while_a_job_runs(void **state)
{
	struct arrivals_batch batch;
	struct arrivals q;

	(void)state;
	arrivals_init(&q);
	for (int round = 0; round < 2; round++) {
		assert_int_equal(add(&q, 0), ARRIVALS_NEEDS_JOB);
		expect_batch(&q, &batch, 0, 1);
		assert_int_equal(add(&q, 1), ARRIVALS_QUEUED);
		assert_int_equal(add(&q, 2), ARRIVALS_QUEUED);
		assert_true(arrivals_finish(&q, &batch));
		expect_batch(&q, &batch, 1, 2);
		assert_false(arrivals_finish(&q, &batch));
	}
	arrivals_fini(&q);
}

static void test_more_than_a_batch_starts_another_job(void **state)
{
	struct arrivals_batch one, two;
	struct arrivals q;

	(void)state;
	arrivals_init(&q);
	for (uint8_t k = 0; k <= ARRIVALS_BATCH; k++)
		assert_int_equal(add(&q, k),
				 k % ARRIVALS_BATCH ? ARRIVALS_QUEUED : ARRIVALS_NEEDS_JOB);
	expect_batch(&q, &one, 0, ARRIVALS_BATCH);
	expect_batch(&q, &two, ARRIVALS_BATCH, 1);
	assert_int_equal(add(&q, 99), ARRIVALS_QUEUED);
	assert_false(arrivals_finish(&q, &two));
	assert_true(arrivals_finish(&q, &one));
	expect_batch(&q, &one, 99, 1);
	assert_false(arrivals_finish(&q, &one));
	arrivals_fini(&q);
}

static void test_taken_blocks_count_against_the_limit(void **state)
{
	static uint8_t large[ARRIVALS_BYTES_MAX];
	struct arrivals_batch batch;
	struct arrivals q;

	(void)state;
	arrivals_init(&q);
	assert_int_equal(arrivals_add(&q, 0, BYTES_OF(large), &urgent), ARRIVALS_NEEDS_JOB);
	assert_int_equal(add(&q, 1), ARRIVALS_QUEUED);
	arrivals_take(&q, &batch);
	assert_int_equal(add(&q, 2), ARRIVALS_REFUSED);
	assert_false(arrivals_finish(&q, &batch));
	assert_int_equal(add(&q, 3), ARRIVALS_NEEDS_JOB);
	expect_batch(&q, &batch, 3, 1);
	assert_false(arrivals_finish(&q, &batch));
	arrivals_fini(&q);
}

static void test_which_blocks_may_wait(void **state)
{
	static const struct {
		struct outlook peer; /* owed, rate, urgent, awaited, queued */
		size_t waiting, taken;
		enum arrivals_pace pace;
	} rows[] = {
		{{4 * MIB, 100 * MIB, false, false, 0}, MIB, 0, ARRIVALS_GATHER},
		{{4 * MIB, 100 * MIB, true, true, 500}, MIB, 0, ARRIVALS_AWAITED},
		{{4 * MIB, 100 * MIB, false, true, 0}, MIB, 0, ARRIVALS_AWAITED},
		{{4 * MIB, 100 * MIB, false, true, ARRIVALS_BATCH - 1}, MIB, 0, ARRIVALS_AWAITED},
		{{4 * MIB, 100 * MIB, false, true, ARRIVALS_BATCH}, MIB, 0, ARRIVALS_GATHER},
		{{4 * MIB, ARRIVALS_RATE_MIN - 1, false, false, 0}, MIB, 0, ARRIVALS_SLOW_LINE},
		{{4 * MIB, ARRIVALS_RATE_MIN, false, false, 0}, MIB, 0, ARRIVALS_GATHER},
		{{MIB, 100 * MIB, false, false, 0}, MIB, 0, ARRIVALS_FEW_FOLLOW},
		{{2 * MIB, 100 * MIB, false, false, 0}, MIB, 0, ARRIVALS_FEW_FOLLOW},
		{{2 * MIB + 1, 100 * MIB, false, false, 0}, MIB, 0, ARRIVALS_GATHER},
		{{4 * MIB, 100 * MIB, false, false, 0}, MIB, 2 * MIB, ARRIVALS_FEW_FOLLOW},
		{{0}, MIB, 0, ARRIVALS_SLOW_LINE}, /* nothing was requested from the peer */
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(arrivals_pace(&rows[k].peer, rows[k].waiting, rows[k].taken),
				 rows[k].pace);
}

static void test_a_block_waits_until_its_deadline(void **state)
{
	const uint64_t start = clock_usec();
	struct arrivals_batch batch;
	struct arrivals q;

	(void)state;
	arrivals_init(&q);
	assert_int_equal(add(&q, 0), ARRIVALS_NEEDS_JOB);
	expect_batch(&q, &batch, 0, 1);
	assert_int_equal(add_with(&q, 1, &transfer), ARRIVALS_QUEUED);
	assert_true(arrivals_finish(&q, &batch));
	expect_batch(&q, &batch, 1, 1);
	assert_true(clock_usec() >= start + ARRIVALS_WAIT_USEC);
	assert_false(arrivals_finish(&q, &batch));
	arrivals_fini(&q);
}

struct job {
	struct arrivals *q;
	struct arrivals_batch batch;
};

static void *take(void *arg)
{
	struct job *job = arg;

	arrivals_take(job->q, &job->batch);
	return NULL;
}

/* Let a job wait for a batch, and check that it takes count blocks once the last one has come. */
static void expect_wait_ends(uint8_t count, const struct outlook *last)
{
	const uint64_t distant = clock_usec() + 60 * SECOND_USEC;
	struct arrivals q;
	struct job job = {.q = &q};
	pthread_t thread;

	arrivals_init(&q);
	assert_int_equal(add_with(&q, 0, &transfer), ARRIVALS_NEEDS_JOB);
	q.first->deadline = distant;
	assert_int_equal(pthread_create(&thread, NULL, take, &job), 0);
	for (uint8_t k = 1; k < count; k++)
		assert_int_equal(add_with(&q, k, k + 1 < count ? &transfer : last),
				 ARRIVALS_QUEUED);
	assert_int_equal(pthread_join(thread, NULL), 0);
	assert_true(clock_usec() < distant);
	assert_int_equal(job.batch.count, count);
	assert_false(arrivals_finish(&q, &job.batch));
	arrivals_fini(&q);
}

static void test_a_full_batch_or_an_awaited_block_ends_the_wait(void **state)
{
	(void)state;
	expect_wait_ends(ARRIVALS_BATCH, &transfer);
	expect_wait_ends(3, &urgent);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_blocks_gather_while_a_job_runs),
		cmocka_unit_test(test_more_than_a_batch_starts_another_job),
		cmocka_unit_test(test_taken_blocks_count_against_the_limit),
		cmocka_unit_test(test_which_blocks_may_wait),
		cmocka_unit_test(test_a_block_waits_until_its_deadline),
		cmocka_unit_test(test_a_full_batch_or_an_awaited_block_ends_the_wait),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
