// SPDX-License-Identifier: MIT
/* test_clearances.c - which bundles the answers clear, and how a keeper remembers that */
#include "base/cleanup.h"
#include "replica/retention/clearances.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

constexpr uint64_t LOG = 7;
constexpr uint64_t WRITER = 8;

static const struct {
	struct clearance_facts facts;
	enum clearance_verdict verdict;
	uint64_t after, until;
} decisions[] = {
	/* log, writer, absent_obey, all_answered, exposed, noticed, acknowledged */
	{{LOG, WRITER, true, true, 3, 9, 9}, CLEARANCE_GIVEN, 3, 9},
	{{LOG, WRITER, true, true, 0, 9, 5}, CLEARANCE_GIVEN, 0, 5},
	{{LOG, WRITER, true, true, 3, 4, 9}, CLEARANCE_GIVEN, 3, 4},
	{{LOG, WRITER, false, true, 3, 9, 9}, CLEARANCE_OLD_MEMBER, 0, 0},
	{{LOG, WRITER, true, false, 3, 9, 9}, CLEARANCE_SILENT_MEMBER, 0, 0},
	{{LOG, 0, true, true, 3, 9, 9}, CLEARANCE_AUTHOR_ABSENT, 0, 0},
	{{LOG, WRITER, true, true, 3, 3, 9}, CLEARANCE_UNNOTICED, 0, 0},
	{{LOG, WRITER, true, true, 3, 9, 3}, CLEARANCE_UNACKNOWLEDGED, 0, 0},
};

static void test_each_doubt_limits_a_clearance(void **)
{
	for (size_t i = 0; i < ARRAY_LEN(decisions); i++) {
		struct clearance c = {LOG, WRITER, 0, 0};

		assert_int_equal(clearances_decide(&decisions[i].facts, &c), decisions[i].verdict);
		assert_true(c.log == LOG && c.writer == WRITER);
		assert_int_equal(c.after, decisions[i].after);
		assert_int_equal(c.until, decisions[i].until);
	}
}

static bool add(struct clearances *all, uint64_t after, uint64_t until)
{
	return clearances_add(all, &(struct clearance){LOG, WRITER, after, until});
}

static bool covers(const struct clearances *all, uint64_t first, uint64_t last)
{
	return clearances_cover(all, WRITER, (struct where){LOG, first}, (struct where){LOG, last});
}

static void test_a_version_must_lie_within_one_clearance(void **)
{
	static const struct {
		uint64_t first, last;
		bool is_covered;
	} versions[] = {{3, 3, true},  {3, 6, true},  {5, 9, true},  {0, 4, false},
			{2, 4, false}, {4, 7, false}, {9, 10, false}};
	static struct clearances all;

	assert_true(add(&all, 2, 6) && add(&all, 4, 9));
	for (size_t i = 0; i < ARRAY_LEN(versions); i++)
		assert_int_equal(covers(&all, versions[i].first, versions[i].last),
				 versions[i].is_covered);
	assert_false(
		clearances_cover(&all, WRITER + 1, (struct where){LOG, 3}, (struct where){LOG, 3}));
	assert_false(clearances_cover(&all, WRITER, (struct where){LOG + 1, 3},
				      (struct where){LOG + 1, 3}));
}

static void test_a_clearance_grows_in_place_and_a_full_list_drops_the_oldest(void **)
{
	static struct clearances all;

	assert_true(add(&all, 0, 1) && add(&all, 0, 2));
	assert_false(add(&all, 1, 2));
	assert_int_equal(all.count, 1);
	for (uint64_t k = 1; k < CLEARANCES_MAX; k++)
		assert_true(add(&all, 10 * k, 10 * k + 1));
	assert_true(add(&all, 10, 12) && covers(&all, 1, 2));
	assert_true(add(&all, 5, 6));
	assert_int_equal(all.count, CLEARANCES_MAX);
	assert_true(!covers(&all, 1, 2) && covers(&all, 6, 6) && covers(&all, 11, 12));
}

static void test_a_damaged_list_clears_nothing(void **)
{
	static struct clearances all, decoded;
	auto_wr encoded = {};

	assert_true(add(&all, 2, 6) && add(&all, 4, 9));
	clearances_encode(&encoded, &all);
	clearances_decode(wr_view(&encoded), &decoded);
	assert_memory_equal(&decoded, &all, sizeof(all));
	clearances_decode((struct bytes){encoded.at, encoded.len - 1}, &decoded);
	assert_int_equal(decoded.count, 0);
}

static void test_a_sixteenth_of_the_room_may_go_without_a_clearance(void **)
{
	assert_false(clearances_are_due(0, 0));
	assert_true(clearances_are_due(1, 0));
	assert_false(clearances_are_due(100, 1600));
	assert_true(clearances_are_due(101, 1600));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_doubt_limits_a_clearance),
		cmocka_unit_test(test_a_version_must_lie_within_one_clearance),
		cmocka_unit_test(test_a_clearance_grows_in_place_and_a_full_list_drops_the_oldest),
		cmocka_unit_test(test_a_damaged_list_clears_nothing),
		cmocka_unit_test(test_a_sixteenth_of_the_room_may_go_without_a_clearance),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
