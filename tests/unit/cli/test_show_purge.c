// SPDX-License-Identifier: MIT
/* test_show_purge.c - the notes about obstacles to a purge that mounts rarely show */
#include "cli/status/show_purge.h"
#include "os/field.h"
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
/* cmocka needs the headers above */
#include <cmocka.h>

/* Check the only note for a step.  The error and the advised command may be NULL. */
static void check(const char *step, const char *error, const char *text, const char *detail,
		  const char *command)
{
	json_t *state = json_pack("{s:{s:s, s:s*}}", "purge", "step", step, "error", error);
	json_t *problems = json_array();

	assert_true(show_purge_add_obstacles(problems, state, "docs"));
	assert_int_equal(json_array_size(problems), 1);
	const json_t *note = json_array_get(problems, 0), *fixes = json_object_get(note, "fixes");

	assert_string_equal(field_text(note, "text"), text);
	assert_non_null(strstr(field_text(note, "detail"), detail));
	assert_int_equal(json_array_size(fixes), command != NULL);
	if (command)
		assert_string_equal(field_text(json_array_get(fixes, 0), "command"), command);
	json_decref(problems);
	json_decref(state);
}

static void test_a_program_is_still_writing(void **state)
{
	(void)state;
	check("recent_writes", "a program is still writing",
	      "a purge is delayed here while erasing the recent writes: a program is still writing",
	      "continues when the program closes the file", NULL);
}

static void test_data_is_missing(void **state)
{
	(void)state;
	check("unread", NULL, "a purge is waiting for data from another computer",
	      "continues when a computer that has that part connects", "peerfs peers docs");
}

static void test_a_file_is_named_with_the_reason(void **state)
{
	static const char *const texts[][2] = {
		{"awaited", "a purge waits for another computer to send a part of f"},
		{"duplicate", "a purge waits for a duplicate of f that no computer can read"},
		{"edit", "a purge waits for an edit of f, which needs the rest of that file"},
		{"history", "a purge waits for a part of a deleted or replaced version of f"},
		{"lost", "a purge waits for f, which no computer can read"}};

	(void)state;
	for (size_t k = 0; k < sizeof(texts) / sizeof(texts[0]); k++) {
		json_t *status = json_pack("{s:{s:s, s:{s:s, s:s}}}", "purge", "step", "unread",
					   "unreadable", "path", "f", "why", texts[k][0]);
		json_t *problems = json_array();

		assert_true(show_purge_add_obstacles(problems, status, "docs"));
		assert_int_equal(json_array_size(problems), 1);
		assert_string_equal(field_text(json_array_get(problems, 0), "text"), texts[k][1]);
		json_decref(problems);
		json_decref(status);
	}
}

static void test_members_with_older_history_are_named(void **state)
{
	json_t *plan = json_pack("{s:s, s:i, s:i, s:[{s:s, s:b}, {s:s, s:b}]}", "folder", "docs",
				 "unknown_before_ms", 1, "history_days", 6, "older_history", "name",
				 "nas", "dropped", true, "name", "laptop", "too_old", true);
	json_t *problems = json_array();

	(void)state;
	show_purge_add_older_history(problems, plan);
	assert_int_equal(json_array_size(problems), 1);
	const json_t *note = json_array_get(problems, 0);

	assert_non_null(strstr(field_text(note, "text"), "laptop may have versions"));
	assert_non_null(strstr(field_text(note, "detail"), "First upgrade"));
	assert_string_equal(
		field_text(json_array_get(json_object_get(note, "fixes"), 0), "command"),
		"peerfs gc FOLDER --older-than 6d");
	json_decref(problems);
	json_decref(plan);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_program_is_still_writing),
		cmocka_unit_test(test_data_is_missing),
		cmocka_unit_test(test_members_with_older_history_are_named),
		cmocka_unit_test(test_a_file_is_named_with_the_reason),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
