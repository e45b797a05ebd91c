// SPDX-License-Identifier: MIT
/* test_full_copy.c - when set-up proposes a full copy */
#include "base/bytes.h"
#include "cli/members/full_copy.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define GIB (UINT64_C(1) << 30)

static void follows_the_table(void **state)
{
	static const struct {
		struct full_copy copy;
		bool is_proposed;
	} rows[] = {
		/* bytes, planned, free, disk, keepers.  A keeper stops with 150 of 1000 free. */
		{{450, 0, 600, 1000, 0}, true},
		{{450, 0, 600, 1000, 1}, true},
		{{451, 0, 600, 1000, 1}, false},
		{{50, 400, 600, 1000, 1}, true},
		{{51, 400, 600, 1000, 1}, false},
		{{300, 0, 600, 1000, 2}, true}, /* a third copy may take half of the free space */
		{{301, 0, 600, 1000, 2}, false},
		{{1, 300, 600, 1000, 2}, false},
		{{20, 0, 90, 1000, 1}, true}, /* half of what is left above keep_free */
		{{21, 0, 90, 1000, 1}, false},
		{{1, 0, 50, 1000, 1}, false},
		/* On a large disk the reserve is smaller than the tenth that must stay free. */
		{{500 * GIB, 0, 600 * GIB, 1000 * GIB, 1}, true},
		{{501 * GIB, 0, 600 * GIB, 1000 * GIB, 1}, false},
		{{25 * GIB, 0, 50 * GIB, 1000 * GIB, 1},
		 true}, /* less than a tenth was free before */
		{{26 * GIB, 0, 50 * GIB, 1000 * GIB, 1}, false},
		{{0, 0, 0, 0, 0}, true},
		{{601, 0, 600, 0, 0}, false},
		{{0, 601, 600, 1000, 0}, false},
		{{UINT64_MAX, 2, 600, 1000, 0}, false},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		if (full_copy_is_proposed(&rows[i].copy) != rows[i].is_proposed)
			fail_msg("row %zu", i);
}

static void reads_a_survey(void **state)
{
	json_auto_t *survey = json_pack("{s:i, s:i, s:i, s:i, s:i}", "size", 900, "data_size", 9,
					"absent_data", 8, "keepers", 2, "keepers_silent", 1);

	(void)state;
	assert_int_equal(full_copy_keepers(survey), 1);
	assert_int_equal(full_copy_size(survey), 9);
	assert_int_equal(full_copy_absent(survey), 8);
	assert_int_equal(full_copy_keepers(NULL), 0);
}

static void counts_only_confirmed_copies(void **state)
{
	static const struct {
		int keepers, silent, copies;
		uint64_t confirmed;
	} rows[] = {{2, 0, 2, 2}, {2, 0, 1, 1}, {2, 0, 0, 0},
		    {2, 1, 1, 1}, {2, 1, 2, 1}, {1, 2, 1, 0}};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		json_auto_t *survey =
			json_pack("{s:i, s:i, s:i}", "keepers", rows[i].keepers, "keepers_silent",
				  rows[i].silent, "copies", rows[i].copies);

		assert_int_equal(full_copy_confirmed(survey), rows[i].confirmed);
	}
	assert_int_equal(full_copy_confirmed(NULL), 0);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(follows_the_table),
		cmocka_unit_test(reads_a_survey),
		cmocka_unit_test(counts_only_confirmed_copies),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
