// SPDX-License-Identifier: MIT
/* test_show_checkpoints.c - status reports the states of checkpoints that mounts rarely show */
#include "base/duration.h"
#include "cli/status/diagnose.h"
#include "cli/status/show_checkpoints.h"
#include "cli/status/show_space.h"
#include "os/clock.h"
#include "os/field.h"
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <unistd.h>
/* cmocka wants the above first */
#include <cmocka.h>

/* Diagnose a mounted and connected folder that has this object "checkpoints". */
static json_t *diagnosed(const char *checkpoints)
{
	json_t *folder =
		json_pack("{s:s, s:s, s:s, s:i, s:i, s:{s:b}, s:o}", "name", "docs", "role",
			  "admin", "mount", "/mnt", "members", 2, "connected", 1, "pending",
			  "counted", 1, "checkpoints", json_loads(checkpoints, 0, NULL));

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

static void test_the_wait_for_members_after_a_load(void **state)
{
	(void)state;
	check("{\"history\": \"complete\", \"awaits_members\": true}", "up_to_date",
	      "until all computers have confirmed");
}

/* Diagnose a folder that waits for its history, and has a member like this. */
static json_t *awaiting_history(bool is_connected, int64_t heard_ms)
{
	json_t *folder = diagnosed("{\"history\": \"waiting\"}");
	json_auto_t *members = json_pack("[{s:s, s:b, s:I}]", "name", "nas", "connected",
					 is_connected, "heard_ms", (json_int_t)heard_ms);

	diagnose_folder(folder, members);
	return folder;
}

static void test_no_member_is_given_up_after_a_join(void **state)
{
	const int64_t now_ms = clock_wall_ms();
	json_auto_t *folders =
		json_pack("[o, o, o]", awaiting_history(true, now_ms - 8 * DAY_MS),
			  awaiting_history(false, now_ms - 6 * DAY_MS), awaiting_history(false, 0));

	(void)state;
	for (size_t i = 0; i < json_array_size(folders); i++) {
		const json_t *problems = json_object_get(json_array_get(folders, i), "problems");
		const json_t *problem = json_array_get(problems, 0);

		assert_non_null(strstr(field_text(problem, "text"), "still being collected"));
		assert_int_equal(json_array_size(json_object_get(problem, "fixes")), 0);
	}
}

static void test_the_wait_for_history_has_a_remedy(void **state)
{
	json_t *folder = awaiting_history(false, clock_wall_ms() - 8 * DAY_MS);
	const json_t *problem = json_array_get(json_object_get(folder, "problems"), 0);
	const json_t *fixes = json_object_get(problem, "fixes");

	(void)state;
	assert_string_equal(field_text(json_array_get(fixes, 0), "command"), "peerfs peers docs");
	assert_string_equal(field_text(json_array_get(fixes, 1), "command"),
			    "peerfs retire DEVICE docs");
	json_decref(folder);
}

/* Return true if the result of gc for 1 KiB of unread blocks has this text. */
static bool gc_says(bool awaits_history, const char *text)
{
	json_t *folder = json_pack("{s:s, s:{s:i, s:b}}", "name", "docs", "retained", "unread",
				   1024, "awaits_history", awaits_history);
	FILE *file = tmpfile();
	const int saved = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
	char printed[1024] = "";

	assert_non_null(file);
	assert_int_equal(fflush(stdout), 0);
	assert_int_equal(dup2(fileno(file), STDOUT_FILENO), STDOUT_FILENO);
	show_space_collected(folder, false);
	assert_int_equal(fflush(stdout), 0);
	assert_int_equal(dup2(saved, STDOUT_FILENO), STDOUT_FILENO);
	assert_true(pread(fileno(file), printed, sizeof(printed) - 1, 0) > 0);
	assert_int_equal(close(saved), 0);
	assert_int_equal(fclose(file), 0);
	json_decref(folder);
	return strstr(printed, text) != NULL;
}

static void test_gc_names_the_wait_after_a_load(void **state)
{
	(void)state;
	assert_true(gc_says(true, "all computers have confirmed"));
	assert_false(gc_says(true, "no connected computer"));
	assert_true(gc_says(false, "no connected computer"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_mismatch_names_the_device),
		cmocka_unit_test(test_other_delays_are_no_problem),
		cmocka_unit_test(test_gc_names_the_wait_after_a_load),
		cmocka_unit_test(test_the_summary_names_a_connected_member),
		cmocka_unit_test(test_a_loading_folder_is_not_up_to_date),
		cmocka_unit_test(test_edits_that_cannot_be_written),
		cmocka_unit_test(test_the_wait_for_members_after_a_load),
		cmocka_unit_test(test_no_member_is_given_up_after_a_join),
		cmocka_unit_test(test_the_wait_for_history_has_a_remedy),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
