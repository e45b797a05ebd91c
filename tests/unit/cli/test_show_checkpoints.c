// SPDX-License-Identifier: MIT
/* test_show_checkpoints.c - status reports the states of checkpoints that mounts rarely show */
#include "cli/client/field.h"
#include "cli/status/diagnose.h"
#include "cli/status/show_checkpoints.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

/* Diagnose a mounted and connected folder that has this object "checkpoints". */
static json_t *diagnosed(const char *checkpoints)
{
	json_t *folder = json_pack("{s:s, s:s, s:s, s:i, s:i, s:o}", "name", "docs", "role",
				   "admin", "mount", "/mnt", "members", 2, "connected", 1,
				   "checkpoints", json_loads(checkpoints, 0, NULL));

	assert_non_null(folder);
	diagnose_folder(folder, NULL);
	return folder;
}

static void check(const char *checkpoints, const char *verdict, const char *text)
{
	json_t *folder = diagnosed(checkpoints);
	const json_t *problems = json_object_get(folder, "problems");

	assert_string_equal(field_text(folder, "verdict"), verdict);
	assert_int_equal(json_array_size(problems), text != NULL);
	if (text)
		assert_non_null(strstr(field_text(json_array_get(problems, 0), "text"), text));
	json_decref(folder);
}

static void test_a_mismatch_names_the_device(void **state)
{
	(void)state;
	check("{\"blockers\": [{\"name\": \"nas\", \"why\": \"mismatch\"}]}", "checkpoint_mismatch",
	      "nas has computed other files");
}

static void test_other_delays_are_no_problem(void **state)
{
	(void)state;
	check("{\"blockers\": [{\"name\": \"nas\", \"why\": \"too_old\"},"
	      " {\"name\": \"laptop\", \"why\": \"not_verified\"}]}",
	      "up_to_date", NULL);
}

static void test_the_summary_names_a_connected_member(void **state)
{
	(void)state;
	for (int latest = 0; latest <= 1; latest++) {
		json_t *folder = json_pack("{s:{s:i, s:[{s:s, s:b, s:s}]}}", "checkpoints",
					   "latest", latest, "blockers", "name", "nas", "connected",
					   true, "why", "no_acknowledgement");
		json_t *summary = show_checkpoints_summary(folder);

		assert_non_null(summary);
		assert_non_null(strstr(json_string_value(summary), "nas"));
		assert_non_null(strstr(json_string_value(summary), "not confirmed the latest"));
		json_decref(summary);
		json_decref(folder);
	}
}

static void test_a_loading_folder_is_not_up_to_date(void **state)
{
	(void)state;
	check("{\"loading\": true, \"activity\": \"fetching\", \"fetched_bytes\": 1024,"
	      " \"total_bytes\": 4096}",
	      "loading", "1.0 KiB of 4.0 KiB");
	check("{\"loading\": true, \"activity\": \"loading\", \"rebuilding\": true}", "loading",
	      "is loading the list of files");
}

static void test_edits_that_cannot_be_written(void **state)
{
	(void)state;
	check("{\"saved_edits\": 2, \"saved_edits_blocked\": true}", "saved_edits",
	      "2 edits are left");
	check("{\"saved_edits\": 2}", "up_to_date", NULL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_mismatch_names_the_device),
		cmocka_unit_test(test_other_delays_are_no_problem),
		cmocka_unit_test(test_the_summary_names_a_connected_member),
		cmocka_unit_test(test_a_loading_folder_is_not_up_to_date),
		cmocka_unit_test(test_edits_that_cannot_be_written),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
