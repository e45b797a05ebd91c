// SPDX-License-Identifier: MIT
/* test_checkpoint.c - checkpoints are made, verified by every member, adopted and loaded */
#include "pair.h"
#include "replica/node_impl.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define NEVER UINT32_MAX /* bytes of log after which a checkpoint is made without a request */
#define TICK_USEC 100000
#define TICKS 1500
#define TOMBSTONES 500
#define ADOPTED 1000

static struct pair p;

static int teardown(void **state)
{
	(void)state;
	pair_fini(&p);
	return 0;
}

static void go_on(void)
{
	for (unsigned k = 0; k < TICKS; k++) {
		pair_wait(&p, TICK_USEC);
		pair_run(&p);
	}
}

static void begin(enum role role, uint32_t bytes)
{
	pair_init_checkpoints(&p, role, bytes);
	pair_meet(&p.a, &p.b);
	pair_run(&p);
}

static struct checkpoint_status status(struct side *s)
{
	struct checkpoint_status ret;

	node_checkpoint_status(s->node, &ret);
	return ret;
}

static enum checkpoint_blocker blocker(struct side *on, const struct side *of)
{
	struct checkpoint_member m;

	for (uint32_t k = 0; node_checkpoint_next_member(on->node, &k, &m);)
		if (memcmp(&m.device, &of->config.device.pub, sizeof(m.device)) == 0)
			return m.blocker;
	return BLOCKER_NONE;
}

static void request(struct side *admin)
{
	OK(node_checkpoint_request(admin->node));
	go_on();
}

/* Leave the file "kept" behind, and a log of many changes. */
static void churn(struct side *s, unsigned rounds)
{
	struct shown kept;

	if (pair_lookup(s, "kept", &kept))
		pair_put(s, "kept", bytes_text("start"));
	for (unsigned k = 0; k < rounds; k++) {
		char text[16];

		(void)snprintf(text, sizeof(text), "%05u", k);
		pair_put(s, "passing", bytes_text(text));
		pair_edit(s, "kept", bytes_text(text));
		OK(pair_unlink_name(s, "passing"));
		pair_run(&p);
	}
}

static void admit(struct side *admin, enum member_kind what, const struct side *subject)
{
	OK(pair_step(admin,
		     &(struct event){.kind = EV_ADMIT,
				     .member = {what, subject->config.device.pub, ROLE_NONE}}));
}

static void assert_same(struct side *x, struct side *y)
{
	struct hash first, second;

	pair_digest(x, &first);
	pair_digest(y, &second);
	assert_memory_equal(&first, &second, sizeof(first));
	node_check(x->node);
	node_check(y->node);
}

static void test_all_roles_adopt_without_a_rebuild(void **state)
{
	(void)state;
	for (enum role role = ROLE_HELPER; role <= ROLE_ADMIN; role++) {
		begin(role, NEVER);
		churn(&p.a, 5);
		request(&p.a);
		assert_int_equal(status(&p.a).base, 1);
		assert_int_equal(status(&p.b).base, 1);
		assert_int_equal(status(&p.b).log_bytes, 0);
		assert_false(status(&p.a).has_request);
		assert_int_equal(p.a.rebuilt + p.b.rebuilt, 0);
		assert_int_equal(node_base_get(p.b.node)->head.inodes, 2); /* with the root */
		request(&p.a);
		assert_int_equal(status(&p.a).base, 1);
		if (role < ROLE_ADMIN) {
			assert_int_equal(node_checkpoint_request(p.b.node), ERR_REFUSED);
			pair_fini(&p);
		}
	}
}

static void test_a_long_log_causes_one(void **state)
{
	(void)state;
	begin(ROLE_WRITER, 8000);
	churn(&p.b, 1);
	go_on();
	assert_int_equal(status(&p.a).base, 0);
	churn(&p.b, 20);
	go_on();
	assert_int_equal(status(&p.a).base, 1);
	assert_int_equal(status(&p.b).base, 1);
	assert_int_equal(node_deadline(p.a.node) - p.now > UINT64_C(600000000), true);
}

/* Begin with a small tree, and with the rule for checkpoints that the daemon uses. */
static void begin_with_default_rule(void)
{
	begin(ROLE_WRITER, NEVER);
	p.a.node->config.checkpoint_bytes = p.b.node->config.checkpoint_bytes = 0;
	churn(&p.a, 1);
}

static void leave_tombstones(struct side *s)
{
	for (unsigned k = 0; k < TOMBSTONES; k++) {
		struct inode_id passing;

		OK(pair_make(s, "passing", &passing));
		OK(pair_unlink_name(s, "passing"));
	}
}

static void test_tombstones_do_not_count_as_tree(void **state)
{
	(void)state;
	begin_with_default_rule();
	request(&p.a);
	leave_tombstones(&p.a);
	go_on();
	assert_int_equal(status(&p.a).base, 2);
	assert_int_equal(status(&p.a).log_bytes, 0);
	assert_int_equal(node_base_get(p.a.node)->head.inodes, 2);
}

struct unnamed {
	struct inode_id inode;
	uint64_t file;
};

static struct unnamed make_unnamed(struct side *s)
{
	struct event ev = {.kind = EV_MAKE,
			   .make = {.dir = INODE_ROOT,
				    .name = bytes_text(NAME_UNNAMED_PREFIX "0"),
				    .what = {.type = TYPE_FILE, .unnamed = true},
				    .open = true,
				    .write = true}};

	OK(pair_step(s, &ev));
	OK(pair_write(s, ev.make.file, 0, bytes_text("text")));
	return (struct unnamed){ev.make.inode, ev.make.file};
}

static void link_and_close(struct side *s, struct unnamed u, unsigned number)
{
	char name[16];

	(void)snprintf(name, sizeof(name), "%u", number);
	OK(pair_step(s, &(struct event){.kind = EV_LINK,
					.link = {u.inode, INODE_ROOT, bytes_text(name)}}));
	OK(pair_close(s, u.file, true));
}

/* An adoption writes each file before it gives it a name.  The removal of the temporary name puts
 * the file on the same list as the tombstones. */
static void adopt_files(struct side *s, unsigned count)
{
	for (unsigned k = 0; k < count; k++)
		link_and_close(s, make_unnamed(s), k);
}

static void test_an_adoption_causes_none(void **state)
{
	(void)state;
	begin_with_default_rule();
	adopt_files(&p.a, ADOPTED);
	go_on();
	assert_true(status(&p.a).log_bytes > 256 << 10); /* enough for one of an empty tree */
	assert_int_equal(status(&p.a).base, 0);
}

/*
 * git's lock files are ignored, so each rename of one creates a shared file without a name, and
 * links it.  In a later bundle, that link would look like the revival of a deleted file.
 */
static void test_late_names_cause_no_rebuild_in_full_bundles(void **state)
{
	struct unnamed previous;

	(void)state;
	begin_with_default_rule();
	request(&p.a);
	previous = make_unnamed(&p.a);
	for (unsigned k = 0; k < 300; k++) { /* At any time, one file lacks its name. */
		const struct unnamed next = make_unnamed(&p.a);

		OK(pair_step(&p.a, &(struct event){.kind = EV_XATTR,
						   .xattr = {.inode = next.inode,
							     .key = bytes_text("user.a"),
							     .value = bytes_text("b")}}));
		link_and_close(&p.a, previous, k);
		previous = next;
	}
	link_and_close(&p.a, previous, 300);
	pair_run(&p);
	assert_int_equal(p.b.rebuilt, 0);
	assert_same(&p.a, &p.b);
}

/* These do cause a rebuild, but must neither wait for ever nor go out one by one. */
static void test_more_late_names_than_fit_into_a_bundle(void **state)
{
	struct unnamed files[300];

	(void)state;
	begin_with_default_rule();
	request(&p.a);
	const uint32_t bundles = p.a.did[ACT_BUNDLE];

	p.a.hold_bundles = true;
	pair_put(&p.a, "first", bytes_text("text"));
	for (unsigned k = 0; k < ARRAY_LEN(files); k++)
		files[k] = make_unnamed(&p.a);
	for (unsigned k = 0; k < ARRAY_LEN(files); k++)
		link_and_close(&p.a, files[k], k);
	p.a.hold_bundles = false;
	pair_bundle_now(&p.a, ERR_OK);
	pair_run(&p);
	assert_in_range(p.a.did[ACT_BUNDLE] - bundles, 3, 8);
	assert_same(&p.a, &p.b);
}

static void test_a_steady_writer_gets_checkpoints(void **state)
{
	static const uint8_t text[512];

	(void)state;
	begin_with_default_rule();
	request(&p.a);
	for (unsigned second = 0; second < 150; second++) {
		pair_edit(&p.a, "kept", (struct bytes){text, sizeof(text) - second});
		for (unsigned k = 0; k < 1000000 / TICK_USEC; k++) {
			pair_wait(&p, TICK_USEC);
			pair_run(&p);
		}
	}
	assert_true(status(&p.a).base >= 2);
}

static void test_a_base_full_of_tombstones_is_replaced(void **state)
{
	struct inode_id held;

	(void)state;
	begin_with_default_rule();
	p.b.hold_bundles = true; /* b acknowledges nothing that comes later */
	OK(pair_make(&p.b, "held", &held));
	OK(node_checkpoint_request(p.a.node));
	pair_wait(&p, TICK_USEC);
	leave_tombstones(&p.a);
	pair_wait(&p, TICK_USEC);
	go_on();
	assert_int_equal(status(&p.a).base, 1);
	assert_true(node_base_get(p.a.node)->head.inodes > TOMBSTONES);
	p.b.hold_bundles = false;
	pair_bundle_now(&p.b, ERR_OK);
	go_on();
	assert_int_equal(status(&p.a).base, 2);
	assert_int_equal(node_base_get(p.a.node)->head.inodes, 3);
	assert_int_equal(status(&p.a).activity, CHECKPOINT_IDLE);
}

static void test_an_absent_member_is_waited_for(void **state)
{
	(void)state;
	begin(ROLE_READER, NEVER);
	go_on();
	pair_unlink(&p);
	churn(&p.a, 3);
	request(&p.a);
	assert_int_equal(status(&p.a).base, 0);
	assert_int_equal(blocker(&p.a, &p.b), BLOCKER_NO_ACK);
	pair_link(&p);
	go_on();
	assert_int_equal(status(&p.b).base, 1);
	assert_int_equal(blocker(&p.a, &p.b), BLOCKER_NONE);
}

static void test_a_restart_keeps_the_base(void **state)
{
	(void)state;
	begin(ROLE_WRITER, NEVER);
	for (uint64_t number = 1; number <= 3; number++) {
		churn(number % 2 ? &p.a : &p.b, 3);
		request(&p.a);
		pair_unlink(&p);
		pair_stop(&p.b);
		pair_start(&p.b);
		assert_int_equal(status(&p.b).base, number);
		pair_link(&p);
		pair_run(&p);
		assert_same(&p.a, &p.b);
	}
}

static void test_a_joiner_gets_no_old_bundle(void **state)
{
	struct node_counts counts;

	(void)state;
	begin(ROLE_WRITER, NEVER);
	churn(&p.b, 30);
	request(&p.a);
	pair_put(&p.a, "later", bytes_text("after the cut"));
	pair_run(&p);
	struct side *c = pair_add(&p, "third");

	pair_let_in(&p.a, c, ROLE_WRITER);
	go_on();
	node_counts(c->node, &counts);
	assert_int_equal(counts.bundles, 1);
	assert_false(status(c).is_behind);
	assert_same(&p.a, c);
	assert_true(roster_rules_needed(p.a.node->roster) & RULE_CHECKPOINTS);

	pair_edit(c, "kept", bytes_text("third"));
	pair_run(&p);
	assert_int_equal(pair_conflicts(&p.a), 0);
	pair_meet(c, &p.b);
	go_on();
	assert_same(&p.b, c);
	pair_unlink(&p);
	pair_stop(c);
	pair_start(c);
	assert_same(&p.b, c);
}

static void test_two_admins_agree_on_one(void **state)
{
	(void)state;
	begin(ROLE_ADMIN, NEVER);
	churn(&p.a, 3);
	go_on();
	pair_unlink(&p);
	OK(node_checkpoint_request(p.b.node));
	request(&p.a);
	assert_int_equal(status(&p.a).activity, CHECKPOINT_AWAITS_APPROVAL);
	assert_int_equal(status(&p.b).activity, CHECKPOINT_AWAITS_APPROVAL);
	pair_link(&p);
	pair_run(&p);
	struct side *loser = status(&p.a).activity == CHECKPOINT_VERIFYING ? &p.a : &p.b;

	assert_int_equal(status(loser).activity, CHECKPOINT_VERIFYING);
	assert_int_equal(blocker(pair_other(loser), loser), BLOCKER_NO_APPROVAL);
	go_on();
	assert_non_null(node_base_get(p.a.node));
	assert_non_null(node_base_get(p.b.node));
	assert_memory_equal(&node_base_get(p.a.node)->id, &node_base_get(p.b.node)->id,
			    sizeof(struct checkpoint_id));
}

/* The admin's program has a fault: it loses the last record of each bundle that it reads again. */
static enum err open_wrongly(void *side, struct bytes raw, struct bundle **ret)
{
	const enum err e = pair_replay_open(side, raw, ret);

	if (!e && (*ret)->count)
		(*ret)->count--;
	return e;
}

static void test_a_wrong_checkpoint_is_reported_and_not_used(void **state)
{
	(void)state;
	begin(ROLE_READER, NEVER);
	churn(&p.a, 3);
	p.a.node->config.io.open_bundle = open_wrongly;
	request(&p.a);
	assert_int_equal(blocker(&p.a, &p.b), BLOCKER_MISMATCH);
	assert_int_equal(blocker(&p.b, &p.b), BLOCKER_MISMATCH);
	assert_int_equal(status(&p.a).base + status(&p.b).base, 0);

	p.a.node->config.io.open_bundle = pair_replay_open;
	request(&p.a);
	assert_int_equal(blocker(&p.a, &p.b), BLOCKER_NONE);
	assert_int_not_equal(status(&p.b).base, 0);
}

static void test_an_older_version_suspends_them(void **state)
{
	(void)state;
	begin(ROLE_WRITER, NEVER);
	churn(&p.a, 3);
	request(&p.a);
	struct side *old = pair_add(&p, "old");

	pair_stop(old);
	old->config.rules = old->config.checkpoint_bytes = 0;
	old->config.io = (struct node_io){.arg = NULL};
	pair_start(old);
	pair_let_in(&p.a, old, ROLE_WRITER);
	go_on();
	assert_same(&p.a, old);
	assert_int_equal(status(&p.a).base, 0);
	assert_int_equal(blocker(&p.a, old), BLOCKER_OLD_VERSION);
	assert_int_equal(node_checkpoint_request(p.a.node), ERR_VERSION);

	admit(&p.a, MEMBER_RETIRE, old);
	pair_meet(&p.a, &p.b);
	go_on();
	assert_int_equal(status(&p.a).base, 1);
	assert_same(&p.a, &p.b);
}

/* The admin is restored from before the checkpoint, and revokes a writer whose changes it has. */
static void test_a_late_revocation_leaves_the_base(void **state)
{
	struct shown kept;

	(void)state;
	begin(ROLE_WRITER, NEVER);
	const struct side image = p.a;

	churn(&p.b, 3);
	request(&p.a);
	struct side *c = pair_add(&p, "third");

	pair_let_in(&p.a, c, ROLE_READER);
	go_on();
	pair_meet(c, &p.b);
	go_on();
	pair_unlink(&p);
	pair_put_back(&p.a, &image);
	pair_start(&p.a);
	admit(&p.a, MEMBER_REMOVE, &p.b);
	pair_meet(&p.a, c);
	go_on();
	OK(pair_lookup(c, "kept", &kept));
	assert_same(&p.a, c);
}

static uint64_t reported_base(struct side *s)
{
	struct checkpoint_member m;

	for (uint32_t k = 0; node_checkpoint_next_member(s->node, &k, &m);)
		if (m.is_self)
			return m.base;
	return 0;
}

static void restore(struct side *s, const struct side *image)
{
	pair_unlink(&p);
	pair_put_back(s, image);
	pair_start(s);
}

/* Let the peer of a restored device give it back its own report, and no other. */
static void echo_report(struct side *to, const struct checkpoint_id *base)
{
	const struct checkpoint_report report = {.folder = to->config.folder,
						 .device = to->config.device.pub,
						 .serial = UINT64_C(1) << 41,
						 .base = *base};
	auto_wr raw = {0};
	auto_wr message = {0};

	checkpoint_format_put_report(&raw, &report, &to->config.device);
	wr_u8(&message, WIRE_CHECKPOINT);
	checkpoint_format_put_message(
		&message,
		&(struct checkpoint_message){.kind = CHECKPOINT_REPORTS, .bytes = wr_view(&raw)});
	pair_send(to, wr_view(&message));
	go_on();
}

static void test_a_base_is_not_given_up_while_a_member_is_absent(void **state)
{
	(void)state;
	begin(ROLE_WRITER, NEVER);
	struct side *c = pair_add(&p, "third");

	pair_let_in(&p.a, c, ROLE_READER);
	go_on();
	pair_meet(&p.a, &p.b);
	churn(&p.a, 3);
	const struct side image_b = p.b, image_c = *c;
	const uint64_t session = pair_connect(&p.a, c);

	request(&p.a);
	const struct checkpoint_id base = node_base_id(p.b.node);

	assert_int_equal(base.number, 1);
	pair_disconnect(&p, session);
	restore(&p.b, &image_b);
	restore(c, &image_c);
	pair_meet(&p.b, c);
	go_on();
	echo_report(&p.b, &base);
	assert_int_equal(reported_base(&p.b), 1);
	assert_true(status(&p.b).is_behind);
	pair_meet(&p.a, &p.b);
	go_on();
	assert_int_equal(status(&p.b).base, 1);
}

static void test_its_author_loads_a_lost_base_that_turns_up(void **state)
{
	(void)state;
	begin(ROLE_WRITER, NEVER);
	const struct side image_a = p.a, image_b = p.b;

	churn(&p.b, 3);
	request(&p.a);
	const struct checkpoint_id base = node_base_id(p.a.node);
	struct side *newer_backup = pair_copy(&p.b);

	restore(&p.a, &image_a);
	restore(&p.b, &image_b);
	pair_link(&p);
	go_on();
	echo_report(&p.a, &base);
	assert_int_equal(reported_base(&p.a), 0);
	assert_false(status(&p.a).is_behind);

	pair_unlink(&p);
	pair_stop(&p.b);
	pair_stop(&p.a);
	pair_start(&p.a);
	pair_start(newer_backup);
	pair_meet(&p.a, newer_backup);
	go_on();
	assert_int_equal(status(&p.a).base, 1);
	assert_same(&p.a, newer_backup);
}

#define TEST(name) cmocka_unit_test_teardown(name, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_all_roles_adopt_without_a_rebuild),
		TEST(test_a_long_log_causes_one),
		TEST(test_tombstones_do_not_count_as_tree),
		TEST(test_an_adoption_causes_none),
		TEST(test_late_names_cause_no_rebuild_in_full_bundles),
		TEST(test_more_late_names_than_fit_into_a_bundle),
		TEST(test_a_steady_writer_gets_checkpoints),
		TEST(test_a_base_full_of_tombstones_is_replaced),
		TEST(test_an_absent_member_is_waited_for),
		TEST(test_a_restart_keeps_the_base),
		TEST(test_a_joiner_gets_no_old_bundle),
		TEST(test_two_admins_agree_on_one),
		TEST(test_a_wrong_checkpoint_is_reported_and_not_used),
		TEST(test_an_older_version_suspends_them),
		TEST(test_a_late_revocation_leaves_the_base),
		TEST(test_a_base_is_not_given_up_while_a_member_is_absent),
		TEST(test_its_author_loads_a_lost_base_that_turns_up),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
