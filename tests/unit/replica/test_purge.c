// SPDX-License-Identifier: MIT
/* test_purge.c - when a purge is ready for the erasure of files, and when it must wait */
#include "codec/features.h"
#include "codec/hlc.h"
#include "pair_steps.h"
#include "replica/node_impl.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/agree/node_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/load/node_floor_raise_impl.h"
#include "replica/parts/peers/node_import.h"
#include "replica/tree/history/history_purge.h"
#include "replica/tree/history/history_rows.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka needs the headers above */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define SECOND UINT64_C(1000000)
#define LARGE 200 /* chunks; such a file has a manifest node */
#define DEEP 300 /* chunks; such a file has two levels of nodes */

static struct pair p;
static struct inode_id secret;
static struct hash secret_bundle;

/* Publish one bundle with a new file. */
static struct inode_id publish(struct side *s)
{
	static unsigned files;
	char name[32];

	(void)snprintf(name, sizeof(name), "file-%u", files++);
	const struct inode_id inode = pair_put(s, name, bytes_text(name));

	OK(pair_step(s, &(struct event){.kind = EV_CUT}));
	pair_steps_pass(&p, 2);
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
	publish(&p.a);
	pair_steps_checkpoint(&p);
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
	pair_steps_pass(&p, 2);
	OK(view_find(p.a.node->view, secret, &file));
	file.name[file.name_len] = 0;
	OK(pair_unlink_name(&p.a, (const char *)file.name));
	pair_steps_pass(&p, 2);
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
	pair_steps_pass(&p, 2);
	pair_unlink(&p);
	pair_steps_admit(&p.a, MEMBER_REMOVE, &p.b);
	pair_meet(copy, relay);
	pair_steps_pass(&p, 30);
	pair_unlink(&p);
	pair_meet(&p.a, relay);
	pair_steps_pass(&p, 150);
	assert_int_equal(log_forks(p.a.node->log), 1);
	assert_true(log_unapplied(p.a.node->log) > 0);
	request_purge();
	pair_steps_pass(&p, 150);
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

	pair_steps_admit(&p.a, MEMBER_ACCEPT, &p.b);
	pair_steps_pass(&p, 5);
	assert_int_equal(log_unapplied(p.a.node->log), 0);
	checkpoint();
	assert_false(keeps(&secret_bundle));
	send((struct purge_request){.what = PURGE_FILES_ERASED, .number = due});
	assert_true(node_purge_files_due(p.a.node) > 0); /* that erasure may have kept it */
}

static uint64_t blocks_of(const struct side *s)
{
	struct hash name = {{0}};
	uint64_t addr, count = 0;
	uint32_t stored;
	uint8_t kind;

	while (!mapping_next_piece(s->kv, &name, &addr, &kind, &stored))
		count++;
	return count;
}

static uint64_t stored_blocks(void)
{
	return blocks_of(&p.a);
}

static struct bytes chunks(size_t count)
{
	static uint8_t contents[DEEP * PAIR_CHUNK];

	for (size_t k = 0; k < count; k++) {
		memset(contents + k * PAIR_CHUNK, 1, PAIR_CHUNK);
		bytes_put_u64(contents + k * PAIR_CHUNK, k);
	}
	return (struct bytes){contents, count * PAIR_CHUNK};
}

static void share_secret(struct bytes contents)
{
	pair_init_checkpoints(&p, ROLE_WRITER, UINT32_MAX);
	pair_link(&p);
	secret = pair_put(&p.a, "f", contents);
	pair_steps_pass(&p, 2);
}

static void edit_on_b(bool is_conflict)
{
	pair_edit(&p.b, "f", bytes_text("edit"));
	if (is_conflict) {
		pair_wait(&p, SECOND / 10);
		pair_edit(&p.a, "f", bytes_text("later edit"));
	}
	pair_steps_pass(&p, 2);
}

static void retire_b(void)
{
	pair_unlink(&p);
	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	pair_steps_pass(&p, 2);
}

/* A writes a large file.  B edits it, and is retired before A has fetched the manifest node. */
static void write_unreadable_edit(bool is_conflict)
{
	share_secret(chunks(LARGE));
	edit_on_b(is_conflict);
	retire_b();
}

static enum purge_phase phase_of(const struct side *s)
{
	struct purge_status status;

	node_purge_status(s->node, &status);
	return status.phase;
}

static enum purge_phase phase(void)
{
	return phase_of(&p.a);
}

static void purge_earlier_versions(void)
{
	auto_wr list = {0};

	purge_list_put(&list, &(struct purge_entry){secret, node_purge_now(p.a.node), 0});
	send((struct purge_request){.what = PURGE_ASK, .list = wr_view(&list)});
}

/* Purge the file's first version, and return the file for which the purge waits. */
static struct inode_id purge_until_delayed(enum collect_obstacle why)
{
	const uint64_t before = stored_blocks();
	struct collect_report report;
	struct inode_id file;

	purge_earlier_versions();
	pair_steps_pass(&p, 150);
	assert_int_equal(phase(), PURGE_UNREAD);
	assert_true(before > LARGE);
	assert_int_equal(stored_blocks(), before);
	assert_int_equal(node_collect_find_obstacle(p.a.node, &file), why);
	node_collect_report(p.a.node, &report);
	if (why == COLLECT_OBSTACLE_LOST)
		assert_true(inode_equal(report.last.unreadable_file, file));
	else
		assert_true(inode_none(report.last.unreadable_file));
	return file;
}

static void test_a_purge_waits_for_an_unreadable_file(void **state)
{
	(void)state;
	write_unreadable_edit(false);
	assert_true(inode_equal(purge_until_delayed(COLLECT_OBSTACLE_LOST), secret));
	pair_stop(&p.a);
	pair_start(&p.a);
	pair_steps_pass(&p, 150);
	assert_true(stored_blocks() > LARGE);
	OK(pair_unlink_name(&p.a, "f"));
	pair_steps_pass(&p, 150);
	assert_true(node_purge_files_due(p.a.node) > 0);
	assert_int_equal(stored_blocks(), 0);
}

/* Check that the purge names the conflict copy, and continues without it. */
static void check_names_copy(void)
{
	struct shown named;

	OK(view_find(p.a.node->view, purge_until_delayed(COLLECT_OBSTACLE_LOST), &named));
	assert_non_null(memmem(named.name, named.name_len, "conflict", strlen("conflict")));
	named.name[named.name_len] = 0;
	OK(pair_unlink_name(&p.a, (const char *)named.name));
	pair_steps_pass(&p, 150);
	assert_int_equal(phase(), PURGE_ERASING_FILES);
}

static void test_a_purge_names_an_unreadable_conflict_copy(void **state)
{
	(void)state;
	write_unreadable_edit(true);
	check_names_copy();
}

static void test_a_purge_names_a_conflict_copy_that_lacks_a_lower_node(void **state)
{
	struct shown copy = {0};
	auto_wr read = {0};

	(void)state;
	share_secret(chunks(DEEP));
	edit_on_b(true);
	OK(view_next(p.a.node->view, INODE_ROOT, bytes_text("f"), &copy));
	const uint64_t file = pair_open(&p.a, copy.id, false);

	/* The edit is in the first chunk.  A read further on fetches only its upper node. */
	assert_int_equal(pair_read(&p.a, file, 100 * PAIR_CHUNK, 1, 1, &read), ERR_AGAIN);
	pair_steps_pass(&p, 2);
	OK(pair_close(&p.a, file, false));
	retire_b();
	check_names_copy();
}

static void test_a_replaced_file_is_no_longer_named(void **state)
{
	struct inode_id named;

	(void)state;
	write_unreadable_edit(false);
	purge_until_delayed(COLLECT_OBSTACLE_LOST);
	const uint64_t file = pair_open(&p.a, secret, true);

	OK(pair_truncate(&p.a, file, 0));
	OK(pair_close(&p.a, file, true));
	pair_run(&p);
	assert_int_equal(phase(), PURGE_UNREAD);
	if (node_collect_find_obstacle(p.a.node, &named)) /* the edit may be a conflict copy now */
		assert_false(inode_equal(named, secret));
}

/* Let both members write the same contents, and retire B.  Return the name of the file. */
static const char *write_twice(bool is_new_file, bool shows_b)
{
	share_secret(bytes_text("secret"));
	const char *name = is_new_file ? "g" : "f";

	pair_unlink(&p);
	for (int k = 0; k < 2; k++) {
		struct side *writer = k == (is_new_file != shows_b) ? &p.b : &p.a;

		if (is_new_file)
			pair_put(writer, name, chunks(LARGE));
		else
			pair_edit(writer, name, chunks(LARGE));
		pair_steps_pass(&p, 2);
	}
	pair_link(&p);
	pair_steps_pass(&p, 2);
	retire_b();
	assert_int_equal(pair_conflicts(&p.a), 0);
	return name;
}

static void check_names_duplicate(bool is_new_file)
{
	const char *name = write_twice(is_new_file, false);
	struct shown shown;

	OK(pair_lookup(&p.a, name, &shown));
	assert_true(inode_equal(purge_until_delayed(COLLECT_OBSTACLE_DUPLICATE), shown.id));
	pair_put(&p.a, "copy", chunks(LARGE));
	OK(pair_rename(&p.a, "copy", name));
	pair_steps_pass(&p, 150);
	assert_int_equal(phase(), PURGE_ERASING_FILES);
}

static void test_a_purge_names_a_duplicate_version(void **state)
{
	(void)state;
	check_names_duplicate(false);
}

static void test_a_purge_names_a_duplicate_file(void **state)
{
	(void)state;
	check_names_duplicate(true);
}

/* Follow the advice for a lost file: remove it, and restore a version by its time. */
static void check_equal_survives(bool is_new_file)
{
	const struct past_dir root = {1, {INODE_ROOT}};
	const char *name = write_twice(is_new_file, true);
	struct past_versions listed = {0};
	struct past_version version = {0};
	struct past_entry entry;
	int64_t written_ms = 0;

	purge_until_delayed(COLLECT_OBSTACLE_LOST);
	OK(pair_unlink_name(&p.a, name));
	pair_steps_pass(&p, 150);
	assert_int_equal(phase(), PURGE_ERASING_FILES);
	assert_true(stored_blocks() > LARGE);
	struct node *n = p.a.node;

	OK(past_versions(n->view, &root, bytes_text(name), &listed));
	for (uint32_t k = 0; k < listed.count && !written_ms; k++)
		if (log_is_own(n->log, listed.at[k].dot.inc, &p.a.config.device.pub))
			written_ms = listed.at[k].shown_ms;
	past_versions_fini(&listed);
	OK(past_lookup(n->view, &root, bytes_text(name), hlc_last_of_ms(written_ms), &entry));
	OK(past_version(n->view, entry.inode, hlc_last_of_ms(written_ms), &version));
	assert_true(log_is_own(n->log, version.dot.inc, &p.a.config.device.pub));
	assert_int_equal(manifest_size(past_bytes(&version)), LARGE * PAIR_CHUNK);
	past_version_fini(&version);
}

static void test_an_equal_version_survives_the_removal_of_a_lost_one(void **state)
{
	(void)state;
	check_equal_survives(false);
}

static void test_an_equal_file_survives_the_removal_of_a_lost_one(void **state)
{
	(void)state;
	check_equal_survives(true);
}

/* The advice for a duplicate is to copy the file, which needs the version that is shown. */
static void test_a_file_is_lost_if_its_duplicate_is_lost_too(void **state)
{
	struct inode_id named;

	(void)state;
	share_secret(bytes_text("secret"));
	struct side *c = pair_add(&p, "c"), *stays = pair_add(&p, "stays");

	pair_unlink(&p);
	pair_let_in(&p.a, c, ROLE_WRITER);
	pair_steps_pass(&p, 2);
	pair_unlink(&p);
	pair_edit(&p.b, "f", chunks(LARGE));
	pair_edit(c, "f", chunks(LARGE));
	pair_steps_pass(&p, 2);
	pair_meet(&p.a, c);
	pair_steps_pass(&p, 2);
	pair_unlink(&p);
	pair_meet(&p.a, &p.b);
	pair_steps_pass(&p, 2);
	retire_b();
	pair_steps_admit(&p.a, MEMBER_RETIRE, c);
	pair_let_in(&p.a, stays, ROLE_WRITER);
	pair_steps_pass(&p, 2);
	assert_int_equal(pair_conflicts(&p.a), 0);
	purge_earlier_versions();
	for (int k = 0; k < 150; k++) {
		pair_steps_pass(&p, 1);
		assert_int_not_equal(node_collect_find_obstacle(p.a.node, &named),
				     COLLECT_OBSTACLE_DUPLICATE);
	}
	assert_int_equal(node_collect_find_obstacle(p.a.node, &named), COLLECT_OBSTACLE_LOST);
	assert_true(inode_equal(named, secret));
	OK(pair_unlink_name(&p.a, "f"));
	pair_steps_pass(&p, 150);
	assert_int_equal(phase(), PURGE_ERASING_FILES);
}

/* A never learns that no member has the node, because it has no session with one of them. */
static void write_awaited_edit(void)
{
	write_unreadable_edit(false);
	struct side *relay = pair_add(&p, "relay"), *distant = pair_add(&p, "distant");

	pair_let_in(&p.a, relay, ROLE_WRITER);
	pair_steps_pass(&p, 2);
	pair_unlink(&p);
	pair_let_in(&p.a, distant, ROLE_WRITER);
	pair_steps_pass(&p, 2);
	pair_unlink(&p);
	pair_meet(&p.a, relay);
	pair_connect(relay, distant);
	pair_steps_pass(&p, 2);
}

static void test_a_purge_names_a_file_although_a_member_cannot_be_asked(void **state)
{
	(void)state;
	write_awaited_edit();
	assert_true(inode_equal(purge_until_delayed(COLLECT_OBSTACLE_AWAITED), secret));
	OK(pair_unlink_name(&p.a, "f"));
	pair_steps_pass(&p, 2);
	request_purge();
	pair_steps_pass(&p, 150);
	assert_int_equal(phase(), PURGE_ERASING_FILES);
}

static void test_a_purge_names_a_deleted_file(void **state)
{
	struct inode_id named;

	(void)state;
	write_awaited_edit();
	purge_until_delayed(COLLECT_OBSTACLE_AWAITED);
	OK(pair_unlink_name(&p.a, "f"));
	pair_steps_pass(&p, 300);
	assert_int_equal(phase(), PURGE_UNREAD);
	assert_int_equal(node_collect_find_obstacle(p.a.node, &named), COLLECT_OBSTACLE_HISTORY);
	assert_true(inode_equal(named, secret));
	request_purge();
	pair_steps_pass(&p, 150);
	assert_int_equal(phase(), PURGE_ERASING_FILES);
}

/* B has none of the chunks that its unsaved edit reuses. */
static void test_a_purge_spares_the_base_of_a_file_that_is_open_elsewhere(void **state)
{
	(void)state;
	share_secret(chunks(LARGE));
	const uint64_t file = pair_open(&p.b, secret, true);

	OK(pair_write(&p.b, file, 0, bytes_text("edit")));
	OK(pair_unlink_name(&p.a, "f"));
	pair_steps_pass(&p, 2);
	request_purge();
	pair_steps_pass(&p, 150);
	assert_true(stored_blocks() > LARGE);
	OK(pair_close(&p.b, file, true));
	pair_steps_pass(&p, 150);
	assert_int_equal(phase(), PURGE_ERASING_FILES);
	assert_true(stored_blocks() > LARGE);
}

static void meet(struct side *x, struct side *y)
{
	pair_meet(x, y);
	pair_steps_pass(&p, 20);
}

/* Let A purge a deleted file, which B's concurrent edit brings back.  Returns a third member, whose
 * acknowledgement lets A make the checkpoint at its next meeting with B. */
static struct side *purge_revived_file(void)
{
	share_secret(bytes_text("secret"));
	struct side *c = pair_add(&p, "c");

	pair_let_in(&p.a, c, ROLE_WRITER);
	pair_steps_pass(&p, 2);
	meet(&p.a, &p.b);
	pair_unlink(&p);
	OK(pair_unlink_name(&p.a, "f"));
	request_purge();
	pair_edit(&p.b, "f", chunks(LARGE));
	for (int round = 0; round < 2; round++) {
		publish(&p.a); /* A waits twice for the acknowledgements if it has new changes */
		meet(&p.a, &p.b);
		meet(&p.b, c);
	}
	return c;
}

/* B empties the file while C has it open.  C has none of the chunks that its edit reuses. */
static void check_spares_edited_version(bool ends_within_checkpoint)
{
	struct side *c = purge_revived_file();

	if (!ends_within_checkpoint)
		meet(&p.a, &p.b);
	const uint64_t edited = pair_open(c, secret, true);
	const uint64_t emptied = pair_open(&p.b, secret, true);

	OK(pair_truncate(&p.b, emptied, 0));
	OK(pair_close(&p.b, emptied, true));
	meet(&p.b, c); /* A can count their acknowledgements only together with that change */
	meet(&p.a, &p.b);
	pair_connect(&p.b, c);
	pair_steps_pass(&p, 150);
	assert_true(node_floor_number(p.b.node) > 0);
	assert_true(blocks_of(&p.b) > LARGE);
	assert_int_equal(node_purge_files_due(p.b.node) == 0, ends_within_checkpoint);
	OK(pair_write(c, edited, 0, bytes_text("edit")));
	OK(pair_close(c, edited, true));
	pair_steps_pass(&p, 150);
	assert_int_equal(pair_conflicts(&p.b), 1);
	assert_true(node_purge_files_due(p.b.node) > 0);
	assert_true(blocks_of(&p.b) >= LARGE);
}

static void test_a_purge_waits_for_an_edit_of_a_revived_file(void **state)
{
	(void)state;
	check_spares_edited_version(true);
}

static void test_a_purge_spares_a_version_that_ends_after_its_checkpoint(void **state)
{
	(void)state;
	check_spares_edited_version(false);
}

static void ignore_block(void *arg, const struct hash *name)
{
	(void)arg;
	(void)name;
}

static void ignore_node(void *arg, const struct missing *node)
{
	(void)arg;
	(void)node;
}

static void store_completeness(void *arg, bool complete)
{
	*(int *)arg = complete;
}

static bool has_complete_list(const struct side *s)
{
	int complete = -1;

	OK(node_collect_list(s->node, &(struct collect_listener){&complete, ignore_block,
								 ignore_node, store_completeness}));
	pair_steps_pass(&p, 10);
	assert_int_not_equal(complete, -1);
	return complete;
}

/* A helper would free the purged blocks, which are in no list any more. */
static void test_helpers_get_no_list_while_a_purge_waits(void **state)
{
	(void)state;
	write_unreadable_edit(false);
	assert_true(has_complete_list(&p.a));
	purge_until_delayed(COLLECT_OBSTACLE_LOST);
	assert_false(has_complete_list(&p.a));
	OK(pair_unlink_name(&p.a, "f"));
	pair_steps_pass(&p, 150);
	assert_true(has_complete_list(&p.a));
}

static void erase_files(struct side *s)
{
	pair_steps_erase_files(&p, s);
	assert_int_equal(phase_of(s), PURGE_IDLE);
}

static void request_truncation(struct side *s)
{
	const enum err e = pair_step(s, &(struct event){.kind = EV_TRUNCATE_LOGS});

	assert_true(e == ERR_OK || e == ERR_REFUSED); /* only an admin also makes a checkpoint */
}

/* A version that ends after the purge's checkpoint but within the next, and that C still edits */
struct late_edit {
	struct side *c;
	uint64_t file, floor, session;
	struct purge_request done; /* of the erasure that B has begun */
};

static struct late_edit edit_during_erasure(void)
{
	struct side *c = purge_revived_file();

	meet(&p.a, &p.b);
	const uint64_t session = pair_connect(&p.b, c);

	pair_steps_pass(&p, 150);
	struct late_edit edit = {
		.c = c,
		.floor = node_floor_number(p.b.node),
		.done = {.what = PURGE_FILES_ERASED, .number = node_purge_files_due(p.b.node)}};

	assert_true(edit.done.number > 0);
	for (int k = 0; k < 8; k++) { /* history that an export reaches after the secret */
		const uint64_t other = pair_open(&p.b, publish(&p.b), true);

		OK(pair_truncate(&p.b, other, 0));
		OK(pair_close(&p.b, other, true));
	}
	pair_steps_pass(&p, 20);
	pair_disconnect(&p, session);
	publish(&p.a);
	request_truncation(&p.a);
	meet(&p.b, c);
	edit.file = pair_open(c, secret, true);
	const uint64_t emptied = pair_open(&p.b, secret, true);

	OK(pair_truncate(&p.b, emptied, 0));
	OK(pair_close(&p.b, emptied, true));
	meet(&p.b, c);
	meet(&p.a, &p.b);
	edit.session = pair_connect(&p.b, c);
	pair_steps_pass(&p, 150);
	return edit;
}

static void collect_and_save(const struct late_edit *edit)
{
	assert_true(node_floor_number(p.b.node) > edit->floor);
	OK(pair_step(&p.b,
		     &(struct event){.kind = EV_COLLECT, .collect.request.older_than_ms = -1}));
	pair_steps_pass(&p, 30);
	assert_true(blocks_of(&p.b) > LARGE);
	OK(pair_write(edit->c, edit->file, 0, bytes_text("edit")));
	OK(pair_close(edit->c, edit->file, true));
	pair_steps_pass(&p, 150);
	assert_int_equal(pair_conflicts(&p.b), 1);
}

static void test_a_rebuild_during_the_erasure_spares_an_edited_version(void **state)
{
	(void)state;
	struct late_edit edit = edit_during_erasure();

	request_truncation(&p.b);
	pair_steps_pass(&p, 30);
	OK(pair_step(&p.b, &(struct event){.kind = EV_PURGE, .purge = &edit.done}));
	pair_steps_pass(&p, 2);
	collect_and_save(&edit);
	erase_files(&p.b);
	assert_true(blocks_of(&p.b) >= LARGE);
}

static bool has_exported_secret(const struct side *s)
{
	const struct snapshot_cursor *at = &s->node->floor_raise->export.history;

	return at->key_len > HISTORY_KEY_HEAD + INODE_ID_LEN && at->key[0] == TABLE_HISTORY &&
	       at->key[1] == ROW_VERSION &&
	       memcmp(at->key + HISTORY_KEY_HEAD, &secret, INODE_ID_LEN) > 0;
}

static void test_an_export_that_outlasts_a_purge_has_an_edited_version(void **state)
{
	(void)state;
	struct late_edit edit = edit_during_erasure();

	p.b.node->config.checkpoint_bytes = 1; /* one row in each page */
	request_truncation(&p.b);
	for (int k = 0; k < 10000 && !has_exported_secret(&p.b); k++)
		pair_wait(&p, SECOND / 1000);
	assert_true(has_exported_secret(&p.b));
	OK(pair_step(&p.b, &(struct event){.kind = EV_PURGE, .purge = &edit.done}));
	pair_steps_pass(&p, 30);
	pair_disconnect(&p, edit.session);
	pair_unlink(&p);
	pair_stop(&p.b);
	pair_start(&p.b);
	pair_meet(&p.b, edit.c);
	pair_steps_pass(&p, 30);
	collect_and_save(&edit);
	assert_true(blocks_of(&p.b) >= LARGE);
}

static void import(enum checkpoint_message_kind kind, struct bytes bytes)
{
	struct event ev = {.kind = EV_CHECKPOINT, .peer = NODE_IMPORT_PEER};
	auto_wr body = {0};

	checkpoint_format_put_message(&body,
				      &(struct checkpoint_message){.kind = kind, .bytes = bytes});
	ev.body = wr_view(&body);
	OK(pair_step(&p.a, &ev));
}

/* Restore A from a backup, and import a later checkpoint except for its last part. */
static struct checkpoint_id import_partly(void)
{
	pair_init_checkpoints(&p, ROLE_NONE, UINT32_MAX);
	secret = publish(&p.a);
	const struct side *backup = pair_copy(&p.a);
	auto_wr head = {0}, parts = {0};
	size_t ends[8] = {0};

	checkpoint();
	checkpoint();
	const struct checkpoint *later = node_base_get(p.a.node);
	const struct checkpoint_id id = later->id;
	const uint32_t count = later->parts - 1;

	assert_true(count < ARRAY_LEN(ends));
	wr_bytes(&head, wr_view(&later->raw));
	for (uint32_t k = 0; k < count; k++) {
		OK(checkpoints_read(p.a.node->checkpoints, later, k, &parts));
		ends[k + 1] = parts.len;
	}
	pair_steps_restore(&p.a, backup);
	import(CHECKPOINT_HEAD, wr_view(&head));
	for (uint32_t k = 0; k < count; k++)
		import(CHECKPOINT_PART, (struct bytes){parts.at + ends[k], ends[k + 1] - ends[k]});
	pair_steps_pass(&p, 2);
	assert_int_equal(checkpoints_find(p.a.node->checkpoints, &id)->stored, count);
	return id;
}

static void end_import_and_purge(void)
{
	struct shown file;

	import(CHECKPOINT_LACK, bytes_text(""));
	OK(view_find(p.a.node->view, secret, &file));
	file.name[file.name_len] = 0;
	OK(pair_unlink_name(&p.a, (const char *)file.name));
	request_purge();
	pair_steps_pass(&p, 150);
	assert_int_equal(phase(), PURGE_ERASING_FILES);
}

static void test_a_purge_leaves_no_partly_imported_checkpoint(void **state)
{
	(void)state;
	const struct checkpoint_id rival = import_partly();

	end_import_and_purge();
	assert_null(checkpoints_find(p.a.node->checkpoints, &rival));
}

/* Restart A from an earlier index, which has the frames before from.  Its rebuild takes a while. */
static void restart_with_slow_rebuild(struct kv *rows, uint32_t from)
{
	struct side *a = &p.a;
	struct actions actions = {0};

	pair_stop(a);
	a->hold_rebuilds = true;
	a->config.seed[sizeof(p.seeds)]++;
	a->kv = rows;
	a->node = pair_replay(a, from, a->frames_count, rows);
	OK(pair_step(a, &(struct event){.kind = EV_START}));
	assert_non_null(a->node->rebuild);
	pair_wait(&p, SECOND / 10);
	for (const struct pair_frame *f = a->frames; f < a->frames + a->frames_count; f++)
		OK(node_rebuild_frame(a->node, f->at, (struct bytes){a->journal.at + f->at, f->len},
				      pair_replay_open, a));
	OK(node_rebuild_end(a->node, &actions));
	actions_fini(&actions);
	a->hold_rebuilds = false;
}

/* The journal does not record a drop, and no checkpoint is dropped during a rebuild. */
static void test_an_erasure_waits_until_a_rival_is_dropped(void **state)
{
	(void)state;
	const struct checkpoint_id rival = import_partly();
	const uint32_t frames = p.a.frames_count;
	struct kv *rows = pair_rows_copy(p.a.kv);

	end_import_and_purge();
	restart_with_slow_rebuild(rows, frames);
	for (int k = 0; k < 10000 && phase() != PURGE_ERASING_FILES; k++)
		pair_wait(&p, SECOND / 1000);
	assert_int_equal(phase(), PURGE_ERASING_FILES);
	assert_null(checkpoints_find(p.a.node->checkpoints, &rival));
}

/* Purge a file, until both members have only their files left to erase. */
static void purge_until_files_are_due(void)
{
	share_secret(chunks(2));
	OK(pair_unlink_name(&p.a, "f"));
	pair_steps_pass(&p, 2);
	request_purge();
	pair_steps_pass(&p, 150);
	assert_int_equal(phase(), PURGE_ERASING_FILES);
}

static void test_a_repetition_voids_the_running_erasure(void **state)
{
	(void)state;
	purge_until_files_are_due();
	const uint64_t due = node_purge_files_due(p.a.node);

	send((struct purge_request){.what = PURGE_REPEAT});
	assert_int_equal(node_purge_files_due(p.a.node), 0);
	pair_steps_pass(&p, 150);
	send((struct purge_request){.what = PURGE_FILES_ERASED, .number = due});
	erase_files(&p.a);
}

static void test_the_repetition_of_a_complete_purge_survives_a_crash(void **state)
{
	(void)state;
	purge_until_files_are_due();
	erase_files(&p.a);
	const uint64_t erased = node_purge_erased(p.a.node);

	pair_unlink(&p);
	send((struct purge_request){.what = PURGE_REPEAT});
	pair_stop(&p.a);
	pair_start(&p.a);
	assert_true(node_purge_erased(p.a.node) < erased);
	pair_steps_pass(&p, 150);
	erase_files(&p.a);
	assert_int_equal(node_purge_erased(p.a.node), erased);
}

static struct side *join_during_wait(void)
{
	write_unreadable_edit(false);
	purge_until_delayed(COLLECT_OBSTACLE_LOST);
	struct side *joiner = pair_add(&p, "joiner");

	pair_let_in(&p.a, joiner, ROLE_ADMIN);
	pair_steps_pass(&p, 150);
	return joiner;
}

/* The joiner may outlive A, and have its bucket or its helper. */
static void test_a_joiner_takes_part_in_a_purge_that_waits(void **state)
{
	(void)state;
	struct side *joiner = join_during_wait();

	pair_unlink(&p);
	pair_steps_admit(joiner, MEMBER_RETIRE, &p.a);
	pair_steps_pass(&p, 150);
	assert_int_equal(phase_of(joiner), PURGE_UNREAD);
	assert_false(has_complete_list(joiner));
	OK(pair_unlink_name(joiner, "f"));
	pair_steps_pass(&p, 150);
	erase_files(joiner);
}

static void test_a_joining_helper_erases_the_purged_blocks_that_it_gets(void **state)
{
	(void)state;
	struct side *inviter = join_during_wait(), *helper = pair_add(&p, "helper");

	pair_let_in(inviter, helper, ROLE_HELPER);
	pair_steps_pass(&p, 30);
	assert_int_equal(blocks_of(helper), 0);
	pair_unlink(&p);
	pair_meet(inviter, &p.a);
	pair_steps_pass(&p, 2);
	pair_steps_admit(&p.a, MEMBER_RETIRE, inviter);
	pair_unlink(&p);
	pair_meet(&p.a, helper);
	pair_steps_pass(&p, 30);
	assert_true(blocks_of(helper) > LARGE);
	OK(pair_unlink_name(&p.a, "f"));
	pair_steps_pass(&p, 150);
	erase_files(&p.a);
	pair_steps_pass(&p, 150);
	erase_files(helper);
	assert_int_equal(blocks_of(helper), 0);
}

static void test_a_joiner_skips_a_complete_purge(void **state)
{
	(void)state;
	purge_until_files_are_due();
	erase_files(&p.a);
	erase_files(&p.b);
	struct side *joiner = pair_add(&p, "joiner");

	pair_let_in(&p.a, joiner, ROLE_WRITER);
	pair_steps_pass(&p, 30);
	assert_int_equal(phase_of(joiner), PURGE_IDLE);
	assert_int_equal(node_purge_erased(joiner->node), node_purge_erased(p.a.node));
}

#define TEST(name) PAIR_STEPS_TEST(name, &p)

static void test_which_names_a_purge_erases(void **state)
{
	constexpr uint64_t ended = 20;
	static const struct {
		uint64_t listed_t;
		bool is_copy, is_promoted;
		uint64_t original_listed_t;
		enum purge_name_reason reason;
	} table[] = {
		/* An ordinary file: */
		{0, false, false, 0, PURGE_NAME_NOT_LISTED},
		{ended - 1, false, false, 0, PURGE_NAME_NOT_LISTED},
		{ended, false, false, 0, PURGE_NAME_LISTED},
		{UINT64_MAX, false, false, 0, PURGE_NAME_LISTED},
		/* A conflict copy: */
		{0, true, false, 0, PURGE_NAME_ORIGINAL_NOT_LISTED},
		{0, true, false, ended - 1, PURGE_NAME_ORIGINAL_NOT_LISTED},
		{0, true, false, ended, PURGE_NAME_WITH_ORIGINAL},
		{ended - 1, true, false, UINT64_MAX, PURGE_NAME_WITH_ORIGINAL},
		{ended, true, false, 0, PURGE_NAME_LISTED},
		{ended, true, false, ended, PURGE_NAME_LISTED},
		/* One that has become a file: */
		{0, true, true, UINT64_MAX, PURGE_NAME_OF_OWN_FILE},
		{ended - 1, true, true, ended, PURGE_NAME_OF_OWN_FILE},
		{ended, true, true, 0, PURGE_NAME_LISTED},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(table); k++) {
		const struct purge_name_facts facts = {.until_t = ended,
						       .listed_t = table[k].listed_t,
						       .is_copy = table[k].is_copy,
						       .is_promoted = table[k].is_promoted,
						       .original_listed_t =
							       table[k].original_listed_t};

		assert_int_equal(history_purge_judge_name(&facts), table[k].reason);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_branch_is_longer_than_the_quarantined_one),
		TEST(test_the_base_moves_before_the_files_are_erased),
		TEST(test_a_later_base_has_the_other_branch),
		TEST(test_a_purge_waits_for_an_unreadable_file),
		TEST(test_a_purge_names_an_unreadable_conflict_copy),
		TEST(test_a_purge_names_a_conflict_copy_that_lacks_a_lower_node),
		TEST(test_a_replaced_file_is_no_longer_named),
		TEST(test_a_purge_names_a_duplicate_version),
		TEST(test_a_purge_names_a_duplicate_file),
		TEST(test_a_file_is_lost_if_its_duplicate_is_lost_too),
		TEST(test_a_purge_names_a_file_although_a_member_cannot_be_asked),
		TEST(test_a_purge_spares_the_base_of_a_file_that_is_open_elsewhere),
		TEST(test_a_purge_waits_for_an_edit_of_a_revived_file),
		TEST(test_a_purge_spares_a_version_that_ends_after_its_checkpoint),
		TEST(test_an_equal_version_survives_the_removal_of_a_lost_one),
		TEST(test_an_equal_file_survives_the_removal_of_a_lost_one),
		TEST(test_a_purge_names_a_deleted_file),
		TEST(test_helpers_get_no_list_while_a_purge_waits),
		TEST(test_a_rebuild_during_the_erasure_spares_an_edited_version),
		TEST(test_an_export_that_outlasts_a_purge_has_an_edited_version),
		TEST(test_a_purge_leaves_no_partly_imported_checkpoint),
		TEST(test_an_erasure_waits_until_a_rival_is_dropped),
		TEST(test_a_repetition_voids_the_running_erasure),
		TEST(test_the_repetition_of_a_complete_purge_survives_a_crash),
		TEST(test_a_joiner_takes_part_in_a_purge_that_waits),
		TEST(test_a_joining_helper_erases_the_purged_blocks_that_it_gets),
		TEST(test_a_joiner_skips_a_complete_purge),
		cmocka_unit_test(test_which_names_a_purge_erases),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
