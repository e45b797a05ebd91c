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
	assert_int_equal(cache_admit(&folder, FETCH_TO_KEEP, CACHE_BLOCK_BYTES, 0), FETCH_LATER);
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

static void test_fetches_and_pins_may_use_the_reserve(void **state)
{
	struct cache folder = new_keeper(0, GIB), helper;

	(void)state;
	(void)download_all(&folder);
	helper = folder;
	helper.is_helper = true;
	assert_int_not_equal(cache_admit(&helper, FETCH_TO_CACHE, BLOCK, 0), FETCH_NOW);
	assert_int_equal(cache_admit(&folder, FETCH_TO_CACHE, BLOCK, 0), FETCH_NOW);
	assert_int_equal(cache_excess(&folder, &(struct cache_demand){.fetched = MIB}), 0);
	assert_true(cache_excess(&folder, &(struct cache_demand){.keeper_waits = true}) > 0);
	assert_false(cache_place(&folder, &(struct cache_demand){0}, FETCH_TO_READ, BLOCK));
	while (!cache_is_at_keep_free(&folder)) {
		assert_int_equal(cache_admit(&folder, FETCH_TO_HOLD, BLOCK, 0), FETCH_NOW);
		cache_stored(&folder, BLOCK);
	}
	assert_near(folder.policy.usage.available, KEEP_FREE);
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
#define CACHES(bytes) .claim.cached = (bytes), .evictable = (bytes)
#define FIRST .goes_first = true

static const struct {
	const char *name;
	struct disk_need own;
	struct disk_claim others[2];
	struct disk_order expected;
} rows[] = {
	{"nobody waits", {.claim.held = 50, .history = 50, CACHES(50)}, {{.held = 50}}, {0}},
	{"another only catches up", {.claim.held = 50, .history = 50}, {{CATCHES_UP(5)}}, {0}},

	{"its cache completes another",
	 {CACHES(10), .available = 100},
	 {{WAITS(10), .goal = 110}},
	 {.free_goal = 110, FIRST}},
	{"its cache falls short",
	 {CACHES(9), .available = 100},
	 {{WAITS(10), .goal = 110}},
	 {FIRST}},
	{"all caches together suffice",
	 {CACHES(4), .available = 100},
	 {{WAITS(10), .goal = 110}, {.cached = 6}},
	 {.free_goal = 110, FIRST}},
	{"evictions do not move the goal",
	 {CACHES(2), .available = 108},
	 {{WAITS(10), .goal = 110}},
	 {.free_goal = 110, FIRST}},
	{"a cache that has failed tries again",
	 {.evictable = 10, .available = 100},
	 {{WAITS(10), .goal = 110}},
	 {.free_goal = 110, FIRST}},
	{"a cache stays while the author sleeps",
	 {CACHES(10), .available = 100},
	 {{SLEEPS(10), .goal = 110}},
	 {FIRST}},
	{"caches go before history and holds",
	 {{WAITS(10), .goal = 110, .held = 10}, .available = 100, .history = 10},
	 {{.cached = 10}},
	 {0}},
	{"history goes if caches fall short",
	 {{WAITS(10), .goal = 110}, .available = 100, .history = 10},
	 {{.cached = 9}},
	 {.wanted = 10}},
	{"caches cannot help at a hidden quota",
	 {{WAITS(10), .goal = 110}, .available = 900, .history = 10},
	 {{.cached = 50}},
	 {.wanted = 10}},

	{"its history covers a tenth", {.history = 90}, {{WAITS(900)}}, {.wanted = 900, FIRST}},
	{"it covers less", {.history = 89}, {{WAITS(900)}}, {FIRST}},
	{"it fetches one of its files",
	 {{WAITS(900)}, {5, 5}, .history = 5},
	 {{0}},
	 {.wanted = 900}},
	{"it fetches none", {{WAITS(900)}, {5, 5}, .history = 4}, {{0}}, {0}},
	{"with its holds it fetches one",
	 {{WAITS(900), .held = 1}, {5, 5}, .history = 4},
	 {{0}},
	 {.wanted = 900}},
	{"with all holds it completes a folder",
	 {.history = 1},
	 {{WAITS(900), .held = 899}},
	 {.wanted = 900, FIRST}},
	{"the holds suffice without it", {.history = 1}, {{WAITS(900), .held = 900}}, {FIRST}},

	{"its holds complete another",
	 {.claim.held = 10},
	 {{WAITS(10)}},
	 {.yield = YIELD_HOLDS, FIRST}},
	{"they fall short", {.claim.held = 9}, {{WAITS(10)}}, {FIRST}},
	{"all holds together suffice",
	 {.claim.held = 4},
	 {{WAITS(10), .held = 3}, {.held = 3}},
	 {.yield = YIELD_HOLDS, FIRST}},
	{"the author sleeps",
	 {.claim.held = 10},
	 {{SLEEPS(10)}},
	 {.yield = YIELD_HOLDS_LATER, FIRST}},
	{"a sleeping author blocks no other folder",
	 {.claim.held = 20},
	 {{SLEEPS(10)}, {WAITS(20)}},
	 {.yield = YIELD_HOLDS, FIRST}},
	{"only a folder that cannot fit has its author",
	 {.claim.held = 20},
	 {{SLEEPS(10)}, {WAITS(21)}},
	 {.yield = YIELD_HOLDS_LATER, FIRST}},
	{"its holds fetch one of its files",
	 {.claim = {WAITS(900), .held = 5}, .for_file = {5, 5}},
	 {{0}},
	 {.yield = YIELD_HOLDS}},
	{"only a file of a sleeping author",
	 {.claim = {WAITS(900), .held = 5}, .for_file = {5, 6}},
	 {{0}},
	 {.yield = YIELD_HOLDS_LATER}},
	{"one file gets no holds of other folders",
	 {.claim = {WAITS(900), .held = 4}, .for_file = {5, 5}},
	 {{.held = 100}},
	 {0}},

	{"own history yields for keep_free, although nobody waits",
	 {.deficit = 7},
	 {{0}},
	 {.wanted = 7}},
	{"a keeper thins for its own folder",
	 {.claim = {WAITS(10)}, .may_thin = true},
	 {{0}},
	 {.thins = 10}},
	{"it thins for another folder", {.may_thin = true}, {{WAITS(10)}}, {.thins = 10, FIRST}},
	{"it does not thin while nobody waits",
	 {.deficit = 7, .may_thin = true},
	 {{0}},
	 {.wanted = 7}},
	{"it does not thin for a sleeping author",
	 {.claim = {.lacks = 10, .for_all = {10, 0}}, .may_thin = true},
	 {{0}},
	 {0}},
	{"it does not thin for space that is coming back",
	 {.claim = {WAITS(10)}, .freeing = 10, .may_thin = true},
	 {{0}},
	 {0}},
	{"it does not thin if the caches suffice",
	 {.claim = {WAITS(10), .goal = 10}, .may_thin = true},
	 {{.cached = 10}},
	 {0}},

	{"the folder that lacks least goes first",
	 {.claim = {WAITS(900)}, .history = 3},
	 {{WAITS(30)}, {CATCHES_UP(10)}},
	 {.wanted = 30, .leaves = 20}},
	{"it lacks least", {.claim = {WAITS(10)}}, {{WAITS(30)}}, {FIRST}},
	{"equal folders do not wait for each other", {.claim = {WAITS(10)}}, {{WAITS(10)}}, {0}},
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

		if (order.free_goal != expected.free_goal || order.yield != expected.yield ||
		    order.wanted != expected.wanted || order.leaves != expected.leaves ||
		    order.goes_first != expected.goes_first || order.thins != expected.thins)
			fail_msg("%s", rows[row].name);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_sizes_have_upper_limits),
		cmocka_unit_test(test_each_folder_leaves_as_much_as_it_takes),
		cmocka_unit_test(test_small_files_take_twice_as_much_as_they_leave),
		cmocka_unit_test(test_fetches_and_pins_may_use_the_reserve),
		cmocka_unit_test(test_a_folder_that_is_no_keeper_has_no_reserve),
		cmocka_unit_test(test_the_forecasts_come_true),
		cmocka_unit_test(test_freed_space_is_given_back),
		cmocka_unit_test(test_a_folder_starts_over_once_until_the_reserve_is_free),
		cmocka_unit_test(test_the_order_follows_the_table),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
