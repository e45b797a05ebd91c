// SPDX-License-Identifier: MIT
/* test_programs.c - rules by a program's name, as the kernel cuts it */
#include "base/bytes.h"
#include "fuse/programs.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

static void test_the_rule_of_a_name(void **state)
{
	static const struct {
		const char *name;
		enum program_rule rule;
	} rows[] = {
		{"", PROGRAM_ORDINARY},
		{"cp", PROGRAM_COPIER},
		{"bash", PROGRAM_SHELL},
		{"scp", PROGRAM_ORDINARY},
		{"cpio", PROGRAM_ORDINARY},
		{"borg", PROGRAM_NO_PROBE},
		{"baloo_file_extr", PROGRAM_NO_FETCH},
		{"baloo_file_ext", PROGRAM_ORDINARY},
		{"WaylandEventThr", PROGRAM_DISPLAY_THREAD},
		{"gs-thumbnailer", PROGRAM_NO_FETCH},
		{"evince-thumbnai", PROGRAM_NO_FETCH},
		{"elevenbytes-thu", PROGRAM_NO_FETCH},
		{"twelve-bytes-th", PROGRAM_ORDINARY},
		{"my-thumb", PROGRAM_ORDINARY},
		{"mozilla-thunder", PROGRAM_ORDINARY},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(programs_rule_of(rows[k].name), rows[k].rule);
	assert_true(programs_hash_has_rule(programs_hash("tar"), PROGRAM_ARRIVAL_CTIME));
	assert_false(programs_hash_has_rule(programs_hash("cp"), PROGRAM_ARRIVAL_CTIME));
}

static void test_the_users_list(void **state)
{
	static const char list[] = " one ,,\ttwo words\t, a-name-of-over-15-bytes";

	(void)state;
	assert_true(programs_is_listed(list, "one"));
	assert_true(programs_is_listed(list, "two words"));
	assert_true(programs_is_listed(list, "a-name-of-over-"));
	assert_false(programs_is_listed(list, "two"));
	assert_false(programs_is_listed(list, ""));
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_rule_of_a_name),
					   cmocka_unit_test(test_the_users_list)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
