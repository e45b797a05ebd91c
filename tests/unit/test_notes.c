// SPDX-License-Identifier: MIT
/* test_notes.c - reserved room: its sum, its limits, and that it ends */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#undef fail

#include "core/notes.h"

#define BLOCK ((uint64_t)NOTES_BLOCK)

static int begin(void **state)
{
	static struct notes n;

	*state = &n;
	n = (struct notes){.kv = kv_new_map()};
	return !n.kv;
}

static int end(void **state)
{
	kv_free_map(((struct notes *)*state)->kv);
	return 0;
}

/* Of the empty file op; the bytes that it takes. */
static uint64_t reserve(struct notes *n, uint64_t op, uint64_t off, uint64_t len)
{
	uint64_t spare = UINT64_MAX;

	assert_int_equal(notes_reserve(n, &(struct notes_file){.inode = {1, op}}, off, len, &spare),
			 ERR_OK);
	return UINT64_MAX - spare;
}

static uint64_t written(void *bytes, struct inode_id i)
{
	(void)i;
	return *(uint64_t *)bytes;
}

static uint64_t unused(struct notes *n, uint64_t each_has)
{
	uint64_t sum = 0;

	assert_int_equal(notes_unused(n, written, &each_has, &sum), ERR_OK);
	return sum;
}

/* Whole blocks, each once; what is written is not kept free as well, and then the note goes. */
static void test_sum(void **state)
{
	struct notes *n = *state;

	assert_int_equal(reserve(n, 1, BLOCK - 1, 2), 2 * BLOCK);
	assert_int_equal(reserve(n, 1, 0, 2 * BLOCK), 0);
	assert_int_equal(reserve(n, 1, 100 * BLOCK, BLOCK), BLOCK);
	assert_int_equal(reserve(n, 2, 0, 1), BLOCK);
	assert_int_equal(unused(n, 0), 4 * BLOCK);
	assert_int_equal(unused(n, 1), 2 * BLOCK);
	assert_int_equal(n->reserved, 1);
	assert_int_equal(unused(n, UINT64_MAX), 0);
	assert_int_equal(n->reserved, 0);
}

/* What a file has already costs nothing; a byte too much is refused, and nothing kept of it. */
static void test_spare(void **state)
{
	const struct notes_file f = {{1, 1}, 2 * BLOCK, 2 * BLOCK};
	struct notes *n = *state;
	uint64_t spare = BLOCK;

	assert_int_equal(notes_reserve(n, &f, 0, 2 * BLOCK, &spare), ERR_OK);
	assert_int_equal(notes_reserve(n, &f, 0, 3 * BLOCK + 1, &spare), ERR_NOSPC);
	assert_int_equal(n->reserved, 0);
	assert_int_equal(notes_reserve(n, &f, 0, 3 * BLOCK, &spare), ERR_OK);
	assert_int_equal(spare, 0);
}

/* A hole in the middle gives its blocks back, and no others; so does the end. */
static void test_release(void **state)
{
	const struct inode_id i = {1, 1};
	struct notes *n = *state;

	(void)reserve(n, 1, 0, 10 * BLOCK);
	assert_int_equal(notes_release(n, i, 1, 3 * BLOCK - 1), ERR_OK);
	assert_int_equal(unused(n, 0), 9 * BLOCK);
	assert_int_equal(notes_release(n, i, 8 * BLOCK, UINT64_MAX), ERR_OK);
	assert_int_equal(notes_release(n, i, 8 * BLOCK, UINT64_MAX), ERR_OK);
	assert_int_equal(unused(n, 0), 7 * BLOCK);
	assert_int_equal(notes_release(n, i, 0, UINT64_MAX), ERR_OK);
	assert_int_equal(n->reserved, 0);
}

static void test_limits(void **state)
{
	struct notes *n = *state;

	for (uint64_t op = 1; op <= NOTES_RESERVED_MAX; op++)
		assert_int_equal(reserve(n, op, 0, INT64_MAX), (uint64_t)INT64_MAX + 1);
	assert_int_equal(notes_load(n), ERR_OK);
	assert_int_equal(reserve(n, NOTES_RESERVED_MAX + 1, 0, 1), 0);
	assert_int_equal(n->reserved, NOTES_RESERVED_MAX);
	assert_int_equal(unused(n, 0), INT64_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_sum, begin, end),
		cmocka_unit_test_setup_teardown(test_spare, begin, end),
		cmocka_unit_test_setup_teardown(test_release, begin, end),
		cmocka_unit_test_setup_teardown(test_limits, begin, end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
