// SPDX-License-Identifier: MIT
/* test_folder_safety.c - when a folder is called safe */
#include "daemon/rpc/watch/folder_safety.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

static void each_fact_can_end_safety(void **)
{
	static const struct {
		struct folder_safety_facts facts;
		enum folder_safety expected;
	} rows[] = {
		{{.census = CENSUS_SAFE, .copies = 1}, FOLDER_SAFE},
		{{.census = CENSUS_SAFE, .copies = 0}, FOLDER_UNCONFIRMED},
		{{.census = CENSUS_UNKNOWN, .copies = 2}, FOLDER_UNCONFIRMED},
		{{.census = CENSUS_UNSAFE, .copies = 1}, FOLDER_SINGLE_COPY},
		{{.census = CENSUS_SAFE, .copies = 2, .has_personal_at_risk = true},
		 FOLDER_LOCAL_WORK},
		{{.census = CENSUS_SAFE, .copies = 2, .has_unpublished_commits = true},
		 FOLDER_LOCAL_WORK},
		{{.census = CENSUS_SAFE, .copies = 2, .has_former_builds = true},
		 FOLDER_LOCAL_WORK},
		{{.census = CENSUS_UNKNOWN, .has_personal_at_risk = true}, FOLDER_LOCAL_WORK},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(folder_safety_decide(&rows[k].facts), rows[k].expected);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_fact_can_end_safety)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
