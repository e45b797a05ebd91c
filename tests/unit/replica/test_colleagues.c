// SPDX-License-Identifier: MIT
/* test_colleagues.c - who is behind, and whom a conflict alerts */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>
#undef fail

#include "replica/parts/query/node_parties.h"
#include "replica/parts/query/node_progress.h"

static void test_progress(void **)
{
	static const struct {
		struct progress_facts facts;
		enum progress want;
	} rows[] = {
		{{}, PROGRESS_UNKNOWN},
		{{.is_keeper = true, .has_promised = true}, PROGRESS_UNKNOWN},
		{{.has_reported = true}, PROGRESS_COMPLETE},
		{{.has_reported = true, .is_paused = true}, PROGRESS_COMPLETE},
		{{.has_reported = true, .is_paused = true, .lacks_bundles = true},
		 PROGRESS_UNKNOWN},
		{{.has_reported = true, .is_paused = true, .is_keeper = true}, PROGRESS_UNKNOWN},
		{{.has_reported = true, .lacks_bundles = true}, PROGRESS_LACKS_CHANGES},
		{{.has_reported = true, .has_quarantine = true}, PROGRESS_LACKS_CHANGES},
		{{.has_reported = true, .has_unpublished = true}, PROGRESS_LACKS_CHANGES},
		{{.has_reported = true, .is_keeper = true}, PROGRESS_LACKS_FILES},
		{{.has_reported = true, .is_keeper = true, .has_promised = true},
		 PROGRESS_COMPLETE},
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		assert_int_equal(node_progress_judge(&rows[i].facts), rows[i].want);
		assert_int_equal(node_progress_parse(node_progress_name(rows[i].want)),
				 rows[i].want);
	}
	assert_int_equal(node_progress_parse(""), PROGRESS_UNKNOWN);
}

#define BOB .name = "bob-laptop", .person = "bob"
#define DAN .name = "dan-pc", .person = "dan"

/* Each row is a conflict between cat and another party. */
static void test_concern(void **)
{
	static const struct {
		const char *own_person;
		struct party party;
		enum parties_concern of_writer, of_admin;
		const char *text;
	} rows[] = {
		{"eve", {BOB}, CONCERN_NONE, CONCERN_NONE, "bob and cat"},
		{"", {BOB, .is_keeper = true}, CONCERN_NONE, CONCERN_NONE, "bob and cat"},
		{"bob",
		 {BOB, .is_self = true},
		 CONCERN_OWN_DEVICE,
		 CONCERN_OWN_DEVICE,
		 "bob and cat"},
		{"Bob", {BOB}, CONCERN_OWN_PERSON, CONCERN_OWN_PERSON, "bob and cat"},
		{"", {.name = "desk"}, CONCERN_OWN_PERSON, CONCERN_OWN_PERSON, "cat and desk"},
		{"eve", {.name = "desk"}, CONCERN_NONE, CONCERN_NONE, "cat and desk"},
		{"eve",
		 {.name = "nas", .is_keeper = true},
		 CONCERN_NONE,
		 CONCERN_SERVER,
		 "cat and nas"},
		{"eve", {DAN, .has_left = true}, CONCERN_NONE, CONCERN_AUTHOR_LEFT, "cat and dan"},
		{"",
		 {DAN, .is_via = true},
		 CONCERN_NONE,
		 CONCERN_VIA,
		 "cat and somebody (through dan-pc)"},
		{"eve",
		 {DAN, .is_via = true, .via = "al"},
		 CONCERN_NONE,
		 CONCERN_VIA,
		 "al (through dan-pc) and cat"},
		{"al",
		 {DAN, .is_via = true, .via = "al"},
		 CONCERN_OWN_PERSON,
		 CONCERN_OWN_PERSON,
		 "al (through dan-pc) and cat"},
		{"eve",
		 {.name = "cat-2", .person = "cat"},
		 CONCERN_NONE,
		 CONCERN_NONE,
		 "cat-1 and cat-2"},
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		struct parties p = {.is_complete = true,
				    .count = 2,
				    .at = {{.name = "cat-1", .person = "cat"}, rows[i].party}};
		char text[PARTIES_TEXT_MAX];

		memcpy(p.own_person, rows[i].own_person, strlen(rows[i].own_person));
		assert_int_equal(node_parties_judge(&p), rows[i].of_writer);
		p.is_admin = true;
		assert_int_equal(node_parties_judge(&p), rows[i].of_admin);
		node_parties_text(&p, text);
		assert_string_equal(text, rows[i].text);
		p.is_complete = false;
		assert_int_equal(node_parties_judge(&p), CONCERN_UNKNOWN_AUTHOR);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_progress),
		cmocka_unit_test(test_concern),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
