// SPDX-License-Identifier: MIT
/* test_personal.c - the readers, the thinning and the choice of sealed copies (R17, R18) */
#include "base/duration.h"
#include "home.h"
#include "person/personal_circle.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

/* ---- readers ---- */

static struct home *home;
static struct computer *laptop, *desktop, *bob;
static size_t shop;

static int set_up(void **)
{
	home = home_new(1);
	laptop = home_add_computer(home);
	desktop = home_add_computer(home);
	bob = home_add_computer(home);
	shop = home_create(laptop);
	home_pair(laptop, shop, desktop);
	home_admit(laptop, shop, bob, ROLE_WRITER);
	home_answer(laptop, bob, ROLE_NONE, MINE_INVITED);
	home_settle(home);
	return 0;
}

static int tear_down(void **)
{
	home_free(home);
	return 0;
}

static const struct personal_circle *circle_of(struct computer *c)
{
	static struct personal_circle circle;
	const struct mine *m = home_decide(c);

	personal_circle_decide(m, &c->paper, home_membership(c, shop), &circle);
	return &circle;
}

static enum personal_standing judge(struct computer *on, const struct computer *writer,
				    bool has_present_key)
{
	const struct mine *m = home_decide(on);

	return personal_circle_judge(m, home_membership(on, shop), &writer->key.pub,
				     has_present_key, false);
}

static void only_own_computers_read_until_they_are_revoked(void **)
{
	assert_int_equal(circle_of(laptop)->computers_count, 1);
	assert_true(device_equal(&circle_of(laptop)->computers[0], &desktop->key.pub));
	assert_int_equal(circle_of(bob)->computers_count + circle_of(bob)->accepted_count, 0);
	assert_int_equal(judge(laptop, laptop, true), PERSONAL_HERE);
	assert_int_equal(judge(laptop, laptop, false), PERSONAL_FORMER);
	assert_int_equal(judge(laptop, desktop, true), PERSONAL_OWN);
	assert_int_equal(judge(laptop, desktop, false), PERSONAL_FORMER);
	assert_int_equal(judge(laptop, bob, true), PERSONAL_STRANGER);
	assert_int_equal(judge(desktop, bob, true), PERSONAL_COLLEAGUE);
	home_remove(laptop, shop, desktop, MEMBER_REMOVE);
	assert_int_equal(circle_of(laptop)->computers_count, 0);
	assert_int_equal(judge(laptop, desktop, true), PERSONAL_FORMER);
}

static void a_computer_that_is_handed_down_neither_reads_nor_plants(void **)
{
	home_leave(desktop, shop);
	home_settle(home);
	assert_int_equal(judge(laptop, desktop, false), PERSONAL_FORMER);
	home_admit(laptop, shop, desktop, ROLE_WRITER);
	home_settle(home);
	assert_int_equal(circle_of(laptop)->computers_count, 0);
	assert_int_equal(judge(laptop, desktop, false), PERSONAL_COLLEAGUE);
}

static struct personal_gap gap_of(struct computer *on, const struct computer *member,
				  bool accepts_self)
{
	const struct mine *m = home_decide(on);
	const struct membership *folder = home_membership(on, shop);

	return personal_circle_find_gap(m, folder, membership_seat(folder, &member->key.pub),
					accepts_self, false);
}

static void a_computer_of_several_people_speaks_for_none(void **)
{
	desktop->keeps_offers = desktop->is_stale = true;
	assert_int_equal(circle_of(desktop)->computers_count, 1); /* It serves one person so far. */
	home_pair(bob, home_create(bob), desktop);
	home_settle(home);
	assert_int_equal(circle_of(desktop)->accepted_count, 0);
	assert_int_equal(circle_of(desktop)->computers_count, 0);
	home_answer(bob, laptop, ROLE_ADMIN, MINE_TYPED); /* His word alone is not enough. */
	home_settle(home);
	assert_int_equal(circle_of(desktop)->accepted_count, 0);
	assert_null(mine_find(&home_decide(laptop)->own, &bob->key.pub));
}

static void a_keeper_seals_for_its_computers_once_they_are_one_persons(void **)
{
	struct computer *spare = home_add_computer(home);

	desktop->keeps_offers = desktop->is_stale = true;
	home_pair(desktop, shop, spare);
	home_settle(home);
	assert_int_equal(circle_of(desktop)->accepted_count, 0);
	assert_int_equal(gap_of(desktop, laptop, true).reason, PERSONAL_GAP_NONE);
	assert_int_equal(gap_of(laptop, desktop, false).reason, PERSONAL_GAP_DESPITE_YES);
	home_set_shared(desktop, false);
	home_settle(home);
	assert_int_equal(circle_of(desktop)->computers_count, 2);
	assert_int_equal(circle_of(laptop)->computers_count, 2);
}

static void a_missing_answer_is_named_but_never_one_about_a_refused_computer(void **)
{
	struct computer *spare = home_add_computer(home);

	home_admit(laptop, shop, spare, ROLE_WRITER);
	home_settle(home);
	assert_int_equal(gap_of(spare, laptop, false).reason, PERSONAL_GAP_BOTH);
	assert_int_equal(gap_of(spare, laptop, true).reason, PERSONAL_GAP_HERE);
	assert_int_equal(gap_of(laptop, desktop, false).reason, PERSONAL_GAP_DESPITE_YES);
	assert_int_equal(gap_of(laptop, desktop, true).reason, PERSONAL_GAP_NONE);
	assert_int_equal(gap_of(laptop, bob, true).reason, PERSONAL_GAP_NONE);
	assert_int_equal(gap_of(desktop, bob, true).reason, PERSONAL_GAP_NONE);
	home_answer(laptop, spare, ROLE_WRITER, MINE_TYPED);
	home_settle(home);
	assert_int_equal(gap_of(laptop, spare, false).reason, PERSONAL_GAP_THERE);
}

static void a_recovery_key_reads_only_until_there_is_a_paper(void **)
{
	const struct computer *sheet = home_add_paper(home), *paper = home_add_paper(home);

	home_give_paper(laptop, shop, &sheet->key.pub);
	home_settle(home);
	assert_int_equal(circle_of(bob)->papers_count, 0);
	assert_int_equal(circle_of(desktop)->papers_count, 1);
	assert_true(device_equal(&circle_of(desktop)->papers[0], &sheet->key.pub));
	laptop->paper = paper_choose(&laptop->paper, &paper->key.pub);
	laptop->is_stale = true;
	assert_int_equal(circle_of(laptop)->papers_count, 1);
	assert_true(device_equal(&circle_of(laptop)->papers[0], &paper->key.pub));
}

static bool is_unopposed(struct computer *on, const struct computer *reader)
{
	const struct personal_circle *circle = circle_of(on);

	for (size_t k = 0; k < circle->unopposed_computers_count; k++)
		if (device_equal(&circle->unopposed_computers[k], &reader->key.pub))
			return true;
	for (size_t k = 0; k < circle->unopposed_papers_count; k++)
		if (device_equal(&circle->unopposed_papers[k], &reader->key.pub))
			return true;
	return false;
}

static void a_reader_outlasts_its_introducer_but_no_objection(void **)
{
	struct computer *nas = home_add_computer(home);
	const struct computer *sheet = home_add_paper(home), *paper = home_add_paper(home);

	home_pair(laptop, shop, nas);
	home_give_paper(laptop, shop, &sheet->key.pub);
	home_settle(home);
	assert_false(is_unopposed(desktop, bob));
	home_remove(desktop, shop, laptop, MEMBER_REMOVE);
	home_settle(home);
	assert_int_equal(circle_of(desktop)->computers_count + circle_of(desktop)->papers_count, 0);
	assert_true(is_unopposed(desktop, nas) && is_unopposed(desktop, sheet));
	assert_false(is_unopposed(desktop, laptop));
	home_answer(desktop, nas, ROLE_NONE, MINE_TYPED);
	desktop->paper = paper_choose(&desktop->paper, &paper->key.pub);
	home_settle(home);
	assert_false(is_unopposed(desktop, nas) || is_unopposed(desktop, sheet));
	assert_false(is_unopposed(nas, desktop));
}

static void a_writers_paper_reads_until_its_source_is_doubted_or_revoked(void **)
{
	struct computer *other = home_add_computer(home);
	const struct computer *paper = home_add_paper(home);

	home_admit(laptop, shop, other, ROLE_WRITER);
	home_settle(home);
	bob->paper = paper_choose(&bob->paper, &paper->key.pub);
	home_answer(bob, other, ROLE_WRITER, MINE_TYPED);
	home_settle(home);
	assert_false(other->paper.exists); /* Anybody can call a computer his own. */
	home_answer(other, bob, ROLE_WRITER, MINE_TYPED);
	home_admit(bob, home_create(bob), other, ROLE_WRITER); /* So they never part. */
	home_settle(home);
	assert_int_equal(circle_of(other)->papers_count, 1);
	assert_true(device_equal(&circle_of(other)->printers[0], &bob->key.pub));
	assert_false(home_trusts_paper(other));
	home_remove(laptop, shop, bob, MEMBER_REMOVE);
	home_settle(home);
	assert_int_equal(circle_of(other)->papers_count, 0);
	assert_true(is_unopposed(other, paper));
	assert_true(personal_circle_awaits_words(home_decide(other), &other->paper,
						 home_membership(other, shop)));
}

static void only_a_paper_from_here_gets_the_keys_of_a_present_computer(void **)
{
	struct computer *lost = home_add_computer(home);

	home_pair(laptop, shop, lost);
	home_settle(home);
	home_remove(laptop, shop, lost, MEMBER_REMOVE);
	home_settle(home);
	const struct {
		struct computer *on, *writer;
		bool is_received, passes_on;
	} rows[] = {
		{laptop, lost, false, true},    {laptop, lost, true, true},
		{laptop, desktop, false, true}, {laptop, desktop, true, false},
		{laptop, bob, false, false},    {desktop, bob, false, false},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const struct paper paper = {.exists = true, .is_received = rows[k].is_received};
		const struct mine *m = home_decide(rows[k].on);

		assert_int_equal(personal_circle_passes_on(m, &paper,
							   home_membership(rows[k].on, shop),
							   &rows[k].writer->key.pub),
				 rows[k].passes_on);
	}
}

static void a_new_key_is_doubted_unless_each_leave_was_heard(void **)
{
	static const struct {
		struct personal_peer peer;
		uint32_t earlier_keys, logs;
		bool is_doubted;
	} rows[] = {
		{{}, 0, 1, false},
		{{}, 1, 1, true},
		{{}, 0, 2, true},
		{{.has_other_label = true}, 0, 1, true},
		{{.removals = 1}, 1, 2, false},
		{{.removals = 1}, 2, 2, true},
	};
	const struct device_id key = {{1}};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		struct personal_peer peer = rows[k].peer;
		const struct personal_pin old = {.keys = rows[k].earlier_keys};

		peer.answer_ms = 5; /* A yes before the key was seen does not count. */
		const struct personal_pin pin =
			personal_circle_pin(&peer, old.keys ? &old : nullptr, &key, rows[k].logs);

		assert_int_equal(pin.is_doubted, rows[k].is_doubted);
		assert_int_equal(personal_circle_pin(&peer, &pin, &key, 9).is_doubted,
				 pin.is_doubted);
		peer.answer_ms++;
		assert_false(personal_circle_pin(&peer, &pin, &key, 9).is_doubted);
	}
}

static void a_doubt_covers_the_copies_and_the_introductions_of_a_computer(void **)
{
	struct computer *spare = home_add_computer(home);

	home_pair(desktop, shop, spare);
	home_settle(home);
	static struct personal_circle circle;

	circle = *circle_of(laptop);
	assert_int_equal(circle.accepted_count, 2);
	assert_false(personal_circle_doubts(&circle, &spare->key.pub));
	for (struct personal_peer *peer = circle.accepted; peer < circle.accepted + 2; peer++) {
		peer->is_doubted = device_equal(&peer->device, &desktop->key.pub);
		assert_int_equal(peer->answer_ms > 0, peer->is_doubted);
	}
	assert_true(personal_circle_doubts(&circle, &spare->key.pub));
	const struct mine *m = home_decide(laptop);
	const struct membership *folder = home_membership(laptop, shop);

	assert_int_equal(personal_circle_judge(m, folder, &desktop->key.pub, true, true),
			 PERSONAL_COLLEAGUE);
	assert_true(personal_circle_blames(m, folder, &desktop->key.pub, true));
	assert_false(personal_circle_blames(m, folder, &desktop->key.pub, false));
	assert_true(personal_circle_blames(m, folder, &bob->key.pub, false));
}

static void a_heard_leave_counts_only_after_a_new_yes(void **)
{
	const size_t other = home_create(laptop);

	home_admit(laptop, other, desktop, ROLE_ADMIN);
	home_answer(laptop, desktop, ROLE_ADMIN, MINE_TYPED);
	home_leave(desktop, shop);
	home_settle(home);
	home_admit(laptop, shop, desktop, ROLE_ADMIN);
	home_settle(home);
	assert_int_equal(circle_of(laptop)->accepted_count, 1);
	assert_int_equal(circle_of(laptop)->accepted[0].removals, 0);
	home_answer(laptop, desktop, ROLE_ADMIN, MINE_TYPED);
	assert_int_equal(circle_of(laptop)->accepted[0].removals, 1);
}

/* ---- which copies stay ---- */

static void eight_recent_copies_stay_and_then_one_a_day(void **)
{
	struct personal_thinning t = {};
	size_t index = 0;

	for (int64_t day = 100; day > 0; day--)
		for (int64_t hour = 20; hour > 0; hour -= 2, index++)
			assert_int_equal(personal_history_keeps(&t, day * DAY_MS + hour * HOUR_MS),
					 index < 8 || (hour == 20 && day >= 100 - 16));
	assert_int_equal(t.kept, PERSONAL_VERSIONS_MAX);
}

static void only_duplicates_from_a_save_are_leftovers(void **)
{
	static const struct {
		struct personal_leftover facts;
		bool expected;
	} rows[] = {
		{{.is_transient_name = true, .was_renamed = true}, false},
		{{.has_duplicate = true}, false},
		{{.has_duplicate = true, .is_transient_name = true, .age_ms = DAY_MS}, true},
		{{.has_duplicate = true, .was_renamed = true}, true},
		{{.has_duplicate = true, .was_renamed = true, .age_ms = HOUR_MS}, false},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(personal_history_is_leftover(&rows[k].facts), rows[k].expected);
	assert_false(personal_history_has_expired(true, 1000 * DAY_MS));
	assert_false(personal_history_has_expired(false, 365 * DAY_MS));
	assert_true(personal_history_has_expired(false, 366 * DAY_MS));
}

static void a_removed_file_keeps_its_last_copy_for_a_year(void **)
{
	static const struct {
		int64_t age_ms, keep_ms;
		enum personal_remains expected;
	} rows[] = {
		{30 * DAY_MS, 30 * DAY_MS, PERSONAL_ALL_REMAIN},
		{31 * DAY_MS, 30 * DAY_MS, PERSONAL_LAST_REMAINS},
		{365 * DAY_MS, 30 * DAY_MS, PERSONAL_LAST_REMAINS},
		{366 * DAY_MS, 30 * DAY_MS, PERSONAL_NONE_REMAINS},
		{366 * DAY_MS, 400 * DAY_MS, PERSONAL_ALL_REMAIN},
		{366 * DAY_MS, 0, PERSONAL_ALL_REMAIN},
		{HOUR_MS, 1, PERSONAL_ALL_REMAIN},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(personal_history_remains(rows[k].age_ms, rows[k].keep_ms),
				 rows[k].expected);
}

/* ---- which copy is restored ---- */

#define VERSION(who, time, ...)                                                                    \
	{.writer = {{(who)}}, .standing = (who), .time_ms = (time), __VA_ARGS__}
#define FROM(who)                                                                                  \
	.from = &(const struct device_id)                                                          \
	{                                                                                          \
		{                                                                                  \
			(who)                                                                      \
		}                                                                                  \
	}
#define HERE PERSONAL_HERE
#define OWN PERSONAL_OWN
#define FORMER PERSONAL_FORMER

static const struct row {
	const char *name;
	struct personal_version versions[3];
	struct personal_wish wish;
	enum personal_choice choice;
	int64_t time_ms;
} rows[] = {
	{"the last", {VERSION(HERE, 1), VERSION(HERE, 2)}, {}, PERSONAL_CHOSEN, 2},
	{"the previous",
	 {VERSION(HERE, 1), VERSION(HERE, 2, .is_present = true)},
	 {.has_file = true},
	 PERSONAL_CHOSEN,
	 1},
	{"no previous",
	 {VERSION(HERE, 2, .is_present = true)},
	 {.has_file = true},
	 PERSONAL_NO_VERSION,
	 0},
	{"this computer's first", {VERSION(HERE, 1), VERSION(OWN, 2)}, {}, PERSONAL_CHOSEN, 1},
	{"a time",
	 {VERSION(HERE, 1), VERSION(OWN, 2), VERSION(HERE, 3)},
	 {.at_ms = 2},
	 PERSONAL_CHOSEN,
	 2},
	{"too early", {VERSION(HERE, 2)}, {.at_ms = 1}, PERSONAL_NO_VERSION, 0},
	{"the directory that is there",
	 {VERSION(HERE, 1), VERSION(HERE, 2, .has_moved = true)},
	 {},
	 PERSONAL_CHOSEN,
	 1},
	{"a former computer", {VERSION(FORMER, 1)}, {.has_paper = true}, PERSONAL_NEEDS_FROM, 0},
	{"a named one", {VERSION(FORMER, 1), VERSION(OWN, 2)}, {FROM(FORMER)}, PERSONAL_CHOSEN, 1},
	{"a planted copy",
	 {VERSION(OWN, 1), VERSION(FORMER, 2), VERSION(PERSONAL_COLLEAGUE, 3)},
	 {},
	 PERSONAL_CHOSEN,
	 1},
	{"a named colleague",
	 {VERSION(PERSONAL_COLLEAGUE, 1)},
	 {FROM(PERSONAL_COLLEAGUE)},
	 PERSONAL_NO_COPY,
	 0},
	{"a labelled computer and its paper",
	 {VERSION(PERSONAL_COLLEAGUE, 1)},
	 {FROM(PERSONAL_COLLEAGUE), .has_paper = true},
	 PERSONAL_CHOSEN,
	 1},
	{"a stranger",
	 {VERSION(PERSONAL_STRANGER, 1)},
	 {FROM(PERSONAL_STRANGER), .has_paper = true},
	 PERSONAL_NO_COPY,
	 0},
	{"shared earlier", {VERSION(HERE, 2)}, {.shared_until_ms = 1}, PERSONAL_CHOSEN, 2},
	{"shared later", {VERSION(HERE, 2)}, {.shared_until_ms = 3}, PERSONAL_NO_COPY, 0},
	{"a former computer's directory, with a file that is shared now",
	 {VERSION(PERSONAL_FORMER, 2)},
	 {FROM(PERSONAL_FORMER), .is_part_of_dir = true, .shared_until_ms = INT64_MAX},
	 PERSONAL_NO_VERSION,
	 0},
	{"a former computer's directory, with a file that was shared for a while",
	 {VERSION(PERSONAL_FORMER, 2)},
	 {FROM(PERSONAL_FORMER), .is_part_of_dir = true, .shared_until_ms = 3},
	 PERSONAL_CHOSEN,
	 2},
	{"a removed file by name", {VERSION(HERE, 1, .removed_ms = 2)}, {}, PERSONAL_CHOSEN, 1},
	{"removed with its directory",
	 {VERSION(HERE, 1, .removed_ms = DAY_MS - MINUTE_MS)},
	 {.is_part_of_dir = true, .dir_removed_ms = DAY_MS},
	 PERSONAL_CHOSEN,
	 1},
	{"removed before its directory",
	 {VERSION(HERE, 1, .removed_ms = DAY_MS - HOUR_MS)},
	 {.is_part_of_dir = true, .dir_removed_ms = DAY_MS},
	 PERSONAL_WAS_REMOVED,
	 0},
	{"removed after the time",
	 {VERSION(HERE, 1, .removed_ms = 3)},
	 {.at_ms = 2, .is_part_of_dir = true},
	 PERSONAL_CHOSEN,
	 1},
	{"removed at the time",
	 {VERSION(HERE, 1, .removed_ms = 2), VERSION(HERE, 3)},
	 {.at_ms = 2, .is_part_of_dir = true},
	 PERSONAL_WAS_REMOVED,
	 0},
	{"removed before the computer was lost",
	 {VERSION(FORMER, 1, .removed_ms = 2)},
	 {FROM(FORMER), .is_part_of_dir = true},
	 PERSONAL_WAS_REMOVED,
	 0},
	{"a directory keeps its file",
	 {VERSION(HERE, 1), VERSION(HERE, 2, .is_present = true)},
	 {.is_part_of_dir = true, .has_file = true},
	 PERSONAL_NO_VERSION,
	 0},
	{"also against another computer's",
	 {VERSION(OWN, 1)},
	 {.at_ms = 2, .is_part_of_dir = true, .has_file = true},
	 PERSONAL_NO_VERSION,
	 0},
};

static void each_row_is_chosen(void **)
{
	for (const struct row *r = rows; r < rows + ARRAY_LEN(rows); r++) {
		size_t count = 0, index = 0;

		while (count < ARRAY_LEN(r->versions) && r->versions[count].time_ms)
			count++;
		const enum personal_choice choice =
			personal_history_choose(r->versions, count, &r->wish, &index);

		if (choice != r->choice ||
		    (choice == PERSONAL_CHOSEN && r->versions[index].time_ms != r->time_ms))
			fail_msg("%s: choice %d, version %zu", r->name, choice, index);
	}
}

#define HOME_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		HOME_TEST(only_own_computers_read_until_they_are_revoked),
		HOME_TEST(a_computer_that_is_handed_down_neither_reads_nor_plants),
		HOME_TEST(a_computer_of_several_people_speaks_for_none),
		HOME_TEST(a_keeper_seals_for_its_computers_once_they_are_one_persons),
		HOME_TEST(a_missing_answer_is_named_but_never_one_about_a_refused_computer),
		HOME_TEST(a_recovery_key_reads_only_until_there_is_a_paper),
		HOME_TEST(a_reader_outlasts_its_introducer_but_no_objection),
		HOME_TEST(a_writers_paper_reads_until_its_source_is_doubted_or_revoked),
		HOME_TEST(only_a_paper_from_here_gets_the_keys_of_a_present_computer),
		HOME_TEST(a_doubt_covers_the_copies_and_the_introductions_of_a_computer),
		HOME_TEST(a_heard_leave_counts_only_after_a_new_yes),
		cmocka_unit_test(a_new_key_is_doubted_unless_each_leave_was_heard),
		cmocka_unit_test(a_removed_file_keeps_its_last_copy_for_a_year),
		cmocka_unit_test(eight_recent_copies_stay_and_then_one_a_day),
		cmocka_unit_test(only_duplicates_from_a_save_are_leftovers),
		cmocka_unit_test(each_row_is_chosen)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
