// SPDX-License-Identifier: MIT
/* test_brake_work.c - no step of merging keeps programs waiting for long */
#include "brakefix.h"
#include "codec/wire.h"
#include "replica/oplog/outbox.h"

#define SOME_WORK 30000 /* more than a few records take, and less than DIRS */
#define DIRS 100

static void restart(struct side *s)
{
	pair_unlink(s->pair);
	pair_stop(s);
	pair_start(s);
}

/* In as few bundles as may be, for nobody listens. */
static void make_dirs(struct side *s, unsigned from, unsigned to)
{
	struct inode_id d;
	char name[16];

	pair_unlink(s->pair);
	for (unsigned k = from; k < to; k++) {
		snprintf(name, sizeof(name), "dir%u", k);
		assert_int_equal(pair_mkdir(s, name, &d), ERR_OK);
	}
}

/* B, in that role, allows little work, and A takes more. */
static void too_slow(struct pair *p, enum role role)
{
	struct node_aside held[4];

	pair_init(p, role);
	p->b.config.brake.work = SOME_WORK;
	restart(&p->b);
	make_dirs(&p->a, 0, 1);
	pair_link(p);
	pair_run(p);
	make_dirs(&p->a, 1, DIRS);
	const uint32_t told = p->b.did[ACT_NOTIFY];
	pair_link(p);
	pair_run(p);
	assert_int_equal(p->b.did[ACT_NOTIFY], told);
	for (int k = 0; k < 2; k++) {
		assert_int_equal(pair_entries(&p->b), 1);
		assert_int_equal(aside(&p->b, held), 1);
		assert_int_equal(held[0].brake, BRAKE_SLOW);
		assert_int_equal(p->b.rebuilt, 0);
		restart(&p->b);
	}
	pair_link(p);
	pair_run(p);
}

/* Nothing of such a bundle stays, and the kernel hears nothing of it.  A reader, too, holds it,
 * and lets it go on for itself. */
static void test_undone_and_held(void **state)
{
	struct node_aside held[4];
	struct pair p;

	(void)state;
	for (int reader = 0; reader < 2; reader++) {
		too_slow(&p, reader ? ROLE_READER : ROLE_WRITER);
		assert_int_equal(decide(&p.b, MEMBER_ACCEPT), ERR_OK);
		pair_run(&p);
		assert_int_equal(aside(&p.b, held), 0);
		assert_int_equal(pair_entries(&p.b), DIRS);
		pair_same(&p);
		assert_int_equal(decide(&p.b, MEMBER_ACCEPT), ERR_NODATA);
		make_dirs(&p.a, DIRS, 2 * DIRS); /* no word is for what is to come */
		pair_link(&p);
		pair_run(&p);
		assert_int_equal(aside(&p.b, held), 1);
		assert_int_equal(pair_entries(&p.b), DIRS);
		pair_fini(&p);
	}
}

/* A bundle that had to wait for another is tried when the tree is made again. */
static void test_tried_in_a_rebuild(void **state)
{
	struct node_aside held[4];
	struct pair p;

	(void)state;
	begin(&p);
	struct side *c = pair_add(&p, "third");
	pair_let_in(&p.a, c, ROLE_WRITER);
	p.a.config.brake.work = SOME_WORK;
	restart(&p.a);
	pair_meet(&p.b, c);
	b_removes(&p, 0, 20);
	make_dirs(c, 0, DIRS);
	pair_meet(&p.b, c);
	pair_run(&p);
	pair_meet(&p.a, &p.b);
	pair_run(&p);
	assert_int_equal(aside(&p.a, held), 2);
	assert_int_equal(decide(&p.a, MEMBER_ACCEPT), ERR_OK);
	pair_run(&p);
	assert_int_equal(pair_entries(&p.a), FILES - 20);
	assert_int_equal(aside(&p.a, held), 1);
	assert_int_equal(held[0].brake, BRAKE_SLOW);
	pair_meet(&p.a, c);
	assert_int_equal(decide(&p.a, MEMBER_ACCEPT), ERR_OK);
	pair_run(&p);
	pair_same(&p);
	pair_fini(&p);
}

static struct inode_id nested(struct side *s, unsigned depth)
{
	struct event ev = {.make.inode = INODE_ROOT};

	for (unsigned k = 0; k < depth; k++) {
		ev = (struct event){.kind = EV_MAKE,
				    .make = {.dir = ev.make.inode,
					     .name = bytes_text("d"),
					     .what = {.type = TYPE_DIR}}};
		assert_int_equal(pair_step(s, &ev), ERR_OK);
	}
	return ev.make.inode;
}

/* What takes long, and not too long, is followed by a rest; then all goes on by itself. */
static void test_a_rest(void **state)
{
	struct node_aside held[4];
	struct pair p;
	char name[16];

	(void)state;
	pair_init(&p, ROLE_WRITER);
	make_dirs(&p.b, 0, 400);
	const struct inode_id deep = nested(&p.b, 1000);
	pair_link(&p);
	pair_run(&p);
	pair_unlink(&p);
	for (unsigned k = 0; k < 400; k++) {
		snprintf(name, sizeof(name), "dir%u", k);
		struct event ev = {
			.kind = EV_RENAME,
			.rename = {INODE_ROOT, deep, bytes_text(name), bytes_text(name), 0}};
		assert_int_equal(pair_step(&p.b, &ev), ERR_OK);
	}
	pair_link(&p);
	pair_run(&p);
	assert_int_equal(pair_entries(&p.a), 1);
	make_dirs(&p.b, 0, 1);
	pair_link(&p);
	pair_run(&p);
	assert_int_equal(pair_entries(&p.a), 1);
	pair_unlink(&p); /* the waiting bundle does not need its sender */
	pair_run(&p);
	pair_wait(&p, 500 * 1000);
	assert_int_equal(pair_entries(&p.a), 2);
	assert_int_equal(aside(&p.a, held), 0);
	pair_fini(&p);
}

/* Bundles that have waited for one that came late are applied in many steps. */
static void test_what_waited_goes_by_parts(void **state)
{
	enum { MANY = 2 * BUNDLE_RECORDS_STEP };
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	make_dirs(&p.b, 0, MANY);
	assert_int_equal(pair_step(&p.b, &(struct event){.kind = EV_CUT}), ERR_OK);
	pair_link(&p);
	while (p.queue[0].at[0] != WIRE_BUNDLE)
		assert_true(pair_run_one(&p));
	struct pair_message first = p.queue[0];
	memmove(p.queue, p.queue + 1, --p.queue_count * sizeof(first));
	while (pair_run_one(&p))
		;
	assert_int_equal(pair_entries(&p.a), 0);
	pair_send(first.to, (struct bytes){first.at, first.len});
	free(first.at);
	assert_true(pair_run_one(&p));
	assert_in_range(pair_entries(&p.a), OUTBOX_CUT_RECORDS / 2, BUNDLE_RECORDS_STEP / 2);
	pair_unlink(&p); /* the waiting bundles do not need their sender */
	pair_run(&p);
	assert_int_equal(pair_entries(&p.a), MANY);
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_undone_and_held),
		cmocka_unit_test(test_tried_in_a_rebuild),
		cmocka_unit_test(test_a_rest),
		cmocka_unit_test(test_what_waited_goes_by_parts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
