// SPDX-License-Identifier: MIT
/* test_purge.c - when a purge is ready for the erasure of files, also after a fork */
#include "pair.h"
#include "replica/node_checkpoint.h"
#include "replica/node_floor.h"
#include "replica/node_impl.h"
#include "replica/node_purge.h"
#include "replica/oplog/log_base.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka needs the headers above */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define SECOND UINT64_C(1000000)

static struct pair p;
static struct inode_id secret;
static struct hash secret_bundle;

static int tear_down(void **state)
{
	(void)state;
	pair_fini(&p);
	return 0;
}

static void pass(unsigned seconds)
{
	for (unsigned k = 0; k < 10 * seconds; k++) {
		pair_wait(&p, SECOND / 10);
		pair_run(&p);
	}
}

/* Publish one bundle with a new file. */
static struct inode_id publish(struct side *s)
{
	static unsigned files;
	char name[32];

	(void)snprintf(name, sizeof(name), "file-%u", files++);
	const struct inode_id inode = pair_put(s, name, bytes_text(name));

	OK(pair_step(s, &(struct event){.kind = EV_CUT}));
	pass(2);
	return inode;
}

/* Return true if a compaction of A's journal would keep a bundle. */
static bool keeps(const struct hash *bundle)
{
	struct node *n = p.a.node;

	for (const struct pair_frame *f = p.a.frames; f < p.a.frames + p.a.frames_count; f++) {
		struct rd r = rd_of((struct bytes){p.a.journal.at + f->at, f->len});
		struct compact_entry e;
		struct hash hash;

		while (rd_left(&r)) {
			OK(node_compact_next_entry(&r, f->at + f->len, &e));
			if (e.kind != J_BUNDLE && e.kind != J_HELD)
				continue;
			bundle_hash(e.body, &hash);
			if (memcmp(&hash, bundle, sizeof(hash)) == 0 &&
			    !floor_replaces(node_floor_get(n), e.kind, e.body, e.at) &&
			    !node_floor_replaces_branch(n, e.kind, e.body, e.at))
				return true;
		}
	}
	return false;
}

static struct hash last_bundle(const struct side *s)
{
	const struct log *log = s->node->log;

	return log_find(log, log_tip(log, log_current(log)))->last;
}

static void checkpoint(void)
{
	const uint64_t before = log_base_number(p.a.node->log);

	publish(&p.a);
	OK(node_checkpoint_request(p.a.node));
	pass(150);
	assert_true(log_base_number(p.a.node->log) > before);
}

static void admit(enum member_kind what)
{
	OK(pair_step(&p.a, &(struct event){.kind = EV_ADMIT,
					   .member = {what, p.b.config.device.pub, ROLE_NONE}}));
}

static void send(struct purge_request request)
{
	OK(pair_step(&p.a, &(struct event){.kind = EV_PURGE, .purge = &request}));
}

static void request_purge(void)
{
	auto_wr list = {0};

	purge_list_put(&list,
		       &(struct purge_entry){secret, PURGE_DELETED, node_purge_now(p.a.node)});
	send((struct purge_request){.what = PURGE_ASK, .list = wr_view(&list)});
}

/* Fork B's log.  The secret is in the last of the bundles that B sends to A.  Returns the copy of B
 * with the other branch, which A does not know yet. */
static struct side *fork_log(unsigned bundles, unsigned other_bundles)
{
	struct shown file;

	pair_init_checkpoints(&p, ROLE_WRITER, UINT32_MAX);
	pair_link(&p);
	publish(&p.b);
	pair_unlink(&p);
	struct side *copy = pair_copy(&p.b);

	pair_start(copy);
	while (other_bundles--)
		publish(copy);
	while (bundles--)
		secret = publish(&p.b);
	secret_bundle = last_bundle(&p.b);
	pair_meet(&p.a, &p.b);
	pass(2);
	OK(view_find(p.a.node->view, secret, &file));
	file.name[file.name_len] = 0;
	OK(pair_unlink_name(&p.a, (const char *)file.name));
	pass(2);
	assert_true(keeps(&secret_bundle));
	return copy;
}

/* Purge the secret while the other branch is in quarantine.  Returns its last bundle. */
static struct hash purge_beside_quarantine(unsigned bundles)
{
	struct side *copy = fork_log(bundles, 2);
	const struct hash other = last_bundle(copy);
	struct side *relay = pair_add(&p, "relay");

	pair_unlink(&p);
	pair_let_in(&p.a, relay, ROLE_READER);
	pass(2);
	pair_unlink(&p);
	admit(MEMBER_REMOVE);
	pair_meet(copy, relay);
	pass(30);
	pair_unlink(&p);
	pair_meet(&p.a, relay);
	pass(150);
	assert_int_equal(log_forks(p.a.node->log), 1);
	assert_true(log_unapplied(p.a.node->log) > 0);
	request_purge();
	pass(150);
	assert_true(node_purge_files_due(p.a.node) > 0);
	return other;
}

static void test_a_branch_is_longer_than_the_quarantined_one(void **state)
{
	(void)state;
	const struct hash other = purge_beside_quarantine(4);

	assert_false(keeps(&secret_bundle));
	assert_true(keeps(&other));
}

static void test_the_base_moves_before_the_files_are_erased(void **state)
{
	(void)state;
	const struct hash other = purge_beside_quarantine(2);
	const uint64_t due = node_purge_files_due(p.a.node);

	checkpoint();
	assert_true(node_floor_number(p.a.node) < log_base_number(p.a.node->log));
	assert_int_equal(node_purge_files_due(p.a.node), due);
	assert_false(keeps(&secret_bundle));
	assert_true(keeps(&other));
}

static void test_a_later_base_has_the_other_branch(void **state)
{
	(void)state;
	purge_beside_quarantine(1);
	const uint64_t due = node_purge_files_due(p.a.node);

	admit(MEMBER_ACCEPT);
	pass(5);
	assert_int_equal(log_unapplied(p.a.node->log), 0);
	checkpoint();
	assert_false(keeps(&secret_bundle));
	send((struct purge_request){.what = PURGE_FILES_ERASED, .number = due});
	assert_true(node_purge_files_due(p.a.node) > 0); /* that erasure may have kept it */
}

static void test_the_owner_can_have_the_collection_repeated(void **state)
{
	struct purge_status status;

	(void)state;
	purge_beside_quarantine(1);
	const uint64_t due = node_purge_files_due(p.a.node);

	send((struct purge_request){.what = PURGE_COLLECT_AGAIN, .number = due});
	send((struct purge_request){.what = PURGE_FILES_ERASED, .number = due}); /* too early */
	node_purge_status(p.a.node, &status);
	assert_int_equal(status.phase, PURGE_COLLECTING);
	pass(150);
	assert_int_equal(node_purge_files_due(p.a.node), due);
}

static enum err purge_earlier_versions(struct inode_id file)
{
	auto_wr list = {0};

	purge_list_put(&list, &(struct purge_entry){file, 1, 0});
	struct purge_request request = {.what = PURGE_ASK, .list = wr_view(&list)};

	return pair_step(&p.a, &(struct event){.kind = EV_PURGE, .purge = &request});
}

/* B edits a large file, and leaves before A has fetched the manifest node. */
static struct inode_id write_unread_edit(void)
{
	static uint8_t contents[200 * PAIR_CHUNK];

	for (size_t k = 0; k < sizeof(contents); k++)
		contents[k] = (uint8_t)(1 + k / PAIR_CHUNK);
	pair_init_checkpoints(&p, ROLE_WRITER, UINT32_MAX);
	pair_link(&p);
	const struct inode_id file = pair_put(&p.b, "f", BYTES_OF(contents));

	pass(2);
	pair_edit(&p.b, "f", bytes_text("edit"));
	pass(2);
	pair_unlink(&p);
	return file;
}

static void test_an_unread_edit_of_an_absent_member_is_no_obstacle(void **state)
{
	(void)state;
	OK(purge_earlier_versions(write_unread_edit()));
}

static void test_an_unread_edit_of_a_former_member_refuses_the_purge(void **state)
{
	const struct inode_id file = write_unread_edit();

	(void)state;
	admit(MEMBER_RETIRE);
	pass(2);
	assert_int_equal(purge_earlier_versions(file), ERR_UNREACHABLE);
	assert_int_equal(node_purge_pending(p.a.node).len, 0);
	OK(pair_unlink_name(&p.a, "f"));
	OK(purge_earlier_versions(file));
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_branch_is_longer_than_the_quarantined_one),
		TEST(test_the_base_moves_before_the_files_are_erased),
		TEST(test_a_later_base_has_the_other_branch),
		TEST(test_the_owner_can_have_the_collection_repeated),
		TEST(test_an_unread_edit_of_an_absent_member_is_no_obstacle),
		TEST(test_an_unread_edit_of_a_former_member_refuses_the_purge),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
