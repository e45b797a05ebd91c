// SPDX-License-Identifier: MIT
/* test_discards.c - a file that two devices removed stays removed, also next to older devices */
#include "codec/features.h"
#include "pair.h"
#include "replica/tree/view/view.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define SECOND UINT64_C(1000000)

/* Let enough time pass for acknowledgements and garbage collection. */
static void run_long(struct pair *p)
{
	for (unsigned k = 0; k < 30; k++) {
		pair_wait(p, 4 * SECOND);
		pair_run(p);
	}
}

static void meet(struct side *x, struct side *y)
{
	pair_meet(x, y);
	pair_run(x->pair);
	pair_wait(x->pair, SECOND);
	pair_run(x->pair);
}

static void restart_with(struct side *s, uint32_t rules)
{
	pair_unlink(s->pair);
	pair_stop(s);
	s->config.rules = rules;
	pair_start(s);
}

static void begin(struct pair *p, uint32_t rules_of_b)
{
	pair_init(p, ROLE_NONE);
	restart_with(&p->b, rules_of_b);
	pair_let_in(&p->a, &p->b, ROLE_WRITER);
	meet(&p->a, &p->b);
}

static bool depends(struct side *s)
{
	return view_depends_on_discards(node_view(s->node));
}

static void file_name(char name[16], unsigned k)
{
	(void)snprintf(name, 16, "f%u", k);
}

/* A makes files.  While they are apart, B edits and removes each, and A removes it. */
static void remove_on_both(struct pair *p, unsigned count)
{
	char name[16];

	for (unsigned k = 0; k < count; k++) {
		file_name(name, k);
		(void)pair_put(&p->a, name, bytes_text("one"));
	}
	meet(&p->a, &p->b);
	pair_unlink(p);
	for (unsigned k = 0; k < count; k++) {
		file_name(name, k);
		pair_edit(&p->b, name, bytes_text("two"));
		assert_int_equal(pair_unlink_name(&p->b, name), ERR_OK);
		assert_int_equal(pair_unlink_name(&p->a, name), ERR_OK);
	}
}

static void test_the_file_stays_removed_and_the_dependency_lasts(void **state)
{
	struct pair p;

	(void)state;
	begin(&p, RULES_SUPPORTED);
	remove_on_both(&p, 1);
	assert_false(depends(&p.a) || depends(&p.b)); /* discard records alone decide nothing */
	meet(&p.a, &p.b);
	pair_same(&p);
	assert_int_equal(pair_entries(&p.a), 0);
	assert_true(depends(&p.a) && depends(&p.b));
	run_long(&p);
	assert_int_equal(view_inodes(node_view(p.a.node)), 1);
	assert_true(depends(&p.a));
	restart_with(&p.a, RULES_SUPPORTED);
	assert_true(depends(&p.a));
	assert_int_equal(pair_entries(&p.a), 0);
	pair_fini(&p);
}

static void test_a_version_that_is_still_being_ingested_is_discarded(void **state)
{
	struct pair p;

	(void)state;
	begin(&p, RULES_SUPPORTED);
	(void)pair_put(&p.a, "f", bytes_text("one"));
	meet(&p.a, &p.b);
	pair_unlink(&p);
	p.b.hold_seals = true;
	static const uint8_t large[3 * PAIR_CHUNK] = {1};

	pair_edit(&p.b, "f", BYTES_OF(large));
	assert_int_equal(pair_unlink_name(&p.b, "f"), ERR_OK);
	assert_int_equal(pair_unlink_name(&p.a, "f"), ERR_OK);
	pair_seal_now(&p.b);
	p.b.hold_seals = false;
	meet(&p.a, &p.b);
	pair_same(&p);
	assert_int_equal(pair_entries(&p.a), 0);
	assert_true(depends(&p.a) && depends(&p.b));
	pair_fini(&p);
}

static void test_an_old_member_keeps_the_old_rule_through_its_upgrade(void **state)
{
	struct pair p;

	(void)state;
	begin(&p, 0);
	remove_on_both(&p, 1);
	meet(&p.a, &p.b);
	pair_same(&p);
	assert_int_equal(pair_entries(&p.a), 1);
	restart_with(&p.b, RULES_SUPPORTED);
	meet(&p.a, &p.b);
	assert_int_equal(node_rules_active(p.a.node), RULES_SUPPORTED);
	pair_same(&p);
	assert_int_equal(pair_entries(&p.b), 1);
	assert_false(depends(&p.a) || depends(&p.b));
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_the_file_stays_removed_and_the_dependency_lasts),
		cmocka_unit_test(test_a_version_that_is_still_being_ingested_is_discarded),
		cmocka_unit_test(test_an_old_member_keeps_the_old_rule_through_its_upgrade),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
