// SPDX-License-Identifier: MIT
/* test_paper.c - the whole tables of which paper a computer keeps, and which folders it owns */
#include "person/paper.h"
#include "person/paper_need.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

static const struct device_id first = {{1}}, second = {{2}}, third = {{3}}, desk = {{9}};
static const struct paper none = {.exists = false};

/* Return a computer's state after its user has replaced the first paper by the second. */
static struct paper replaced(void)
{
	const struct paper old = paper_choose(&none, &first);

	return paper_choose(&old, &second);
}

static struct paper received(const struct device_id *key)
{
	const struct paper_report report = {{desk, true, false, false, true}, *key, false};
	struct paper paper = none;

	assert_true(paper_hear(&paper, &report));
	return paper;
}

static void test_choosing(void **state)
{
	const struct paper heard = received(&first), confirmed = paper_choose(&heard, &first);
	const struct paper next = replaced(), again = paper_choose(&next, &second);
	const struct paper back = paper_choose(&next, &first);

	(void)state;
	assert_true(heard.is_received && device_equal(&heard.source, &desk));
	assert_true(confirmed.exists && !confirmed.is_received && !confirmed.has_former);
	assert_true(again.has_former && device_equal(&again.former, &first));
	assert_true(device_equal(&back.key, &first) && device_equal(&back.former, &second));
}

static void test_hearing(void **state)
{
	static const struct {
		bool has_paper;
		const struct device_id *named;
		bool is_appointed, is_taken;
	} rows[] = {
		{false, &first, false, true}, /* the first paper */
		{true, &second, false, false}, /* the same one, which stays confirmed */
		{true, &second, true, false},
		{true, &third, false, false}, /* two computers each had a paper */
		{true, &third, true, true}, /* a successor */
		{true, &first, false, false}, /* the replaced one */
		{true, &first, true, false},
	};

	(void)state;
	for (size_t k = 0; k < 2 * ARRAY_LEN(rows); k++) {
		const bool is_own = k % 2, is_taken = is_own && rows[k / 2].is_taken;
		const struct paper before = rows[k / 2].has_paper ? replaced() : none;
		const struct paper_report report = {{desk, is_own, true, false, true},
						    *rows[k / 2].named,
						    rows[k / 2].is_appointed};
		struct paper paper = before;

		assert_int_equal(paper_hear(&paper, &report), is_taken);
		assert_int_equal(paper.exists, is_taken || before.exists);
		assert_int_equal(paper.is_received, is_taken);
		assert_true(device_equal(&paper.key, is_taken ? &report.key : &before.key));
	}
}

static void test_hearing_from_a_writer(void **)
{
	static const struct device_id nas = {{8}};
	const struct paper printed = paper_choose(&none, &first), of_admin = received(&first);
	const struct paper of_writer = {.exists = true,
					.key = first,
					.is_received = true,
					.source = desk,
					.is_only_reader = true};
	const struct {
		const struct paper *before;
		const struct device_id *from, *named;
		bool is_admin, is_taken;
	} rows[] = {
		{&none, &desk, &first, false, true},
		{&printed, &desk, &second, false, false},
		{&of_admin, &desk, &second, false, false},
		{&of_writer, &desk, &first, false, false},
		{&of_writer, &desk, &second, false, true}, /* Its source replaces it. */
		{&of_writer, &nas, &second, false, false},
		{&of_writer, &nas, &second, true, true}, /* It keeps no admin's paper out. */
		{&of_writer, &nas, &first, true, true},
	};

	for (size_t k = 0; k < 2 * ARRAY_LEN(rows); k++) {
		auto const row = rows[k / 2];
		const struct paper_report report = {
			{.device = *row.from, .is_own = true, .is_admin = row.is_admin},
			*row.named,
			k % 2};
		struct paper paper = *row.before;

		assert_int_equal(paper_hear(&paper, &report), row.is_taken);
		assert_true(device_equal(&paper.key, row.is_taken ? row.named : &first));
		if (row.is_taken)
			assert_int_equal(paper_is_trusted(&paper, false), row.is_admin);
	}
	assert_false(paper_choose(&of_writer, &first).is_only_reader);
}

static void test_telling(void **state)
{
	const struct paper printed = paper_choose(&none, &first), heard = received(&first);

	(void)state;
	for (unsigned bits = 0; bits < 16; bits++) {
		const struct paper_peer to = {desk, bits & 1U, bits & 2U, bits & 4U, bits & 8U};

		assert_false(paper_is_told(&none, true, &to));
		assert_false(paper_is_told(&printed, false, &to));
		assert_false(paper_is_told(&heard, false, &to));
		assert_int_equal(paper_is_told(&printed, true, &to),
				 bits % 8 == 1 || bits % 8 == 3);
		assert_int_equal(paper_is_told(&heard, true, &to), bits % 8 == 3);
	}
}

static void test_trusting(void **state)
{
	const struct paper heard = received(&first), confirmed = paper_choose(&heard, &first);
	const struct paper_folder folders[] = {
		{.is_admin = true},
		{.has_owner_key = true, .owner_key = second, .has_dropped_paper = true},
		{.has_owner_key = true, .owner_key = first, .has_paper = true},
	};

	(void)state;
	assert_false(paper_is_trusted(&none, false));
	assert_true(paper_is_trusted(&heard, false));
	assert_false(paper_is_trusted(&heard, true));
	assert_true(paper_is_trusted(&confirmed, true));
	for (size_t count = 0; count <= ARRAY_LEN(folders); count++)
		assert_int_equal(paper_is_superseded(&heard, folders, count), count == 2);
}

/* The folder is a team's only if it has other people, and this computer knows why it has a key. */
static void test_a_teams_own_key(void **)
{
	const struct paper paper = paper_choose(&none, &first);

	for (unsigned bits = 0; bits < 4; bits++) {
		const struct paper_folder folder = {.has_owner_key = true,
						    .owner_key = second,
						    .has_dropped_paper = true,
						    .has_made_owner_key = bits & 1,
						    .has_other_people = bits & 2};

		assert_int_equal(paper_is_superseded(&paper, &folder, 1), bits != 3);
	}
}

static void test_handing_down(void **state)
{
	const struct paper paper = paper_choose(&none, &first);
	const struct paper_folder folders[] = {
		{.is_admin = true},
		{.is_removed = true, .has_owner_key = true, .owner_key = first},
		{.has_owner_key = true, .owner_key = first},
	};

	(void)state;
	for (size_t count = 0; count <= ARRAY_LEN(folders); count++)
		assert_int_equal(paper_is_superseded(&paper, folders, count), count == 2);
}

static void test_judging(void **state)
{
	static const struct device_id *const owners[] = {NULL, &first, &second, &third};
	/* By the owner key: for a member, for an admin, and for an admin with other people. */
	static const char *const expected[][3] = {
		{"not_admin", "due", "other_people"},
		{"not_admin", "former_owns", "former_owns"},
		{"owns", "owns", "owns"},
		{"not_admin", "other_key", "other_key"},
	};
	const struct paper paper = replaced(), heard = received(&second);

	(void)state;
	for (unsigned bits = 0; bits < 64; bits++) {
		const struct device_id *owner = owners[bits >> 4];
		const struct paper_folder f = {.has_other_people = bits & 1U,
					       .is_admin = bits & 2U,
					       .is_senior = bits & 4U,
					       .has_paper = bits & 8U,
					       .has_owner_key = owner != NULL,
					       .owner_key = owner ? *owner : desk};
		const char *name = expected[bits >> 4][f.is_admin ? 1 + (bits & 1U) : 0];
		const enum paper_verdict verdict = paper_judge(&paper, &f);

		assert_string_equal(paper_verdict_name(verdict), name);
		assert_int_equal(paper_verdict_parse(name), verdict);
		assert_int_equal(paper_needs_yes(verdict), name[0] == 'o' && name[1] != 'w');
		assert_int_equal(paper_is_promoted(&heard, false, &f), bits == 2 + 4 + 8);
		assert_false(paper_is_promoted(&heard, true, &f));
	}
	assert_int_equal(paper_verdict_parse(""), PAPER_NOT_ADMIN);
}

static void test_the_key_to_confirm(void **)
{
	const struct paper heard = received(&first);
	const struct paper_folder by_first = {.has_owner_key = true, .owner_key = first};
	const struct paper_folder by_second = {.has_owner_key = true, .owner_key = second};
	const struct paper_folder renewed = {
		.has_owner_key = true, .owner_key = second, .has_dropped_paper = true};
	const struct {
		const struct paper *paper;
		struct paper_folder folder;
		bool is_trusted, is_colleagues;
		const struct device_id *expected;
	} rows[] = {
		{&none, {}, false, false, nullptr},
		{&none, by_second, false, false, &second},
		{&none, by_second, false, true, nullptr},
		{&none, {.has_owner_key = true, .is_removed = true}, false, false, nullptr},
		{&heard, by_first, false, false, &first},
		{&heard, by_second, false, true, &first},
		{&heard, renewed, false, false, &second},
		{&heard, renewed, false, true, nullptr},
		{&heard, renewed, true, false, nullptr},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const struct device_id *key =
			paper_need_find_key(rows[k].paper, rows[k].is_trusted, &rows[k].folder,
					    &rows[k].is_colleagues, 1);

		assert_int_equal(key ? key->b[0] : -1,
				 rows[k].expected ? rows[k].expected->b[0] : -1);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_choosing),
		cmocka_unit_test(test_hearing),
		cmocka_unit_test(test_hearing_from_a_writer),
		cmocka_unit_test(test_telling),
		cmocka_unit_test(test_trusting),
		cmocka_unit_test(test_a_teams_own_key),
		cmocka_unit_test(test_judging),
		cmocka_unit_test(test_handing_down),
		cmocka_unit_test(test_the_key_to_confirm),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
