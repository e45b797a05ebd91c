// SPDX-License-Identifier: MIT
/* test_copyname.c - which names show a file to be a copy of another one */
#include "replica/special/copyname.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka needs the headers above, and has its own fail(). */
#undef fail
#include <cmocka.h>

static const struct {
	const char *name, *original;
	bool matches;
} rows[] = {
	{".env.example", ".env", true},
	{".env.example", ".env.production", true},
	{"env.txt", ".env", true},
	{".~.env", ".env", true},
	{"secrets.yml.bak", "secrets.yml", true},
	{"secrets-checkpoint.yaml", "secrets.yaml", true},
	{"Copy of secrets.yml", "secrets.yml", true},
	{"secrets", "secrets.yml", true},
	{"secrets.yml", "secrets.yml", true}, /* in a hidden directory */
	{"config.yml", "config.yml.local", true},
	{"keys.tar.old", "keys.tar.gz", true},
	{"keys.zip", "keys.tar.gz", false},
	{"secret.yml", "secrets.yml", false},
	{"Secrets.yml", "secrets.yml", false},
	{"handed-over.yml", "secrets.yml", false},
	{"a.txt", "a.txt.bak", false},
	{"a.txt", "a.txt.orig", false},
	{"a.txt", "a.txt~", false},
	{"film", "film.part", false},
	{"report", "report.tmp", false},
	{"", ".env", false},
	{"a", "", false},
};

static void test_names(void **)
{
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		if (copyname_matches(bytes_text(rows[k].name), bytes_text(rows[k].original)) !=
		    rows[k].matches)
			fail_msg("\"%s\" beside \"%s\"", rows[k].name, rows[k].original);
}

/* Write a number as a name over a small alphabet.  Each name has one number. */
static struct bytes name_for(unsigned number, uint8_t text[8])
{
	size_t len = 0;

	for (; number; number = (number - 1) / 3)
		text[len++] = (uint8_t)"ab."[(number - 1) % 3];
	return (struct bytes){text, len};
}

static void expect_no_original_with(struct bytes name, struct bytes prefix)
{
	uint8_t text[8];

	for (unsigned k = 1; k <= 363; k++) { /* up to five bytes */
		const struct bytes original = name_for(k, text);

		assert_false(bytes_prefix(original, prefix) && copyname_matches(name, original));
	}
}

static void test_a_search_skips_no_original(void **)
{
	uint8_t name_text[8], candidate_text[8];

	assert_int_equal(copyname_excluded_prefix(bytes_text("main.c"), bytes_text("map.o")), 3);
	assert_int_equal(copyname_excluded_prefix(bytes_text("main.c"), bytes_text(".env")), 2);
	for (unsigned n = 1; n <= 39; n++) {
		for (unsigned c = 0; c <= 120; c++) {
			const struct bytes name = name_for(n, name_text);
			const size_t len =
				copyname_excluded_prefix(name, name_for(c, candidate_text));

			if (len)
				expect_no_original_with(name, (struct bytes){candidate_text, len});
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_names),
		cmocka_unit_test(test_a_search_skips_no_original),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
