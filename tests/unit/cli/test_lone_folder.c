// SPDX-License-Identifier: MIT
/* test_lone_folder.c - when "join" offers to merge the folder that has its place */
#include "base/bytes.h"
#include "cli/members/plan/lone_folder.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define WRITER .is_typed = true, .can_write = true
#define OWN WRITER, .is_inviter_own = true

static void follows_the_table(void **state)
{
	static const struct {
		struct lone_facts facts;
		bool is_offered;
	} rows[] = {
		{{OWN, .members = 1}, true},
		{{WRITER, .is_place_typed = true, .members = 1}, true},
		{{WRITER, .members = 1}, false},
		{{.can_write = true, .is_inviter_own = true, .members = 1}, false},
		{{.is_typed = true, .is_inviter_own = true, .members = 1}, false},
		{{OWN, .members = 2}, false},
		{{OWN, .members = 0}, false}, /* The daemon has not said. */
		{{OWN, .members = 1, .has_bucket = true}, false},
		{{OWN, .members = 1, .is_removed = true}, false},
		{{OWN, .members = 1, .is_joined = true}, false},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		if (lone_folder_may_merge(&rows[i].facts) != rows[i].is_offered)
			fail_msg("row %zu", i);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(follows_the_table)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
