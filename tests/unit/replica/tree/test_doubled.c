// SPDX-License-Identifier: MIT
/* test_doubled.c - the name that "NAME (from DEVICE).EXT" stands for */
#include "replica/tree/query/doubled.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

static void the_mark_is_removed(void **state)
{
	static const char *const rows[][2] = {
		{"a (from lap)", "a"},
		{"a (from lap).txt", "a.txt"},
		{"a (from lap 2).txt", "a.txt"},
		{".profile (from lap)", ".profile"},
		{"a.tar (from lap).gz", "a.tar.gz"},
		{"a (from lap.local)", "a"},
		{"a (from Bob (work)).txt", "a.txt"},
		{"a (from Bob) (from lap).txt", "a (from Bob).txt"},
		{"v1 (from lap).2 (final)", "v1.2 (final)"},
		{"a.txt", ""},
		{" (from lap)", ""},
		{"a (from )", ""},
		{"a (from lap", ""},
		{"a (from lap) copy.txt", ""},
		{"a (from lap).tar.gz", ""},
	};
	uint8_t name[NAME_BYTES_MAX + 1];

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		size_t len = 0;
		const bool has_mark = doubled_original(bytes_text(rows[i][0]), name, &len);

		name[len] = 0;
		assert_string_equal((const char *)name, rows[i][1]);
		assert_int_equal(has_mark, len > 0);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_mark_is_removed)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
