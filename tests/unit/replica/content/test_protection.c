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

static void test_four_decisions_keep_the_version(void **state)
{
	(void)state;
	for (enum protection d = 0; d <= PROTECTION_OPEN_EDITOR; d++) {
		const bool is_by_load = d == PROTECTION_UNREAD || d == PROTECTION_MAY_BE_MERGE;

		assert_int_equal(protection_is_by_load(d), is_by_load);
		assert_int_equal(protection_keeps(d), is_by_load || d == PROTECTION_DURING_UPLOAD ||
							      d == PROTECTION_OPEN_EDITOR);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_cell_has_the_decision_of_its_row),
		cmocka_unit_test(test_four_decisions_keep_the_version),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
