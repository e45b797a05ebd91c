// SPDX-License-Identifier: MIT
/* test_lists.c - when the kernel may keep the entries of a directory */
#include "fuse/cache/lists.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static int a, b; /* handles */

static const struct inode_id up = {1, 2};

static void take(struct lists *t, uint64_t nodeid, const void *who)
{
	lists_begin(t, nodeid, who);
	lists_taken(t, nodeid, who, up);
}

/* Whether the kernel may keep what it has, for a handle that is alone. */
static bool keeps(struct lists *t, uint64_t nodeid, const void *who)
{
	bool keep;

	assert_true(lists_open(t, nodeid, who, up, &keep));
	return keep;
}

/* What the kernel keeps is right until somebody else changes the directory. */
static void test_until_it_changes(void **state)
{
	struct lists *t = lists_new();
	(void)state;

	assert_false(keeps(t, 5, &a)); /* nothing is known of it */
	take(t, 5, &a);
	assert_false(lists_is_late(t, 5, &a));
	lists_close(t, 5, &a);
	assert_true(keeps(t, 5, &b));
	lists_changed(t, 6);
	assert_false(lists_is_late(t, 5, &b));
	lists_changed(t, 5);
	assert_true(lists_is_late(t, 5, &b));
	lists_close(t, 5, &b);
	assert_false(keeps(t, 5, &a));
	take(t, 5, &a);
	lists_changed(t, 0);
	assert_true(lists_is_late(t, 5, &a));
	lists_free(t);
}

/* A change while the list is taken may be in it or not. */
static void test_changed_while_taken(void **state)
{
	struct lists *t = lists_new();
	(void)state;

	assert_false(keeps(t, 5, &a));
	lists_begin(t, 5, &a);
	lists_changed(t, 5);
	lists_taken(t, 5, &a, up);
	assert_true(lists_is_late(t, 5, &a));
	lists_free(t);
}

/* Two readers at a time would mix their offsets: one of them goes without. */
static void test_one_at_a_time(void **state)
{
	struct lists *t = lists_new();
	bool keep;
	(void)state;

	assert_false(keeps(t, 5, &a));
	assert_false(lists_open(t, 5, &b, up, &keep));
	assert_false(keep);
	assert_true(lists_is_held(t, 5, &a) && !lists_is_held(t, 5, &b));
	take(t, 5, &b); /* it reads all the same */
	assert_true(lists_is_late(t, 5, &a));
	assert_false(lists_is_late(t, 5, &b));
	lists_close(t, 5, &b);
	assert_false(lists_open(t, 5, &b, up, &keep));
	lists_close(t, 5, &a);
	assert_false(keeps(t, 5, &b));
	assert_true(lists_is_known(t, 5));
	assert_false(lists_is_known(t, 6));
	lists_free(t);
}

/* ".." is among the entries. */
static void test_moved(void **state)
{
	struct lists *t = lists_new();
	bool keep;
	(void)state;

	assert_false(keeps(t, 5, &a));
	take(t, 5, &a);
	lists_close(t, 5, &a);
	assert_true(lists_open(t, 5, &a, (struct inode_id){1, 3}, &keep));
	assert_false(keep);
	lists_free(t);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_until_it_changes),
		cmocka_unit_test(test_changed_while_taken),
		cmocka_unit_test(test_one_at_a_time),
		cmocka_unit_test(test_moved),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
