// SPDX-License-Identifier: MIT
/* test_unpublished.c - records that are still unpublished when their author loads a checkpoint */
#include "pair_steps.h"
#include "replica/node_impl.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/accept/node_accept_impl.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/floor/node_floor.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define TICK_USEC 100000
#define LOAD_STEPS_MAX 100000

static struct pair p;

static void sync_with(struct side *x, struct side *y)
{
	pair_meet(x, y);
	pair_steps_pass(&p, 2);
	pair_unlink(&p);
}

static void checkpoint(void)
{
	pair_steps_pass(&p, 2);
	OK(node_checkpoint_request(p.a.node));
	pair_steps_pass(&p, 150);
	assert_int_equal(log_base_number(p.a.node->log), 1);
}

static void publish(struct side *s)
{
	OK(pair_step(s, &(struct event){.kind = EV_CUT}));
}

/* Stop right after the rebuild of a load.  No bundle can be written until then. */
static void load_without_publishing(struct side *s)
{
	for (unsigned k = 0; k < LOAD_STEPS_MAX && !node_floor_is_loaded(s->node); k++) {
		if (s->bundle)
			pair_bundle_now(s, ERR_FULL);
		else if (!pair_run_one(&p))
			pair_wait(&p, TICK_USEC);
	}
	assert_true(node_floor_is_loaded(s->node));
	assert_true(outbox_count(s->node->outbox) > 0);
}

static void lose_index(struct side *s)
{
	pair_unlink(&p);
	pair_stop(s);
	pair_start(s);
}

static void assert_same_tree(struct side *s)
{
	struct hash theirs, ours;

	pair_digest(&p.a, &theirs);
	pair_digest(s, &ours);
	assert_memory_equal(&theirs, &ours, sizeof(ours));
}

static struct inode_id find(struct side *s, const char *name)
{
	struct shown at;

	OK(pair_lookup(s, name, &at));
	return at.id;
}

static bool has_entry(struct side *s, const char *dir, const char *name)
{
	struct shown at;

	return !view_lookup(s->node->view, find(s, dir), bytes_text(name), &at);
}

/* ---- a fork that the author does not know ---- */

enum variant {
	HELD_ARRIVES_FIRST = 1, /* at the maker of the checkpoint */
	LOSES_INDEX = 2, /* after the load, so that the author cannot tell which branch it held */
	VARIANTS = 4
};

struct forked {
	struct side *author;
	struct side *held; /* the copy of B whose branch the author has */
};

/*
 * B's log forks.  Both branches create "shared".  One makes a directory and edits "file", and the
 * other edits "shared".  The author sees the first.  After a checkpoint of both branches, it is
 * restored to that state.
 */
static struct forked fork_and_restore(unsigned variant)
{
	const bool holds_first = variant & HELD_ARRIVES_FIRST;
	struct inode_id made;

	pair_init_checkpoints(&p, ROLE_WRITER, UINT32_MAX);
	struct side *author = pair_add(&p, "third");

	pair_let_in(&p.a, author, ROLE_WRITER);
	pair_put(author, "own", bytes_text("base"));
	pair_steps_pass(&p, 2);
	sync_with(&p.a, &p.b);
	pair_put(&p.b, "file", bytes_text("base"));
	sync_with(&p.a, &p.b);
	sync_with(&p.a, author);
	pair_put(&p.b, "shared", bytes_text("base"));
	struct side *held = pair_copy(&p.b);

	pair_start(held);
	OK(pair_mkdir(held, "held", &made));
	pair_edit(held, "file", bytes_text("held"));
	publish(held);
	pair_edit(&p.b, "shared", bytes_text("other"));
	publish(&p.b);
	pair_wait(&p, TICK_USEC); /* the later version keeps the name */
	pair_edit(author, "file", bytes_text("mine"));
	sync_with(author, held);
	const struct side image = *author;

	sync_with(&p.a, holds_first ? author : &p.b);
	sync_with(&p.a, holds_first ? &p.b : author);
	pair_meet(&p.a, &p.b);
	const uint64_t session = pair_connect(&p.a, author);

	checkpoint();
	assert_int_equal(log_forks(p.a.node->log), 1);
	pair_disconnect(&p, session);
	pair_unlink(&p);
	pair_put_back(author, &image);
	pair_start(author);
	return (struct forked){author, held};
}

static void come_back(struct side *author, unsigned variant)
{
	author->hold_bundles = true;
	pair_meet(&p.a, author);
	load_without_publishing(author);
	if (variant & LOSES_INDEX) {
		OK(pair_step(author, &(struct event){.kind = EV_TICK}));
		lose_index(author);
		pair_link(&p);
	}
	author->hold_bundles = false;
	pair_steps_pass(&p, 60);
	assert_int_equal(outbox_count(author->node->outbox), 0);
	assert_same_tree(author);
	lose_index(author);
	assert_same_tree(author);
}

static void move(struct side *s, const char *name, const char *dir)
{
	struct event ev = {.kind = EV_RENAME};

	ev.rename.from_dir = INODE_ROOT;
	ev.rename.to_dir = find(s, dir);
	ev.rename.from = ev.rename.to = bytes_text(name);
	OK(pair_step(s, &ev));
}

static void make_in(struct side *s, const char *dir, const char *name, enum inode_type type)
{
	struct event ev = {.kind = EV_MAKE};

	ev.make.dir = find(s, dir);
	ev.make.name = bytes_text(name);
	ev.make.what = (struct make){.type = type, .mode = 0700};
	OK(pair_step(s, &ev));
}

static void test_a_file_of_both_branches_is_moved(void **state)
{
	(void)state;
	for (unsigned variant = 0; variant < VARIANTS; variant++) {
		struct side *author = fork_and_restore(variant).author;

		OK(pair_rename(author, "shared", "renamed"));
		move(author, "renamed", "held");
		come_back(author, variant);
		assert_true(has_entry(&p.a, "held", "renamed"));
		pair_fini(&p);
	}
}

/* Only some records of these groups refer to the branch, so a group gets several vectors. */
static void test_inodes_are_made_in_a_directory_of_a_branch(void **state)
{
	(void)state;
	for (unsigned variant = 0; variant < VARIANTS; variant++) {
		struct side *author = fork_and_restore(variant).author;

		make_in(author, "held", "file", TYPE_FILE);
		make_in(author, "held", "dir", TYPE_DIR);
		come_back(author, variant);
		assert_true(has_entry(&p.a, "held", "file") && has_entry(&p.a, "held", "dir"));
		pair_fini(&p);
	}
}

static void test_a_version_of_a_branch_is_promoted(void **state)
{
	(void)state;
	for (unsigned variant = 0; variant < VARIANTS; variant++) {
		struct side *author = fork_and_restore(variant).author;
		struct shown copy;

		OK(view_next(author->node->view, INODE_ROOT, bytes_text("file"), &copy));
		copy.name[copy.name_len] = 0;
		assert_non_null(strstr((const char *)copy.name, "conflict second"));
		OK(pair_rename(author, (const char *)copy.name, "promoted"));
		come_back(author, variant);
		assert_true(inode_equal(find(&p.a, "promoted"), copy.id));
		assert_int_equal(pair_conflicts(&p.a), 0);
		pair_fini(&p);
	}
}

static void test_the_branch_goes_on_after_the_cut(void **state)
{
	(void)state;
	for (unsigned variant = 0; variant < VARIANTS; variant++) {
		const struct forked f = fork_and_restore(variant);
		struct inode_id made;

		OK(pair_mkdir(f.held, "later", &made));
		sync_with(f.author, f.held);
		make_in(f.author, "later", "dir", TYPE_DIR);
		come_back(f.author, variant);
		assert_true(has_entry(&p.a, "later", "dir"));
		pair_fini(&p);
	}
}

/* The edit in the other branch keeps the file, because the device has not seen it. */
static void remove_shared(struct side *s, unsigned variant)
{
	struct shown at;

	OK(pair_unlink_name(s, "shared"));
	come_back(s, variant);
	OK(pair_lookup(&p.a, "shared", &at));
	pair_fini(&p);
}

static void test_a_file_of_both_branches_is_removed(void **state)
{
	(void)state;
	for (unsigned variant = 0; variant < LOSES_INDEX; variant++) {
		remove_shared(fork_and_restore(variant).author, variant);
		remove_shared(fork_and_restore(variant).held, variant);
	}
}

/* ---- records that the tree hides ---- */

/* Let the load end, and crash with an index that has the state before that. */
static void crash_with_older_index(struct side *s)
{
	struct kv *rows = pair_rows_copy(s->kv);
	const uint32_t indexed = s->frames_count;
	const uint64_t ended = log_current(s->node->log);

	pair_unlink(&p);
	OK(pair_step(s, &(struct event){.kind = EV_TICK}));
	assert_int_not_equal(log_current(s->node->log), ended);
	pair_stop(s);
	s->hold_bundles = false;
	s->kv = rows;
	s->node = pair_replay(s, indexed, s->frames_count, rows);
	OK(pair_step(s, &(struct event){.kind = EV_START}));
}

/* B makes a directory, is retired, and loads a checkpoint.  Its next incarnation is accepted. */
static void hide_and_crash(bool has_dropped_bundles)
{
	struct inode_id made;
	struct shown at;

	pair_init_checkpoints(&p, ROLE_WRITER, UINT32_MAX);
	pair_put(&p.b, "file", bytes_text("base"));
	pair_steps_pass(&p, 2);
	const struct side image = p.b;

	if (has_dropped_bundles)
		pair_edit(&p.b, "file", bytes_text("seen"));
	pair_steps_pass(&p, 2);
	pair_unlink(&p);
	OK(pair_step(&p.a,
		     &(struct event){.kind = EV_ADMIT,
				     .member = {MEMBER_RETIRE, p.b.config.device.pub, ROLE_NONE}}));
	pair_put(&p.a, "new", bytes_text("base"));
	checkpoint();
	if (has_dropped_bundles) {
		pair_put_back(&p.b, &image);
		pair_start(&p.b);
		OK(pair_mkdir(&p.b, "one", &made));
		publish(&p.b);
		OK(pair_mkdir(&p.b, "two", &made));
		publish(&p.b);
		pair_stop(&p.b);
		p.b.moved = true;
		pair_start(&p.b);
	}
	p.b.hold_bundles = true;
	OK(pair_mkdir(&p.b, "hidden", &made));
	pair_let_in(&p.a, &p.b, ROLE_WRITER);
	load_without_publishing(&p.b);
	assert_int_equal(pair_lookup(&p.b, "hidden", &at), ERR_NOENT);
	crash_with_older_index(&p.b);
	pair_link(&p);
	pair_steps_pass(&p, 10);
	OK(pair_lookup(&p.a, "hidden", &at));
	assert_same_tree(&p.b);
	pair_fini(&p);
}

static void test_the_roster_had_limited_the_incarnation(void **state)
{
	(void)state;
	hide_and_crash(false);
}

static void test_the_incarnation_had_followed_dropped_bundles(void **state)
{
	(void)state;
	hide_and_crash(true);
}

/* ---- a bundle that a load has left out ---- */

static void publish_mkdir(struct side *s, const char *name)
{
	struct inode_id made;

	OK(pair_mkdir(s, name, &made));
	publish(s);
}

/* Show the author a second fork of B's log.  It is in a branch there, and in the log itself after
 * the load, so the rebuild finds it as a new fork. */
static void fork_again(struct side *author)
{
	struct side *twin = pair_copy(&p.b);

	pair_start(twin);
	publish_mkdir(twin, "kept-2");
	const struct side image = *twin;

	publish_mkdir(twin, "left");
	sync_with(author, twin);
	pair_put_back(twin, &image);
	pair_start(twin);
	publish_mkdir(twin, "right");
	sync_with(author, twin);
	assert_int_equal(log_forks(author->node->log), 2);
}

/* The author's bundle has seen a branch of B's log that the checkpoint ends.  The next base has
 * another bundle under that number, and a base does not tell the two apart. */
static void leave_out_a_bundle(bool finds_fork)
{
	pair_init_checkpoints(&p, ROLE_WRITER, UINT32_MAX);
	struct side *approver = pair_add(&p, "third");

	pair_let_in(&p.a, approver, ROLE_WRITER);
	publish_mkdir(&p.b, "trunk");
	sync_with(&p.a, &p.b);
	sync_with(&p.a, approver);
	struct side *lost = pair_copy(&p.b), *author = pair_copy(approver);

	pair_start(lost);
	pair_start(author);
	publish_mkdir(lost, "lost-1");
	publish_mkdir(lost, "lost-2");
	sync_with(author, lost);
	publish_mkdir(author, "mine");
	const uint64_t left_out = log_current(author->node->log);

	publish_mkdir(&p.b, "kept-1");
	if (finds_fork)
		fork_again(author);
	pair_meet(&p.a, &p.b);
	const uint64_t session = pair_connect(&p.a, approver);

	checkpoint();
	pair_disconnect(&p, session);
	/* The rate limit leaves time for other steps between two rebuilds. */
	author->node->accept->rebuilt_usec[0] = author->node->accept->rebuilt_usec[1] =
		p.now + (NODE_REBUILD_BURST - 1) * NODE_REBUILD_USEC;
	pair_connect(&p.a, author);
	pair_steps_pass(&p, 60);
	assert_int_equal(node_floor_number(author->node), 1);
	if (!finds_fork)
		publish_mkdir(&p.b, "kept-2");
	for (int k = 0; vector_covers(log_base_cut(p.a.node->log), node_vector(p.a.node)); k++) {
		assert_true(k < 300); /* A request does nothing until A has a new bundle. */
		pair_steps_pass(&p, 1);
	}
	pair_steps_pass(&p, 2);
	OK(node_checkpoint_request(p.a.node));
	pair_steps_pass(&p, 150);
	assert_int_equal(log_base_number(author->node->log), 2);
	assert_int_equal(node_floor_number(author->node), 1);
	log_unsettle(author->node->log);
	node_accept_look(author->node);
	pair_steps_pass(&p, 60);
	assert_int_equal(vector_get(log_held(author->node->log), left_out), 0);
	publish_mkdir(author, "later");
	pair_steps_pass(&p, 2);
	lose_index(author);
	assert_same_tree(author);
	pair_fini(&p);
}

static void test_a_bundle_that_did_not_fit_stays_out(void **state)
{
	(void)state;
	leave_out_a_bundle(false);
}

static void test_it_stays_out_if_the_load_finds_a_fork(void **state)
{
	(void)state;
	leave_out_a_bundle(true);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_file_of_both_branches_is_moved),
		cmocka_unit_test(test_inodes_are_made_in_a_directory_of_a_branch),
		cmocka_unit_test(test_a_version_of_a_branch_is_promoted),
		cmocka_unit_test(test_the_branch_goes_on_after_the_cut),
		cmocka_unit_test(test_a_file_of_both_branches_is_removed),
		cmocka_unit_test(test_a_bundle_that_did_not_fit_stays_out),
		cmocka_unit_test(test_it_stays_out_if_the_load_finds_a_fork),
		cmocka_unit_test(test_the_roster_had_limited_the_incarnation),
		cmocka_unit_test(test_the_incarnation_had_followed_dropped_bundles),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
