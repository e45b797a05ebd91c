// SPDX-License-Identifier: MIT
/* test_cores.c - each block of a batch is processed once, on whichever threads are free */
#include "store/cores.h"
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
/* cmocka wants the above first */
#include <cmocka.h>

constexpr size_t KIB = 1024;
constexpr size_t BLOCKS = 48;

static void fill(struct bytes ret[BLOCKS], size_t len)
{
	for (size_t k = 0; k < BLOCKS; k++)
		ret[k] = (struct bytes){nullptr, len};
}

static void test_shares(void **state)
{
	static const struct {
		size_t count, first_len, len;
		unsigned threads, shares;
		size_t ends[CORES_MAX];
	} rows[] = {
		{0, 0, 0, 2, 1, {0}},
		{48, 96 * KIB, 96 * KIB, 1, 1, {48}},
		{48, 96 * KIB, 96 * KIB, 2, 2, {24, 48}},
		{48, 96 * KIB, 96 * KIB, 6, 6, {8, 16, 24, 32, 40, 48}},
		{15, 96 * KIB, 96 * KIB, 6, 1, {15}}, /* too few blocks */
		{16, 96 * KIB, 96 * KIB, 6, 2, {8, 16}},
		{48, 4 * KIB, 4 * KIB, 6, 1, {48}}, /* too few bytes */
		{17, 512 * KIB, 32 * KIB, 2, 2, {1, 17}},
	};
	struct bytes blocks[BLOCKS];

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		size_t ends[CORES_MAX] = {};

		fill(blocks, rows[k].len);
		blocks[0].len = rows[k].first_len;
		assert_int_equal(cores_divide(blocks, rows[k].count, rows[k].threads, ends),
				 rows[k].shares);
		assert_memory_equal(ends, rows[k].ends, sizeof(ends));
	}
}

struct job {
	struct cores *cores;
	unsigned visits[BLOCKS]; /* not atomic, so that TSan checks the order */
	atomic_uint calls;
	pthread_barrier_t *barrier; /* for each call, or NULL */
	struct job *inner; /* to run within each call, or NULL */
};

static void run(struct job *job);

static void visit(void *arg, size_t from, size_t to)
{
	struct job *job = arg;

	job->calls++;
	if (job->barrier)
		(void)pthread_barrier_wait(job->barrier);
	if (job->inner && from == 0)
		run(job->inner);
	if (job->barrier)
		(void)pthread_barrier_wait(job->barrier);
	for (size_t k = from; k < to; k++)
		job->visits[k]++;
}

static void run(struct job *job)
{
	struct bytes blocks[BLOCKS];

	fill(blocks, 96 * KIB);
	cores_run(job->cores, blocks, BLOCKS, visit, job);
}

static void assert_visited(const struct job *job, unsigned times)
{
	for (size_t k = 0; k < BLOCKS; k++)
		assert_int_equal(job->visits[k], times);
}

static void test_all_cores_work_and_a_further_batch_gets_no_help(void **state)
{
	pthread_barrier_t barrier;

	(void)state;
	for (unsigned count = 1; count <= CORES_MAX; count++) {
		struct job other_folder = {.cores = cores_new(count)};
		struct job job = {
			.cores = cores_new(count), .barrier = &barrier, .inner = &other_folder};

		assert_int_equal(pthread_barrier_init(&barrier, nullptr, count), 0);
		run(&job);
		assert_visited(&job, 1);
		assert_int_equal(job.calls, count);
		assert_visited(&other_folder, 1);
		assert_int_equal(other_folder.calls, 1);
		cores_free(job.cores);
		cores_free(other_folder.cores);
		(void)pthread_barrier_destroy(&barrier);
	}
}

constexpr unsigned ROUNDS = 2000;

static void *run_often(void *job)
{
	for (unsigned k = 0; k < ROUNDS; k++)
		run(job);
	return nullptr;
}

static void test_several_callers(void **state)
{
	struct cores *cores = cores_new(CORES_MAX);
	struct job jobs[] = {{.cores = cores}, {.cores = cores}, {.cores = cores}};
	pthread_t threads[ARRAY_LEN(jobs)];

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(jobs); k++)
		assert_int_equal(pthread_create(&threads[k], nullptr, run_often, &jobs[k]), 0);
	for (size_t k = 0; k < ARRAY_LEN(jobs); k++) {
		assert_int_equal(pthread_join(threads[k], nullptr), 0);
		assert_visited(&jobs[k], ROUNDS);
	}
	cores_free(cores);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_shares),
		cmocka_unit_test(test_all_cores_work_and_a_further_batch_gets_no_help),
		cmocka_unit_test(test_several_callers),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
