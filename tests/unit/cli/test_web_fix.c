// SPDX-License-Identifier: MIT
/* test_web_fix.c - the buttons and labels of the page, for every fix and every kind of problem */
#include "cli/status/fix.h"
#include "cli/status/problem.h"
#include "cli/web/web_fix.h"
#include "cli/web/web_summary.h"
#include "os/field.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static const char *const kinds[] = {
#define FIX(name, ...) #name,
#include "cli/status/fixes.def"
#undef FIX
};

/* The states of a folder, and the commands that fail or wait in vain in each.  These lists come
 * from the manual, not from fixes.def. */
#define ADMIN_COMMANDS                                                                             \
	" invite retire revoke role until APPROVE DISMISS REPEAT_GRANT RECOVERY "                  \
	"COLLECT_ON_ADMIN CONFIRM_PAPER OWNER_KEY PRINT_PAPER REPLACE_OWNER_KEY REPLACE_PAPER "    \
	"USE_PAPER "
#define WRITER_COMMANDS                                                                            \
	" accept keep reject resolve restore ADOPT ADOPT_AT REMOVE_ORIGINALS "                     \
	"REMOVE_ORIGINALS_BY_FORCE "
static const struct state {
	const char *role;
	bool keeps, is_connected;
	const char *impossible; /* commands, or names of rows */
} states[] = {
	{"admin", true, true, " evict "},
	{"admin", true, false, " evict fetch wait "},
	{"admin", false, true, " MAP_PORT "},
	{"writer", true, true, ADMIN_COMMANDS "evict "},
	{"reader", false, true, ADMIN_COMMANDS WRITER_COMMANDS "MAP_PORT "},
	{"helper", true, true, ADMIN_COMMANDS WRITER_COMMANDS "evict fetch mount pin "},
};

static bool is_listed(const char *list, const char *word)
{
	char padded[40];

	(void)snprintf(padded, sizeof(padded), " %s ", word);
	return strstr(list, padded);
}

/* Return the fix of a row, as the page gets it. */
static json_t *marked_fix(const char *kind, const struct state *s, enum problem_kind problem)
{
	json_auto_t *folder = json_pack("{s:s, s:b, s:i, s:[{s:s, s:s}]}", "role", s->role, "keeps",
					s->keeps, "connected", s->is_connected, "other_members",
					"name", "nas", "device", "0123456789abcdef");
	json_auto_t *problems = json_array();
	json_t *fix = json_pack("{s:{s:s, s:[s]}}", "action", "kind", kind, "operands", "nas");

	(void)json_array_append(json_object_get(problem_add(problems, problem, "text"), "fixes"),
				fix);
	web_fix_mark(folder, problems);
	return fix;
}

static void check_fix(const char *kind, const struct state *s)
{
	json_auto_t *fix = marked_fix(kind, s, PROBLEM_OTHER);
	const struct fix_row *row = fix_row_of(json_object_get(fix, "action"));
	const json_t *button = json_array_get(json_object_get(fix, "buttons"), 0);
	const bool can_run =
		!is_listed(s->impossible, kind) && !is_listed(s->impossible, row->command);

	if (can_run != (button != NULL))
		fail_msg("%s on a %s %s a button", kind, s->role, button ? "has" : "lacks");
	assert_int_equal(json_object_get(fix, "obstacle") != NULL, !can_run);
	if (!button)
		return;
	assert_true(field_text(button, "label")[0]);
	assert_int_equal(field_is(button, "device", "0123456789abcdef"), row->acts_on_device);
}

static void a_fix_has_a_button_exactly_if_it_can_run(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		for (size_t k = 0; k < ARRAY_LEN(states); k++)
			check_fix(kinds[i], &states[k]);
}

static void a_reader_decides_on_its_own_limits(void **state)
{
	const struct state reader = {.role = "reader"};
	json_auto_t *held = marked_fix("ACCEPT", &reader, PROBLEM_QUARANTINE);
	json_auto_t *alert = marked_fix("REJECT", &reader, PROBLEM_MASS_CHANGE);

	(void)state;
	assert_non_null(json_object_get(held, "buttons"));
	assert_string_equal(field_text(alert, "obstacle"), "writer");
}

/* Return the summary of one folder.  PROBLEM_KINDS stands for no problem. */
static json_t *summary_of(const char *copies, enum problem_kind first, enum problem_kind second)
{
	json_t *problems = json_array();

	if (first != PROBLEM_KINDS)
		(void)problem_add(problems, first, "text");
	if (second != PROBLEM_KINDS)
		field_set_text(problem_add(problems, second, "text"), "cause",
			       problem_row(first)->id);
	json_t *status = json_pack("{s:[{s:s, s:i, s:s, s:{s:s}, s:o}]}", "folders", "name", "docs",
				   "files", 1, "copies_verdict", copies, "here", "state", "all",
				   "problems", problems);

	field_set(status, "ready", json_pack("{s:s, s:s}", "state", "ready", "text", "Up to date"));
	web_fix_add_buttons(status, false);
	web_summary_add(status);
	return status;
}

static const char *tone_of(const json_t *object, const char *key)
{
	return field_text(json_object_get(object, key), "tone");
}

static const json_t *first_of(const json_t *status, const char *key)
{
	return json_array_get(json_object_get(status, key), 0);
}

static void each_problem_is_as_loud_as_its_row_except_an_absence(void **state)
{
	static const char *const tones[] = {"error", "warning", "note"};

	(void)state;
	for (enum problem_kind kind = 0; kind < PROBLEM_KINDS; kind++) {
		json_auto_t *status = summary_of("safe", kind, PROBLEM_KINDS);
		const struct problem_row *row = problem_row(kind);
		const bool is_quiet = row->severity == SEVERITY_NOTE || kind == PROBLEM_OFFLINE;
		const char *tone = is_quiet ? "note" : tones[row->severity];

		assert_string_equal(field_text(first_of(status, "digest"), "severity"), tone);
		assert_true(is_quiet || !field_flag(first_of(status, "digest"), "folded"));
		assert_string_equal(tone_of(status, "headline"), is_quiet ? "good" : tone);
		assert_string_equal(tone_of(first_of(status, "folders"), "state_label"),
				    row->verdict ? tone : "note");
	}
}

static void a_folded_note_does_not_label_its_folder(void **state)
{
	json_auto_t *status = summary_of("safe", PROBLEM_IGNORE_MISMATCH, PROBLEM_KINDS);
	const json_t *folder = first_of(status, "folders");

	(void)state;
	problem_make_note(json_array_get(json_object_get(folder, "problems"), 0));
	web_summary_add(status);
	assert_string_equal(field_text(json_object_get(folder, "state_label"), "text"),
			    "up to date");
}

static void an_absence_warns_once_copies_stop_counting(void **state)
{
	json_auto_t *status = summary_of("unconfirmed", PROBLEM_OFFLINE, PROBLEM_SILENT_KEEPER);

	(void)state;
	assert_int_equal(json_array_size(json_object_get(status, "digest")), 1);
	assert_string_equal(field_text(first_of(status, "digest"), "severity"), "warning");
}

static void only_a_safe_folder_is_called_safe(void **state)
{
	static const char *const verdicts[] = {"safe",        "one_keeper",  "kept_here",
					       "few_keepers", "unconfirmed", "not_safe",
					       "unknown"};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(verdicts); i++) {
		json_auto_t *status = summary_of(verdicts[i], PROBLEM_KINDS, PROBLEM_KINDS);
		const char *label = tone_of(first_of(status, "folders"), "safety_label");

		assert_int_equal(strcmp(tone_of(status, "headline"), "good") == 0, i == 0);
		assert_int_equal(strcmp(label, "good") == 0, i == 0);
	}
}

static void the_headline_is_good_only_when_ready(void **state)
{
	static const char *const rows[][4] = {
		{"safe", "ready", "good", "Text. Everything is safe."},
		{"safe", "quiet", "note", "Text. Everything is safe."},
		{"safe", "syncing", "note", "Text."},
		{"safe", "stalled", "note", "Text."},
		{"not_safe", "stalled", "warning", "Text. Some files are not safe yet."},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		json_auto_t *status = summary_of(rows[i][0], PROBLEM_KINDS, PROBLEM_KINDS);

		field_set(status, "ready",
			  json_pack("{s:s, s:s}", "state", rows[i][1], "text", "Text"));
		web_summary_add(status);
		assert_string_equal(tone_of(status, "headline"), rows[i][2]);
		assert_string_equal(field_text(json_object_get(status, "headline"), "text"),
				    rows[i][3]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(a_fix_has_a_button_exactly_if_it_can_run),
		cmocka_unit_test(a_reader_decides_on_its_own_limits),
		cmocka_unit_test(each_problem_is_as_loud_as_its_row_except_an_absence),
		cmocka_unit_test(a_folded_note_does_not_label_its_folder),
		cmocka_unit_test(an_absence_warns_once_copies_stop_counting),
		cmocka_unit_test(only_a_safe_folder_is_called_safe),
		cmocka_unit_test(the_headline_is_good_only_when_ready),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
