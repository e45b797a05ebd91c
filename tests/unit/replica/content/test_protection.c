// SPDX-License-Identifier: MIT
/* test_protection.c - the whole table of which versions a save keeps as conflict copies */
#include "base/bytes.h"
#include "replica/content/protection.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define FLAGS 8

/* Each column is y, n, or a dot for any.  The load is - (none), c (current) or s (stale). */
static const struct row {
	const char *facts;
	enum protection decision;
} table[] = {
	/* work, local, hidden, during the save, editor, arrival, conflict, limit, load */
	{"n........", PROTECTION_NO_WORK},

	/* Another device's version: */
	{"yn.nn...-", PROTECTION_BLIND},
	{"ynyyn...-", PROTECTION_BLIND},
	{"ynny....-", PROTECTION_DURING_UPLOAD},
	{"yn.ny...-", PROTECTION_OPEN_EDITOR},
	{"ynyyy...-", PROTECTION_OPEN_EDITOR},
	{"yn..n...c", PROTECTION_SEEN},
	{"yn..y...c", PROTECTION_OPEN_EDITOR},
	{"ynn....ns", PROTECTION_UNREAD},
	{"ynn.n..ys", PROTECTION_AT_LIMIT},
	{"ynn.y..ys", PROTECTION_OPEN_EDITOR},
	{"yny.n...s", PROTECTION_STATE},
	{"yny.y...s", PROTECTION_OPEN_EDITOR},

	/* A version of this device: */
	{"yy......-", PROTECTION_BLIND},
	{"yy......c", PROTECTION_SEEN},
	{"yy...nn.s", PROTECTION_ONLY_LOCAL},
	{"yyn..y.ns", PROTECTION_MAY_BE_MERGE},
	{"yyn..nyns", PROTECTION_MAY_BE_MERGE},
	{"yyn..y.ys", PROTECTION_AT_LIMIT},
	{"yyn..nyys", PROTECTION_AT_LIMIT},
	{"yyy..y..s", PROTECTION_STATE},
	{"yyy..ny.s", PROTECTION_STATE},
};

static bool matches(const struct row *row, const char *facts)
{
	for (size_t i = 0; facts[i]; i++)
		if (row->facts[i] != '.' && row->facts[i] != facts[i])
			return false;
	return true;
}

/* A side of a conflict stays unless the program has read it.  Other reasons to keep it come first.
 */
static void check_side(struct protection_facts facts, enum protection otherwise)
{
	const bool is_exempt =
		!facts.is_work || facts.is_state || facts.load == PROTECTION_LOAD_CURRENT;

	facts.is_side = true;
	assert_int_equal(protection_decide(&facts), is_exempt || protection_keeps(otherwise)
							    ? otherwise
							    : PROTECTION_UNREAD_SIDE);
}

static void check_cell(unsigned flags, enum protection_load load)
{
	const struct protection_facts facts = {.is_work = flags & 1,
					       .is_local = flags & 2,
					       .is_state = flags & 4,
					       .arrived_during_save = flags & 8,
					       .has_outdated_editor = flags & 16,
					       .missed_arrival = flags & 32,
					       .missed_conflict = flags & 64,
					       .is_at_limit = flags & 128,
					       .load = load};
	char cell[FLAGS + 2] = {[FLAGS] = "-cs"[load]};
	unsigned rows = 0;

	for (unsigned i = 0; i < FLAGS; i++)
		cell[i] = "ny"[flags >> i & 1];
	for (const struct row *row = table; row < table + ARRAY_LEN(table); row++) {
		if (!matches(row, cell))
			continue;
		rows++;
		if (protection_decide(&facts) != row->decision)
			assert_string_equal(cell, "a cell with the decision of its row");
		check_side(facts, row->decision);
	}
	if (rows != 1)
		assert_string_equal(cell, "a cell with one row");
}

static void test_each_cell_has_the_decision_of_its_row(void **state)
{
	(void)state;
	for (unsigned flags = 0; flags < 1U << FLAGS; flags++)
		for (enum protection_load load = 0; load <= PROTECTION_LOAD_STALE; load++)
			check_cell(flags, load);
}

static void test_when_an_edit_in_a_backup_gets_a_copy(void **state)
{
	static const enum protection_backup unseen[][2] = {
		/* without and with the document */
		[PROTECTION_REPLACES_EITHER] = {PROTECTION_BACKUP_COPY_NOW,
						PROTECTION_BACKUP_COPY_NOW},
		[PROTECTION_TAKES_BACKUP] = {PROTECTION_BACKUP_COPY_IF_REFILLED,
					     PROTECTION_BACKUP_COPY_NOW},
		[PROTECTION_TAKES_DOCUMENT] = {PROTECTION_BACKUP_COPY_IF_REFILLED,
					       PROTECTION_BACKUP_COPY_IF_REFILLED},
	};

	(void)state;
	for (unsigned cell = 0; cell < 2 * ARRAY_LEN(unseen); cell++) {
		struct protection_backup_facts facts = {.step = cell / 2, .has_document = cell % 2};

		assert_int_equal(protection_decide_backup(&facts), unseen[cell / 2][cell % 2]);
		facts.has_edit = true;
		assert_int_equal(protection_decide_backup(&facts), PROTECTION_BACKUP_SEEN);
		facts.has_edit = false;
		facts.has_copy = true;
		assert_int_equal(protection_decide_backup(&facts), PROTECTION_BACKUP_HAS_COPY);
	}
}

static void test_five_decisions_keep_the_version(void **state)
{
	(void)state;
	for (enum protection d = 0; d <= PROTECTION_UNREAD_SIDE; d++) {
		const bool is_by_load = d == PROTECTION_UNREAD || d == PROTECTION_MAY_BE_MERGE;

		assert_int_equal(protection_is_by_load(d), is_by_load);
		assert_int_equal(protection_keeps(d), is_by_load || d == PROTECTION_DURING_UPLOAD ||
							      d == PROTECTION_OPEN_EDITOR ||
							      d == PROTECTION_UNREAD_SIDE);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_cell_has_the_decision_of_its_row),
		cmocka_unit_test(test_when_an_edit_in_a_backup_gets_a_copy),
		cmocka_unit_test(test_five_decisions_keep_the_version),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
