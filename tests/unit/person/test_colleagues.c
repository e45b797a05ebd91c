// SPDX-License-Identifier: MIT
/* test_colleagues.c - which members are known to be somebody else's (R18, R28) */
#include "person/colleagues.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

/* The folder has this computer, the user's laptop, a stranger, and the member in question. */
enum who { SELF, LAPTOP, STRANGER, MEMBER, SEATS };
enum said { NOTHING, YES, NO };

static const struct row {
	const char *name;
	bool expected;
	enum role role;
	enum said answer; /* about the member, on this computer */
	struct {
		enum who from, about;
	} no; /* a report, unless it is from SELF */
	const char *labels[SEATS];
	bool is_default[SEATS];
	bool is_key, is_label_removed, is_self_writer;
	bool needs_label;
} rows[] = {
	{"unknown", false, .role = ROLE_WRITER},
	{"own", false, ROLE_ADMIN, .answer = YES},
	{"a no, reader", true, ROLE_READER, .answer = NO, .needs_label = true},
	{"a no, writer", true, ROLE_WRITER, .answer = NO, .needs_label = true},
	{"a no, admin", true, ROLE_ADMIN, .answer = NO, .needs_label = true},
	{"a no, helper", false, ROLE_HELPER, .answer = NO},
	{"a no, former member", false, ROLE_NONE, .answer = NO},
	{"a no on the laptop", true, ROLE_WRITER, .no = {LAPTOP, MEMBER}, .needs_label = true},
	{"a stranger's no", false, ROLE_WRITER, .no = {STRANGER, MEMBER}},
	{"its no about this computer", true, ROLE_ADMIN, .no = {MEMBER, SELF}, .needs_label = true},
	{"its no about a stranger", false, ROLE_ADMIN, .no = {MEMBER, STRANGER}},
	{"a label", true, ROLE_WRITER, .labels = {[MEMBER] = "bob"}},
	{"a label on a key", false, ROLE_ADMIN, .labels = {[MEMBER] = "bob"}, .is_key = true},
	{"a label on an own computer", false, ROLE_WRITER, YES, .labels = {[MEMBER] = "ann"}},
	{"another label", true, ROLE_WRITER, .labels = {[SELF] = "ann", [MEMBER] = "bob"}},
	{"the same label", false, ROLE_WRITER,
	 .labels = {[SELF] = "Ann", [STRANGER] = "ann", [MEMBER] = "ann"}},
	{"the laptop's label", false, ROLE_WRITER, .labels = {[LAPTOP] = "ann", [MEMBER] = "ann"}},
	{"only this computer has a label", true, ROLE_WRITER,
	 .labels = {[SELF] = "bob", [STRANGER] = "bob"}},
	{"a default label", true, ROLE_WRITER, .labels = {[MEMBER] = "pc"},
	 .is_default = {[MEMBER] = true}},
	{"a default label, and then a yes", false, ROLE_WRITER, YES, .labels = {[MEMBER] = "pc"},
	 .is_default = {[MEMBER] = true}},
	{"its name is the laptop's label", true, ROLE_WRITER,
	 .labels = {[LAPTOP] = "ann", [MEMBER] = "ann"}, .is_default = {[MEMBER] = true}},
	{"its label is the laptop's name", true, ROLE_WRITER,
	 .labels = {[LAPTOP] = "max", [MEMBER] = "max"}, .is_default = {[LAPTOP] = true}},
	{"a no and a label", true, ROLE_WRITER, NO, .labels = {[MEMBER] = "bob"}},
	{"a no and a removed label", true, ROLE_WRITER, NO, .is_label_removed = true},
	{"a removed label", false, ROLE_ADMIN, .is_label_removed = true},
	{"a no on a writer", true, ROLE_WRITER, NO, .is_self_writer = true},
};

static struct device_id id_of(enum who who)
{
	return (struct device_id){{(uint8_t)(who + 1)}};
}

static void check_row(const struct row *row)
{
	struct membership_seat seats[SEATS];

	for (enum who k = SELF; k < SEATS; k++) {
		seats[k] = (struct membership_seat){.device = id_of(k),
						    .role = k == MEMBER ? row->role : ROLE_ADMIN,
						    .is_key = k == MEMBER && row->is_key,
						    .label.is_default = row->is_default[k],
						    .label.is_removed =
							    k == MEMBER && row->is_label_removed};
		(void)snprintf(seats[k].label.person, sizeof(seats[k].label.person), "%s",
			       row->labels[k] ? row->labels[k] : "");
	}
	const struct membership folder = {.own_role =
						  row->is_self_writer ? ROLE_WRITER : ROLE_ADMIN,
					  .seats = seats,
					  .seats_count = SEATS};
	const struct mine_answer answers[] = {
		{.device = id_of(LAPTOP), .role = ROLE_ADMIN},
		{.device = id_of(MEMBER), .role = row->answer == YES ? row->role : ROLE_NONE}};
	const struct mine_report report = {.from = id_of(row->no.from),
					   .device = id_of(row->no.about)};
	struct mine *m = mine_decide(&(struct mine_facts){.self = id_of(SELF),
							  .folders = &folder,
							  .folders_count = 1,
							  .answers = answers,
							  .answers_count = row->answer ? 2 : 1,
							  .reports = &report,
							  .reports_count = row->no.from != SELF});

	assert_non_null(m);
	if (colleagues_are_in(m, &folder) != row->expected)
		fail_msg("%s", row->name);
	if (colleagues_needs_label(m, &folder, &seats[MEMBER]) != row->needs_label)
		fail_msg("the label for: %s", row->name);
	mine_free(m);
}

static void each_row_is_decided(void **state)
{
	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		check_row(&rows[k]);
}

/* The laptop has added a recovery key, which has admitted this computer.  "?" is a default label.
 */
static void labels_are_decided_after_a_recovery(void **state)
{
	constexpr enum who KEY = SEATS;
	static const struct {
		bool expected;
		enum who author; /* of the member's label */
		const char *labels[SEATS + 1];
	} cases[] = {
		{false, LAPTOP, {}},
		{false, LAPTOP, {[LAPTOP] = "ann"}},
		{false, STRANGER, {[LAPTOP] = "ann", [MEMBER] = "Ann"}},
		{true, LAPTOP, {[MEMBER] = "bob"}},
		{true, STRANGER, {[STRANGER] = "cat", [MEMBER] = "bob"}},
		{true, STRANGER, {[LAPTOP] = "ann", [MEMBER] = "bob"}},
		{true, LAPTOP, {[LAPTOP] = "?", [MEMBER] = "bob"}},
		{false, STRANGER, {[LAPTOP] = "?", [MEMBER] = "ann"}},
		{true, LAPTOP, {[MEMBER] = "?"}},
		{true, LAPTOP, {[LAPTOP] = "?", [MEMBER] = "?"}},
		{true, STRANGER, {[MEMBER] = "?"}},
		{true, STRANGER, {[LAPTOP] = "ann", [STRANGER] = "ann", [MEMBER] = "?"}},
		{false, STRANGER, {[STRANGER] = "bob", [MEMBER] = "?"}},
		{false, STRANGER, {[LAPTOP] = "?", [MEMBER] = "?"}},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(cases); k++) {
		struct membership_seat seats[SEATS + 1];

		for (enum who who = SELF; who <= KEY; who++) {
			const char *person = cases[k].labels[who] ? cases[k].labels[who] : "";

			seats[who] = (struct membership_seat){
				.device = id_of(who),
				.is_key = who == KEY,
				.admitted_by = id_of(who == SELF ? KEY : LAPTOP),
				.label = {.author = id_of(cases[k].author),
					  .is_default = person[0] == '?'}};
			(void)snprintf(seats[who].label.person, sizeof(seats[who].label.person),
				       "%s", person);
		}
		const struct membership folder = {.seats = seats, .seats_count = ARRAY_LEN(seats)};
		const struct mine_facts facts = {
			.self = id_of(SELF), .folders = &folder, .folders_count = 1};

		if (colleagues_is_labelled_foreign(&facts, &seats[MEMBER].device) !=
		    cases[k].expected)
			fail_msg("case %zu", k);
		assert_false(colleagues_is_labelled_foreign(&facts, &seats[LAPTOP].device));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_row_is_decided),
					   cmocka_unit_test(labels_are_decided_after_a_recovery)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
