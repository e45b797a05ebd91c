// SPDX-License-Identifier: MIT
/* test_leavers.c - a device that retires itself gains nothing by it, and an honest one loses
 * nothing */
#include "brakefix.h"

#define ORDERS 8 /* tries with other hashes, so that each record sorts first in some */

static void says(struct side *s, enum member_kind what, const struct side *of, enum role role)
{
	struct event ev = {.kind = EV_ADMIT, .member = {what, of->config.device.pub, role}};

	assert_int_equal(pair_step(s, &ev), ERR_OK);
}

static void retires(struct side *s)
{
	says(s, MEMBER_RETIRE, s, ROLE_NONE);
}

static void meet(struct pair *p, struct side *x, struct side *y)
{
	pair_meet(x, y);
	pair_run(p);
}

static bool has(struct side *s, const char *name)
{
	struct shown shown;

	return pair_lookup(s, name, &shown) == ERR_OK;
}

/* A reader, which passes on what it hears; all know of it. */
static struct side *third(struct pair *p)
{
	struct side *c = pair_add(p, "c");

	pair_let_in(&p->a, c, ROLE_READER);
	meet(p, &p->a, &p->b);
	return c;
}

/* B as it is now, for later. */
static struct side *copy(struct pair *p)
{
	pair_unlink(p);
	return pair_copy(&p->b);
}

/* To leave is no way round the brake: the word is still that of those who stay. */
static void test_its_author_leaves(void **state)
{
	struct node_aside held[4];
	struct pair p;

	(void)state;
	for (int reject = 0; reject < 2; reject++) {
		begin(&p);
		b_removes(&p, 0, 30);
		retires(&p.b);
		pair_run(&p);
		assert_int_equal(pair_entries(&p.a), FILES - 12);
		assert_int_equal(aside(&p.a, held), 1);
		assert_int_equal(held[0].why, ASIDE_BRAKE);
		assert_int_equal(decide(&p.a, reject ? MEMBER_REJECT : MEMBER_ACCEPT), ERR_OK);
		pair_run(&p);
		assert_int_equal(pair_entries(&p.a), FILES - (reject ? 12 : 30));
		assert_int_equal(aside(&p.a, held), reject);
		assert_true(!reject || held[0].why == ASIDE_LIMIT);
		pair_fini(&p);
	}
}

/* Nor round whatever an admin has said meanwhile, whichever record counts first. */
static void test_it_leaves_meanwhile(void **state)
{
	static const enum member_kind words[] = {MEMBER_REJECT, MEMBER_REMOVE, MEMBER_RETIRE,
						 MEMBER_ROLE};
	struct pair p;

	(void)state;
	for (unsigned k = 0; k < ORDERS * ARRAY_LEN(words); k++) {
		begin(&p);
		struct side *c = third(&p);
		b_removes(&p, 0, 30);
		meet(&p, &p.b, c);
		assert_int_equal(pair_entries(c), FILES - 30); /* it has no brake */
		pair_wait(&p, 1000 * k);
		retires(&p.b);
		pair_run(&p);
		says(&p.a, words[k / ORDERS], &p.b,
		     words[k / ORDERS] == MEMBER_ROLE ? ROLE_READER : ROLE_NONE);
		meet(&p, &p.a, c);
		assert_int_equal(pair_entries(&p.a), FILES - 12);
		assert_int_equal(pair_entries(c), FILES - 12);
		assert_int_equal(node_role(p.a.node, &p.b.config.device.pub), ROLE_NONE);
		pair_fini(&p);
	}
}

/* A reader has applied the change, for it holds nothing; its leaving is no word on that. */
static void test_a_reader_leaves(void **state)
{
	struct pair p;

	(void)state;
	begin(&p);
	struct side *c = third(&p);
	b_removes(&p, 0, 30);
	meet(&p, &p.a, c);
	assert_int_equal(pair_entries(c), FILES - 30);
	retires(c);
	pair_run(&p);
	assert_int_equal(node_role(p.a.node, &c->config.device.pub), ROLE_NONE);
	assert_int_equal(pair_entries(&p.a), FILES - 12);
	pair_fini(&p);
}

/* It says first that less of its log counts than is held, and elsewhere that all does. */
static void test_it_leaves_twice(void **state)
{
	struct pair p;

	(void)state;
	for (unsigned k = 0; k < ORDERS; k++) {
		begin(&p);
		struct side *c = third(&p);
		b_removes(&p, 0, 12);
		struct side *old = copy(&p);
		meet(&p, &p.a, &p.b);
		b_removes(&p, 12, FILES);
		pair_unlink(&p);
		pair_wait(&p, 1000 * k);
		pair_start(old);
		retires(old);
		meet(&p, old, &p.a);
		meet(&p, &p.b, c);
		retires(&p.b);
		pair_run(&p);
		meet(&p, &p.a, c);
		assert_int_equal(pair_entries(&p.a), FILES - 12);
		pair_fini(&p);
	}
}

/* Made a writer and then revoked, it says that it had left while it was a reader. */
static void test_it_left_long_ago(void **state)
{
	struct inode_id d;
	struct pair p;

	(void)state;
	for (unsigned k = 0; k < ORDERS; k++) {
		pair_init(&p, ROLE_READER);
		struct side *c = third(&p), *old = copy(&p);
		pair_wait(&p, 1000 * k);
		says(&p.a, MEMBER_ROLE, &p.b, ROLE_WRITER);
		meet(&p, &p.a, &p.b);
		pair_unlink(&p);
		says(&p.a, MEMBER_REMOVE, &p.b, ROLE_NONE);
		assert_int_equal(pair_mkdir(&p.b, "late", &d), ERR_OK);
		meet(&p, &p.b, c);
		assert_true(has(c, "late"));
		pair_unlink(&p);
		pair_start(old);
		retires(old);
		meet(&p, old, c);
		meet(&p, &p.a, c);
		assert_false(has(&p.a, "late") || has(c, "late"));
		pair_fini(&p);
	}
}

/* What it had written when it left stays, also when its log turns out to have forked. */
static void test_its_log_has_forked(void **state)
{
	struct node_fork forks[2];
	struct inode_id d;
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	struct side *c = third(&p);
	assert_int_equal(pair_mkdir(&p.b, "base", &d), ERR_OK);
	pair_run(&p);
	meet(&p, &p.a, c);
	struct side *old = copy(&p);
	pair_start(old);
	assert_int_equal(pair_mkdir(old, "other", &d), ERR_OK);
	meet(&p, old, c);
	assert_int_equal(pair_mkdir(&p.b, "mine", &d), ERR_OK);
	meet(&p, &p.b, &p.a);
	retires(&p.b);
	pair_run(&p);
	meet(&p, &p.a, c);
	pair_wait(&p, MINUTE);
	pair_run(&p);
	assert_int_equal(node_forks(p.a.node, forks, 2), 1);
	assert_true(has(&p.a, "mine"));
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_its_author_leaves),
		cmocka_unit_test(test_it_leaves_meanwhile),
		cmocka_unit_test(test_a_reader_leaves),
		cmocka_unit_test(test_it_leaves_twice),
		cmocka_unit_test(test_it_left_long_ago),
		cmocka_unit_test(test_its_log_has_forked),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
