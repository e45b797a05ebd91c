// SPDX-License-Identifier: MIT
/* test_paper_mine.c - stories about whose paper a computer trusts and passes on */
#include "fake_suite.h"
#include "home.h"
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

#define STORY(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		STORY(a_paper_that_was_relayed_from_a_thief_is_not_trusted),
		STORY(a_paper_outlasts_the_theft_of_a_computer_that_has_used_it),
		STORY(a_nas_passes_its_paper_on_only_while_it_serves_one_person),
	};

	seal_use_fake(true);
	return cmocka_run_group_tests(tests, NULL, NULL);
}
