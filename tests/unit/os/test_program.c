// SPDX-License-Identifier: MIT
/* test_program.c - what a caller learns about a child process */
#include "base/cleanup.h"
#include "os/program.h"
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>

#include <cmocka.h>

static void output_errors_and_status(void **state)
{
	/* Both streams are larger than a pipe. */
	const char *argv[] = {"sh", "-c", "seq 20000 >&2; head -c 100000 /dev/zero; exit 3", NULL};
	auto_wr output = {0};
	char message[64];

	(void)state;
	(void)signal(SIGCHLD, SIG_IGN);
	assert_int_equal(program_run(argv, NULL, &output, message, sizeof(message)), 3);
	assert_int_equal(output.len, 100000);
	assert_string_equal(message, "1");
}

static void missing_program(void **state)
{
	const char *argv[] = {"/nonexistent/x", NULL};
	char message[64];

	(void)state;
	assert_int_equal(program_run(argv, NULL, NULL, message, sizeof(message)), -1);
	assert_string_equal(message, "cannot run /nonexistent/x: No such file or directory");
}

static int count_or_die(void *number)
{
	return ++*(int *)number > 1 ? raise(SIGKILL) : 0;
}

static void result_only_after_success(void **state)
{
	int number = 0;

	(void)state;
	assert_int_equal(program_call(count_or_die, &number, sizeof(number)), 0);
	assert_int_equal(program_call(count_or_die, &number, sizeof(number)), 128 + SIGKILL);
	assert_int_equal(number, 1);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(output_errors_and_status),
		cmocka_unit_test(missing_program),
		cmocka_unit_test(result_only_after_success),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
