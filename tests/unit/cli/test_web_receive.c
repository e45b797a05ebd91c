// SPDX-License-Identifier: MIT
/* test_web_receive.c - which files a link takes from an outsider, and under which names */
#include "base/cleanup.h"
#include "cli/web/web_receive.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void each_refusal_has_its_reason(void **)
{
	static const struct {
		struct web_receive_facts facts;
		enum web_receive_verdict verdict;
	} rows[] = {
		{{"a.jpg", .size = 10, .limit = 10}, WEB_RECEIVE_ACCEPTED},
		{{"HEAD.txt", .limit = 10, .bytes = 10}, WEB_RECEIVE_ACCEPTED},
		{{"conda-meta", .files = WEB_RECEIVE_FILES_MAX - 1}, WEB_RECEIVE_ACCEPTED},
		{{.name = nullptr}, WEB_RECEIVE_INVALID_NAME},
		{{.name = ""}, WEB_RECEIVE_INVALID_NAME},
		{{.name = ".."}, WEB_RECEIVE_INVALID_NAME},
		{{.name = "../a"}, WEB_RECEIVE_INVALID_NAME},
		{{.name = "a.git/HEAD"}, WEB_RECEIVE_INVALID_NAME},
		{{.name = "CACHEDIR.TAG"}, WEB_RECEIVE_MARKER_NAME},
		{{.name = "pyvenv.cfg"}, WEB_RECEIVE_MARKER_NAME},
		{{.name = "HEAD"}, WEB_RECEIVE_MARKER_NAME},
		{{"a", .files = WEB_RECEIVE_FILES_MAX}, WEB_RECEIVE_TOO_MANY},
		{{"a", .size = 11, .limit = 10}, WEB_RECEIVE_TOO_LARGE},
		{{"a", .size = 5, .limit = 10, .bytes = 6}, WEB_RECEIVE_TOO_LARGE},
		{{"a", .size = 1, .limit = 10, .bytes = 11}, WEB_RECEIVE_TOO_LARGE},
		{{"a", .size = UINT64_MAX, .limit = 10, .bytes = 2}, WEB_RECEIVE_TOO_LARGE},
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		assert_int_equal(web_receive_judge(&rows[i].facts), rows[i].verdict);
}

static void a_stored_name_is_what_it_seems(void **)
{
	static const char *const rows[][2] = {
		{"Grüße <b>.jpg", "Grüße <b>.jpg"},
		{"a\\b\n\033[2J", "a_b__[2J"},
		{"photo\342\200\256gpj.exe", "photo_gpj.exe"}, /* NOLINT(misc-misleading-*) */
		{"\342\200\213.git", "_.git"},
		{"\377", "_"},
		{".git", "_git"},
		{".peerfsignore", "_peerfsignore"},
		{"..a", "_.a"},
		{"..", ".."},
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		auto_free char *name = web_receive_name(rows[i][0]);

		assert_string_equal(name, rows[i][1]);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_refusal_has_its_reason),
		cmocka_unit_test(a_stored_name_is_what_it_seems),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
