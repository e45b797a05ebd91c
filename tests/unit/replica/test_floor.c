// SPDX-License-Identifier: MIT
/* test_floor.c - when the logs are truncated, and what a new index has afterwards */
#include "base/duration.h"
#include "pair_steps.h"
#include "replica/node_impl.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/gc/node_collect.h"
#include "versionsfix.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define SECOND UINT64_C(1000000)

static struct pair p;

static void pass_hours(unsigned hours)
{
	for (unsigned k = 0; k < 6 * hours; k++) {
		pair_wait(&p, 600 * SECOND);
		pair_steps_pass(&p, 2);
	}
}

static void begin(enum role role)
{
	pair_init_checkpoints(&p, role, UINT32_MAX);
	pair_link(&p);
	pair_put(&p.a, "file", bytes_text("first"));
	pair_steps_pass(&p, 1);
}

static void edit(struct side *s, unsigned times)
{
	static unsigned edits;

	while (times--) {
		char text[16];

		(void)snprintf(text, sizeof(text), "%05u", edits++);
		pair_edit(s, "file", bytes_text(text));
		OK(pair_step(s, &(struct event){.kind = EV_CUT}));
		pair_steps_pass(&p, 1);
	}
}

static void checkpoint(void)
{
	const uint64_t before = log_base_number(p.a.node->log);

	OK(node_checkpoint_request(p.a.node));
	pair_steps_pass(&p, 150);
	assert_true(log_base_number(p.a.node->log) > before);
}

static void creep(void)
{
	if (!pair_run_one(&p))
		pair_wait(&p, 4000);
}

static void truncate_now(struct side *s)
{
	struct event ev = {.kind = EV_TRUNCATE_LOGS, .truncation.trust_clock = true};
	const enum err e = pair_step(s, &ev);

	assert_true(e == ERR_OK || e == ERR_REFUSED);
	pair_steps_pass(&p, 150);
	assert_int_equal(node_floor_number(s->node), log_base_number(s->node->log));
}

static void set_retention(struct side *s, int64_t keep_ms)
{
	s->config.keep_ms = keep_ms;
	node_collect_set_retention(s->node, keep_ms);
}

static void admit(enum member_kind what)
{
	OK(pair_step(&p.a, &(struct event){.kind = EV_ADMIT,
					   .member = {what, p.b.config.device.pub, ROLE_NONE}}));
	pair_steps_pass(&p, 1);
}

static void assert_new_index_is_equal(struct side *s)
{
	const uint64_t versions = versionsfix_sum(s->node->view);
	const uint64_t floor = node_floor_number(s->node), base = log_base_number(s->node->log);
	struct hash before, after;

	pair_digest(s, &before);
	pair_unlink(&p);
	pair_stop(s);
	pair_start(s);
	pair_digest(s, &after);
	assert_memory_equal(&before, &after, sizeof(before));
	assert_int_equal(versionsfix_sum(s->node->view), versions);
	assert_int_equal(node_floor_number(s->node), floor);
	assert_int_equal(log_base_number(s->node->log), base);
	assert_true(node_settled(s->node));
	node_check(s->node);
}

/* ---- when ---- */

static void test_each_device_waits_for_its_own_retention_time(void **state)
{
	(void)state;
	for (enum role role = ROLE_HELPER; role <= ROLE_WRITER; role++) {
		if (role != ROLE_HELPER)
			pair_fini(&p);
		begin(role);
		checkpoint();
		truncate_now(&p.a); /* only a writer can exclude older versions from the folder */
		truncate_now(&p.b);
		set_retention(&p.b, 2 * HOUR_MS);
		edit(&p.a, 3);
		checkpoint();
		pass_hours(1);
		assert_int_equal(node_floor_number(p.b.node), 1);
		pass_hours(2);
		assert_int_equal(node_floor_number(p.b.node), 2);
		assert_false(node_floor_is_busy(p.b.node));
		assert_true(node_floor_wants_compaction(p.b.node));
		assert_int_equal(node_floor_number(p.a.node), 1); /* it keeps all for ever */
		assert_new_index_is_equal(&p.a);
		assert_new_index_is_equal(&p.b);
	}
}

static size_t history_bytes(const struct side *s)
{
	size_t bytes = 0;

	for (const struct pair_frame *f = s->frames; f < s->frames + s->frames_count; f++) {
		struct rd r = rd_of((struct bytes){s->journal.at + f->at, f->len});
		struct compact_entry entry;

		while (rd_left(&r) && !node_compact_next_entry(&r, f->at + f->len, &entry))
			bytes += entry.kind == J_HISTORY ? entry.body.len : 0;
	}
	return bytes;
}

static void test_the_floor_stays_below_the_retained_changes(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	set_retention(&p.b, 4 * HOUR_MS);
	checkpoint();
	pass_hours(3);
	edit(&p.a, 30);
	checkpoint();
	edit(&p.b, 2);
	pass_hours(2);
	assert_int_equal(node_floor_number(p.b.node), 1);
	assert_int_equal(log_base_number(p.b.node->log), 2);
	assert_in_range(history_bytes(&p.b), 1, 400); /* the bundles have all but one version */
	assert_new_index_is_equal(&p.b);
}

static void test_a_request_truncates_once(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	checkpoint();
	truncate_now(&p.a);
	edit(&p.a, 1);
	checkpoint();
	edit(&p.a, 1);
	const uint32_t rebuilt = p.a.rebuilt;

	truncate_now(&p.a);
	assert_int_equal(node_floor_number(p.a.node), 3);
	assert_int_equal(p.a.rebuilt, rebuilt + 1);
}

static void test_a_request_does_not_wait_for_an_absent_member(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	checkpoint();
	truncate_now(&p.a);
	edit(&p.a, 1);
	checkpoint();
	pair_unlink(&p);
	edit(&p.a, 1);
	truncate_now(&p.a);
	assert_int_equal(node_floor_number(p.a.node), 2);
	assert_false(node_floor_is_busy(p.a.node));
}

static void test_a_request_for_everything_ignores_the_clock(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	checkpoint();
	checkpoints_at(p.b.node->checkpoints, 0)->date_ms += HOUR_MS; /* the clock was ahead */
	truncate_now(&p.b);
}

static enum err refuse_to_open(void *arg, struct bytes sealed, uint8_t **ret, size_t *len)
{
	(void)arg, (void)sealed;
	*ret = NULL;
	*len = 0;
	return ERR_NOENT;
}

static void test_a_failed_truncation_stops_nothing_and_is_retried(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	checkpoint();
	p.b.node->config.io.open = refuse_to_open;
	set_retention(&p.b, 1);
	OK(pair_step(&p.b, &(struct event){.kind = EV_TICK}));
	edit(&p.b, 1);
	pair_same(&p);
	assert_int_equal(node_floor_number(p.b.node), 0);
	assert_false(node_floor_is_busy(p.b.node));
	p.b.node->config.io = p.b.config.io;
	pass_hours(1);
	assert_int_equal(node_floor_number(p.b.node), 1);
}

static void test_a_full_disk_pauses_only_the_truncation(void **state)
{
	const struct event tick = {.kind = EV_TICK};

	(void)state;
	begin(ROLE_WRITER);
	const size_t usual = node_room(p.b.node, &tick);

	checkpoint();
	assert_true(node_room(p.b.node, &tick) > usual);
	set_retention(&p.b, 1);
	OK(pair_step(&p.b, &(struct event){.kind = EV_TICK, .tick.full = true}));
	pair_steps_pass(&p, 1);
	assert_int_equal(node_room(p.b.node, &tick), usual);
	assert_int_equal(node_floor_number(p.b.node), 0);
	pair_steps_pass(&p, 20);
	assert_int_equal(node_floor_number(p.b.node), 1);
}

/* ---- a new index ---- */

static void test_the_history_outlasts_its_bundles(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	set_retention(&p.a, 1);
	set_retention(&p.b, 1000 * HOUR_MS);
	for (unsigned round = 0; round < 3; round++) {
		edit(&p.a, 2);
		edit(&p.b, 2);
		pair_put(&p.a, "deleted", bytes_text(round ? "again" : "once"));
		pair_steps_pass(&p, 1);
		OK(pair_unlink_name(&p.a, "deleted"));
		pair_steps_pass(&p, 1);
		const uint64_t versions = versionsfix_sum(p.b.node->view);

		checkpoint();
		truncate_now(&p.b);
		assert_int_equal(versionsfix_sum(p.b.node->view), versions);
		assert_new_index_is_equal(&p.b);
		pair_link(&p);
	}
}

static void test_unpublished_records_cross_the_floor(void **state)
{
	struct inode_id dir;

	(void)state;
	begin(ROLE_WRITER);
	checkpoint();
	truncate_now(&p.a); /* the roster now has all that a truncation needs */
	pair_unlink(&p);
	OK(pair_mkdir(&p.b, "published", &dir));
	OK(pair_step(&p.b, &(struct event){.kind = EV_CUT}));
	OK(pair_mkdir(&p.b, "waiting", &dir));
	pair_edit(&p.b, "file", bytes_text("waiting"));
	OK(pair_rename(&p.b, "file", "renamed"));
	truncate_now(&p.b);
	assert_true(outbox_count(p.b.node->outbox) > 2);
	assert_new_index_is_equal(&p.b);
	pair_link(&p);
	pair_steps_pass(&p, 1);
	assert_new_index_is_equal(&p.b);
	pair_same(&p);
	assert_int_equal(pair_entries(&p.a), 3);
}

/* The journal has such bundles as held, and a replay applies nothing that depends on them. */
static void accept_late(void)
{
	pair_unlink(&p);
	edit(&p.b, 2);
	admit(MEMBER_RETIRE);
	pair_let_in(&p.a, &p.b, ROLE_WRITER);
	pair_steps_pass(&p, 5);
	assert_true(log_unapplied(p.a.node->log) > 0);
	admit(MEMBER_ACCEPT);
	assert_int_equal(log_unapplied(p.a.node->log), 0);
}

static void fork_log(void)
{
	struct side *copy;

	pair_unlink(&p);
	copy = pair_copy(&p.b);
	pair_start(copy);
	edit(copy, 2);
	edit(&p.b, 2);
	pair_meet(&p.a, copy);
	pair_steps_pass(&p, 5);
	pair_unlink(&p);
	pair_stop(copy);
	pair_meet(&p.a, &p.b);
	pair_steps_pass(&p, 5);
	assert_int_equal(log_forks(p.a.node->log), 1);
}

/* B's new log follows a bundle that A never gets, because the base has another with its number. */
static void follow_abandoned_bundle(void)
{
	const struct side image = p.b;
	struct inode_id dir;

	pair_put(&p.b, "seen", bytes_text("first"));
	pair_steps_pass(&p, 1);
	OK(pair_unlink_name(&p.b, "seen"));
	pair_steps_pass(&p, 1);
	OK(pair_mkdir(&p.a, "unseen", &dir));
	checkpoint();
	pair_steps_restore(&p.b, &image);
	OK(pair_mkdir(&p.b, "abandoned", &dir));
	OK(pair_step(&p.b, &(struct event){.kind = EV_CUT}));
	const uint64_t old_log = log_current(p.b.node->log);

	pair_link(&p);
	for (unsigned k = 0; log_current(p.b.node->log) == old_log; k++) {
		assert_true(k < 10000);
		creep();
	}
	pair_edit(&p.b, "file", bytes_text("in a new log"));
	pair_steps_pass(&p, 90);
	pair_same(&p);
	assert_int_equal(log_forks(p.a.node->log), 0);
}

static void test_the_history_within_the_base_survives_past_rebuilds(void **state)
{
	static void (*const troubles[])(void) = {accept_late, fork_log, follow_abandoned_bundle};

	(void)state;
	for (size_t k = 0; k < 2 * ARRAY_LEN(troubles); k++) {
		if (k)
			pair_fini(&p);
		begin(ROLE_WRITER);
		edit(&p.b, 2);
		if (k % 2) {
			checkpoint();
			truncate_now(&p.a);
		}
		troubles[k / 2]();
		edit(&p.a, 3);
		checkpoint();
		edit(&p.a, 1);
		assert_new_index_is_equal(&p.a);
		pair_link(&p);
		truncate_now(&p.a);
		assert_new_index_is_equal(&p.a);
	}
}

/* ---- files that the base has dropped ---- */

static unsigned count_versions(struct side *s, const char *name)
{
	struct past_versions list = {0};
	struct past_dir root;

	past_root(&root);
	const enum err e = past_versions(s->node->view, &root, bytes_text(name), &list);
	const unsigned count = list.count;

	assert_true(e == ERR_OK || e == ERR_NOENT);
	past_versions_fini(&list);
	return count;
}

/* A removes the file and makes a checkpoint.  B then goes back to a store that has the file. */
static void drop_file_and_restore(void)
{
	begin(ROLE_WRITER);
	const struct side image = p.b;

	OK(pair_unlink_name(&p.a, "file"));
	pair_steps_pass(&p, 1);
	checkpoint();
	pair_steps_restore(&p.b, &image);
}

static void test_versions_of_a_dropped_file_enter_the_history(void **state)
{
	(void)state;
	drop_file_and_restore();
	edit(&p.b, 2);
	pair_link(&p);
	pair_steps_pass(&p, 30);
	assert_int_equal(count_versions(&p.a, "file"), 3);
	checkpoint();
	assert_new_index_is_equal(&p.a);
	assert_int_equal(count_versions(&p.a, "file"), 3);
	pair_link(&p);
	truncate_now(&p.a);
	assert_new_index_is_equal(&p.a);
	assert_int_equal(count_versions(&p.a, "file"), 3);
}

/* The rebuild cannot begin while a bundle is being sealed, and programs go on meanwhile. */
static void test_a_dropped_file_is_never_shown(void **state)
{
	struct inode_id dir;
	struct shown file;

	(void)state;
	drop_file_and_restore();
	edit(&p.b, 1);
	pair_stop(&p.a);
	pair_start(&p.a); /* the new index has the tombstone again */
	p.a.hold_bundles = true;
	pair_link(&p);
	OK(pair_mkdir(&p.a, "busy", &dir));
	for (unsigned k = 0; k < 30; k++) {
		pair_steps_pass(&p, 1);
		assert_int_equal(pair_lookup(&p.a, "file", &file), ERR_NOENT);
	}
	assert_false(node_settled(p.a.node));
	p.a.hold_bundles = false;
	pair_bundle_now(&p.a, ERR_OK);
	pair_steps_pass(&p, 30);
	pair_same(&p);
	assert_int_equal(pair_entries(&p.a), 2);
}

/* Admit a third member.  A then has sessions with it and with B. */
static struct side *begin_with_three(void)
{
	begin(ROLE_WRITER);
	struct side *c = pair_add(&p, "third");

	pair_let_in(&p.a, c, ROLE_WRITER);
	(void)pair_connect(&p.a, &p.b);
	pair_steps_pass(&p, 10);
	return c;
}

/* B edits a revived file after it has approved the checkpoint, and before it adopts it. */
static void test_an_unpublished_edit_of_a_revived_file_is_saved(void **state)
{
	(void)state;
	struct side *c = begin_with_three();
	const struct side with_file = *c;

	OK(pair_unlink_name(&p.a, "file"));
	pair_steps_pass(&p, 1);
	OK(node_checkpoint_request(p.a.node));
	for (unsigned k = 0; k < 50000 && !log_base_number(p.a.node->log); k++)
		creep();
	pair_disconnect(&p, p.extra[0].session);
	pair_steps_restore(c, &with_file);
	edit(c, 1);
	pair_meet(&p.b, c);
	pair_steps_pass(&p, 5);
	assert_int_equal(log_base_number(p.b.node->log), 0);
	p.b.hold_bundles = true;
	edit(&p.b, 1);
	pair_meet(&p.a, &p.b);
	pair_steps_pass(&p, 5);
	p.b.hold_bundles = false;
	pair_bundle_now(&p.b, ERR_OK);
	pair_steps_pass(&p, 60);
	pair_same(&p);
	assert_int_equal(pair_entries(&p.a), 1);
}

/* A load would make the folder read-only for a moment, and an ordinary edit needs none. */
static void test_an_edit_during_an_adoption_needs_no_load(void **state)
{
	struct inode_id dir;

	(void)state;
	begin(ROLE_WRITER);
	edit(&p.b, 1);
	pair_steps_pass(&p, 5);
	OK(node_checkpoint_request(p.a.node));
	for (unsigned k = 0; k < 50000 && !log_base_number(p.a.node->log); k++)
		creep();
	assert_int_equal(log_base_number(p.b.node->log), 0);
	p.b.hold_bundles = true;
	OK(pair_mkdir(&p.b, "new", &dir));
	for (unsigned k = 0; k < 50000 && !log_base_number(p.b.node->log); k++) {
		creep();
		assert_true(node_may_write(p.b.node));
	}
	assert_int_equal(log_base_number(p.b.node->log), log_base_number(p.a.node->log));
}

/* B and a third member go back to old stores.  An edit of that member revives the file on B. */
static void revive_file_on_b(void)
{
	struct side *c = begin_with_three();
	const struct side with_file = *c;

	OK(pair_unlink_name(&p.a, "file"));
	pair_steps_pass(&p, 1);
	const struct side without_file = p.b;

	pair_put(&p.a, "later", bytes_text("later"));
	pair_steps_pass(&p, 1);
	checkpoint();
	pair_disconnect(&p, p.extra[0].session);
	pair_steps_restore(c, &with_file);
	pair_steps_restore(&p.b, &without_file);
	edit(c, 1);
	pair_meet(&p.b, c);
	pair_steps_pass(&p, 5);
	assert_int_equal(pair_entries(&p.b), 1);
}

static void test_a_load_journals_the_history_of_a_revived_file(void **state)
{
	struct past_entry entry;
	struct view_attr attr;
	struct past_dir root;

	(void)state;
	revive_file_on_b();
	pair_meet(&p.a, &p.b);
	for (unsigned k = 0; k < 10000 && !node_floor_number(p.b.node); k++)
		creep();
	assert_int_equal(node_floor_number(p.b.node), 1);
	assert_new_index_is_equal(&p.b);
	past_root(&root);
	OK(past_lookup(p.b.node->view, &root, bytes_text("file"), PAST_NOW, &entry));
	OK(past_stat(p.b.node->view, entry.inode, &attr));
}

/* ---- ended logs ---- */

static void truncate_both(void)
{
	edit(&p.a, 1);
	checkpoint();
	truncate_now(&p.a);
	truncate_now(&p.b);
	pair_steps_pass(&p, 150);
}

static void test_ended_logs_leave_the_vectors(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	pair_put(&p.b, "old", bytes_text("from a log that ends"));
	fork_log();
	admit(MEMBER_RETIRE);
	pair_unlink(&p);
	pair_let_in(&p.a, &p.b, ROLE_WRITER);
	pair_steps_pass(&p, 5);
	edit(&p.b, 1);
	truncate_both();
	const struct vector *before = vector_ref(node_vector(p.a.node));
	const size_t entries = pair_entries(&p.a);

	assert_int_equal(vector_generation(before), 0);
	truncate_both();
	assert_true(node_vector(p.a.node)->count < before->count);
	assert_int_equal(node_vector(p.b.node)->count, node_vector(p.a.node)->count);
	assert_true(vector_covers(node_vector(p.a.node), before));
	vector_unref(before);

	/* An unpublished edit replaces the version from the ended log, also in a replay. */
	pair_unlink(&p);
	pair_edit(&p.a, "old", bytes_text("replaced"));
	assert_new_index_is_equal(&p.a);
	pair_link(&p);
	pair_steps_pass(&p, 5);
	assert_new_index_is_equal(&p.b);
	pair_same(&p);
	assert_int_equal(pair_entries(&p.b), entries);
}

/* ---- open conflict copies ---- */

/* Let A lose a conflict with B, and return the copy.  A still has the file open as *loser. */
static struct shown make_conflict(uint64_t *loser)
{
	struct shown file, copy;

	pair_unlink(&p);
	OK(pair_lookup(&p.a, "file", &file));
	*loser = pair_open(&p.a, file.id, true);
	OK(pair_write(&p.a, *loser, 0, bytes_text("loser")));
	OK(pair_step(&p.a, &(struct event){.kind = EV_CUT}));
	pair_wait(&p, SECOND);
	pair_edit(&p.b, "file", bytes_text("winner"));
	pair_meet(&p.a, &p.b);
	pair_steps_pass(&p, 5);
	OK(view_next(node_view(p.a.node), INODE_ROOT, bytes_text("file"), &copy));
	assert_int_equal(copy.kind, SHOWN_COPY);
	return copy;
}

/* Turn the copy into an ordinary file, and remove that. */
static void rename_and_unlink(struct side *s, const struct shown *copy)
{
	char name[NAME_BYTES_MAX + 1] = {0};

	memcpy(name, copy->name, copy->name_len);
	OK(pair_rename(s, name, "former copy"));
	OK(pair_unlink_name(s, "former copy"));
	pair_steps_pass(&p, 5);
}

static void write_to_dropped_copy(bool hands_over)
{
	struct stamp born;
	uint64_t loser;

	begin(ROLE_WRITER);
	const struct shown copy = make_conflict(&loser);
	const uint64_t file = pair_open(&p.a, copy.id, true);

	OK(pair_close(&p.a, loser, true));
	rename_and_unlink(&p.a, &copy);
	checkpoint();
	truncate_now(&p.a);
	assert_int_equal(view_born(node_view(p.a.node), copy.id, &born), ERR_NOENT);
	if (hands_over) {
		pair_steps_hand_over(&p, &p.a);
		pair_link(&p);
	}
	OK(pair_write(&p.a, file, 0, bytes_text("late")));
	OK(pair_close(&p.a, file, true));
	pair_steps_pass(&p, 5);
	assert_int_equal(pair_entries(&p.a), 1);
	assert_int_equal(node_unsealed(p.a.node), 0);
	pair_same(&p);
}

static void test_a_write_does_not_bring_back_a_dropped_copy(void **state)
{
	(void)state;
	write_to_dropped_copy(false);
}

static void test_a_dropped_copy_stays_removed_after_a_hand_over(void **state)
{
	(void)state;
	write_to_dropped_copy(true);
}

/* B holds a copy open.  A revocation undoes the copy's removal, and A replaces its version. */
static void test_a_write_is_saved_if_the_removal_of_a_copy_was_undone(void **state)
{
	struct shown entry;
	uint64_t loser;

	(void)state;
	struct side *c = begin_with_three();

	pair_disconnect(&p, p.extra[0].session);
	const struct shown copy = make_conflict(&loser);

	(void)pair_open(&p.b, copy.id, false);
	pair_meet(&p.b, c);
	pair_steps_pass(&p, 5);
	rename_and_unlink(c, &copy);
	assert_int_equal(pair_entries(&p.b), 1);
	pair_steps_admit(&p.a, MEMBER_REMOVE, c);
	pair_meet(&p.a, &p.b);
	pair_steps_pass(&p, 5);
	assert_int_equal(pair_entries(&p.b), 2);

	const uint64_t file = pair_open(&p.b, copy.id, true);

	OK(pair_write(&p.a, loser, 0, bytes_text("again")));
	OK(pair_close(&p.a, loser, true));
	pair_steps_pass(&p, 5);
	assert_false(view_is_shown(node_view(p.b.node), copy.id));
	OK(pair_write(&p.b, file, 0, bytes_text("saved")));
	OK(pair_close(&p.b, file, true));
	pair_steps_pass(&p, 5);
	OK(view_find(node_view(p.a.node), copy.id, &entry));
	pair_same(&p);
}

/* Write to an open copy that cannot be brought back, and expect one new file on both devices. */
static void assert_write_is_saved(struct side *s, uint64_t file, const char *want)
{
	const uint32_t entries = pair_entries(s);
	bool holds_back_acks = false;
	auto_wr got = {0};
	struct shown saved;

	(void)content_borrows(s->node->content, &holds_back_acks);
	assert_true(holds_back_acks);
	OK(pair_truncate(s, file, 4));
	OK(pair_write(s, file, 0, bytes_text("X")));
	OK(pair_close(s, file, true));
	pair_steps_pass(&p, 5);
	assert_int_equal(pair_entries(s), entries + 1);
	assert_int_equal(pair_conflicts(s), 1);
	OK(view_next(node_view(pair_other(s)->node), INODE_ROOT, bytes_text("file"), &saved));
	OK(pair_read(pair_other(s), pair_open(pair_other(s), saved.id, false), 0, 100, 0, &got));
	assert_true(bytes_equal(wr_view(&got), bytes_text(want)));
	pair_same(&p);
}

static void write_to_copy_of_removed_file(bool truncates)
{
	struct shown next_copy;
	struct stamp born;
	uint64_t loser;

	begin(ROLE_WRITER);
	const struct shown copy = make_conflict(&loser);
	const uint64_t file = pair_open(&p.a, copy.id, true);

	OK(pair_write(&p.a, loser, 0, bytes_text("again")));
	OK(pair_close(&p.a, loser, true));
	pair_steps_pass(&p, 5);
	OK(view_next(node_view(p.b.node), INODE_ROOT, bytes_text("file"), &next_copy));
	rename_and_unlink(&p.b, &next_copy);
	OK(pair_unlink_name(&p.b, "file"));
	pair_steps_pass(&p, 5);
	if (truncates) {
		checkpoint();
		truncate_now(&p.a);
		assert_int_equal(view_born(node_view(p.a.node), copy.file, &born), ERR_NOENT);
		pair_steps_hand_over(&p, &p.a);
		pair_link(&p);
	}
	assert_write_is_saved(&p.a, file, "Xose");
}

static void test_a_write_to_a_copy_of_a_removed_file_is_saved(void **state)
{
	(void)state;
	write_to_copy_of_removed_file(false);
}

static void test_a_write_to_a_copy_of_a_dropped_file_is_saved(void **state)
{
	(void)state;
	write_to_copy_of_removed_file(true);
}

/* The copy's version stays in the registers, hidden by an equal one. */
static void test_a_write_to_a_hidden_copy_of_a_removed_file_is_saved(void **state)
{
	struct shown copy;

	(void)state;
	begin(ROLE_WRITER);
	pair_unlink(&p);
	pair_edit(&p.a, "file", bytes_text("loser"));
	pair_wait(&p, SECOND);
	pair_edit(&p.b, "file", bytes_text("other"));
	p.b.hold_seals = true;
	pair_edit(&p.b, "file", bytes_text("loser"));
	pair_link(&p);
	pair_steps_pass(&p, 5);
	OK(view_next(node_view(p.a.node), INODE_ROOT, bytes_text("file"), &copy));
	const uint64_t file = pair_open(&p.a, copy.id, true);

	pair_seal_now(&p.b);
	pair_steps_pass(&p, 5);
	OK(pair_unlink_name(&p.b, "file"));
	pair_steps_pass(&p, 5);
	assert_int_equal(pair_entries(&p.a), 0);
	assert_write_is_saved(&p.a, file, "Xose");
}

static void test_a_write_to_a_quarantined_copy_is_saved(void **state)
{
	struct shown copy;

	(void)state;
	struct side *c = begin_with_three();

	pair_disconnect(&p, p.extra[0].session);
	pair_unlink(&p);
	pair_edit(c, "file", bytes_text("loser"));
	pair_wait(&p, SECOND);
	pair_edit(&p.b, "file", bytes_text("winner"));
	pair_meet(&p.b, c);
	pair_steps_pass(&p, 5);
	OK(view_next(node_view(p.b.node), INODE_ROOT, bytes_text("file"), &copy));
	assert_int_equal(copy.kind, SHOWN_COPY);
	const uint64_t file = pair_open(&p.b, copy.id, true);

	pair_steps_admit(&p.a, MEMBER_REMOVE, c);
	pair_meet(&p.a, &p.b);
	pair_steps_pass(&p, 5);
	assert_false(view_is_shown(node_view(p.b.node), copy.id));
	assert_write_is_saved(&p.b, file, "Xose");
}

/* ---- attributes of open files ---- */

static void test_a_dropped_open_file_keeps_its_attributes(void **state)
{
	struct event set = {.kind = EV_SETATTR, .setattr = {.set_mode = true, .mode = 0640}};
	struct event xattr = {.kind = EV_XATTR};
	struct inode_id inode;
	struct node_stat st;
	struct stamp born;

	(void)state;
	begin(ROLE_WRITER);
	OK(pair_make(&p.a, "temporary", &inode));
	const uint64_t file = pair_open(&p.a, inode, true);

	set.setattr.inode = xattr.xattr.inode = inode;
	OK(pair_step(&p.a, &set));
	OK(pair_step(&p.a, &(struct event){.kind = EV_CUT}));
	OK(pair_unlink_name(&p.a, "temporary"));
	pair_steps_pass(&p, 5);
	checkpoint();
	truncate_now(&p.a);
	assert_int_equal(view_born(node_view(p.a.node), inode, &born), ERR_NOENT);
	OK(node_stat(p.a.node, inode, file, &st));
	assert_int_equal(st.a.mode, 0640);

	set.setattr.mode = 0600;
	set.setattr.set_owner = set.setattr.set_mtime = true;
	set.setattr.uid = 7;
	set.setattr.gid = 8;
	set.setattr.mtime_ns = 9;
	OK(pair_step(&p.a, &set));
	OK(node_stat(p.a.node, inode, file, &st));
	assert_true(st.a.mode == 0600 && st.a.has_owner && st.a.uid == 7 && st.a.gid == 8);
	assert_true(st.mtime_ns == 9 && st.a.nlink == 0);
	xattr.xattr.key = xattr.xattr.value = bytes_text("user.key");
	assert_int_equal(pair_step(&p.a, &xattr), ERR_NOTSUP);

	OK(pair_truncate(&p.a, file, 3));
	OK(pair_close(&p.a, file, true));
	assert_int_equal(pair_step(&p.a, &set), ERR_NOENT);
	pair_steps_pass(&p, 5);
	assert_int_equal(pair_entries(&p.a), 1);
	pair_same(&p);
}

/* ---- the working set ---- */

static void enable_working_set(struct side *s)
{
	struct event ev = {.kind = EV_POLICY};

	ev.policy.working_set = (struct working_set_policy){DAY_MS, 1 << 30, 1 << 30, 1 << 20};
	OK(pair_step(s, &ev));
}

/* Let A write a version that is stored in blocks, and return whether B fetches it. */
static bool is_fetched_after_edit(const char *name)
{
	static uint8_t data[20000];
	static uint32_t chunks;
	struct node_stat st;
	struct shown entry;
	uint64_t local;

	for (size_t at = 0; at < sizeof(data); at += PAIR_CHUNK)
		memcpy(data + at, &(uint32_t){++chunks}, sizeof(chunks));
	if (pair_lookup(&p.a, name, &entry))
		pair_put(&p.a, name, BYTES_OF(data));
	else
		pair_edit(&p.a, name, BYTES_OF(data));
	pair_steps_pass(&p, 5);
	OK(pair_lookup(&p.b, name, &entry));
	OK(node_stat(p.b.node, entry.id, 0, &st));
	OK(node_local_bytes(p.b.node, st.a.content, &local));
	assert_int_equal(st.size, sizeof(data));
	return local == st.size;
}

static void test_opens_and_evictions_cross_the_floor(void **state)
{
	struct shown entry;

	(void)state;
	begin(ROLE_WRITER);
	OK(pair_step(&p.a,
		     &(struct event){.kind = EV_KEEP, .hold = {.inode = INODE_ROOT, .yes = true}}));
	enable_working_set(&p.b);
	OK(pair_lookup(&p.b, "file", &entry));
	OK(pair_step(&p.b, &(struct event){.kind = EV_USE, .open.inode = entry.id}));
	pair_steps_pass(&p, 1);
	assert_true(is_fetched_after_edit("evicted")); /* The directory gets a budget row. */
	OK(pair_lookup(&p.b, "evicted", &entry));
	OK(pair_step(&p.b, &(struct event){.kind = EV_EVICT,
					   .hold = {.inode = entry.id, .bytes = UINT64_MAX}}));
	pair_steps_pass(&p, 5);
	checkpoint();
	truncate_now(&p.a);
	truncate_now(&p.b);

	assert_new_index_is_equal(&p.b);
	enable_working_set(&p.b);
	pair_link(&p);
	assert_true(is_fetched_after_edit("new"));
	assert_false(is_fetched_after_edit("evicted"));
}

#define TEST(name) PAIR_STEPS_TEST(name, &p)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_each_device_waits_for_its_own_retention_time),
		TEST(test_the_floor_stays_below_the_retained_changes),
		TEST(test_a_request_truncates_once),
		TEST(test_a_request_does_not_wait_for_an_absent_member),
		TEST(test_a_request_for_everything_ignores_the_clock),
		TEST(test_a_failed_truncation_stops_nothing_and_is_retried),
		TEST(test_a_full_disk_pauses_only_the_truncation),
		TEST(test_the_history_outlasts_its_bundles),
		TEST(test_unpublished_records_cross_the_floor),
		TEST(test_the_history_within_the_base_survives_past_rebuilds),
		TEST(test_versions_of_a_dropped_file_enter_the_history),
		TEST(test_a_dropped_file_is_never_shown),
		TEST(test_an_unpublished_edit_of_a_revived_file_is_saved),
		TEST(test_an_edit_during_an_adoption_needs_no_load),
		TEST(test_a_load_journals_the_history_of_a_revived_file),
		TEST(test_ended_logs_leave_the_vectors),
		TEST(test_a_write_does_not_bring_back_a_dropped_copy),
		TEST(test_a_dropped_copy_stays_removed_after_a_hand_over),
		TEST(test_a_write_is_saved_if_the_removal_of_a_copy_was_undone),
		TEST(test_a_write_to_a_copy_of_a_removed_file_is_saved),
		TEST(test_a_write_to_a_copy_of_a_dropped_file_is_saved),
		TEST(test_a_write_to_a_hidden_copy_of_a_removed_file_is_saved),
		TEST(test_a_write_to_a_quarantined_copy_is_saved),
		TEST(test_a_dropped_open_file_keeps_its_attributes),
		TEST(test_opens_and_evictions_cross_the_floor),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
