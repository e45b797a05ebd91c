// SPDX-License-Identifier: MIT
/* test_share.c - what an invitation gives away, and the state of a guest's share */
#include "cli/history/purge_guests.h"
#include "cli/members/share/share_rule.h"
#include "replica/guests.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define OWN .recipient = SHARE_TO_OWN
#define OTHER .recipient = SHARE_TO_OTHER
#define TYPED .can_ask = true
#define EXTRAS .extras = SHARE_HAS_EXTRAS
#define GUEST .option = SHARE_AS_GUEST
#define GUEST_FOLDER .is_guest_folder = true
#define HISTORY .option = SHARE_WITH_HISTORY
#define EXAMINED .is_examined = true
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
		{{TYPED, OWN, .has_colleagues = true}, SHARE_WHOLE},
		{{TYPED, OTHER, .has_colleagues = true}, SHARE_WHOLE_TEAM},
		{{TYPED, DIRECTORY}, SHARE_ASK_OWNER},
		{{TYPED, DIRECTORY, OWN}, SHARE_WHOLE_FOR_DIRECTORY},
		{{TYPED, DIRECTORY, OTHER}, SHARE_GUEST},
		{{TYPED, DIRECTORY, OTHER, .has_colleagues = true}, SHARE_GUEST},
		/* scripts */
		{{EXTRAS}, SHARE_WHOLE_LISTED},
		{{EXTRAS, OTHER}, SHARE_WHOLE_LISTED},
		{{EXTRAS, OTHER, .names_person = true}, SHARE_REFUSE_EXTRAS},
		{{OTHER, .names_person = true, .extras = SHARE_NO_EXTRAS}, SHARE_WHOLE},
		{{OTHER, .names_person = true, .has_colleagues = true}, SHARE_WHOLE_TEAM},
		{{DIRECTORY}, SHARE_REFUSE_DIRECTORY},
		{{DIRECTORY, OWN}, SHARE_REFUSE_DIRECTORY},
		{{GUEST}, SHARE_GUEST},
		{{GUEST, DIRECTORY}, SHARE_GUEST},
		{{GUEST, .has_colleagues = true}, SHARE_GUEST},
		{{HISTORY, OTHER, .names_person = true, EXTRAS}, SHARE_WHOLE},
		{{GUEST, OWN}, SHARE_REFUSE_OWN_GUEST},
		{{GUEST_FOLDER, OTHER, .has_colleagues = true}, SHARE_REFUSE_GUEST_FOLDER},
		{{GUEST_FOLDER, HISTORY}, SHARE_REFUSE_GUEST_FOLDER},
		{{GUEST_FOLDER, GUEST, .names_its_guest = true}, SHARE_REFUSE_GUEST_FOLDER},
		{{GUEST_FOLDER, OTHER, .names_its_guest = true}, SHARE_WHOLE},
		{{GUEST_FOLDER, OWN}, SHARE_WHOLE},
		{{HISTORY, DIRECTORY}, SHARE_WHOLE_FOR_DIRECTORY},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		if (share_rule_decide(&rows[k].facts) != rows[k].verdict)
			fail_msg("row %zu gives %d", k, share_rule_decide(&rows[k].facts));
}

static void each_share_has_its_state(void **state)
{
	static const struct {
		struct guest_share share;
		enum role computer;
		enum guest_state state;
	} rows[] = {
		{{}, ROLE_ADMIN, GUEST_ACTIVE},
		{{.until_ms = 1000}, ROLE_WRITER, GUEST_ACTIVE},
		{{.until_ms = 999}, ROLE_ADMIN, GUEST_ENDED},
		{{.until_ms = 2000, .is_revoked = true}, ROLE_ADMIN, GUEST_REVOKED},
		{{.until_ms = 999, .is_revoked = true}, ROLE_ADMIN, GUEST_REVOKED},
		{{.is_revoked = true, .is_retiring = true}, ROLE_ADMIN, GUEST_RETIRING},
		{{.is_retiring = true}, ROLE_NONE, GUEST_LOST},
		{{}, ROLE_READER, GUEST_LOST},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		if (guests_judge(&rows[k].share, rows[k].computer, 1000) != rows[k].state)
			fail_msg("row %zu", k);
}

static void a_retirement_waits_for_each_member_that_may_have_work(void **)
{
	static const struct {
		struct guest_member guest;
		enum guest_contact keeper;
		bool gives_up_unsent, awaits_guest, awaits_keeper;
	} rows[] = {
		{{ROLE_WRITER, true, GUEST_HEARD}, GUEST_ABSENT, false, false, false},
		{{ROLE_WRITER, true, GUEST_ABSENT}, GUEST_HEARD, false, true, false},
		{{ROLE_WRITER, true, GUEST_ABSENT}, GUEST_ABSENT, false, true, true},
		{{ROLE_WRITER, true, GUEST_ABSENT}, GUEST_ABSENT, true, false, true},
		{{ROLE_WRITER, true, GUEST_ABSENT}, GUEST_SENDING, true, false, true},
		{{ROLE_WRITER, true, GUEST_ABSENT}, GUEST_RELAYED, true, false, false},
		{{ROLE_WRITER, true, GUEST_SENDING}, GUEST_HEARD, true, true, false},
		{{ROLE_WRITER, true, GUEST_RELAYED}, GUEST_SENDING, false, false, true},
		{{ROLE_READER, true, GUEST_ABSENT}, GUEST_ABSENT, false, false, true},
		{{ROLE_NONE, true, GUEST_ABSENT}, GUEST_ABSENT, false, false, true},
		{{ROLE_NONE, false, GUEST_ABSENT}, GUEST_ABSENT, false, false, true},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const struct guest_share share = {.gives_up_unsent = rows[k].gives_up_unsent};
		const struct guest_member all[] = {rows[k].guest,
						   {ROLE_ADMIN, false, rows[k].keeper}};

		if (guests_is_awaited(&share, all, 2, &all[0]) != rows[k].awaits_guest ||
		    guests_is_awaited(&share, all, 2, &all[1]) != rows[k].awaits_keeper)
			fail_msg("row %zu", k);
	}
}

static void the_roster_follows_the_record(void **)
{
	enum { PAST = 10, NOW = 100'000, SOON = NOW + GUESTS_SOON_MS, LATER = 900'000 };
	static const struct {
		struct guest_share share;
		struct guest_seat seat;
		struct guest_access due;
	} rows[] = {
		{{}, {{ROLE_WRITER, 0}, .is_guest = true}, {ROLE_WRITER, 0}},
		{{}, {{ROLE_ADMIN, 0}, .is_guest = true}, {ROLE_WRITER, 0}},
		{{}, {{ROLE_READER, PAST}, .is_guest = true}, {ROLE_WRITER, 0}},
		{{.is_reader = true}, {{ROLE_WRITER, 0}, .is_guest = true}, {ROLE_READER, 0}},
		{{.until_ms = LATER},
		 {{ROLE_WRITER, PAST}, .is_guest = true},
		 {ROLE_WRITER, LATER}},
		{{.until_ms = PAST}, {{ROLE_WRITER, LATER}, .is_guest = true}, {ROLE_WRITER, SOON}},
		{{.until_ms = PAST}, {{ROLE_WRITER, 0}, .is_guest = true}, {ROLE_WRITER, SOON}},
		{{.until_ms = PAST}, {{ROLE_WRITER, NOW}, .is_guest = true}, {ROLE_WRITER, NOW}},
		{{.is_revoked = true},
		 {{ROLE_READER, PAST}, .is_guest = true},
		 {ROLE_READER, PAST}},
		{{.is_retiring = true}, {{ROLE_READER, 0}, .is_guest = true}, {ROLE_READER, 0}},
		{{.until_ms = LATER}, {{ROLE_WRITER, 0}, .is_own_writer = true}, {ROLE_ADMIN, 0}},
		{{}, {{ROLE_WRITER, LATER}, .is_own_writer = true}, {ROLE_WRITER, LATER}},
		{{}, {{ROLE_READER, 0}, .is_own_writer = true}, {ROLE_READER, 0}},
		{{}, {{ROLE_NONE, 0}, .is_own_writer = true}, {ROLE_NONE, 0}},
		{{.is_reader = true, .until_ms = LATER},
		 {.access = {ROLE_WRITER, 0}},
		 {ROLE_WRITER, 0}},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const struct guest_access due =
			guests_due_access(&rows[k].share, &rows[k].seat, NOW);

		if (due.role != rows[k].due.role || due.until_ms != rows[k].due.until_ms)
			fail_msg("row %zu", k);
	}
}

static void a_purge_reaches_only_what_has_crossed(void **)
{
	static const struct {
		struct purge_guests_facts facts;
		enum purge_guests_verdict verdict;
	} rows[] = {
		{{}, PURGE_GUESTS_ELSEWHERE},
		{{.is_removed = true, EXAMINED}, PURGE_GUESTS_REMOVED},
		{{EXAMINED}, PURGE_GUESTS_NO_COPY},
		{{EXAMINED, .has_entry = true}, PURGE_GUESTS_NO_COPY},
		{{EXAMINED, .is_behind = true, .is_cut_off = true}, PURGE_GUESTS_NO_COPY},
		{{EXAMINED, .has_history = true}, PURGE_GUESTS_START},
		{{EXAMINED, .has_history = true, .is_behind = true}, PURGE_GUESTS_START},
		{{EXAMINED, .has_history = true, .is_begun = true}, PURGE_GUESTS_START},
		{{EXAMINED, .is_begun = true}, PURGE_GUESTS_AWAIT},
		{{.is_lost = true}, PURGE_GUESTS_LOST},
		{{EXAMINED, .has_entry = true, .is_behind = true}, PURGE_GUESTS_BEHIND},
		{{EXAMINED, .has_history = true, .has_own_work = true}, PURGE_GUESTS_OWN_WORK},
		{{EXAMINED, .has_history = true, .is_cut_off = true}, PURGE_GUESTS_CUT_OFF},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		if (purge_guests_judge(&rows[k].facts) != rows[k].verdict)
			fail_msg("row %zu", k);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(each_invitation_is_decided),
		cmocka_unit_test(each_share_has_its_state),
		cmocka_unit_test(the_roster_follows_the_record),
		cmocka_unit_test(a_purge_reaches_only_what_has_crossed),
		cmocka_unit_test(a_retirement_waits_for_each_member_that_may_have_work),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
