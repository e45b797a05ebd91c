// SPDX-License-Identifier: MIT
/* test_output.c - numbers, escapes, shell words, suggestions and the progress bar as users see them
 */
#include "base/escape.h"
#include "base/format.h"
#include "base/suggest.h"
#include "cli/term/output.h"
#include "cli/term/progress.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above */
#include <cmocka.h>

#define MIB (UINT64_C(1) << 20)
#define SECOND UINT64_C(1000000)

static void test_numbers(void **state)
{
	(void)state;
	assert_string_equal(format_number(999).text, "999");
	assert_string_equal(format_number(UINT64_MAX).text, "18,446,744,073,709,551,615");
	assert_string_equal(format_count(0, "file", "files").text, "0 files");
	assert_string_equal(format_count(1, "file is", "files are").text, "1 file is");
	assert_string_equal(format_count(1508, "file", "files").text, "1,508 files");
	assert_string_equal(format_bytes(1).text, "1 byte");
	assert_string_equal(format_bytes(1023).text, "1023 bytes");
	assert_string_equal(format_bytes(1536 * MIB).text, "1.5 GiB");
	assert_string_equal(format_bytes(253 * MIB + 1).text, "253 MiB");
	assert_string_equal(format_bytes(UINT64_MAX).text, "15.9 EiB");
	assert_string_equal(format_duration(59).text, "59 seconds");
	assert_string_equal(format_duration(3600).text, "1 hour");
	assert_string_equal(format_duration(200000).text, "2 days");
}

static void test_escapes(void **state)
{
	char safe[64];

	(void)state;
	(void)escape_text(bytes_text("\xc3\xa9\033[\xe2\x80\x8f\xff"), safe, sizeof(safe));
	assert_string_equal(safe, "\xc3\xa9\\u001b[\\u200f\\xff");
	assert_int_equal(escape_text(bytes_text("a\n"), safe, 7), 1);
	assert_int_equal(escape_text(bytes_text("a\n"), safe, 8), 7);
}

static void test_shell_words(void **state)
{
	(void)state;
	assert_string_equal(output_quote("/home/a-b/c.txt"), "/home/a-b/c.txt");
	assert_string_equal(output_quote(""), "''");
	assert_string_equal(output_quote("a\\b"), "'a\\b'");
	assert_string_equal(output_quote("a\n'\\\xff"), "$'a\\x0a\\'\\x5c\\xff'");
	assert_string_equal(output_quote("it's $(x)"), "'it'\\''s $(x)'");
}

static bool suggests(const char *typed, const char *expected)
{
	static const char *const words[] = {"status", "restore", "resolve", "role", "du"};
	struct suggestion s = {.typed = typed};

	for (size_t i = 0; i < ARRAY_LEN(words); i++)
		suggest_consider(&s, bytes_text(words[i]));
	return bytes_equal(s.best, bytes_text(expected));
}

static void test_suggestions(void **state)
{
	(void)state;
	assert_true(suggests("stauts", "status"));
	assert_true(suggests("STATUS", "status"));
	assert_true(suggests("resolv", "resolve"));
	assert_true(suggests("rest", "restore"));
	assert_true(suggests("ls", ""));
	assert_true(suggests("a word that is longer than any command could be", ""));
}

static void assert_bar(const struct progress *p, uint64_t usec, size_t columns, const char *want)
{
	char line[200];

	progress_format(p, usec, line, columns);
	assert_string_equal(line, want);
}

static void test_progress(void **state)
{
	struct progress p = {.label = "Fetching",
			     .bytes = 20 * MIB,
			     .total_bytes = 80 * MIB,
			     .files = 3,
			     .total_files = 12};

	(void)state;
	assert_bar(&p, 10 * SECOND, 74,
		   "Fetching [##--------] 20.0 MiB/80.0 MiB, 3/12 files, 2.0 MiB/s, 0:30 left");
	assert_bar(&p, 10 * SECOND, 30, "Fetching 20.0 MiB/80.0 MiB, 3");
	assert_bar(&p, 2048 * SECOND, 68,
		   "Fetching 20.0 MiB/80.0 MiB, 3/12 files, 10.0 KiB/s, 1:42:24 left");

	/* What was there at the start does not count towards the rate. */
	p.first_bytes = 10 * MIB;
	assert_bar(&p, 10 * SECOND, 66,
		   "Fetching 20.0 MiB/80.0 MiB, 3/12 files, 1.0 MiB/s, 1:00 left");

	p = (struct progress){.label = "Joining", .bytes = 2 * MIB};
	assert_bar(&p, 2 * SECOND, 80, "Joining 2.0 MiB, 1.0 MiB/s");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_numbers),     cmocka_unit_test(test_escapes),
		cmocka_unit_test(test_shell_words), cmocka_unit_test(test_suggestions),
		cmocka_unit_test(test_progress),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
