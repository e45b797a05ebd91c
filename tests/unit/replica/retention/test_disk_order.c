// SPDX-License-Identifier: MIT
/* test_disk_order.c - the reserve of a disk, and what yields when the disk is full */
#include "replica/retention/cache.h"
#include "replica/retention/disk_order.h"
#include "replica/retention/disk_reserve.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define MIB (UINT64_C(1) << 20)
#define GIB (UINT64_C(1) << 30)
#define KEEP_FREE (100 * MIB)
#define BLOCK (64u << 10)
#define PRECISION                                                                                  \
	(CACHE_BLOCK_BYTES + BLOCK) /* a keeper stops when the largest block may not fit */

/* ---- the reserve ---- */

static void measure(struct cache *folder, uint64_t stored, uint64_t available)
{
	const struct cache_policy policy = {.keep_free = KEEP_FREE,
					    .reserve = disk_reserve_size(KEEP_FREE),
					    .usage = {.stored = stored, .available = available}};

	cache_configure(folder, &policy, 0);
}

static struct cache new_keeper(uint64_t stored, uint64_t available)
{
	struct cache folder = {0};

	cache_set_keeper(&folder, true);
	measure(&folder, stored, available);
	return folder;
}

/* Download until the folder stops.  Returns the free space that is left. */
static uint64_t download_all(struct cache *folder)
{
	while (!cache_disk_is_low(folder))
		cache_stored(folder, BLOCK);
	return folder->policy.usage.available;
}

static void assert_near(uint64_t actual, uint64_t expected)
{
	assert_in_range(actual, expected - MIN(expected, PRECISION), expected + PRECISION);
}

static void test_the_sizes_have_upper_limits(void **state)
{
	(void)state;
	assert_int_equal(disk_reserve_default_keep_free(20 * GIB), GIB);
	assert_int_equal(disk_reserve_default_keep_free(4000 * GIB), 2 * GIB);
	assert_int_equal(disk_reserve_size(GIB), 4 * GIB);
	assert_int_equal(disk_reserve_size(UINT64_MAX), 8 * GIB);
	assert_int_equal(disk_reserve_default_capacity(1000 * GIB, 4000 * GIB), 994 * GIB);
	assert_int_equal(disk_reserve_default_capacity(GIB, 4000 * GIB), 0);
}

static void test_each_folder_leaves_as_much_as_it_takes(void **state)
{
	static const uint64_t left_mib[] = {200, 100, 50, 25};
	uint64_t available = 2 * GIB;

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(left_mib); i++) {
		struct cache folder =
			new_keeper(i * 100 * GIB, available); /* its size has no effect */

		available = download_all(&folder);
		assert_near(available, KEEP_FREE + left_mib[i] * MIB);
	}
}

static void test_small_files_take_twice_as_much_as_they_leave(void **state)
{
	struct cache folder = new_keeper(0, GIB), refused;

	(void)state;
	(void)download_all(&folder);
	assert_int_equal(cache_admit(&folder, FETCH_TO_HOLD, CACHE_BLOCK_BYTES, 0), FETCH_LATER);
	refused = folder;
	cache_refused(&refused, 0);
	assert_false(cache_has_room_for_small_files(&refused));
	while (cache_has_room_for_small_files(&folder)) {
		assert_int_equal(cache_admit(&folder, FETCH_TO_KEEP_SMALL, CACHE_BLOCK_BYTES, 0),
				 FETCH_NOW);
		cache_stored(&folder, BLOCK);
	}
	assert_int_equal(cache_admit(&folder, FETCH_TO_KEEP_SMALL, CACHE_BLOCK_BYTES, 0),
			 FETCH_LATER);
	assert_near(folder.policy.usage.available, KEEP_FREE + disk_reserve_size(KEEP_FREE) / 3);
}

static void test_a_folder_that_is_no_keeper_has_no_reserve(void **state)
{
	struct cache folder = new_keeper(0, GIB);

	(void)state;
	cache_set_keeper(&folder, false);
	assert_near(download_all(&folder), KEEP_FREE);
	assert_int_equal(folder.taken, 0);
	assert_false(cache_keeper_has_stopped(&folder));
}

static void test_the_forecasts_come_true(void **state)
{
	(void)state;
	for (uint64_t available = KEEP_FREE; available < 700 * MIB; available += 37 * MIB) {
		for (uint64_t taken = 0; taken < 300 * MIB; taken += 70 * MIB) {
			struct cache folder = new_keeper(GIB, available);

			cache_set_taken(&folder, taken, false);
			const uint64_t room = cache_keeper_room(&folder);
			const uint64_t left = download_all(&folder);

			assert_near(available - left, room);
			measure(&folder, folder.policy.usage.stored,
				left + cache_shortfall(&folder, 30 * MIB));
			assert_near(cache_keeper_room(&folder), 30 * MIB);
		}
	}
}

static void test_freed_space_is_given_back(void **state)
{
	struct cache folder = new_keeper(0, GIB);
	const uint64_t left = download_all(&folder);

	(void)state;
	measure(&folder, folder.policy.usage.stored - 50 * MIB, left + 50 * MIB);
	assert_near(download_all(&folder), left);
	cache_set_leaves(&folder, 20 * MIB);
	assert_int_equal(folder.policy.withheld, folder.taken + 20 * MIB);
}

static void test_a_folder_starts_over_once_until_the_reserve_is_free(void **state)
{
	struct cache folder = new_keeper(0, GIB);

	(void)state;
	for (int k = 0; k < 2; k++) {
		assert_near(download_all(&folder), KEEP_FREE + 200 * MIB);
		for (int again = 0; again < 2; again++) {
			cache_start_over(&folder);
			assert_near(download_all(&folder), KEEP_FREE + 100 * MIB);
		}
		measure(&folder, folder.policy.usage.stored, GIB);
	}
}

/* ---- the order ---- */

#define WAITS(bytes) .lacks = (bytes), .room = 2 * (bytes), .for_all = {(bytes), (bytes)}
#define SLEEPS(bytes) .lacks = (bytes), .room = 2 * (bytes), .for_all = {(bytes), 0}
#define CATCHES_UP(bytes) .lacks = (bytes), .room = 2 * (bytes)

static const struct {
	const char *name;
	struct disk_need own;
	struct disk_claim others[2];
	struct disk_order expected;
} rows[] = {
	{"nobody waits", {.claim.held = 50}, {{.held = 50}}, {YIELD_NOTHING, 0, 0, false}},
	{"another only catches up",
	 {.claim.held = 50},
	 {{CATCHES_UP(5)}},
	 {YIELD_NOTHING, 0, 0, false}},
	{"it has no holds",
	 {.claim.held = 0},
	 {{WAITS(10), .held = 50}},
	 {YIELD_OWN_HISTORY, 10, 0, true}},
	{"its holds complete another",
	 {.claim.held = 10},
	 {{WAITS(10)}},
	 {YIELD_HOLDS, 10, 0, true}},
	{"they fall short", {.claim.held = 9}, {{WAITS(10)}}, {YIELD_OWN_HISTORY, 10, 0, true}},
	{"all holds together suffice",
	 {.claim.held = 4},
	 {{WAITS(10), .held = 3}, {.held = 3}},
	 {YIELD_HOLDS, 10, 0, true}},
	{"the author sleeps", {.claim.held = 10}, {{SLEEPS(10)}}, {YIELD_HOLDS_LATER, 10, 0, true}},
	{"a sleeping author blocks no other folder",
	 {.claim.held = 20},
	 {{SLEEPS(10)}, {WAITS(20)}},
	 {YIELD_HOLDS, 10, 0, true}},
	{"only a folder that cannot fit has its author",
	 {.claim.held = 20},
	 {{SLEEPS(10)}, {WAITS(21)}},
	 {YIELD_HOLDS_LATER, 10, 0, true}},
	{"its holds fetch one of its files",
	 {{WAITS(900), .held = 5}, {5, 5}},
	 {{0}},
	 {YIELD_HOLDS, 900, 0, false}},
	{"only a file of a sleeping author",
	 {{WAITS(900), .held = 5}, {5, 6}},
	 {{0}},
	 {YIELD_HOLDS_LATER, 900, 0, false}},
	{"one file gets no holds of other folders",
	 {{WAITS(900), .held = 4}, {5, 5}},
	 {{.held = 100}},
	 {YIELD_OWN_HISTORY, 900, 0, false}},
	{"the folder that lacks least goes first",
	 {{WAITS(900)}, {5, 5}},
	 {{WAITS(30)}, {CATCHES_UP(10)}},
	 {YIELD_OWN_HISTORY, 30, 20, false}},
	{"it lacks least", {{WAITS(10)}, {5, 5}}, {{WAITS(30)}}, {YIELD_OWN_HISTORY, 10, 0, true}},
	{"equal folders do not wait for each other",
	 {{WAITS(10)}, {5, 5}},
	 {{WAITS(10)}},
	 {YIELD_OWN_HISTORY, 10, 0, false}},
};

static void test_the_order_follows_the_table(void **state)
{
	(void)state;
	for (size_t i = 0; i < 2 * ARRAY_LEN(rows); i++) {
		const size_t row = i / 2, first = i % 2;
		const struct disk_order expected = rows[row].expected;
		struct disk_claim others = {0};

		disk_order_add(&others, &rows[row].others[first]);
		disk_order_add(&others, &rows[row].others[1 - first]);
		const struct disk_order order = disk_order_decide(&rows[row].own, &others);

		if (order.yield != expected.yield || order.wanted != expected.wanted ||
		    order.leaves != expected.leaves || order.goes_first != expected.goes_first)
			fail_msg("%s", rows[row].name);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_sizes_have_upper_limits),
		cmocka_unit_test(test_each_folder_leaves_as_much_as_it_takes),
		cmocka_unit_test(test_small_files_take_twice_as_much_as_they_leave),
		cmocka_unit_test(test_a_folder_that_is_no_keeper_has_no_reserve),
		cmocka_unit_test(test_the_forecasts_come_true),
		cmocka_unit_test(test_freed_space_is_given_back),
		cmocka_unit_test(test_a_folder_starts_over_once_until_the_reserve_is_free),
		cmocka_unit_test(test_the_order_follows_the_table),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
