// SPDX-License-Identifier: MIT
/* test_share.c - what an invitation gives away, and the ignore rules of a copy */
#include "base/cleanup.h"
#include "base/ignore.h"
#include "cli/members/share/share_ignore.h"
#include "cli/members/share/share_rule.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define OWN .recipient = SHARE_TO_OWN
#define OTHER .recipient = SHARE_TO_OTHER
#define TYPED .can_ask = true
#define EXTRAS .extras = SHARE_HAS_EXTRAS
#define CURRENT .option = SHARE_CURRENT
#define HISTORY .option = SHARE_WITH_HISTORY
#define DIRECTORY .is_directory = true

static void each_invitation_is_decided(void **state)
{
	static const struct {
		struct share_facts facts;
		enum share_verdict verdict;
	} rows[] = {
		{{TYPED, OTHER}, SHARE_EXAMINE},
		{{TYPED, OTHER, .extras = SHARE_NO_EXTRAS}, SHARE_WHOLE},
		{{TYPED, .extras = SHARE_NO_EXTRAS}, SHARE_WHOLE},
		{{TYPED, OTHER, EXTRAS}, SHARE_ASK_EXTRAS},
		{{TYPED, EXTRAS}, SHARE_ASK_OWNER},
		{{TYPED, OWN}, SHARE_WHOLE},
		{{TYPED, OWN, .has_copy = true, .has_colleagues = true}, SHARE_WHOLE},
		{{TYPED, OTHER, .has_colleagues = true, .has_copy = true}, SHARE_WHOLE_TEAM},
		{{TYPED, OTHER, EXTRAS, .has_copy = true}, SHARE_COPY},
		{{TYPED, OTHER, EXTRAS, .is_copy = true}, SHARE_ASK_EXTRAS},
		{{TYPED, DIRECTORY}, SHARE_ASK_OWNER},
		{{TYPED, DIRECTORY, OWN}, SHARE_WHOLE_FOR_DIRECTORY},
		{{TYPED, DIRECTORY, OTHER}, SHARE_COPY},
		{{TYPED, DIRECTORY, OTHER, .has_colleagues = true}, SHARE_COPY},
		{{TYPED, .is_unfinished = true}, SHARE_ASK_OWNER},
		{{TYPED, OTHER, .is_unfinished = true}, SHARE_REFUSE_UNFINISHED},
		{{TYPED, OWN, .is_unfinished = true}, SHARE_WHOLE},
		/* scripts */
		{{EXTRAS}, SHARE_WHOLE_LISTED},
		{{EXTRAS, OTHER, .has_copy = true}, SHARE_WHOLE_LISTED},
		{{EXTRAS, OTHER, .names_person = true}, SHARE_REFUSE_EXTRAS},
		{{OTHER, .names_person = true, .extras = SHARE_NO_EXTRAS}, SHARE_WHOLE},
		{{OTHER, .names_person = true, .has_colleagues = true}, SHARE_WHOLE_TEAM},
		{{DIRECTORY}, SHARE_REFUSE_DIRECTORY},
		{{DIRECTORY, OWN}, SHARE_REFUSE_DIRECTORY},
		{{.is_unfinished = true}, SHARE_REFUSE_UNFINISHED},
		{{CURRENT}, SHARE_COPY},
		{{CURRENT, DIRECTORY}, SHARE_COPY},
		{{CURRENT, .has_colleagues = true}, SHARE_COPY},
		{{CURRENT, .is_unfinished = true}, SHARE_REFUSE_UNFINISHED},
		{{CURRENT, .is_copy = true, .extras = SHARE_NO_EXTRAS}, SHARE_WHOLE},
		{{CURRENT, .is_copy = true, .has_colleagues = true}, SHARE_WHOLE_TEAM},
		{{CURRENT, .is_copy = true, EXTRAS}, SHARE_COPY},
		{{HISTORY, OTHER, .names_person = true, EXTRAS, .has_copy = true}, SHARE_WHOLE},
		{{HISTORY, .is_unfinished = true}, SHARE_WHOLE},
		{{HISTORY, DIRECTORY}, SHARE_WHOLE_FOR_DIRECTORY},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		if (share_rule_decide(&rows[k].facts) != rows[k].verdict)
			fail_msg("row %zu gives %d", k, share_rule_decide(&rows[k].facts));
}

static void only_the_lines_about_a_directory_remain(void **state)
{
	static const char *const rows[][3] = {
		{"# diary\n*.key\nbuild/\n", "shop", "*.key\nbuild/\n"},
		{"/diary/may\n/payslip\n/shop\n/shop/\n", "shop", ""},
		{"/shop/a/\n!shop/b\nsh*/c\n", "shop", "/a/\n!/b\n/c\n"},
		{"/*\n!/shop\n", "shop", ""},
		{"**/shop/a\n", "shop", "/**/shop/a\n/a\n"},
		{"(?i)/SHOP/a\n/SHOP/b\n", "shop", "(?i)/a\n"},
		{"/a/b/c\n/a/x/c\n", "a/b", "/c\n"},
		{"# diary\n/diary/may\n", "", "/diary/may\n"},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		auto_wr lines = {0};

		share_ignore_rebase(bytes_text(rows[k][0]), rows[k][1], &lines);
		wr_u8(&lines, 0);
		assert_string_equal((const char *)lines.at, rows[k][2]);
	}
}

/* path has one letter for each name. */
static bool is_ignored(struct bytes rules, const char *path, bool is_dir)
{
	struct ignore *list = ignore_parse(rules);
	struct ignore_match unused;
	uint8_t names[16] = {0};

	for (size_t k = 0; path[k]; k++)
		names[2 * k] = (uint8_t)path[k];
	const bool result =
		ignore_match(list, (struct bytes){names, 2 * strlen(path)}, is_dir, &unused);

	ignore_free(list);
	return result;
}

static void compare_below_ab(const char *rule)
{
	static const char *const paths[] = {"aba", "abb", "abaa", "abab", "abba", "abbb", "ababa"};
	auto_wr lines = {0};

	if (is_ignored(bytes_text(rule), "ab", true))
		return;
	share_ignore_rebase(bytes_text(rule), "a/b", &lines);
	for (size_t k = 0; k < 2 * ARRAY_LEN(paths); k++)
		if (is_ignored(bytes_text(rule), paths[k / 2], k % 2) !=
		    is_ignored(wr_view(&lines), paths[k / 2] + 2, k % 2))
			fail_msg("%s differs for %s", rule, paths[k / 2]);
}

static void each_short_pattern_ignores_the_same_entries(void **state)
{
	static const char *const parts[] = {"", "a/", "b/", "*/", "**/"};
	static const char *const starts[] = {"", "/", "(?d)"}, *const ends[] = {"a", "b/", "*",
										"**"};
	char rule[64];

	(void)state;
	for (size_t k = 0; k < 3 * 5 * 5 * 5 * 4; k++) {
		(void)snprintf(rule, sizeof(rule), "%s%s%s%s%s", starts[k % 3], parts[k / 3 % 5],
			       parts[k / 15 % 5], parts[k / 75 % 5], ends[k / 375]);
		compare_below_ab(rule);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_invitation_is_decided),
		cmocka_unit_test(only_the_lines_about_a_directory_remain),
		cmocka_unit_test(each_short_pattern_ignores_the_same_entries),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
