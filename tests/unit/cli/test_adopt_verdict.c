// SPDX-License-Identifier: MIT
/* test_adopt_verdict.c - which entries of an old copy go into the folder */
#include "base/bytes.h"
#include "cli/adopt/adopt_verdict.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define FATES (FATE_DELETED + 1)

static const char letters[] = {[VERDICT_NEW] = 'N',          [VERDICT_MERGED] = 'M',
			       [VERDICT_BROUGHT_BACK] = 'B', [VERDICT_WHOLE] = 'W',
			       [VERDICT_FOLLOWS] = 'F',      [VERDICT_LEFT_OUT] = '-'};

#define NEW_BELOW .below = {.has_new = true, .has_added = true}
#define NEW_AND_DELETED_BELOW .below = {.has_new = true, .has_added = true, .has_deleted = true}

static const struct {
	const char *verdicts; /* for the fates unknown, in place, moved, edited and deleted */
	struct adopt_facts facts;
} rows[] = {
	{"NM--B", {.kind = KIND_FILE}},
	{"NM---", {.kind = KIND_FILE, .is_in_backup = true}},
	{"NM---", {.kind = KIND_FILE, .is_in_repository = true}},
	{"NM---", {.kind = KIND_FILE, .has_colleagues = true}},
	{"N---B", {.kind = KIND_FILE, .is_in_unit = true}},
	{"N----", {.kind = KIND_FILE, .is_in_unit = true, .is_in_repository = true}},
	{"FM--F", {.kind = KIND_FILE, .is_incidental = true}},
	{"N---B", {.kind = KIND_FILE, .is_incidental = true, .is_in_unit = true}},
	{"-----", {.kind = KIND_FILE, .earlier = EARLIER_LEFT_OUT}},
	{"FFFFF", {.kind = KIND_FILE, .earlier = EARLIER_ADDED}},
	{"NMFNN", {.kind = KIND_IGNORE_RULES}},
	{"NMFNN", {.kind = KIND_IGNORE_RULES, .is_in_backup = true}},
	{"NNNNN", {.kind = KIND_BUSY_DATABASE}},
	{"NNNNN", {.kind = KIND_BUSY_DATABASE, .earlier = EARLIER_LEFT_OUT}},
	{"FFFFF", {.kind = KIND_JOURNAL}},
	{"FFFFF", {.kind = KIND_JOURNAL, .earlier = EARLIER_LEFT_OUT}},
	{"-----", {.kind = KIND_OLD_JOURNAL}},

	{"NM--B", {.kind = KIND_DIRECTORY}},
	{"NM---", {.kind = KIND_DIRECTORY, .below.has_left_out = true}},
	{"NM---", {.kind = KIND_DIRECTORY, .is_in_backup = true}},
	{"NM---", {.kind = KIND_DIRECTORY, .is_in_repository = true}},
	{"NM---", {.kind = KIND_DIRECTORY, .has_colleagues = true}},
	{"NMWWW", {.kind = KIND_DIRECTORY, .has_colleagues = true, NEW_BELOW}},
	{"NMWWW", {.kind = KIND_DIRECTORY, NEW_AND_DELETED_BELOW}},
	{"NMMMM", {.kind = KIND_DIRECTORY, .has_colleagues = true, NEW_AND_DELETED_BELOW}},
	{"NMMMM", {.kind = KIND_DIRECTORY, .below.has_added = true}},
	{"NMWWW", {.kind = KIND_DIRECTORY, NEW_BELOW}},
	{"NMWWW", {.kind = KIND_DIRECTORY, .is_in_backup = true, NEW_BELOW}},
	{"-----", {.kind = KIND_DIRECTORY, .earlier = EARLIER_LEFT_OUT}},
	{"WWWWW", {.kind = KIND_DIRECTORY, .earlier = EARLIER_LEFT_OUT, NEW_BELOW}},
	{"FFFFF", {.kind = KIND_DIRECTORY, .earlier = EARLIER_ADDED, NEW_BELOW}},
	{"FFFFF", {.kind = KIND_DIRECTORY, .is_incidental = true}},
	{"WWWWW", {.kind = KIND_DIRECTORY, .below = {.has_added = true, .has_added_unit = true}}},
	{"-----", {.kind = KIND_DIRECTORY, .is_in_unit = true}},
	{"MMMMM", {.kind = KIND_DIRECTORY, .is_in_unit = true, NEW_BELOW}},

	{"W----", {.kind = KIND_UNIT}},
	{"-----", {.kind = KIND_UNIT, .earlier = EARLIER_LEFT_OUT}},
	{"WWWWW", {.kind = KIND_UNIT, .below.has_added = true}},
};

static void follows_the_table(void **state)
{
	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		struct adopt_facts facts = rows[i].facts;
		char found[FATES + 1] = "";

		for (facts.fate = 0; facts.fate < FATES; facts.fate++)
			found[facts.fate] = letters[adopt_verdict(&facts)];
		if (strcmp(found, rows[i].verdicts) != 0)
			fail_msg("row %zu: %s instead of %s", i, found, rows[i].verdicts);
	}
}

static void check_promises(const struct adopt_facts *f)
{
	const bool is_dir = f->kind == KIND_DIRECTORY || f->kind == KIND_UNIT;

	if (adopt_verdict(f) != VERDICT_LEFT_OUT)
		return;
	assert_int_not_equal(f->kind, KIND_IGNORE_RULES);
	assert_int_not_equal(f->kind, KIND_BUSY_DATABASE);
	assert_false(is_dir && f->below.has_added);
	if (f->kind != KIND_FILE || f->earlier == EARLIER_LEFT_OUT)
		return;
	assert_int_not_equal(f->fate, FATE_UNKNOWN);
	assert_true(f->fate != FATE_DELETED || f->is_in_backup || f->is_in_repository);
}

static void nothing_new_is_left_out(void **state)
{
	(void)state;
	for (unsigned bits = 0; bits < 1U << 8; bits++) {
		struct adopt_facts f = {.is_incidental = bits & 1,
					.is_in_unit = bits & 2,
					.is_in_backup = bits & 4,
					.is_in_repository = bits & 8,
					.below = {.has_new = bits & 16,
						  .has_added_unit = bits & 32,
						  .has_added = bits & (16 | 32 | 64),
						  .has_left_out = bits & 128}};

		for (f.kind = 0; f.kind <= KIND_UNIT; f.kind++)
			for (f.fate = 0; f.fate < FATES; f.fate++)
				for (f.earlier = 0; f.earlier <= EARLIER_LEFT_OUT; f.earlier++)
					check_promises(&f);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(follows_the_table),
		cmocka_unit_test(nothing_new_is_left_out),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
