// SPDX-License-Identifier: MIT
/* test_notes.c - reserved room: its sum, its limits, and that it ends */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#undef fail

#include "base/rng.h"
#include "replica/tree/notes.h"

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

/* Against a flag for each block: exact while the ranges are few, and never less. */
static void test_ranges(void **state)
{
	enum { BLOCKS = 400 };
	struct rng rng;

	(void)state;
	rng_init_number(&rng, 1);
	for (int round = 0; round < 200; round++) {
		struct notes_room r = {.count = 0};
		bool is[BLOCKS + 9] = {false}, few = true;
		for (int step = 0; step < round; step++) {
			const uint64_t from = rng_below(&rng, BLOCKS * BLOCK),
				       to = from + 1 + rng_below(&rng, 8 * BLOCK);
			const bool add = rng_below(&rng, 2);
			few &= r.count < NOTES_RANGES_MAX;
			(add ? notes_add : notes_take)(&r, (struct notes_range){from, to});
			for (uint64_t k = from / BLOCK; k * BLOCK < to; k++)
				is[k] = add ||
					(is[k] && (k * BLOCK < from || (k + 1) * BLOCK > to));
		}
		assert_true(r.count <= NOTES_RANGES_MAX);
		for (uint64_t k = 0, at = 0; k < ARRAY_LEN(is); k++) {
			at += at < r.count && r.at[at].to == k * BLOCK;
			const bool has = at < r.count && r.at[at].from <= k * BLOCK;
			assert_true(few ? has == is[k] : has || !is[k]);
		}
	}
}

static void reserve(struct notes *n, struct notes_file f, uint64_t len)
{
	struct notes_room r;

	assert_int_equal(notes_room(n, &f, &r), ERR_OK);
	notes_add(&r, (struct notes_range){0, len});
	assert_int_equal(notes_set_room(n, &f, &r), ERR_OK);
}

static bool look(void *like, struct notes_file *f)
{
	const struct notes_file *all = like;

	if (all)
		*f = (struct notes_file){f->inode, all->size, all->allocated};
	return all;
}

static uint64_t unused(struct notes *n, struct notes_file *all_are)
{
	uint64_t sum = 0;

	assert_int_equal(notes_unused_all(n, look, all_are, &sum), ERR_OK);
	return sum;
}

/* A file never has more than its length; the note goes when that is all allocated, or cut off. */
static void test_sum(void **state)
{
	struct notes *n = *state;

	reserve(n, (struct notes_file){{1, 1}, 2 * BLOCK, 0}, 4 * BLOCK);
	reserve(n, (struct notes_file){{1, 2}, 2 * BLOCK, 0}, 2 * BLOCK);
	assert_int_equal(unused(n, &(struct notes_file){.size = 2 * BLOCK}), 6 * BLOCK);
	assert_int_equal(unused(n, &(struct notes_file){.size = 1}), 2 * BLOCK);
	assert_int_equal(unused(n, &(struct notes_file){.size = 2 * BLOCK, .allocated = BLOCK + 1}),
			 2 * BLOCK);
	assert_int_equal(n->reserved, 1);
	assert_int_equal(unused(n, NULL), 0);
	assert_int_equal(n->reserved, 0);
}

static void test_limits(void **state)
{
	struct notes *n = *state;

	for (uint64_t op = 0; op <= NOTES_RESERVED_MAX; op++)
		reserve(n, (struct notes_file){.inode = {1, op}}, INT64_MAX);
	assert_int_equal(notes_load(n), ERR_OK);
	assert_int_equal(n->reserved, NOTES_RESERVED_MAX);
	assert_int_equal(unused(n, &(struct notes_file){.size = 0}), INT64_MAX);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(test_sum, begin, end),
		cmocka_unit_test(test_ranges),
		cmocka_unit_test_setup_teardown(test_limits, begin, end),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
