// SPDX-License-Identifier: MIT
/* test_recovery_offer.c - which folders need the paper, and when set-up offers it */
#include "cli/members/paper/recovery_offer.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

static void needs_follow_the_table(void **state)
{
	static const struct {
		bool has_paper;
		struct paper_folder folders[2]; /* the one that is judged, and another */
		enum paper_need need;
	} rows[] = {
		{false, {{.is_admin = true}}, PAPER_NEEDS_PRINTING},
		{false, {{.is_admin = false}}, PAPER_NEEDS_PRINTING},
		{true, {{.is_admin = true}}, PAPER_NEEDS_ADDING},
		{false, {{.has_owner_key = true}}, PAPER_NEEDS_NOTHING},
		{false, {{.has_other_people = true}}, PAPER_NEEDS_NOTHING},
		{true, {{.is_removed = true}}, PAPER_NEEDS_NOTHING},
		{false, {{0}, {.has_owner_key = true}}, PAPER_NEEDS_WORDS},
		{false,
		 {{0}, {.has_owner_key = true, .has_other_people = true}},
		 PAPER_NEEDS_PRINTING},
		{false, {{0}, {.has_owner_key = true, .is_removed = true}}, PAPER_NEEDS_PRINTING},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct paper paper = {.exists = rows[i].has_paper};
		const enum paper_need need = paper_need_judge(&paper, rows[i].folders, 2, 0);

		if (need != rows[i].need)
			fail_msg("row %zu needs %s", i, paper_need_name(need));
		assert_int_equal(paper_need_parse(paper_need_name(need)), need);
	}
}

#define WATCHED .is_watched = true, .is_admin = true

static void offers_follow_the_table(void **state)
{
	static const struct {
		struct recovery_facts facts;
		enum recovery_verdict verdict;
	} rows[] = {
		{{WATCHED, .need = PAPER_NEEDS_PRINTING}, RECOVERY_PAPER},
		{{.is_admin = true, .need = PAPER_NEEDS_PRINTING}, RECOVERY_NOTHING},
		{{.is_watched = true, .need = PAPER_NEEDS_PRINTING}, RECOVERY_NOTHING},
		{{WATCHED, .need = PAPER_NEEDS_PRINTING, .has_key = true}, RECOVERY_NOTHING},
		{{WATCHED, .need = PAPER_NEEDS_PRINTING, .was_paper_offered = true},
		 RECOVERY_NOTHING},
		{{WATCHED, .need = PAPER_NEEDS_PRINTING, .was_offered = true}, RECOVERY_PAPER},
		{{WATCHED, .need = PAPER_NEEDS_ADDING, .is_given = true}, RECOVERY_NOTHING},
		{{WATCHED, .need = PAPER_NEEDS_WORDS, .is_given = true}, RECOVERY_NOTHING},
		{{WATCHED}, RECOVERY_NOTHING},
		{{WATCHED, .is_given = true}, RECOVERY_KEY},
		{{WATCHED, .is_given = true, .was_paper_offered = true}, RECOVERY_KEY},
		{{WATCHED, .is_given = true, .was_offered = true}, RECOVERY_NOTHING},
		{{WATCHED, .is_given = true, .has_key = true}, RECOVERY_NOTHING},
		{{WATCHED, .is_given = true, .is_run_by_team = true}, RECOVERY_NOTHING},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		const struct recovery_decision decision = recovery_offer_decide(&rows[i].facts);

		if (decision.verdict != rows[i].verdict)
			fail_msg("row %zu has %d, because %s", i, decision.verdict,
				 decision.reason);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(needs_follow_the_table),
		cmocka_unit_test(offers_follow_the_table),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
