// SPDX-License-Identifier: MIT
/* test_fingerprints.c - fingerprints belong to one block of one run, and their memory has
 * a limit */
#include "base/cleanup.h"
#include "store/fingerprints.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

static struct fingerprints known;
static struct wr opened;
static struct block block; /* has the keys "b" and "d" */

static enum err find(uint64_t run, uint32_t number, const char *key)
{
	return fingerprints_find(&known, (struct block_id){run, number}, bytes_text(key));
}

static void add(uint64_t run, uint32_t number)
{
	fingerprints_add(&known, (struct block_id){run, number}, &block);
}

static void test_only_a_known_block_is_answered(void **state)
{
	(void)state;
	assert_int_equal(find(1, 0, "b"), ERR_AGAIN);
	add(1, 0);
	assert_int_equal(find(1, 0, "b"), ERR_OK);
	assert_int_equal(find(1, 0, "c"), ERR_NOENT);
	assert_int_equal(find(1, 0, "d"), ERR_OK);
	assert_int_equal(find(1, 1, "b"), ERR_AGAIN);
	assert_int_equal(find(2, 0, "b"), ERR_AGAIN);
}

static void test_only_a_replaced_run_is_forgotten(void **state)
{
	(void)state;
	for (uint64_t run = 1; run <= 3; run++) {
		add(run, 0);
		add(run, 70000);
	}
	fingerprints_forget_run(&known, 2);
	for (uint64_t run = 1; run <= 3; run++) {
		assert_int_equal(find(run, 0, "b"), run == 2 ? ERR_AGAIN : ERR_OK);
		assert_int_equal(find(run, 70000, "b"), run == 2 ? ERR_AGAIN : ERR_OK);
	}
}

static void test_memory_is_limited_and_returned(void **state)
{
	(void)state;
	for (uint32_t number = 0; number < 10000; number++)
		add(1, number);
	assert_in_range(fingerprints_bytes(&known), known.bytes_max / 2, known.bytes_max + 200);
	assert_int_equal(find(1, 9999, "b"), ERR_AGAIN);
	assert_false(fingerprints_rest(&known));
	assert_int_equal(find(1, 0, "b"), ERR_OK);
	assert_false(fingerprints_rest(&known));
	assert_true(fingerprints_rest(&known));
	assert_int_equal(fingerprints_bytes(&known), 0);
}

static int setup(void **state)
{
	struct block_press press = {0};
	auto_wr rows = {0};
	auto_wr stored = {0};

	(void)state;
	known = (struct fingerprints){.bytes_max = 16 << 10};
	block_put_row(&rows, (struct block_row){bytes_text("b"), bytes_text("1")});
	block_put_row(&rows, (struct block_row){bytes_text("d"), bytes_text("2")});
	block = (struct block){bytes_text("a"), bytes_text("d"), .rows = wr_view(&rows)};
	assert_int_equal(block_close(&press, &block, &stored), ERR_OK);
	assert_int_equal(block_open(&press, block.high, wr_view(&stored), &opened), ERR_OK);
	block = block_of(block.high, wr_view(&opened));
	block_press_fini(&press);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	fingerprints_release(&known);
	wr_fini(&opened);
	return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_only_a_known_block_is_answered),
		TEST(test_only_a_replaced_run_is_forgotten),
		TEST(test_memory_is_limited_and_returned),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
