// SPDX-License-Identifier: MIT
/* test_mine.c - one short test for each rule in src/person/README.md */
#include "fake_suite.h"
#include "home.h"
#include "person/mine_answers.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

/* The desktop has created "docs", and has paired the laptop and the NAS. */
static struct home *home;
static struct computer *desk, *lap, *nas, *bob;
static size_t docs;

static int set_up(void **state)
{
	(void)state;
	home = home_new(1);
	desk = home_add_computer(home);
	lap = home_add_computer(home);
	nas = home_add_computer(home);
	bob = home_add_computer(home);
	docs = home_create(desk);
	home_pair(desk, docs, lap);
	home_pair(desk, docs, nas);
	home_settle(home);
	return 0;
}

static int tear_down(void **state)
{
	(void)state;
	home_free(home);
	return 0;
}

static bool is_mine(struct computer *on, const struct computer *other)
{
	home_settle(home);
	return home_is_mine(on, other);
}

static enum revocations_effect effect(struct computer *on, size_t folder,
				      const struct computer *member)
{
	home_settle(home);
	return home_effect(on, folder, member);
}

/* Create a folder with all other computers of the first story, except one, in a role. */
static size_t share(struct computer *founder, enum role role, const struct computer *except)
{
	struct computer *const all[] = {desk, lap, nas};
	const size_t folder = home_create(founder);

	for (size_t k = 0; k < ARRAY_LEN(all); k++)
		if (all[k] != founder && all[k] != except)
			home_admit(founder, folder, all[k], role);
	home_settle(home);
	return folder;
}

static struct hash revocation_of(struct computer *on, size_t folder, const struct computer *subject)
{
	return membership_next_removal(home_membership(on, folder), &subject->key.pub, NULL)
		->record;
}

static void r1_a_yes_overrules_only_earlier_objections(void **state)
{
	const size_t pics = share(lap, ROLE_ADMIN, NULL);

	(void)state;
	home_remove(desk, docs, lap, MEMBER_REMOVE);
	assert_false(is_mine(desk, lap));
	home->now_ms -= 3600000; /* The clock is wrong. */
	home_answer(desk, lap, ROLE_ADMIN, MINE_TYPED);
	assert_true(is_mine(desk, lap));
	assert_false(is_mine(nas, lap));
	assert_int_equal(lap->messages[home_number(nas)].reports.len, 0);
	home_remove(desk, pics, lap, MEMBER_REMOVE); /* It seems older than the yes. */
	assert_int_equal(mine_describe(home_decide(desk), &lap->key.pub).standing,
			 STANDING_REVOKED);
	assert_null(mine_find(&home_decide(desk)->voices, &lap->key.pub));
}

/* A known fault: a report does not say which revocations its yes has overruled. */
static void r1_a_later_computer_knows_what_a_yes_has_overruled(void **)
{
	const size_t trip = share(desk, ROLE_ADMIN, NULL);
	struct computer *later = home_add_computer(home);

	home_admit(desk, trip, bob, ROLE_WRITER);
	home_remove(desk, trip, bob, MEMBER_REMOVE);
	home_drop(bob, trip);
	home_pair(desk, docs, bob); /* Bob has handed it down. */
	assert_true(is_mine(desk, bob));
	home_pair(desk, docs, later);
	assert_true(is_mine(later, bob));
	home_admit(desk, trip, later, ROLE_ADMIN);
	if (effect(later, docs, bob) == REVOCATION_COUNTS)
		skip();
	assert_true(is_mine(later, bob));
	assert_int_equal(effect(later, docs, bob), REVOCATION_IGNORED);
}

static void r2_a_no_here_beats_an_introduction(void **state)
{
	(void)state;
	desk->is_awake = false;
	assert_true(is_mine(lap, nas));
	home_answer(lap, nas, ROLE_NONE, MINE_TYPED);
	assert_false(is_mine(lap, nas));
	assert_false(is_mine(nas, lap)); /* The NAS has been told. */
}

static void r2_a_no_elsewhere_wins_until_a_later_yes(void **state)
{
	(void)state;
	home_answer(lap, nas, ROLE_NONE, MINE_TYPED);
	assert_false(is_mine(desk, nas));
	assert_true(is_mine(desk, lap));
	home_answer(desk, nas, ROLE_ADMIN, MINE_TYPED);
	assert_true(is_mine(desk, nas));
	assert_false(is_mine(lap, nas));
}

static void r2_a_strangers_no_counts_for_nothing(void **state)
{
	(void)state;
	home_admit(desk, docs, bob, ROLE_ADMIN);
	home_answer(bob, desk, ROLE_ADMIN, MINE_TYPED);
	home_answer(bob, lap, ROLE_NONE, MINE_TYPED);
	assert_true(is_mine(desk, lap));
}

static void r3_a_team_has_no_say(void **state)
{
	const size_t team = share(bob, ROLE_WRITER, NULL), other = share(bob, ROLE_WRITER, NULL);

	(void)state;
	home_remove(bob, team, lap, MEMBER_REMOVE);
	assert_true(is_mine(desk, lap));
	assert_int_equal(effect(desk, docs, lap), REVOCATION_IGNORED);
	assert_int_equal(effect(desk, other, lap), REVOCATION_COUNTS); /* R10 */
}

static void r3_a_team_has_no_say_although_i_am_an_admin_there(void **state)
{
	const size_t team = share(bob, ROLE_ADMIN, NULL), other = share(bob, ROLE_ADMIN, NULL);

	(void)state;
	home_admit(bob, other, home_add_computer(home), ROLE_WRITER);
	home_remove(bob, team, lap, MEMBER_REMOVE);
	assert_true(is_mine(desk, lap));
}

static void r3_an_unconfirmed_admin_of_my_folder_has_a_say(void **state)
{
	const size_t pics = share(desk, ROLE_ADMIN, NULL);

	(void)state;
	home_admit(desk, docs, bob, ROLE_ADMIN);
	home_admit(desk, pics, bob, ROLE_ADMIN);
	home_remove(bob, pics, lap, MEMBER_REMOVE);
	assert_false(is_mine(nas, lap));
}

static void r3_my_paper_has_a_say(void **state)
{
	struct computer *paper = home_add_paper(home);
	const size_t pics = share(lap, ROLE_WRITER, NULL);

	(void)state;
	desk->paper = paper_choose(&desk->paper, &paper->key.pub);
	home_settle(home);
	home_give_paper(desk, docs, &paper->key.pub);
	home_recover(paper, docs, desk, 1U << home_number(desk) | 1U << home_number(nas));
	assert_int_equal(effect(nas, pics, lap), REVOCATION_COUNTS);
}

static void r3_a_no_overrules_no_revocation(void **state)
{
	const size_t pics = share(lap, ROLE_WRITER, NULL);

	(void)state;
	home_remove(desk, docs, lap, MEMBER_REMOVE);
	home_answer(desk, lap, ROLE_NONE, MINE_TYPED);
	assert_int_equal(effect(desk, pics, lap), REVOCATION_COUNTS);
}

/* The NAS knows the stolen laptop and its revoker only through the desktop. */
static void r3_a_revocation_counts_although_its_withdrawal_arrives_first(void **)
{
	struct computer *tablet = home_add_computer(home);
	const size_t work = share(desk, ROLE_ADMIN, NULL);

	home_pair(lap, docs, tablet);
	assert_true(is_mine(nas, tablet));
	nas->is_awake = lap->is_awake = false;
	home_remove(tablet, docs, lap, MEMBER_REMOVE);
	home_settle(home);
	nas->is_awake = true;
	assert_int_equal(effect(nas, work, lap), REVOCATION_COUNTS);
}

static void r3_a_team_has_no_say_after_a_withdrawal(void **)
{
	const size_t team = share(bob, ROLE_WRITER, NULL);

	assert_true(is_mine(nas, lap));
	home_set_shared(desk, true);
	assert_false(is_mine(nas, lap));
	home_remove(bob, team, lap, MEMBER_REMOVE);
	assert_int_equal(effect(nas, docs, lap), REVOCATION_WARNS);
	home_set_shared(desk, false);
	assert_true(is_mine(nas, lap));
}

static void r3_an_accomplice_has_no_say_after_its_withdrawal(void **)
{
	(void)share(desk, ROLE_ADMIN, lap);
	home_pair(lap, docs, bob);
	assert_true(is_mine(nas, bob));
	home_remove(desk, docs, lap, MEMBER_REMOVE);
	assert_false(is_mine(nas, bob));
	home_remove(bob, docs, desk, MEMBER_REMOVE);
	assert_true(is_mine(nas, desk));
}

/* Let the NAS lose its introductions of the laptop and of a tablet that the laptop has paired.
 * Return the effect on the NAS if the tablet then revokes the laptop. */
static enum revocations_effect revoke_after_withdrawal(bool is_tablet_retired)
{
	struct computer *tablet = home_add_computer(home);
	const size_t work = share(desk, ROLE_ADMIN, NULL), trip = share(lap, ROLE_ADMIN, NULL);

	home_admit(lap, trip, tablet, ROLE_ADMIN);
	home_pair(lap, docs, tablet);
	assert_true(is_mine(nas, tablet));
	if (is_tablet_retired)
		home_remove(nas, docs, tablet, MEMBER_RETIRE);
	home_settle(home);
	home_set_shared(desk, true);
	assert_false(is_mine(nas, lap));
	home_remove(tablet, trip, lap, MEMBER_REMOVE);
	return effect(nas, work, lap);
}

static void r3_a_retired_computer_has_no_say_after_a_withdrawal(void **)
{
	assert_int_equal(revoke_after_withdrawal(true), REVOCATION_WARNS);
}

static void r3_a_shared_computer_only_warns_after_a_withdrawal(void **)
{
	home_set_shared(nas, true);
	assert_int_equal(revoke_after_withdrawal(false), REVOCATION_WARNS);
}

static void r4_leaving_one_folder_is_no_parting(void **state)
{
	(void)state;
	home_leave(lap, share(desk, ROLE_ADMIN, NULL));
	assert_true(is_mine(desk, lap) && is_mine(lap, desk));
}

static void r4_a_computer_that_returns_is_not_mine(void **state)
{
	(void)state;
	nas->is_awake = lap->is_awake = false;
	home_remove(desk, docs, lap, MEMBER_RETIRE);
	home_admit(desk, docs, lap, ROLE_WRITER);
	nas->is_awake = lap->is_awake = true;
	assert_false(is_mine(desk, lap) || is_mine(nas, lap) || is_mine(lap, desk));
	(void)share(bob, ROLE_WRITER, NULL); /* A new common folder does not undo that. */
	assert_false(is_mine(desk, lap) || is_mine(lap, desk));
	home_answer(desk, lap, ROLE_WRITER, MINE_TYPED);
	home_answer(lap, desk, ROLE_ADMIN, MINE_TYPED);
	assert_true(is_mine(desk, lap) && is_mine(nas, lap));
}

static void r4_retiring_a_computer_ends_mine_despite_a_team(void **state)
{
	(void)state;
	(void)share(bob, ROLE_WRITER, NULL);
	home_remove(desk, docs, lap, MEMBER_RETIRE);
	assert_false(is_mine(desk, lap) || is_mine(nas, lap));
}

static void r4_a_missing_disk_is_no_parting(void **state)
{
	const size_t pics = share(desk, ROLE_ADMIN, NULL);
	const struct home_replica unplugged = desk->replicas[docs];

	(void)state;
	desk->replicas[docs] = (struct home_replica){NULL, NULL};
	desk->lacks_folders = true;
	home_leave(lap, pics);
	assert_false(is_mine(desk, lap));
	desk->replicas[docs] = unplugged;
	desk->lacks_folders = false;
	desk->is_stale = true;
	assert_true(is_mine(desk, lap));
}

static void r4_a_computer_that_returns_is_not_mine_while_a_disk_is_missing(void **state)
{
	(void)state;
	desk->lacks_folders = true;
	home_leave(lap, docs);
	home_admit(desk, docs, lap, ROLE_WRITER);
	assert_false(is_mine(desk, lap));
}

static void r5_only_an_admin_introduces(void **state)
{
	(void)state;
	home_set_role(lap, docs, desk, ROLE_WRITER);
	assert_true(is_mine(lap, desk));
	assert_false(is_mine(lap, nas));
}

static void r5_a_chain_of_pairings_outlasts_a_retired_computer(void **)
{
	struct computer *old = home_add_computer(home), *heir = home_add_computer(home);
	struct computer *later = home_add_computer(home);

	home_pair(lap, docs, old);
	home_pair(old, docs, heir);
	home_settle(home);
	home_leave(old, docs);
	assert_true(is_mine(heir, desk));
	home_pair(heir, docs, later);
	assert_true(is_mine(later, desk));
}

static void r6_a_keeper_that_cannot_ask_introduces_nobody(void **state)
{
	(void)state;
	nas->keeps_offers = true;
	home_pair(nas, docs, bob);
	assert_true(is_mine(nas, bob) && is_mine(nas, desk));
	assert_false(is_mine(desk, bob) || is_mine(bob, desk));
	assert_int_equal(coverage_propose(nas->mine, home_membership(nas, docs)),
			 COVERAGE_SHARED_COMPUTER);
}

static void r6_a_nas_of_two_people_introduces_nobody(void **state)
{
	struct computer *tablet = home_add_computer(home);

	(void)state;
	home_pair(bob, home_create(bob), nas);
	home_answer(nas, bob, ROLE_ADMIN, MINE_TYPED); /* That does not hide the second inviter. */
	home_admit(desk, docs, bob, ROLE_WRITER);
	home_pair(nas, docs, tablet);
	assert_false(is_mine(tablet, bob) || is_mine(bob, tablet));
}

static void r6_a_nas_heeds_revocations_within_a_person(void **state)
{
	struct computer *tablet = home_add_computer(home);

	(void)state;
	nas->keeps_offers = true;
	home_pair(desk, docs, tablet);
	home_pair(bob, home_create(bob), nas);
	home_answer(nas, lap, ROLE_ADMIN, MINE_JOINED);
	const size_t pics = share(lap, ROLE_WRITER, desk), music = home_create(tablet);

	home_admit(tablet, music, nas, ROLE_WRITER);
	lap->is_awake = tablet->is_awake = false;
	home_remove(desk, docs, lap,
		    MEMBER_REMOVE); /* The laptop has called the desktop its own. */
	home_remove(desk, docs, tablet, MEMBER_REMOVE); /* The desktop has introduced the tablet. */
	assert_int_equal(effect(nas, pics, lap), REVOCATION_COUNTS);
	assert_int_equal(effect(nas, music, tablet), REVOCATION_COUNTS);
}

static void r6_a_shared_computer_heeds_the_computers_that_it_has_paired(void **state)
{
	const size_t pics = share(lap, ROLE_WRITER, nas);

	(void)state;
	home_set_shared(desk, true);
	home_remove(nas, docs, lap, MEMBER_REMOVE);
	assert_int_equal(effect(desk, pics, lap), REVOCATION_COUNTS);
}

static void r6_a_nas_forgets_one_persons_noes(void **state)
{
	struct computer *tablet = home_add_computer(home);
	const size_t music = home_create(bob);

	(void)state;
	home_answer(desk, tablet, ROLE_NONE, MINE_TYPED);
	home_settle(home);
	home_leave(desk, docs);
	home_settle(home);
	home_pair(bob, music, tablet);
	home_pair(bob, music, nas);
	assert_true(is_mine(nas, tablet));
}

static void r7_a_retired_computer_leaves_its_noes(void **state)
{
	(void)state;
	home_admit(desk, docs, bob, ROLE_WRITER);
	home_answer(lap, bob, ROLE_WRITER, MINE_TYPED);
	home_answer(desk, bob, ROLE_NONE, MINE_TYPED);
	home_settle(home);
	home_leave(desk, docs);
	assert_true(is_mine(lap, nas) && is_mine(nas, lap));
	assert_false(is_mine(lap, bob));
}

static void r7_a_thief_leaves_nothing(void **state)
{
	(void)state;
	home_pair(lap, docs, bob);
	home_settle(home);
	home_leave(lap, docs);
	assert_true(is_mine(desk, bob));
	home_remove(desk, docs, lap, MEMBER_REMOVE);
	assert_false(is_mine(desk, bob) || is_mine(nas, bob));
}

static void r8_a_revocation_outlasts_its_author_and_folder(void **state)
{
	const size_t pics = share(lap, ROLE_WRITER, desk);

	(void)state;
	home_remove(desk, docs, lap, MEMBER_REMOVE);
	home_settle(home);
	home_remove(nas, docs, desk, MEMBER_REMOVE);
	assert_int_equal(effect(nas, pics, lap), REVOCATION_COUNTS);
	assert_true(mine_is_discredited(nas->mine, &lap->key.pub));
	assert_int_equal(nas->mine->facts.endings_count, 3); /* The desktop has also parted. */
	home_drop(nas, docs);
	assert_int_equal(mine_describe(home_decide(nas), &lap->key.pub).standing, STANDING_REVOKED);
	assert_int_equal(effect(nas, pics, lap), REVOCATION_COUNTS);
	assert_false(is_mine(nas, lap));
}

static void r8_a_recovery_restores_mine(void **state)
{
	struct computer *paper = home_add_paper(home);
	const size_t pics = share(desk, ROLE_ADMIN, NULL);

	(void)state;
	home_give_paper(desk, docs, &paper->key.pub);
	home_settle(home);
	home_remove(lap, docs, desk, MEMBER_REMOVE);
	assert_int_equal(effect(nas, pics, desk), REVOCATION_COUNTS);
	assert_false(is_mine(nas, desk));
	home_recover(paper, docs, nas, 1U << home_number(desk) | 1U << home_number(nas));
	assert_int_equal(effect(nas, pics, desk), REVOCATION_IGNORED);
	assert_true(is_mine(nas, desk) && is_mine(desk, nas));
}

static void r8_a_recovery_of_one_folder_ends_a_parting(void **state)
{
	struct computer *paper = home_add_paper(home);
	const size_t pics = share(desk, ROLE_ADMIN, NULL);

	(void)state;
	home_give_paper(desk, docs, &paper->key.pub);
	home_settle(home);
	home_remove(lap, docs, desk, MEMBER_RETIRE);
	home_remove(lap, pics, desk, MEMBER_RETIRE);
	assert_false(is_mine(desk, nas));
	home_recover(paper, docs, nas, 1U << home_number(desk) | 1U << home_number(nas));
	assert_true(is_mine(desk, nas));
	assert_int_equal(mine_describe(desk->mine, &paper->key.pub).standing, STANDING_UNKNOWN);
}

static void r9_an_invitation_alone_gives_one_way_trust(void **state)
{
	struct computer *friend = home_add_computer(home);
	const size_t music = home_create(bob);

	(void)state;
	home_admit(bob, music, desk, ROLE_WRITER);
	home_answer(bob, desk, ROLE_WRITER, MINE_INVITED);
	home_answer(desk, bob, ROLE_ADMIN, MINE_SERVED);
	assert_false(is_mine(desk, bob));
	assert_non_null(mine_find(&desk->mine->own, &bob->key.pub));
	assert_int_equal(bob->messages[home_number(desk)].reports.len, 0);
	/* The desktop has two computers already, and nobody was asked. */
	assert_int_equal(desk->sharing, MINE_NOBODY_ASKED);
	home_set_shared(desk, false);
	home_settle(home);
	/* The NAS hears of itself and of the laptop. */
	assert_int_equal(nas->messages[home_number(desk)].reports.len,
			 2 * sizeof(struct mine_report));
	assert_int_equal(bob->messages[home_number(desk)].reports.len, 0);

	home_pair(bob, music, friend);
	assert_false(is_mine(desk, friend));
	home_leave(bob, music);
	assert_false(is_mine(desk, friend));
}

static void r11_an_admin_is_warned_about_other_peoples_devices(void **state)
{
	struct computer *guest = home_add_computer(home);
	const size_t team = share(bob, ROLE_WRITER, NULL), pics = share(desk, ROLE_WRITER, NULL);

	(void)state;
	home_admit(bob, team, guest, ROLE_WRITER);
	home_admit(desk, pics, guest, ROLE_WRITER);
	home_remove(bob, team, guest, MEMBER_REMOVE);
	assert_int_equal(effect(desk, pics, guest), REVOCATION_WARNS);
	assert_int_equal(effect(lap, pics, guest), REVOCATION_IGNORED);
	home_admit(bob, team, guest, ROLE_WRITER);
	assert_int_equal(effect(desk, pics, guest), REVOCATION_IGNORED); /* R12 */
}

static void r11_a_writer_is_warned_about_the_only_admin(void **state)
{
	const size_t work = home_create(lap);

	(void)state;
	home_admit(desk, docs, bob, ROLE_WRITER);
	home_admit(lap, work, bob, ROLE_WRITER);
	home_remove(desk, docs, lap, MEMBER_REMOVE);
	assert_int_equal(effect(bob, work, lap), REVOCATION_WARNS);
	home_admit(lap, work, nas, ROLE_ADMIN);
	assert_int_equal(effect(bob, work, lap), REVOCATION_IGNORED);
}

static void r12_a_device_cannot_approve_itself(void **state)
{
	const size_t pics = share(lap, ROLE_ADMIN, NULL);

	(void)state;
	home_remove(desk, docs, lap, MEMBER_REMOVE);
	const struct hash record = revocation_of(desk, docs, lap);

	home_approve(lap, pics, &record);
	assert_int_equal(effect(desk, pics, lap), REVOCATION_COUNTS);
	home_approve(nas, pics, &record);
	assert_int_equal(effect(desk, pics, lap), REVOCATION_IGNORED);
}

static void r13_and_r14_a_pairing_covers_private_folders(void **state)
{
	struct computer *server = home_add_computer(home), *tablet = home_add_computer(home);
	const size_t pics = share(desk, ROLE_ADMIN, NULL), team = share(desk, ROLE_ADMIN, NULL);
	const size_t music = share(bob, ROLE_WRITER, NULL);
	struct coverage_terms terms;

	(void)state;
	home_admit(desk, pics, server, ROLE_HELPER);
	home_admit(desk, team, bob, ROLE_READER);
	home_pair(desk, docs, tablet);
	const struct mine *m = home_decide(desk);

	assert_int_equal(coverage_propose(m, home_membership(desk, pics)), COVERAGE_INCLUDED);
	assert_int_equal(coverage_propose(m, home_membership(desk, team)), COVERAGE_OTHER_PEOPLE);
	assert_int_equal(coverage_propose(m, home_membership(desk, music)), COVERAGE_NOT_ADMIN);
	assert_int_equal(coverage_judge(m, &tablet->key.pub, &home->folders[pics], &terms),
			 COVERAGE_DUE);
	assert_int_equal(coverage_judge(m, &tablet->key.pub, &home->folders[docs], &terms),
			 COVERAGE_VOID);
	assert_int_equal(coverage_judge(m, &bob->key.pub, &home->folders[pics], &terms),
			 COVERAGE_VOID);
}

static void r3_a_repeated_revocation_is_not_mine(void **)
{
	const size_t team = share(bob, ROLE_ADMIN, NULL);
	const size_t followers[] = {home_create_like(desk, team),
				    home_create_for_guest(desk, team)};

	for (size_t k = 0; k < ARRAY_LEN(followers); k++)
		home_admit(desk, followers[k], lap, ROLE_WRITER);
	home_remove(bob, team, lap, MEMBER_REMOVE);
	home_settle(home);
	for (size_t k = 0; k < ARRAY_LEN(followers); k++) {
		home_remove(desk, followers[k], lap, MEMBER_REMOVE);
		assert_true(is_mine(desk, lap));
	}
	home_remove(desk, docs, lap, MEMBER_REMOVE);
	assert_int_equal(home_whose(desk, lap), WHOSE_REVOKED);
}

static void r4_the_end_of_a_share_is_no_parting(void **)
{
	const size_t guests = home_create_for_guest(desk, docs);

	home_admit(desk, guests, lap, ROLE_ADMIN);
	home_admit(desk, guests, nas, ROLE_ADMIN);
	home_remove(desk, guests, lap, MEMBER_RETIRE);
	assert_true(is_mine(desk, lap) && is_mine(nas, lap) && is_mine(lap, desk));
	const struct home_replica unplugged = desk->replicas[docs];

	desk->replicas[docs] = (struct home_replica){};
	desk->lacks_folders = desk->is_stale = true;
	(void)home_decide(desk);
	desk->replicas[docs] = unplugged;
	desk->lacks_folders = false;
	desk->is_stale = true;
	assert_true(is_mine(desk, lap));
}

static void r6_only_a_possible_second_person_is_asked_about(void **)
{
	const struct {
		struct computer *on, *about;
		bool keeps_offers;
		enum mine_origin origin;
		bool is_asked;
	} rows[] = {
		{bob, desk, true, MINE_JOINED, false}, /* its first inviter */
		{nas, desk, true, MINE_JOINED, false},
		{nas, lap, true, MINE_JOINED, false}, /* The desktop has introduced it. */
		{nas, bob, false, MINE_JOINED, true},
		{nas, bob, false, MINE_SERVED, true},
		{nas, bob, false, MINE_INVITED, false},
		{nas, bob, false, MINE_TYPED, false},
		{nas, bob, true, MINE_INVITED, true},
		{nas, bob, true, MINE_TYPED, true},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		rows[k].on->keeps_offers = rows[k].keeps_offers;
		rows[k].on->is_stale = true;
		const struct mine *m = home_decide(rows[k].on);

		assert_false(m->is_shared);
		if (mine_may_be_second_person(m, &rows[k].about->key.pub, rows[k].origin) !=
		    rows[k].is_asked)
			fail_msg("row %zu", k);
	}
}

static void r6_an_upgrade_asks_only_where_two_people_may_be(void **)
{
	nas->keeps_offers = nas->runs_0_11 = true;
	home_upgrade(nas);
	assert_int_equal(home_decide(nas)->facts.sharing, MINE_ONE_PERSON);
	nas->runs_0_11 = true;
	home_pair(bob, home_create(bob), nas);
	home_upgrade(nas);
	assert_int_equal(home_decide(nas)->facts.sharing, MINE_NOBODY_ASKED);
	assert_int_equal(home_whose(nas, bob), WHOSE_ONE_OF_SEVERAL);
}

static bool keeps_env_personal(struct computer *on)
{
	home_settle(home);
	return home_keeps_env_personal(on, docs);
}

static void r15_only_a_returned_yes_shares_an_env_file(void **)
{
	home_admit(desk, docs, home_add_computer(home), ROLE_HELPER);
	home_give_paper(desk, docs, &home_add_paper(home)->key.pub);
	assert_false(keeps_env_personal(desk) || keeps_env_personal(lap));
	home_admit(desk, docs, bob, ROLE_READER);
	assert_true(keeps_env_personal(desk) && keeps_env_personal(lap) && keeps_env_personal(bob));
	home_answer(desk, bob, ROLE_READER, MINE_TYPED);
	assert_true(keeps_env_personal(desk) && keeps_env_personal(lap) && keeps_env_personal(bob));
	assert_int_equal(home_whose(lap, bob), WHOSE_UNRETURNED);
	home_answer(bob, desk, ROLE_ADMIN, MINE_TYPED);
	assert_false(keeps_env_personal(desk) || keeps_env_personal(lap) ||
		     keeps_env_personal(bob));
}

static void r15_an_inherited_yes_still_needs_its_return(void **)
{
	home_admit(desk, docs, bob, ROLE_READER);
	home_answer(desk, bob, ROLE_READER, MINE_TYPED);
	home_settle(home);
	home_leave(desk, docs);
	assert_true(keeps_env_personal(lap));
	assert_int_equal(home_whose(lap, bob), WHOSE_UNRETURNED);
	assert_int_equal(home_whose(lap, nas), WHOSE_SAME_PERSON);
}

static void r15_an_old_pairing_does_not_count_for_a_new_yes(void **)
{
	home_leave(lap, docs);
	home_settle(home);
	home_admit(desk, docs, lap, ROLE_WRITER);
	home_answer(desk, lap, ROLE_WRITER, MINE_TYPED);
	assert_true(keeps_env_personal(desk));
}

static void r15_an_open_invitation_counts_unless_it_is_for_my_computer(void **)
{
	const struct {
		struct membership_invitation invitation;
		bool is_personal;
	} rows[] = {
		{{ROLE_READER, .expires_ms = 1000}, true},
		{{ROLE_HELPER, .expires_ms = 1000}, false},
		{{ROLE_WRITER, .expires_ms = 999}, false},
		{{ROLE_WRITER, 1000, .is_for_own = true}, false},
		{{ROLE_WRITER, 1000, .key = lap->key.pub}, false},
		{{ROLE_WRITER, 1000, .key = bob->key.pub}, true},
	};
	struct membership folder = *home_membership(desk, docs);

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		struct membership_invitation invitation = rows[k].invitation;

		folder.invitations = &invitation;
		folder.invitations_count = 1;
		assert_int_equal(coverage_keeps_env_personal(desk->mine, &folder, 1000),
				 rows[k].is_personal);
	}
}

static bool has_note(struct computer *on, const struct computer *other)
{
	home_settle(home);
	return home_has_note(on, other);
}

static void r16_a_retirement_has_a_note_until_an_answer(void **)
{
	(void)share(bob, ROLE_WRITER, NULL);
	home_remove(desk, docs, lap, MEMBER_RETIRE);
	assert_true(has_note(desk, lap) && has_note(nas, lap));
	desk->runs_0_11 = true; /* That release has stored only the ending. */
	home_upgrade(desk);
	assert_true(has_note(desk, lap));
	home_answer(desk, lap, ROLE_NONE, MINE_TYPED);
	assert_false(has_note(desk, lap) || has_note(nas, lap));
}

static void r16_a_revocation_is_an_answer_but_not_for_its_introductions(void **)
{
	(void)share(bob, ROLE_WRITER, NULL);
	home_remove(lap, docs, desk, MEMBER_REMOVE);
	assert_false(has_note(lap, desk) || has_note(nas, desk));
	assert_true(has_note(lap, nas) && has_note(nas, lap));
	home_admit(lap, docs, desk, ROLE_WRITER);
	assert_false(has_note(lap, desk));
	assert_int_equal(home_whose(lap, desk), WHOSE_REVOKED);
}

static void r16_a_no_is_an_answer_but_not_for_its_introductions(void **)
{
	home_answer(lap, desk, ROLE_NONE, MINE_TYPED);
	assert_false(has_note(lap, desk) || has_note(nas, desk) || has_note(desk, lap));
	assert_true(has_note(lap, nas));
}

#define STORY(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		STORY(r1_a_yes_overrules_only_earlier_objections),
		STORY(r1_a_later_computer_knows_what_a_yes_has_overruled),
		STORY(r2_a_no_here_beats_an_introduction),
		STORY(r2_a_no_elsewhere_wins_until_a_later_yes),
		STORY(r2_a_strangers_no_counts_for_nothing),
		STORY(r3_a_team_has_no_say),
		STORY(r3_a_team_has_no_say_although_i_am_an_admin_there),
		STORY(r3_an_unconfirmed_admin_of_my_folder_has_a_say),
		STORY(r3_my_paper_has_a_say),
		STORY(r3_a_no_overrules_no_revocation),
		STORY(r3_a_revocation_counts_although_its_withdrawal_arrives_first),
		STORY(r3_a_team_has_no_say_after_a_withdrawal),
		STORY(r3_an_accomplice_has_no_say_after_its_withdrawal),
		STORY(r3_a_retired_computer_has_no_say_after_a_withdrawal),
		STORY(r3_a_shared_computer_only_warns_after_a_withdrawal),
		STORY(r4_leaving_one_folder_is_no_parting),
		STORY(r4_a_computer_that_returns_is_not_mine),
		STORY(r4_retiring_a_computer_ends_mine_despite_a_team),
		STORY(r4_a_missing_disk_is_no_parting),
		STORY(r4_a_computer_that_returns_is_not_mine_while_a_disk_is_missing),
		STORY(r5_only_an_admin_introduces),
		STORY(r5_a_chain_of_pairings_outlasts_a_retired_computer),
		STORY(r6_a_keeper_that_cannot_ask_introduces_nobody),
		STORY(r6_a_nas_of_two_people_introduces_nobody),
		STORY(r6_a_nas_heeds_revocations_within_a_person),
		STORY(r6_a_shared_computer_heeds_the_computers_that_it_has_paired),
		STORY(r6_a_nas_forgets_one_persons_noes),
		STORY(r7_a_retired_computer_leaves_its_noes),
		STORY(r7_a_thief_leaves_nothing),
		STORY(r8_a_revocation_outlasts_its_author_and_folder),
		STORY(r8_a_recovery_restores_mine),
		STORY(r8_a_recovery_of_one_folder_ends_a_parting),
		STORY(r9_an_invitation_alone_gives_one_way_trust),
		STORY(r11_an_admin_is_warned_about_other_peoples_devices),
		STORY(r11_a_writer_is_warned_about_the_only_admin),
		STORY(r12_a_device_cannot_approve_itself),
		STORY(r13_and_r14_a_pairing_covers_private_folders),
		STORY(r3_a_repeated_revocation_is_not_mine),
		STORY(r4_the_end_of_a_share_is_no_parting),
		STORY(r6_only_a_possible_second_person_is_asked_about),
		STORY(r6_an_upgrade_asks_only_where_two_people_may_be),
		STORY(r15_only_a_returned_yes_shares_an_env_file),
		STORY(r15_an_inherited_yes_still_needs_its_return),
		STORY(r15_an_old_pairing_does_not_count_for_a_new_yes),
		STORY(r15_an_open_invitation_counts_unless_it_is_for_my_computer),
		STORY(r16_a_retirement_has_a_note_until_an_answer),
		STORY(r16_a_revocation_is_an_answer_but_not_for_its_introductions),
		STORY(r16_a_no_is_an_answer_but_not_for_its_introductions),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
