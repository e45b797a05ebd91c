// SPDX-License-Identifier: MIT
/* test_web_overview.c - the page's load on a daemon, and what it claims from an old survey */
#include "cli/web/web_overview.h"
#include "os/field.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above */
#include <cmocka.h>

#define SECOND UINT64_C(1000000)
#define HOUR_SECONDS 3600

/* The daemon: one folder, whose keepers each have a part, so that only a survey finds it safe. */
static struct {
	uint64_t now_usec, busy_usec, quick_usec;
	int files, copies, surveys;
	bool has_stopped;
} fake;

uint64_t __wrap_clock_usec(void);
json_t *__wrap_adoption_status(const char *folder);
json_t *__wrap_web_backend_ask(const struct web_backend *backend, const char *method,
			       json_t *take_parameters);
json_t *__wrap_web_backend_run(const struct web_backend *backend, const json_t *arguments);

/* The real function would start this test program again. */
json_t *__wrap_web_backend_run(const struct web_backend *backend, const json_t *arguments)
{
	(void)backend;
	assert_string_equal(json_string_value(json_array_get(arguments, 0)), "autostart");
	return json_object();
}

uint64_t __wrap_clock_usec(void)
{
	return fake.now_usec;
}

json_t *__wrap_adoption_status(const char *folder)
{
	(void)folder;
	return json_array();
}

json_t *__wrap_web_backend_ask(const struct web_backend *backend, const char *method,
			       json_t *take_parameters)
{
	const bool quick = field_flag(take_parameters, "quick");
	const bool only_stamps = field_flag(take_parameters, "only_stamps");
	const uint64_t cost = quick ? fake.quick_usec : SECOND / 5;

	(void)backend;
	json_decref(take_parameters);
	if (strcmp(method, "peers") == 0)
		return json_pack("{s:[]}", "peers");
	if (fake.has_stopped)
		return json_pack("{s:s}", "error", "the daemon is not running");
	if (only_stamps)
		return json_pack("{s:{s:i}}", "stamps", "docs", fake.files);
	fake.surveys += !quick;
	fake.now_usec += cost;
	fake.busy_usec += cost;
	return json_pack("{s:[{s:s, s:s, s:s, s:i, s:i, s:i, s:{s:b, s:i, s:b}}]}", "folders", "id",
			 "1", "name", "docs", "mount", "/docs", "members", 3, "connected", 2,
			 "files", fake.files, "safety", "whole", !quick, "copies",
			 quick ? 0 : fake.copies, "safe", !quick);
}

/* Ask as a page does, a second later.  Returns whether the verdict calls the folder safe. */
static bool poll_is_safe(bool first_paint)
{
	fake.now_usec += SECOND;
	json_t *answer = web_overview_get(NULL, first_paint);
	const json_t *folder = json_array_get(json_object_get(answer, "folders"), 0);
	const bool is_safe = strstr(field_text(folder, "verdict_text"), " and safe");

	assert_int_equal(field_flag(folder, "checking"), !json_object_get(folder, "safety"));
	json_decref(answer);
	return is_safe;
}

static int reset(void **state)
{
	(void)state;
	fake.busy_usec = 0;
	fake.quick_usec = 1000;
	fake.files++;
	fake.copies = 1;
	fake.surveys = 0;
	fake.has_stopped = false;
	web_overview_invalidate();
	return 0;
}

static void test_first_paint_does_not_survey(void **state)
{
	(void)state;
	assert_false(poll_is_safe(true));
	assert_int_equal(fake.surveys, 0);
	for (int i = 0; i < 60; i++)
		assert_true(poll_is_safe(false));
	assert_int_equal(fake.surveys, 1);
}

static void test_load_is_bounded_during_changes(void **state)
{
	(void)state;
	fake.quick_usec = SECOND / 10;
	for (int i = 0; i < HOUR_SECONDS; i++) {
		fake.files++;
		(void)poll_is_safe(false);
	}
	assert_in_range(fake.busy_usec, 1, HOUR_SECONDS * SECOND * 15 / 1000);
	assert_true(fake.surveys > 60);
}

static void test_old_survey_never_says_safe(void **state)
{
	(void)state;
	for (int i = 0; i < 100; i++) {
		const int before = fake.surveys;

		fake.files++;
		const bool is_safe = poll_is_safe(false);

		assert_int_equal(is_safe, fake.surveys > before);
	}
	assert_in_range(fake.surveys, 2, 50);
	web_overview_invalidate();
	assert_true(poll_is_safe(false));
}

/* Each change follows a time in which the folder was safe, until both budgets are exhausted. */
static void test_old_status_never_says_safe(void **state)
{
	(void)state;
	fake.quick_usec = SECOND / 10;
	for (int change = 0; change < 50; change++) {
		int polls = 0;

		while (!poll_is_safe(false))
			assert_true(++polls < 120);
		fake.files++;
		assert_false(poll_is_safe(true));
		fake.files++;
		assert_false(poll_is_safe(true));
	}
}

static void test_idle_page_does_not_delay_a_change(void **state)
{
	(void)state;
	fake.quick_usec = SECOND / 10;
	for (int i = 0; i < HOUR_SECONDS; i++)
		assert_true(poll_is_safe(false));
	assert_in_range(fake.busy_usec, 1, HOUR_SECONDS * SECOND * 10 / 1000);
	fake.files++;
	assert_true(poll_is_safe(false));
	fake.has_stopped = true;
	json_auto_t *answer = web_overview_get(NULL, true);

	assert_non_null(json_object_get(answer, "error"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup(test_first_paint_does_not_survey, reset),
		cmocka_unit_test_setup(test_load_is_bounded_during_changes, reset),
		cmocka_unit_test_setup(test_old_survey_never_says_safe, reset),
		cmocka_unit_test_setup(test_old_status_never_says_safe, reset),
		cmocka_unit_test_setup(test_idle_page_does_not_delay_a_change, reset),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
