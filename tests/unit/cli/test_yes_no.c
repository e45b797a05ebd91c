// SPDX-License-Identifier: MIT
/* test_yes_no.c - the answers to a yes-or-no question, and to a plan */
#include "cli/term/form.h"
#include "cli/term/yes_no.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

static const struct {
	const char *text;
	enum answer answer;
} rows[] = {
	{"y", ANSWER_YES},
	{"YES", ANSWER_YES},
	{"\t Yes \r\n", ANSWER_YES},
	{"y\nn\n", ANSWER_YES}, /* a pipe may deliver several lines at once */
	{"n", ANSWER_NO},
	{"No\n", ANSWER_NO},
	{"", ANSWER_EMPTY},
	{" \r\n", ANSWER_EMPTY},
	{"\ny\n", ANSWER_EMPTY},
	{"ok", ANSWER_UNCLEAR},
	{"keep", ANSWER_UNCLEAR},
	{"Yes.", ANSWER_UNCLEAR},
	{"yy", ANSWER_UNCLEAR},
	{"ye", ANSWER_UNCLEAR},
	{"nas", ANSWER_UNCLEAR},
	{"y n", ANSWER_UNCLEAR},
	{"no problem", ANSWER_UNCLEAR},
	{"1", ANSWER_UNCLEAR},
	{"\033[Ay", ANSWER_UNCLEAR},
};

static void follows_the_table(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		assert_int_equal(yes_no_parse(rows[i].text), rows[i].answer);
}

static void a_plan_reads_the_same_answers(void **state)
{
	static const struct form without_lines;
	struct form_answer read;

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const bool is_clear = rows[i].answer == ANSWER_YES || rows[i].answer == ANSWER_NO;

		assert_int_equal(form_parse_answer(&without_lines, rows[i].text, &read), is_clear);
		if (is_clear)
			assert_int_equal(read.verdict,
					 rows[i].answer == ANSWER_YES ? FORM_YES : FORM_NO);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(follows_the_table),
		cmocka_unit_test(a_plan_reads_the_same_answers),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
