// SPDX-License-Identifier: MIT
/* test_paper_mine.c - stories about whose paper a computer trusts and passes on */
#include "fake_suite.h"
#include "home.h"
#include "person/paper_mine.h"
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

static void a_paper_that_was_relayed_from_a_thief_is_not_trusted(void **state)
{
	struct computer *paper = home_add_paper(home);

	(void)state;
	lap->paper = paper_choose(&lap->paper, &paper->key.pub);
	home_give_paper(lap, docs, &paper->key.pub);
	home_settle(home);
	assert_true(home_trusts_paper(nas) && device_equal(&nas->paper.source, &desk->key.pub));
	home_remove(desk, docs, lap, MEMBER_REMOVE);
	home_settle(home);
	assert_false(home_trusts_paper(desk));
	assert_false(home_trusts_paper(nas));
	home_pair(desk, docs, bob);
	home_settle(home);
	assert_false(bob->paper.exists);
	desk->paper = paper_choose(&desk->paper, &paper->key.pub); /* The user has its words. */
	home_settle(home);
	assert_true(home_trusts_paper(bob));
}

static void a_paper_outlasts_the_theft_of_a_computer_that_has_used_it(void **state)
{
	struct computer *paper = home_add_paper(home);
	const size_t pics = home_create(lap);

	(void)state;
	desk->paper = paper_choose(&desk->paper, &paper->key.pub);
	home_give_paper(desk, docs, &paper->key.pub);
	home_admit(lap, pics, nas, ROLE_ADMIN);
	home_give_paper(lap, pics, &paper->key.pub);
	home_settle(home);
	home_remove(desk, docs, lap, MEMBER_REMOVE);
	home_settle(home);
	assert_true(home_trusts_paper(nas));
}

static void a_nas_passes_its_paper_on_only_while_it_serves_one_person(void **state)
{
	struct computer *paper = home_add_paper(home);
	const size_t diary = home_create(bob);

	(void)state;
	nas->keeps_offers = nas->is_stale = true;
	nas->paper = paper_choose(&nas->paper, &paper->key.pub);
	home_settle(home);
	assert_true(home_trusts_paper(desk));
	assert_false(home_paper_folder(nas, docs).has_other_people);
	home_pair(bob, diary, nas);
	home_settle(home);
	assert_false(bob->paper.exists);
	assert_true(home_paper_folder(nas, diary).has_other_people);
}

static void print_on(struct computer *c)
{
	struct computer *paper = home_add_paper(home);

	c->paper = paper_choose(&c->paper, &paper->key.pub);
	home_give_paper(c, docs, &paper->key.pub);
	home_settle(home);
	assert_true(home_trusts_paper(desk) && home_trusts_paper(lap));
}

static void the_sources_no_ends_the_trust_until_it_is_taken_back(void **state)
{
	(void)state;
	print_on(desk);
	home_answer(desk, lap, ROLE_NONE, MINE_TYPED);
	home_settle(home);
	assert_false(home_trusts_paper(lap));
	assert_true(home_trusts_paper(desk) && home_trusts_paper(nas));
	home_answer(desk, lap, ROLE_ADMIN, MINE_TYPED);
	home_settle(home);
	assert_true(home_trusts_paper(lap));
}

/* The laptop has printed the paper.  It leaves "docs", keeps another folder, and hears a no. */
static void estrange_the_printer(void)
{
	const size_t family = home_create(desk);

	home_admit(desk, family, lap, ROLE_ADMIN);
	print_on(lap);
	home_give_paper(desk, family, &lap->paper.key);
	home_answer(desk, lap, ROLE_NONE, MINE_TYPED);
	home_settle(home);
	assert_true(home_trusts_paper(lap));
	home_leave(lap, docs);
	assert_false(home_trusts_paper(lap));
}

static void the_words_confirm_a_paper_after_a_no(void **state)
{
	(void)state;
	estrange_the_printer();
	lap->paper = paper_choose(&lap->paper, &lap->paper.key);
	assert_true(home_trusts_paper(lap));
}

static void a_revoked_computers_no_counts_for_nothing(void **state)
{
	(void)state;
	estrange_the_printer();
	const size_t other = home_create(lap);

	home_admit(lap, other, desk, ROLE_WRITER);
	home_remove(lap, other, desk, MEMBER_REMOVE);
	assert_true(home_trusts_paper(lap));
}

static void leaving_all_its_folders_ends_the_trust_in_a_paper(void **state)
{
	(void)state;
	print_on(lap);
	home_admit(bob, home_create(bob), lap, ROLE_WRITER);
	home_leave(lap, docs);
	assert_true(lap->paper.exists);
	assert_false(home_trusts_paper(lap));
}

static void only_an_own_computer_among_other_people_is_an_heir(void **state)
{
	(void)state;
	assert_null(paper_mine_find_heir(home_decide(desk), home_membership(desk, docs)));
	const size_t team = home_create(desk);

	home_admit(desk, team, bob, ROLE_ADMIN);
	assert_null(paper_mine_find_heir(home_decide(desk), home_membership(desk, team)));
	home_admit(desk, team, nas, ROLE_WRITER);
	home_admit(desk, team, lap, ROLE_ADMIN);
	const struct membership_seat *heir =
		paper_mine_find_heir(home_decide(desk), home_membership(desk, team));

	assert_true(heir && device_equal(&heir->device, &lap->key.pub));
}

#define STORY(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		STORY(a_paper_that_was_relayed_from_a_thief_is_not_trusted),
		STORY(a_paper_outlasts_the_theft_of_a_computer_that_has_used_it),
		STORY(a_nas_passes_its_paper_on_only_while_it_serves_one_person),
		STORY(the_sources_no_ends_the_trust_until_it_is_taken_back),
		STORY(the_words_confirm_a_paper_after_a_no),
		STORY(a_revoked_computers_no_counts_for_nothing),
		STORY(leaving_all_its_folders_ends_the_trust_in_a_paper),
		STORY(only_an_own_computer_among_other_people_is_an_heir),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
