// SPDX-License-Identifier: MIT
/* test_ahead.c - who reads the files of a directory in order finds the next ones here */
#include "brakefix.h"
#include "replica/content/ahead.h"

#define COUNT (AHEAD_AFTER + 4 * AHEAD_FILES)

/* Whether it was here. */
static bool read_whole(struct pair *p, struct inode_id id)
{
	const uint64_t file = pair_open(&p->b, id, false);
	struct wr got = {0};
	const enum err e = pair_read(&p->b, file, 0, PAIR_CHUNK, id.op, &got);

	assert_true(!e || e == ERR_AGAIN);
	pair_run(p);
	p->b.woken_count = 0;
	assert_int_equal(pair_close(&p->b, file, false), ERR_OK);
	wr_fini(&got);
	return !e;
}

/* Of files whose names run against their births, those from first on, in such steps. */
static unsigned absent_of(int first, int step)
{
	static uint8_t data[PAIR_CHUNK];
	struct inode_id f[COUNT];
	unsigned absent = 0;
	struct pair p;
	char name[16];

	pair_init(&p, ROLE_READER);
	for (unsigned k = 0; k < COUNT; k++) {
		name_of(999 - k, name);
		memset(data, (int)k + 1, sizeof(data));
		f[k] = pair_put(&p.a, name, BYTES_OF(data));
	}
	pair_run(&p);
	for (int k = first; k >= 0 && k < COUNT; k += step)
		absent += !read_whole(&p, f[k]);
	if (absent > AHEAD_AFTER) /* no order was recognized, so nothing else was fetched */
		assert_int_equal(p.b.pieces_count, absent);
	pair_fini(&p);
	return absent;
}

static void test_as_they_are_listed(void **state)
{
	(void)state;
	assert_int_equal(absent_of(0, 1), AHEAD_AFTER);
}

static void test_by_name(void **state)
{
	(void)state;
	assert_int_equal(absent_of(COUNT - 1, -1), AHEAD_AFTER);
}

static void test_here_and_there(void **state)
{
	(void)state;
	assert_int_equal(absent_of(0, 10), (COUNT + 9) / 10);
}

/* One in six triples of random reads is in the order of the names. */
static void test_far_apart_by_name(void **state)
{
	(void)state;
	assert_int_equal(absent_of(COUNT - 1, -(AHEAD_FILES + 1)), 4);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_as_they_are_listed),
		cmocka_unit_test(test_by_name),
		cmocka_unit_test(test_here_and_there),
		cmocka_unit_test(test_far_apart_by_name),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
