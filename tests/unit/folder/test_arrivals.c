// SPDX-License-Identifier: MIT
/* test_arrivals.c - order, batches, the number of jobs, and the size limit */
#include "folder/arrivals.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

static enum arrivals_result add(struct arrivals *q, uint8_t number)
{
	return arrivals_add(q, number, (struct bytes){&number, 1});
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
	assert_int_equal(arrivals_add(&q, 0, BYTES_OF(large)), ARRIVALS_NEEDS_JOB);
	assert_int_equal(add(&q, 1), ARRIVALS_QUEUED);
	arrivals_take(&q, &batch);
	assert_int_equal(add(&q, 2), ARRIVALS_REFUSED);
	assert_false(arrivals_finish(&q, &batch));
	assert_int_equal(add(&q, 3), ARRIVALS_NEEDS_JOB);
	expect_batch(&q, &batch, 3, 1);
	assert_false(arrivals_finish(&q, &batch));
	arrivals_fini(&q);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_blocks_gather_while_a_job_runs),
		cmocka_unit_test(test_more_than_a_batch_starts_another_job),
		cmocka_unit_test(test_taken_blocks_count_against_the_limit),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
