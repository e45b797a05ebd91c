// SPDX-License-Identifier: MIT
/* test_location.c - the rules for the directory of a folder */
#include "base/bytes.h"
#include "cli/members/location.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

static void a_name_is_one_visible_component(void **state)
{
	static const char *const invalid[] = {"",    ".",    "..",   ".ssh",
					      "a/b", "/etc", "a\nb", "\033[A"};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(invalid); i++)
		assert_false(location_is_valid_name(invalid[i]));
	assert_true(location_is_valid_name("Team Files"));
}

static void programs_reserve_some_places(void **state)
{
	static const struct {
		const char *dir;
		bool exists;
		const char *search_path;
		bool is_reserved;
	} rows[] = {
		{"/h/bin", false, NULL, true}, /* It is in $PATH only after the next login. */
		{"/h/node_modules", false, "", true},
		{"/h/photos", true, "/usr/bin", false},
		{"/h/Documents", false, NULL, false},
		{"/h/Documents", true, NULL, true},
		{"/h/tools", false, "/h/tools", true},
		{"/h/tools", false, "/h/tools:/bin", true},
		{"/h/tools", false, ":/bin::/h/tools/x86/bin", true},
		{"/h/tools", false, "/h/tools2:/h:/x/h/tools:", false},
		{"/h/binder", false, "/h/bin", false},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		assert_int_equal(
			location_is_reserved(rows[i].dir, rows[i].exists, rows[i].search_path),
			rows[i].is_reserved);
}

static void typed_paths_follow_the_table(void **state)
{
	static const char *const rows[][2] = {
		{"~", "/h"},
		{"~/My Files", "/h/My Files"},
		{"~/'My Files'", "/h/My Files"},
		{"\"~/My Files\"", "/h/My Files"},
		{"'/d/Bob'\\''s files'", "/d/Bob's files"},
		{"\"/d/Bob's \\\"x\\\"\"", "/d/Bob's \"x\""},
		{"/d/Bob's files", "/d/Bob's files"},
		{"/d/My\\ Files", "/d/My Files"},
		{"'/d/a\\ b'", "/d/a\\ b"},
		{"/d/a\\b\\", "/d/a\\b\\"},
		{"a/~", "a/~"},
		{"'/d/open", NULL},
		{"~bob/x", NULL},
	};
	char path[PATHS_MAX], longest[PATHS_MAX] = "~/";

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		assert_int_equal(location_parse_typed(rows[i][0], "/h", path), rows[i][1] != NULL);
		if (rows[i][1])
			assert_string_equal(path, rows[i][1]);
	}
	assert_false(location_parse_typed("~/x", NULL, path));
	memset(longest + 2, 'x', sizeof(longest) - 3);
	assert_true(location_parse_typed(longest, "/", path));
	assert_false(location_parse_typed(longest, "/h", path));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_name_is_one_visible_component),
		cmocka_unit_test(programs_reserve_some_places),
		cmocka_unit_test(typed_paths_follow_the_table),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
