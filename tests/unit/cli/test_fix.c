// SPDX-License-Identifier: MIT
/* test_fix.c - each row of fixes.def runs its command, whatever its operands look like */
#include "cli/dispatch.h"
#include "cli/status/fix.h"
#include "os/field.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define WORDS_MAX 10

static const char *const kinds[] = {
#define FIX(name, ...) #name,
#include "cli/status/fixes.def"
#undef FIX
};

static void check_row(const char *kind, const char *operand)
{
	json_auto_t *action = json_pack("{s:s, s:[s, s, s]}", "kind", kind, "operands", operand,
					operand, operand);
	const struct fix_row *row = fix_row_of(action);
	json_auto_t *arguments = fix_arguments(action, fix_input(row) ? operand : NULL);
	const size_t count = json_array_size(arguments);
	char texts[WORDS_MAX][80], *words[WORDS_MAX] = {NULL};
	int surplus_options = 0;
	struct call call;

	assert_in_range(count, 2, WORDS_MAX - 1);
	for (size_t i = 0; i < count; i++) {
		(void)snprintf(texts[i], sizeof(texts[i]), "%s",
			       json_string_value(json_array_get(arguments, i)));
		words[i] = texts[i];
	}
	assert_int_equal(dispatch_parse((int)count, words, &call), EXIT_DONE);
	assert_string_equal(call.command ? call.command->name : "", row->command);
	for (size_t i = 0; i < COMMAND_OPTIONS_MAX; i++)
		surplus_options += call.values[i] != NULL;
	for (const char *at = row->words; (at = strstr(at, "--")); at++)
		surplus_options--;
	assert_int_equal(surplus_options, 0);
	if (strncmp(row->words, "$ ", 2) == 0)
		assert_string_equal(call.args[0], operand);
	if (strstr(row->words, "--force"))
		assert_true(row->loss || row->asks);
}

static void operands_stay_operands(void **state)
{
	static const char *const operands[] = {"docs", "--force", "--help",
					       "--",   "-h",      "a b; $(c)"};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(kinds); i++)
		for (size_t k = 0; k < ARRAY_LEN(operands); k++)
			check_row(kinds[i], operands[k]);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(operands_stay_operands)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
