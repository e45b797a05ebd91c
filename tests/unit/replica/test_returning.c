// SPDX-License-Identifier: MIT
/* test_returning.c - what surrounds loading a checkpoint: unseen edits, and fetching the history */
#include "base/duration.h"
#include "codec/history_wire.h"
#include "codec/rescue_entry.h"
#include "pair_steps.h"
#include "replica/node_impl.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/floor/node_purge.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/gc/node_lists.h"
#include "replica/parts/load/node_backfill.h"
#include "replica/parts/load/node_rescue.h"
#include "replica/retention/purge_plan.h"
#include "replica/tree/history/history.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define SECOND UINT64_C(1000000)
#define VERSIONS 200 /* of about a kilobyte, so that they take several pages */

static struct pair p;

/* Deliver one message, or let a moment pass if there is none. */
static void creep(void)
{
	if (!pair_run_one(&p))
		pair_wait(&p, 4000);
}

static void begin(enum role role)
{
	pair_init_checkpoints(&p, role, UINT32_MAX);
	pair_link(&p);
	pair_run(&p);
}

static void checkpoint(void)
{
	pair_steps_pass(&p, 1);
	pair_steps_checkpoint(&p);
}

static void restart(struct side *s)
{
	pair_unlink(&p);
	pair_stop(s);
	pair_start(s);
}

/* Count the small files in the root whose names begin with a prefix, and that hold a text. */
static unsigned count(struct side *s, const char *prefix, const char *text)
{
	struct shown entry = {.name_len = 0};
	unsigned found = 0;

	for (struct shown last = entry; !view_next(
		     s->node->view, INODE_ROOT, (struct bytes){last.name, last.name_len}, &entry);
	     last = entry) {
		struct view_attr attr;
		struct manifest m;

		OK(view_stat(s->node->view, entry.id, &attr));
		found += !strncmp((const char *)entry.name, prefix, strlen(prefix)) &&
			 !manifest_decode(attr.content, &m) && m.is_inline &&
			 bytes_equal(m.data, bytes_text(text));
	}
	return found;
}

static struct rescue_status rescue(struct side *s)
{
	struct rescue_status ret;

	node_rescue_status(s->node, &ret);
	return ret;
}

static struct backfill_status backfill(struct side *s)
{
	struct backfill_status ret;

	node_backfill_status(s->node, &ret);
	return ret;
}

/* ---- unseen edits ---- */

static void put_files(void)
{
	pair_put(&p.b, "both", bytes_text("base"));
	pair_put(&p.b, "deleted", bytes_text("base"));
	pair_put(&p.b, "untouched", bytes_text("base"));
	pair_steps_pass(&p, 1);
}

static void change_files(struct side *s)
{
	pair_edit(s, "both", bytes_text("seen"));
	OK(pair_unlink_name(s, "deleted"));
	OK(pair_unlink_name(s, "untouched"));
}

static void edit_offline(void)
{
	pair_edit(&p.b, "both", bytes_text("mine"));
	pair_edit(&p.b, "deleted", bytes_text("mine"));
	pair_put(&p.b, "new", bytes_text("mine"));
}

/* B comes back from an old image, and edits while its clock is behind its later changes. */
static void restore_and_edit(bool publishes)
{
	begin(ROLE_WRITER);
	put_files();
	const struct side image = p.b;

	pair_steps_pass(&p, 100);
	change_files(&p.b);
	checkpoint();
	pair_unlink(&p);
	pair_put_back(&p.b, &image);
	p.b.skew_ms = -200000;
	pair_start(&p.b);
	edit_offline();
	if (publishes)
		OK(pair_step(&p.b, &(struct event){.kind = EV_CUT}));
	p.b.skew_ms = 0;
	pair_link(&p);
}

static void assert_rescued(bool has_new)
{
	pair_same(&p);
	assert_int_equal(count(&p.a, "both", "seen"), 1);
	assert_int_equal(count(&p.a, "both", "mine"), 1);
	assert_int_equal(count(&p.a, "deleted (conflict second ", "mine"), 1);
	assert_int_equal(count(&p.a, "new", "mine"), has_new);
	assert_int_equal(pair_entries(&p.a), 3u + has_new);
	assert_int_equal(pair_conflicts(&p.a), 2);
	assert_int_equal(rescue(&p.b).unchecked, 0);
	assert_true(node_may_write(p.b.node));
	node_check(p.b.node);
}

static void test_a_restored_store_keeps_its_edits(void **state)
{
	(void)state;
	for (int publishes = 0; publishes <= 1; publishes++) {
		if (publishes)
			pair_fini(&p);
		restore_and_edit(publishes);
		pair_steps_pass(&p, 30);
		assert_rescued(true);
	}
}

/* There is no checkpoint, but A has collected the tombstone of the file that B edits. */
static void test_an_edit_meets_its_own_later_removal(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	put_files();
	const struct side image = p.b;

	change_files(&p.b);
	pair_steps_pass(&p, 150);
	pair_steps_restore(&p.b, &image);
	edit_offline();
	pair_link(&p);
	pair_steps_pass(&p, 30);
	pair_same(&p);
	assert_int_equal(count(&p.a, "deleted", "mine"), 1);
}

static void test_writes_are_refused_during_the_load(void **state)
{
	struct inode_id made;

	(void)state;
	restore_and_edit(true);
	for (unsigned k = 0; k < 10000 && !rescue(&p.b).is_read_only; k++)
		creep();
	assert_int_equal(pair_mkdir(&p.b, "late", &made), ERR_ROFS);
	pair_steps_pass(&p, 30);
	OK(pair_mkdir(&p.b, "late", &made));
}

/* After the crash, the user deletes a file if that is possible.  It must stay deleted. */
static void test_a_crash_at_any_frame_loses_and_repeats_nothing(void **state)
{
	(void)state;
	for (uint32_t frames = 1;; frames++) {
		restore_and_edit(true);
		const uint32_t last = p.b.frames_count + frames;

		for (unsigned k = 0; k < 2000 && p.b.frames_count < last; k++)
			creep();
		const bool has_ended = p.b.frames_count < last;

		restart(&p.b);
		pair_steps_pass(&p, 1);
		const bool is_deleted = !pair_unlink_name(&p.b, "new");

		pair_link(&p);
		pair_steps_pass(&p, 90);
		assert_rescued(!is_deleted);
		if (has_ended) {
			assert_true(frames > 8);
			return;
		}
		pair_fini(&p);
	}
}

static void remove_and_invite(enum member_kind how, bool is_rejected)
{
	begin(ROLE_WRITER);
	put_files();
	pair_unlink(&p);
	edit_offline();
	pair_steps_admit(&p.a, how, &p.b);
	if (is_rejected)
		pair_steps_admit(&p.a, MEMBER_REJECT, &p.b);
	change_files(&p.a);
	checkpoint();
	pair_let_in(&p.a, &p.b, ROLE_WRITER);
	pair_steps_pass(&p, 90);
}

static void test_a_retired_device_keeps_its_edits(void **state)
{
	(void)state;
	remove_and_invite(MEMBER_RETIRE, false);
	assert_int_equal(p.b.did[ACT_JOINED], 2);
	assert_rescued(true);
}

static void test_revoked_and_rejected_edits_stay_out(void **state)
{
	(void)state;
	for (int is_rejected = 0; is_rejected <= 1; is_rejected++) {
		if (is_rejected)
			pair_fini(&p);
		remove_and_invite(is_rejected ? MEMBER_RETIRE : MEMBER_REMOVE, is_rejected);
		pair_same(&p);
		assert_int_equal(pair_entries(&p.a), 1);
		assert_int_equal(count(&p.a, "both", "seen"), 1);
	}
}

static int64_t mtime_of(struct side *s, const char *name)
{
	struct node_stat st;
	struct shown entry;

	assert_int_equal(pair_lookup(s, name, &entry), ERR_OK);
	assert_int_equal(node_stat(s->node, entry.id, 0, &st), ERR_OK);
	return st.mtime_ns;
}

static void open_and_close(struct side *s, const char *name)
{
	struct shown entry;

	assert_int_equal(pair_lookup(s, name, &entry), ERR_OK);
	assert_int_equal(pair_close(s, pair_open(s, entry.id, false), false), ERR_OK);
}

/* B builds while it is away.  The edits that it has missed then arrive in a checkpoint. */
static void test_a_late_edit_in_a_checkpoint_is_newer_than_the_build(void **state)
{
	static const struct {
		const char *name;
		bool is_opened_late, shows_arrival;
	} files[] = {{"in place", true, true},
		     {"replaced", true, true},
		     {"opened before", false, false},
		     {"renamed back", true, false}};

	(void)state;
	begin(ROLE_WRITER);
	pair_put(&p.a, "Makefile", bytes_text("all:"));
	for (size_t k = 0; k < ARRAY_LEN(files); k++)
		pair_put(&p.a, files[k].name, bytes_text("old"));
	pair_steps_pass(&p, 1);
	pair_unlink(&p);
	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	open_and_close(&p.b, "opened before");
	pair_steps_pass(&p, 1);
	pair_edit(&p.a, "in place", bytes_text("new"));
	pair_edit(&p.a, "opened before", bytes_text("new"));
	pair_put(&p.a, "temporary", bytes_text("new"));
	OK(pair_rename(&p.a, "temporary", "replaced"));
	OK(pair_rename(&p.a, "renamed back", "aside"));
	OK(pair_rename(&p.a, "aside", "renamed back"));
	checkpoint();
	for (size_t k = 0; k < ARRAY_LEN(files); k++)
		if (files[k].is_opened_late)
			open_and_close(&p.b, files[k].name);
	pair_put(&p.a, "build time", bytes_text(""));
	pair_let_in(&p.a, &p.b, ROLE_WRITER);
	pair_steps_pass(&p, 90);
	pair_same(&p);
	for (size_t k = 0; k < ARRAY_LEN(files); k++) {
		const int64_t shown = mtime_of(&p.b, files[k].name);

		if (files[k].shows_arrival)
			assert_true(shown > mtime_of(&p.a, "build time"));
		else
			assert_int_equal(shown, mtime_of(&p.a, files[k].name));
	}
}

/* Nothing has changed since the retirement, so the device has all that the checkpoint replaces. */
static void test_a_retired_device_that_has_the_cut_keeps_its_edits(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	put_files();
	pair_unlink(&p);
	pair_put(&p.b, "new", bytes_text("mine"));
	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	checkpoint();
	pair_let_in(&p.a, &p.b, ROLE_WRITER);
	pair_steps_pass(&p, 90);
	assert_int_equal(count(&p.a, "new", "mine"), 1);
	pair_same(&p);
}

/* The device is back before the first checkpoint, which a member or the device itself makes. */
static void test_quarantined_edits_are_saved_at_the_next_checkpoint(void **state)
{
	(void)state;
	for (enum role role = ROLE_WRITER; role <= ROLE_ADMIN; role++) {
		if (role > ROLE_WRITER)
			pair_fini(&p);
		begin(ROLE_WRITER);
		put_files();
		pair_unlink(&p);
		edit_offline();
		pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
		change_files(&p.a);
		pair_let_in(&p.a, &p.b, role);
		pair_steps_pass(&p, 90);
		assert_int_equal(pair_entries(&p.b), 1);
		OK(node_checkpoint_request(role == ROLE_ADMIN ? p.b.node : p.a.node));
		pair_steps_pass(&p, 150);
		assert_rescued(true);
		OK(pair_unlink_name(&p.a, "new"));
		checkpoint();
		assert_rescued(false);
	}
}

static void put_bundles(const char *prefix, unsigned bundles)
{
	for (unsigned k = 0; k < bundles; k++) {
		char name[32];

		(void)snprintf(name, sizeof(name), "%s%u", prefix, k);
		pair_put(&p.b, name, bytes_text(prefix));
		OK(pair_step(&p.b, &(struct event){.kind = EV_CUT}));
		pair_steps_pass(&p, 2);
	}
}

/* Return an image of B that precedes a checkpoint, but has all bundles of B's log within it. */
static struct side take_image_and_checkpoint(void)
{
	begin(ROLE_WRITER);
	put_files();
	const struct side image = p.b;

	change_files(&p.a);
	checkpoint();
	return image;
}

/* B sends three bundles to A.  It is then restored, reuses their numbers offline, and is retired.
 */
static void fork_and_retire(const struct side *image, unsigned bundles)
{
	put_bundles("before", 3);
	pair_steps_restore(&p.b, image);
	pair_edit(&p.b, "deleted", bytes_text("mine"));
	put_bundles("after", bundles);
	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
}

/* Invite B again, and end the link before it has received any bundle after the checkpoint. */
static void load_without_link(void)
{
	pair_let_in(&p.a, &p.b, ROLE_ADMIN);
	for (unsigned k = 0; k < 10000 && !rescue(&p.b).is_read_only; k++)
		creep();
	assert_true(rescue(&p.b).is_read_only);
	pair_unlink(&p);
	pair_steps_pass(&p, 30);
}

static void assert_branch_rescued(unsigned bundles)
{
	assert_int_equal(count(&p.b, "after", "after"), bundles);
	assert_int_equal(count(&p.b, "deleted (conflict second ", "mine"), 1);
	assert_int_equal(rescue(&p.b).unchecked, 0);
}

/* The retirement seems to accept B's new branch until the other one arrives. */
static void test_edits_in_a_branch_that_the_retirement_did_not_mean_are_saved(void **state)
{
	(void)state;
	for (unsigned bundles = 1; bundles <= 4; bundles++) {
		if (bundles > 1)
			pair_fini(&p);
		const struct side image = take_image_and_checkpoint();

		fork_and_retire(&image, bundles);
		load_without_link();
		pair_link(&p);
		pair_steps_pass(&p, 30);
		pair_same(&p);
		assert_int_equal(count(&p.b, "before", "before"), 3);
		assert_branch_rescued(bundles);
	}
}

static void test_saving_waits_for_the_member_that_has_the_other_branch(void **state)
{
	(void)state;
	const struct side image = take_image_and_checkpoint();
	struct side *c = pair_add(&p, "third");

	pair_let_in(&p.a, c, ROLE_WRITER);
	pair_steps_pass(&p, 30);
	pair_meet(&p.a, &p.b);
	fork_and_retire(&image, 1);
	load_without_link();
	pair_meet(c, &p.b);
	pair_steps_pass(&p, 90);
	pair_meet(&p.a, &p.b);
	pair_steps_pass(&p, 30);
	assert_branch_rescued(1);
}

static void test_edits_are_saved_if_no_member_has_the_other_branch(void **state)
{
	(void)state;
	const struct side image = take_image_and_checkpoint(), of_a = p.a;

	fork_and_retire(&image, 1);
	load_without_link();
	pair_steps_restore(&p.a, &of_a);
	pair_link(&p);
	pair_steps_pass(&p, 90);
	pair_same(&p);
	assert_branch_rescued(1);
}

static void test_the_last_member_saves_its_edits_without_the_other_branch(void **state)
{
	(void)state;
	const struct side image = take_image_and_checkpoint();

	fork_and_retire(&image, 1);
	load_without_link();
	pair_steps_admit(&p.b, MEMBER_RETIRE, &p.a);
	pair_steps_pass(&p, 30);
	assert_branch_rescued(1);
}

/* ---- versions that their author has lost ---- */

/* A writes files that B receives.  A then goes back to an image, and continues without B. */
static void lose_changes_of_the_admin(enum role role, bool are_in_base)
{
	begin(role);
	pair_put(&p.a, "both", bytes_text("base"));
	pair_put(&p.a, "untouched", bytes_text("base"));
	pair_steps_pass(&p, 1);
	const struct side image = p.a;

	pair_edit(&p.a, "both", bytes_text("lost"));
	pair_put(&p.a, "new", bytes_text("lost"));
	pair_steps_pass(&p, 1);
	if (are_in_base)
		checkpoint();
	pair_put(&p.a, "last", bytes_text("lost"));
	pair_steps_pass(&p, 1);
	pair_steps_restore(&p.a, &image);
	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	pair_edit(&p.a, "both", bytes_text("seen"));
	checkpoint();
	OK(pair_unlink_name(&p.a, "untouched"));
	checkpoint();
	pair_let_in(&p.a, &p.b, role);
	pair_steps_pass(&p, 90);
}

static void assert_lost_changes_are_back(void)
{
	pair_same(&p);
	assert_int_equal(count(&p.a, "both", "seen"), 1);
	assert_int_equal(count(&p.a, "both (conflict ", "lost"), 1);
	assert_int_equal(count(&p.a, "new", "lost"), 1);
	assert_int_equal(count(&p.a, "last", "lost"), 1);
	assert_int_equal(pair_entries(&p.a), 4);
	assert_int_equal(rescue(&p.b).unchecked, 0);
}

static void test_the_versions_of_an_abandoned_base_are_saved(void **state)
{
	(void)state;
	lose_changes_of_the_admin(ROLE_WRITER, true);
	assert_lost_changes_are_back();
}

static void test_the_versions_of_an_abandoned_branch_are_saved(void **state)
{
	(void)state;
	lose_changes_of_the_admin(ROLE_WRITER, false);
	assert_lost_changes_are_back();
}

static void test_a_reader_keeps_abandoned_versions_until_it_may_write(void **state)
{
	(void)state;
	lose_changes_of_the_admin(ROLE_READER, true);
	assert_true(rescue(&p.b).needs_write_access);
	OK(pair_step(&p.a,
		     &(struct event){.kind = EV_ADMIT,
				     .member = {MEMBER_ROLE, p.b.config.device.pub, ROLE_WRITER}}));
	pair_steps_pass(&p, 30);
	assert_lost_changes_are_back();
}

/* B loads a checkpoint that lacks a file which it has open.  The next daemon gets the write. */
static void test_an_open_file_keeps_its_place_across_a_hand_over(void **state)
{
	struct node_stat after;
	struct shown entry;

	(void)state;
	begin(ROLE_WRITER);
	put_files();
	const struct side image = p.b;

	change_files(&p.a);
	checkpoint();
	pair_steps_restore(&p.b, &image);
	OK(pair_lookup(&p.b, "deleted", &entry));
	const uint64_t file = pair_open(&p.b, entry.id, true);

	pair_link(&p);
	pair_steps_pass(&p, 90);
	assert_int_equal(pair_entries(&p.b), 1);
	pair_steps_hand_over(&p, &p.b);
	OK(node_stat(p.b.node, entry.id, file, &after));
	assert_int_equal(after.a.mode, 0644);
	pair_link(&p);
	OK(pair_write(&p.b, file, 0, bytes_text("mine")));
	OK(pair_close(&p.b, file, true));
	pair_steps_pass(&p, 5);
	assert_int_equal(count(&p.a, "deleted (conflict", "mine"), 1);
	pair_same(&p);
}

/* Later records overtake the version of an open file.  A joiner has them all in one run. */
static void test_an_abandoned_version_that_was_overtaken_is_saved(void **state)
{
	struct inode_id dir;

	(void)state;
	begin(ROLE_WRITER);
	const uint64_t file = pair_open(&p.b, pair_put(&p.b, "slow", bytes_text("base")), true);

	pair_steps_pass(&p, 5);
	p.b.hold_seals = true;
	OK(pair_write(&p.b, file, 0, bytes_text("lost")));
	OK(pair_step(&p.b, &(struct event){.kind = EV_CUT}));
	OK(pair_mkdir(&p.b, "dir", &dir));
	pair_steps_pass(&p, 5);
	assert_int_equal(pair_entries(&p.a), 2);
	const struct side image = p.a;
	struct side *c = pair_add(&p, "third");

	pair_seal_now(&p.b);
	pair_steps_pass(&p, 5);
	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	pair_unlink(&p);
	checkpoint();
	pair_let_in(&p.a, c, ROLE_WRITER);
	pair_steps_pass(&p, 90);
	assert_int_equal(count(c, "slow", "lost"), 1);
	pair_steps_restore(&p.a, &image);
	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	checkpoint();
	pair_put(&p.a, "later", bytes_text("seen"));
	checkpoint();
	pair_let_in(&p.a, c, ROLE_WRITER);
	pair_steps_pass(&p, 90);
	assert_int_equal(count(&p.a, "slow (conflict ", "lost"), 1);
	assert_int_equal(count(c, "slow (conflict ", "lost"), 1);
}

/* ---- versions that several devices have ---- */

/* Delete the files in A's root whose names begin with a prefix. */
static void unlink_all(const char *prefix)
{
	struct shown entry;

	while ((!pair_lookup(&p.a, prefix, &entry) ||
		!view_next(p.a.node->view, INODE_ROOT, bytes_text(prefix), &entry)) &&
	       !strncmp((const char *)entry.name, prefix, strlen(prefix))) {
		entry.name[entry.name_len] = 0;
		OK(pair_unlink_name(&p.a, (const char *)entry.name));
	}
}

/* A loses changes that B and a third device have.  Only the third, which is returned, has all. */
static struct side *lose_changes_that_two_devices_have(void)
{
	struct inode_id dir;

	begin(ROLE_WRITER);
	struct side *c = pair_add(&p, "third");

	pair_let_in(&p.a, c, ROLE_WRITER);
	pair_steps_pass(&p, 5);
	pair_meet(&p.a, &p.b);
	pair_put(&p.a, "both", bytes_text("base"));
	pair_steps_pass(&p, 5);
	const struct side image = p.a;

	pair_edit(&p.a, "both", bytes_text("lost"));
	pair_put(&p.a, "new", bytes_text("lost"));
	pair_put(&p.a, "new, edited", bytes_text("lost"));
	pair_put(&p.a, "kept", bytes_text("lost"));
	OK(pair_mkdir(&p.a, "dir", &dir));
	pair_steps_pass(&p, 5);
	pair_meet(&p.a, c);
	pair_edit(&p.a, "new, edited", bytes_text("later"));
	pair_put(&p.a, "last", bytes_text("later"));
	pair_steps_pass(&p, 5);
	pair_steps_restore(&p.a, &image);
	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	pair_steps_admit(&p.a, MEMBER_RETIRE, c);
	pair_edit(&p.a, "both", bytes_text("seen"));
	checkpoint();
	return c;
}

/* The second device learns of the first save from bundles, or from a later checkpoint. */
static void test_a_second_device_saves_only_what_the_first_lacked(void **state)
{
	(void)state;
	for (int checkpoints = 0; checkpoints <= 2; checkpoints += 2) {
		if (checkpoints)
			pair_fini(&p);
		struct side *c = lose_changes_that_two_devices_have();

		pair_let_in(&p.a, &p.b, ROLE_WRITER);
		pair_steps_pass(&p, 90);
		assert_int_equal(count(&p.a, "", "lost"), 4);
		assert_int_equal(pair_entries(&p.a), 6);
		unlink_all("new");
		unlink_all("both (");
		OK(pair_step(&p.a, &(struct event){.kind = EV_RMDIR,
						   .name.dir = INODE_ROOT,
						   .name.name = bytes_text("dir")}));
		for (int k = 0; k < checkpoints; k++) {
			pair_edit(&p.a, "both", bytes_text(k ? "seen" : "changed"));
			checkpoint();
		}
		pair_let_in(&p.a, c, ROLE_WRITER);
		pair_steps_pass(&p, 90);
		assert_int_equal(count(&p.a, "", "lost"), 1);
		assert_int_equal(count(&p.a, "last", "later"), 1);
		assert_int_equal(count(&p.a, "new, edited (conflict third ", "later"), 1);
		assert_int_equal(pair_entries(&p.a), 4);
		assert_int_equal(pair_entries(c), 4);
		assert_int_equal(rescue(c).unchecked, 0);
	}
}

/* The backup has edits that were never published, and is used again after they were saved. */
static void test_a_backup_that_is_restored_twice_saves_its_edits_once(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	put_files();
	pair_unlink(&p);
	edit_offline();
	const struct side image = p.b;

	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	change_files(&p.a);
	checkpoint();
	pair_let_in(&p.a, &p.b, ROLE_WRITER);
	pair_steps_pass(&p, 90);
	assert_rescued(true);
	unlink_all("new");
	unlink_all("deleted");
	checkpoint();
	pair_steps_restore(&p.b, &image);
	pair_link(&p);
	pair_steps_pass(&p, 90);
	pair_same(&p);
	assert_int_equal(count(&p.a, "", "mine"), 1);
	assert_int_equal(pair_entries(&p.a), 2);
}

static void move_into(struct side *s, const char *name, struct inode_id dir)
{
	struct event ev = {.kind = EV_RENAME};

	ev.rename.from_dir = INODE_ROOT;
	ev.rename.to_dir = dir;
	ev.rename.from = ev.rename.to = bytes_text(name);
	OK(pair_step(s, &ev));
}

/* Let A remove the empty directory "dir" and a checkpoint drop it.  Then restore B. */
static void drop_dir_and_restore(const struct side *image)
{
	OK(pair_step(&p.a,
		     &(struct event){.kind = EV_RMDIR,
				     .name = {.dir = INODE_ROOT, .name = bytes_text("dir")}}));
	checkpoint();
	pair_put(&p.a, "later", bytes_text("seen"));
	checkpoint();
	pair_steps_restore(&p.b, image);
}

/* B is restored from an image that has a directory with a file, which a checkpoint has dropped. */
static struct inode_id restore_with_dropped_dir(void)
{
	struct inode_id dir;

	begin(ROLE_WRITER);
	OK(pair_mkdir(&p.b, "dir", &dir));
	pair_put(&p.b, "old", bytes_text("base"));
	pair_put(&p.b, "known", bytes_text("known"));
	move_into(&p.b, "old", dir);
	pair_steps_pass(&p, 1);
	const struct side image = p.b;

	OK(pair_step(&p.a, &(struct event){.kind = EV_UNLINK,
					   .name = {.dir = dir, .name = bytes_text("old")}}));
	drop_dir_and_restore(&image);
	return dir;
}

/* The members skip another record in the bundle that creates a file, and then delete that file. */
static void test_a_renamed_file_is_not_saved_as_new(void **state)
{
	(void)state;
	const struct inode_id dir = restore_with_dropped_dir();
	struct inode_id moved;

	pair_put(&p.b, "new", bytes_text("mine"));
	OK(pair_mkdir(&p.b, "moved", &moved));
	move_into(&p.b, "moved", dir);
	OK(pair_step(&p.b, &(struct event){.kind = EV_CUT}));
	const struct side image = p.b;

	pair_link(&p);
	pair_steps_pass(&p, 90);
	OK(pair_unlink_name(&p.a, "new"));
	checkpoint();
	OK(pair_unlink_name(&p.a, "later"));
	checkpoint();
	pair_steps_restore(&p.b, &image);
	OK(pair_rename(&p.b, "new", "renamed"));
	pair_link(&p);
	pair_steps_pass(&p, 90);
	pair_same(&p);
	assert_int_equal(count(&p.a, "", "mine"), 1);
	assert_int_equal(count(&p.a, "renamed (conflict ", "mine"), 1);
}

static void link_into(struct side *s, struct inode_id file, struct inode_id dir, const char *name)
{
	struct event ev = {.kind = EV_LINK};

	ev.link.inode = file;
	ev.link.dir = dir;
	ev.link.name = bytes_text(name);
	OK(pair_step(s, &ev));
}

static struct inode_id id_of(struct side *s, const char *name)
{
	struct shown found;

	OK(pair_lookup(s, name, &found));
	return found.id;
}

/* Let B load the checkpoint and publish its changes.  Then make a checkpoint that has them. */
static void come_back(void)
{
	OK(pair_step(&p.b, &(struct event){.kind = EV_CUT}));
	pair_link(&p);
	pair_steps_pass(&p, 90);
	pair_same(&p);
	checkpoint();
	pair_same(&p);
}

/* Let A apply B's changes up to the creation of a file, and retire B before it hears anything. */
static void publish_and_leave(struct inode_id last)
{
	OK(pair_step(&p.b, &(struct event){.kind = EV_CUT}));
	const struct side image = p.b;

	pair_link(&p);
	for (unsigned k = 0; !log_applied_dot(p.a.node->log, (struct dot){last.inc, last.op});
	     k++) {
		assert_true(k < 10000);
		creep();
	}
	pair_unlink(&p);
	pair_put_back(&p.b, &image);
	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	checkpoint();
}

static void test_a_file_moved_into_a_dropped_dir_stays(void **state)
{
	(void)state;
	const struct inode_id dir = restore_with_dropped_dir();

	move_into(&p.b, "known", dir);
	come_back();
	assert_int_equal(count(&p.a, "", "known"), 1);
}

static void test_a_file_moved_over_a_dropped_file_stays(void **state)
{
	(void)state;
	const struct inode_id dir = restore_with_dropped_dir();

	OK(pair_rename(&p.b, "known", "old"));
	move_into(&p.b, "old", dir);
	come_back();
	assert_int_equal(count(&p.a, "old", "known"), 1);
	assert_int_equal(pair_entries(&p.a), 2);
}

static void test_a_file_linked_into_a_dropped_dir_stays(void **state)
{
	(void)state;
	const struct inode_id dir = restore_with_dropped_dir();

	link_into(&p.b, id_of(&p.b, "known"), dir, "link");
	OK(pair_step(&p.b, &(struct event){.kind = EV_CUT}));
	OK(pair_unlink_name(&p.b, "known"));
	come_back();
	assert_int_equal(count(&p.a, "link", "known"), 1);
}

/* B links a file in a bundle whose number the checkpoint has for another bundle. */
static void link_in_abandoned_bundle(bool is_deleted)
{
	begin(ROLE_WRITER);
	pair_put(&p.a, "known", bytes_text("known"));
	pair_put(&p.b, "first", bytes_text("base"));
	pair_steps_pass(&p, 1);
	const struct side image = p.b;

	pair_put(&p.b, "second", bytes_text("seen"));
	if (is_deleted)
		OK(pair_unlink_name(&p.a, "known"));
	checkpoint();
	pair_steps_restore(&p.b, &image);
	link_into(&p.b, id_of(&p.b, "known"), INODE_ROOT, "link");
	OK(pair_step(&p.b, &(struct event){.kind = EV_CUT}));
}

/* B removes the old name in a new log, which the members apply. */
static void test_a_file_whose_new_name_is_abandoned_is_saved(void **state)
{
	(void)state;
	link_in_abandoned_bundle(false);
	const uint64_t old_log = log_current(p.b.node->log);

	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	pair_let_in(&p.a, &p.b, ROLE_WRITER);
	for (unsigned k = 0; log_current(p.b.node->log) == old_log; k++) {
		assert_true(k < 10000);
		creep();
	}
	OK(pair_unlink_name(&p.b, "known"));
	pair_steps_pass(&p, 90);
	pair_same(&p);
	assert_int_equal(count(&p.a, "", "known"), 1);
	assert_int_equal(count(&p.a, "link (conflict ", "known"), 1);
}

static void test_an_abandoned_name_of_a_deleted_file_gets_a_copy(void **state)
{
	(void)state;
	link_in_abandoned_bundle(true);
	OK(pair_unlink_name(&p.b, "known"));
	pair_link(&p);
	pair_steps_pass(&p, 90);
	pair_same(&p);
	assert_int_equal(count(&p.a, "", "known"), 1);
	assert_int_equal(count(&p.a, "link (conflict ", "known"), 1);
}

static void test_a_dir_moved_into_a_dropped_dir_keeps_its_files(void **state)
{
	(void)state;
	const struct inode_id dir = restore_with_dropped_dir();
	struct inode_id moved;
	struct shown found;

	OK(pair_mkdir(&p.b, "moved", &moved));
	move_into(&p.b, "known", moved);
	move_into(&p.b, "moved", dir);
	come_back();
	OK(view_lookup(p.a.node->view, id_of(&p.a, "moved"), bytes_text("known"), &found));
}

static void test_a_moved_file_stays_if_its_author_never_returns(void **state)
{
	(void)state;
	const struct inode_id dir = restore_with_dropped_dir();

	OK(pair_rename(&p.b, "known", "old"));
	move_into(&p.b, "old", dir);
	publish_and_leave(pair_put(&p.b, "last", bytes_text("last")));
	assert_int_equal(count(&p.a, "old", "known"), 1);
}

static void test_a_conflict_copy_moved_into_a_dropped_dir_stays(void **state)
{
	(void)state;
	struct inode_id dir;
	struct shown copy;

	begin(ROLE_WRITER);
	OK(pair_mkdir(&p.a, "dir", &dir));
	pair_put(&p.a, "file", bytes_text("base"));
	pair_steps_pass(&p, 1);
	pair_unlink(&p);
	pair_edit(&p.a, "file", bytes_text("of A"));
	pair_edit(&p.b, "file", bytes_text("of B"));
	pair_link(&p);
	pair_steps_pass(&p, 5);
	const struct side image = p.b;

	drop_dir_and_restore(&image);
	OK(view_next(p.b.node->view, INODE_ROOT, bytes_text("file"), &copy));
	assert_int_equal(copy.kind, SHOWN_COPY);
	move_into(&p.b, (const char *)copy.name, dir);
	come_back();
	assert_int_equal(count(&p.a, "file", "of A"), 1);
	assert_int_equal(count(&p.a, "file", "of B"), 1);
}

static void test_a_new_file_moved_over_a_dropped_file_is_not_duplicated(void **state)
{
	(void)state;
	const struct inode_id dir = restore_with_dropped_dir();
	const struct inode_id file = pair_put(&p.b, "old", bytes_text("mine"));
	struct shown found;

	move_into(&p.b, "old", dir);
	publish_and_leave(file);
	pair_start(&p.b);
	pair_let_in(&p.a, &p.b, ROLE_WRITER);
	pair_steps_pass(&p, 90);
	pair_same(&p);
	assert_int_equal(count(&p.a, "old", "mine"), 1);
	assert_int_equal(pair_lookup(&p.a, "dir", &found), ERR_NOENT);
}

static struct inode_id make_symlink(struct side *s, struct inode_id dir, const char *name)
{
	struct event ev = {.kind = EV_MAKE};

	ev.make.dir = dir;
	ev.make.name = bytes_text(name);
	ev.make.what = (struct make){.type = TYPE_SYMLINK, .mode = 0777, .target = bytes_text("x")};
	OK(pair_step(s, &ev));
	return ev.make.inode;
}

/* git stores each object under a temporary name, and then links it. */
static void test_a_file_created_in_a_dropped_dir_keeps_its_path(void **state)
{
	(void)state;
	const struct inode_id dir = restore_with_dropped_dir();
	struct shown found;

	link_into(&p.b, make_symlink(&p.b, dir, "tmp"), dir, "object");
	OK(pair_step(&p.b, &(struct event){.kind = EV_UNLINK,
					   .name = {.dir = dir, .name = bytes_text("tmp")}}));
	come_back();
	assert_int_equal(pair_lookup(&p.a, "object", &found), ERR_NOENT);
	OK(view_lookup(p.a.node->view, id_of(&p.a, "dir"), bytes_text("object"), &found));
}

static void test_a_file_that_left_a_dropped_dir_and_went_back_stays(void **state)
{
	(void)state;
	const struct inode_id dir = restore_with_dropped_dir();
	const struct inode_id file = make_symlink(&p.b, dir, "first");
	struct shown found;

	link_into(&p.b, file, INODE_ROOT, "second");
	link_into(&p.b, file, dir, "third");
	OK(pair_unlink_name(&p.b, "second"));
	publish_and_leave(pair_put(&p.b, "last", bytes_text("last")));
	OK(pair_lookup(&p.a, "third", &found));
}

/* The members apply only the second name and its removal, and a checkpoint has both. */
static void test_a_file_left_only_in_a_dropped_dir_is_saved(void **state)
{
	(void)state;
	for (int cuts = 0; cuts < 4; cuts++) {
		if (cuts)
			pair_fini(&p);
		const struct inode_id dir = restore_with_dropped_dir();
		const struct inode_id file = make_symlink(&p.b, dir, "first");
		struct shown found;

		if (cuts & 1)
			OK(pair_step(&p.b, &(struct event){.kind = EV_CUT}));
		link_into(&p.b, file, INODE_ROOT, "second");
		if (cuts & 2)
			OK(pair_step(&p.b, &(struct event){.kind = EV_CUT}));
		OK(pair_unlink_name(&p.b, "second"));
		publish_and_leave(pair_put(&p.b, "last", bytes_text("last")));
		pair_start(&p.b);
		pair_let_in(&p.a, &p.b, ROLE_WRITER);
		pair_steps_pass(&p, 90);
		pair_same(&p);
		OK(view_lookup(p.a.node->view, id_of(&p.a, "dir"), bytes_text("first"), &found));
	}
}

/* The members delete the file under its second name, which B renames without knowing that. */
static void test_a_file_that_left_a_dropped_dir_stays_deleted(void **state)
{
	(void)state;
	const struct inode_id dir = restore_with_dropped_dir();
	struct shown found;

	link_into(&p.b, make_symlink(&p.b, dir, "first"), INODE_ROOT, "second");
	OK(pair_step(&p.b, &(struct event){.kind = EV_UNLINK,
					   .name = {.dir = dir, .name = bytes_text("first")}}));
	publish_and_leave(pair_put(&p.b, "last", bytes_text("last")));
	OK(pair_unlink_name(&p.a, "second"));
	checkpoint();
	OK(pair_unlink_name(&p.a, "later"));
	checkpoint();
	pair_start(&p.b);
	OK(pair_rename(&p.b, "second", "third"));
	pair_let_in(&p.a, &p.b, ROLE_WRITER);
	pair_steps_pass(&p, 90);
	pair_same(&p);
	assert_int_equal(pair_lookup(&p.a, "third", &found), ERR_NOENT);
}

/* ---- revived files ---- */

static struct side *add_first_release(const char *name)
{
	struct side *old = pair_add(&p, name);

	pair_stop(old);
	old->config.rules = old->config.checkpoint_bytes = 0;
	old->config.io = (struct node_io){.arg = NULL};
	pair_start(old);
	return old;
}

static void upgrade(struct side *s)
{
	s->config.rules = p.a.config.rules;
	s->config.checkpoint_bytes = p.a.config.checkpoint_bytes;
	restart(s);
}

/* Let a checkpoint drop the file "deleted".  A device of the first release writes no discard. */
static void delete_and_drop(bool has_discard)
{
	begin(ROLE_WRITER);
	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	pair_put(&p.a, "before", bytes_text("renamed"));
	pair_put(&p.a, "deleted", bytes_text("kept"));
	pair_put(&p.a, "after", bytes_text("renamed"));
	pair_steps_pass(&p, 1);
	struct side *remover = has_discard ? pair_add(&p, "third") : add_first_release("third");

	pair_let_in(&p.a, remover, ROLE_WRITER);
	pair_steps_pass(&p, 1);
	OK(pair_unlink_name(remover, "deleted"));
	pair_steps_pass(&p, 5);
	pair_steps_admit(&p.a, MEMBER_RETIRE, remover);
	pair_unlink(&p);
	checkpoint();
}

/* Let a device of the first release join, and rename all files before the deletion arrives. */
static struct side *join_and_rename(void)
{
	struct event invite = {.kind = EV_INVITE,
			       .invite = {.role = ROLE_WRITER, .expires_ms = INT64_MAX}};
	struct side *old = add_first_release("old");
	struct shown found;

	memset(invite.invite.secret, 0xff, sizeof(invite.invite.secret));
	OK(pair_step(&p.a, &invite));
	p.ends[0] = &p.a;
	p.ends[1] = old;
	pair_link_to_join(&p, invite.invite.secret);
	for (unsigned k = 0; pair_lookup(old, "after", &found); k++) {
		assert_true(k < 10000);
		creep();
	}
	OK(pair_rename(old, "before", "first"));
	OK(pair_rename(old, "deleted", "revived"));
	OK(pair_rename(old, "after", "last"));
	return old;
}

static void assert_revived_copies(struct side *old, const char *name, unsigned copies)
{
	pair_steps_pass(&p, 90);
	assert_int_not_equal(log_base_number(old->node->log), 0);
	for (int k = 0; k < 2; k++) {
		assert_int_equal(count(p.ends[k], name, "kept"), copies);
		assert_int_equal(count(p.ends[k], "", "kept"), copies);
	}
}

static void test_a_revived_file_is_saved(void **state)
{
	(void)state;
	for (int has_discard = 0; has_discard <= 1; has_discard++) {
		if (has_discard)
			pair_fini(&p);
		delete_and_drop(has_discard);
		struct side *old = join_and_rename();

		pair_steps_pass(&p, 5);
		OK(pair_rename(old, "revived", "moved"));
		pair_steps_pass(&p, 150);
		assert_int_equal(count(&p.a, "moved", "kept"), 1);
		upgrade(old);
		pair_link(&p);
		assert_revived_copies(old, "moved (conflict old ", 1);
		assert_int_equal(pair_entries(&p.a), 3);
	}
}

/* The device misses the deletion of another file that it has renamed, which must stay deleted. */
static void test_a_retired_device_saves_only_the_file_that_it_revived(void **state)
{
	(void)state;
	delete_and_drop(true);
	struct side *old = join_and_rename();

	pair_steps_pass(&p, 5);
	OK(pair_rename(old, "revived", "moved"));
	pair_steps_pass(&p, 5);
	pair_unlink(&p);
	OK(pair_rename(old, "last", "unseen"));
	pair_steps_admit(&p.a, MEMBER_RETIRE, old);
	OK(pair_unlink_name(&p.a, "last"));
	pair_steps_pass(&p, 5);
	checkpoint();
	upgrade(old);
	pair_let_in(&p.a, old, ROLE_WRITER);
	assert_revived_copies(old, "moved (conflict first ", 1); /* A has loaded before it */
	assert_int_equal(pair_entries(&p.a), 2);
}

static void test_a_rename_without_the_deletion_revives_nothing(void **state)
{
	(void)state;
	delete_and_drop(true);
	struct side *old = join_and_rename();

	pair_unlink(&p);
	OK(pair_rename(old, "revived", "moved"));
	pair_steps_admit(&p.a, MEMBER_RETIRE, old);
	pair_steps_pass(&p, 5); /* A returns to its base, and no longer sends the deletion */
	upgrade(old);
	pair_let_in(&p.a, old, ROLE_WRITER);
	assert_revived_copies(old, "moved (conflict old ", 0);
}

static void test_a_rename_before_the_deletion_arrives_gets_a_copy(void **state)
{
	(void)state;
	for (int has_discard = 0; has_discard <= 1; has_discard++) {
		if (has_discard)
			pair_fini(&p);
		delete_and_drop(has_discard);
		struct side *old = join_and_rename();

		OK(pair_rename(old, "revived", "moved"));
		pair_steps_pass(&p, 150);
		upgrade(old);
		pair_link(&p);
		assert_revived_copies(old, "moved (conflict old ", 1);
	}
}

/* B's last rename has seen the first deletion, but not the second. */
static void test_a_revived_file_that_was_deleted_again_stays_deleted(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	pair_put(&p.a, "deleted", bytes_text("kept"));
	pair_steps_pass(&p, 5);
	pair_unlink(&p);
	OK(pair_unlink_name(&p.a, "deleted"));
	OK(pair_rename(&p.b, "deleted", "revived"));
	pair_link(&p);
	pair_steps_pass(&p, 5);
	pair_unlink(&p);
	OK(pair_rename(&p.b, "revived", "moved"));
	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	OK(pair_unlink_name(&p.a, "revived"));
	pair_steps_pass(&p, 5);
	checkpoint();
	pair_let_in(&p.a, &p.b, ROLE_WRITER);
	pair_steps_pass(&p, 90);
	assert_int_not_equal(log_base_number(p.b.node->log), 0);
	assert_int_equal(pair_entries(&p.a), 0);
	assert_int_equal(pair_entries(&p.b), 0);
}

/* ---- forks that a load takes back ---- */

/* Let a copy of A's store write a file, and give it to B.  The copy may first get B's bundles. */
static void deliver_and_stop(struct side *copy)
{
	pair_meet(copy, &p.b);
	pair_steps_pass(&p, 5);
	pair_unlink(&p);
	pair_stop(copy);
}

static void write_in_copy(struct side *copy, const char *name, bool has_seen_b)
{
	pair_start(copy);
	if (has_seen_b) {
		pair_meet(copy, &p.b);
		pair_steps_pass(&p, 2);
		pair_unlink(&p);
	}
	pair_put(copy, name, bytes_text("copy"));
	OK(pair_step(copy, &(struct event){.kind = EV_CUT}));
	deliver_and_stop(copy);
}

static void assert_same_vectors(void)
{
	assert_true(vector_equal(log_held(p.a.node->log), log_held(p.b.node->log)));
	assert_int_equal(log_waiting(p.a.node->log) + log_waiting(p.b.node->log), 0);
	pair_same(&p);
}

/* A's log forks after the cut.  One branch depends on a branch of B's log that the base lacks. */
static void test_a_fork_ends_if_the_load_drops_its_proof(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	pair_put(&p.a, "first", bytes_text("base"));
	put_files();
	const struct side image = p.b;
	struct side *dropped = pair_copy(&p.a), *kept = pair_copy(&p.a);

	pair_edit(&p.b, "both", bytes_text("seen"));
	checkpoint();
	pair_steps_restore(&p.b, &image);
	for (int k = 0; k < 3; k++) {
		pair_edit(&p.b, "both", bytes_text("mine"));
		OK(pair_step(&p.b, &(struct event){.kind = EV_CUT}));
	}
	write_in_copy(dropped, "dropped", true);
	write_in_copy(kept, "kept", false);
	assert_int_equal(log_forks(p.b.node->log), 1);
	pair_meet(&p.a, &p.b);
	pair_steps_pass(&p, 90);
	/* An expected failure: this should be 0.  The dropped branch's bundle has the number of one
	 * that B still holds, so it waits until the session ends. */
	assert_int_equal(log_waiting(p.a.node->log), 1);
	pair_meet(&p.a, &p.b);
	pair_steps_pass(&p, 5);
	assert_same_vectors();
	assert_int_equal(count(&p.a, "both", "mine"), 1);
	assert_int_equal(count(&p.a, "kept", "copy"), 1);
	pair_put(&p.b, "later", bytes_text("mine"));
	restart(&p.b);
	pair_link(&p);
	pair_steps_pass(&p, 30);
	assert_same_vectors();
	assert_int_equal(count(&p.a, "later", "mine"), 1);
	pair_unlink(&p);
	pair_stop(&p.a);
	pair_start(dropped); /* the author finds that B has saved its version */
	pair_meet(dropped, &p.b);
	pair_steps_pass(&p, 90);
	assert_int_equal(count(&p.b, "dropped", "copy"), 1);
}

/* ---- bundles that a load drops ---- */

/* B is restored, and writes beyond the cut.  A copy of A's store sees that, writes, and is lost. */
static void test_versions_that_depend_on_an_ended_branch_are_saved(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	pair_put(&p.a, "edited", bytes_text("base"));
	put_files();
	const struct side image = p.b;
	struct side *lost = pair_copy(&p.a);

	pair_edit(&p.b, "both", bytes_text("seen"));
	OK(pair_unlink_name(&p.b, "untouched"));
	checkpoint();
	pair_steps_restore(&p.b, &image);
	for (int k = 0; k < 3; k++) {
		pair_edit(&p.b, "both", bytes_text("mine"));
		OK(pair_step(&p.b, &(struct event){.kind = EV_CUT}));
	}
	pair_start(lost);
	pair_edit(lost, "deleted", bytes_text("independent"));
	OK(pair_step(lost, &(struct event){.kind = EV_CUT}));
	pair_meet(lost, &p.b);
	pair_steps_pass(&p, 5);
	pair_edit(lost, "edited", bytes_text("lost"));
	pair_put(lost, "new", bytes_text("lost"));
	pair_put(lost, "removed", bytes_text("lost"));
	pair_steps_pass(&p, 5);
	OK(pair_unlink_name(lost, "removed"));
	pair_steps_pass(&p, 5);
	pair_unlink(&p);
	pair_stop(lost);
	assert_int_equal(count(&p.b, "", "lost"), 2);
	pair_meet(&p.a, &p.b);
	pair_steps_pass(&p, 90);
	assert_same_vectors();
	assert_int_equal(count(&p.a, "new", "lost"), 1);
	assert_int_equal(count(&p.a, "edited (conflict ", "lost"), 1);
	assert_int_equal(count(&p.a, "edited", "base"), 1);
	assert_int_equal(count(&p.a, "", "independent"), 1);
	assert_int_equal(count(&p.a, "both (conflict ", "mine"), 1);
	assert_int_equal(pair_entries(&p.a), 6);
}

/* B knows both branches of A's log.  The checkpoint has one of them, and does not know the fork. */
static void test_the_versions_of_a_known_branch_are_saved(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	pair_put(&p.a, "first", bytes_text("base"));
	pair_steps_pass(&p, 1);
	struct side *lost = pair_copy(&p.a);

	pair_put(&p.a, "deleted", bytes_text("base"));
	pair_steps_pass(&p, 1);
	pair_unlink(&p);
	write_in_copy(lost, "new", false);
	assert_int_equal(log_forks(p.b.node->log), 1);
	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	OK(pair_unlink_name(&p.a, "deleted"));
	checkpoint();
	pair_let_in(&p.a, &p.b, ROLE_WRITER);
	pair_steps_pass(&p, 90);
	assert_same_vectors();
	assert_int_equal(count(&p.a, "new", "copy"), 1);
	assert_int_equal(pair_entries(&p.a), 2);
}

/*
 * Two copies of A's store publish the same edit, one of them in A's log and beyond the cut.  The
 * load drops that bundle.  A then uses its number for a removal, which has not seen the edit.
 */
static void test_a_dropped_bundle_repeats_no_record(void **state)
{
	struct inode_id made;

	(void)state;
	begin(ROLE_WRITER);
	pair_put(&p.a, "edited", bytes_text("base"));
	pair_steps_pass(&p, 1);
	pair_unlink(&p);
	struct side *dropped = pair_copy(&p.a);

	pair_start(dropped);
	dropped->hold_bundles = true;
	OK(pair_mkdir(dropped, "first", &made));
	OK(pair_step(dropped, &(struct event){.kind = EV_CUT}));
	pair_edit(dropped, "edited", bytes_text("copy"));
	OK(pair_step(dropped, &(struct event){.kind = EV_CUT}));
	struct side *moved = pair_copy(dropped);

	dropped->hold_bundles = false;
	pair_bundle_now(dropped, ERR_OK);
	deliver_and_stop(dropped);
	moved->moved = true;
	pair_start(moved);
	deliver_and_stop(moved);
	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	pair_put(&p.a, "other", bytes_text("base"));
	checkpoint();
	OK(pair_unlink_name(&p.a, "edited"));
	pair_let_in(&p.a, &p.b, ROLE_WRITER);
	pair_steps_pass(&p, 90);
	assert_same_vectors();
	assert_int_equal(count(&p.b, "edited", "copy"), 1);
	restart(&p.b);
	pair_link(&p);
	pair_steps_pass(&p, 30);
	assert_same_vectors();
}

/* ---- purged files ---- */

/* Purge a name in the root, and return the number of versions that the plan has announced. */
static uint64_t purge(const char *name)
{
	struct purge_plan_config config = {
		.name = bytes_text(name), .path = name, .now_t = node_purge_now(p.a.node)};
	struct purge_plan *plan;
	uint64_t announced = 0;
	enum err e;

	past_root(&config.parent);
	OK(purge_plan_new(p.a.node->view, &config, &plan));
	while ((e = node_purge_plan(p.a.node, plan)) == ERR_AGAIN)
		continue;
	OK(e);
	const struct purge_result *result = purge_plan_result(plan);
	struct purge_request request = {.what = PURGE_ASK, .list = result->list};

	for (uint32_t k = 0; k < result->item_count; k++)
		announced += result->items[k].versions;
	OK(pair_step(&p.a, &(struct event){.kind = EV_PURGE, .purge = &request}));
	purge_plan_free(plan);
	pair_steps_pass(&p, 150);
	for (struct side *s = &p.a; s; s = s == &p.a ? &p.b : NULL) {
		if (node_role(p.a.node, &s->config.device.pub) == ROLE_NONE)
			continue;
		request = (struct purge_request){.what = PURGE_FILES_ERASED,
						 .number = node_purge_files_due(s->node)};
		assert_true(request.number > 0);
		OK(pair_step(s, &(struct event){.kind = EV_PURGE, .purge = &request}));
	}
	pair_steps_pass(&p, 1);
	return announced;
}

static bool has_old_version(struct side *s, struct inode_id file)
{
	struct walk versions = history_versions(file, UINT64_MAX);
	auto_past past = {0};

	return history_versions_next(s->node->view, &versions, &past);
}

/* The late edit of "other" has the same contents, but its file still has a name in the history. */
static void test_a_second_purge_erases_a_late_edit_of_a_purged_file(void **state)
{
	struct shown copy;

	(void)state;
	begin(ROLE_WRITER);
	const struct inode_id secret = pair_put(&p.b, "secret", bytes_text("base"));
	const struct inode_id other = pair_put(&p.b, "other", bytes_text("base"));

	pair_steps_pass(&p, 1);
	const struct side image = p.b;

	OK(pair_unlink_name(&p.a, "secret"));
	OK(pair_unlink_name(&p.a, "other"));
	pair_steps_pass(&p, 150);
	assert_int_equal(purge("secret"), 1);
	assert_false(has_old_version(&p.a, secret));
	pair_steps_restore(&p.b, &image);
	pair_edit(&p.b, "secret", bytes_text("more"));
	pair_edit(&p.b, "secret", bytes_text("mine"));
	pair_edit(&p.b, "other", bytes_text("mine"));
	pair_link(&p);
	pair_steps_pass(&p, 90);
	assert_int_equal(count(&p.a, "secret (conflict second ", "mine"), 1);
	assert_true(has_old_version(&p.a, secret));

	OK(view_next(p.a.node->view, INODE_ROOT, bytes_text("secret"), &copy));
	copy.name[copy.name_len] = 0;
	OK(pair_unlink_name(&p.a, (const char *)copy.name));
	pair_steps_pass(&p, 150);
	assert_int_equal(purge("secret"), 3);
	assert_false(has_old_version(&p.a, secret) || has_old_version(&p.b, secret));
	assert_true(has_old_version(&p.a, other) && has_old_version(&p.b, other));
}

/* A renames a file and loses that in a restore.  B has the new name, but never touched the file. */
static void test_a_rename_by_another_device_brings_no_purged_file_back(void **state)
{
	(void)state;
	for (int is_purged = 0; is_purged <= 1; is_purged++) {
		if (is_purged)
			pair_fini(&p);
		begin(ROLE_WRITER);
		pair_put(&p.a, "secret", bytes_text("base"));
		pair_steps_pass(&p, 1);
		const struct side image = p.a;

		OK(pair_rename(&p.a, "secret", "renamed"));
		pair_steps_pass(&p, 1);
		pair_steps_restore(&p.a, &image);
		pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
		OK(pair_unlink_name(&p.a, "secret"));
		checkpoint();
		if (is_purged)
			assert_int_equal(purge("secret"), 1);
		pair_let_in(&p.a, &p.b, ROLE_WRITER);
		pair_steps_pass(&p, 90);
		pair_same(&p);
		assert_int_equal(count(&p.a, "renamed (conflict ", "base"), !is_purged);
		assert_int_equal(pair_entries(&p.a), !is_purged);
	}
}

static void test_a_purged_file_returns_only_if_it_was_renamed(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	put_files();
	const struct side image = p.b;

	change_files(&p.a);
	pair_steps_pass(&p, 150);
	assert_int_equal(purge("deleted"), 1);
	assert_int_equal(purge("untouched"), 1);
	pair_steps_restore(&p.b, &image);
	OK(pair_rename(&p.b, "deleted", "renamed"));
	come_back();
	assert_int_equal(count(&p.a, "renamed (conflict ", "base"), 1);
	assert_int_equal(pair_entries(&p.a), 2);
}

/* ---- names and metadata ---- */

static void test_a_rename_of_a_file_that_was_edited_gets_no_copy(void **state)
{
	(void)state;
	const struct side image = take_image_and_checkpoint();

	pair_steps_restore(&p.b, &image);
	OK(pair_rename(&p.b, "both", "renamed"));
	come_back();
	assert_int_equal(count(&p.a, "renamed", "seen"), 1);
	assert_int_equal(pair_entries(&p.a), 1);
}

static void test_a_renamed_file_gets_its_contents_from_the_history(void **state)
{
	static uint8_t large[300000];
	struct view_attr attr;
	struct shown copy;
	uint64_t local;

	(void)state;
	memset(large, 'x', sizeof(large));
	begin(ROLE_WRITER);
	const struct inode_id file = pair_put(&p.a, "large", BYTES_OF(large));

	for (unsigned k = 0; view_stat(p.b.node->view, file, &attr) || !attr.content.len; k++) {
		assert_true(k < 10000);
		creep();
	}
	OK(node_local_bytes(p.b.node, attr.content, &local));
	assert_int_equal(local, 0);
	const struct side image = p.b;

	OK(pair_unlink_name(&p.a, "large"));
	checkpoint();
	pair_steps_restore(&p.b, &image);
	OK(pair_rename(&p.b, "large", "renamed"));
	come_back();
	OK(view_next(p.b.node->view, INODE_ROOT, bytes_text("renamed"), &copy));
	OK(view_stat(p.b.node->view, copy.id, &attr));
	OK(node_local_bytes(p.b.node, attr.content, &local));
	assert_int_equal(local, sizeof(large));
}

static void retire_and_invite(void)
{
	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	checkpoint();
	pair_let_in(&p.a, &p.b, ROLE_WRITER);
	pair_steps_pass(&p, 90);
	pair_same(&p);
}

/* git and editors save a file by renaming another over it. */
static void test_a_new_file_that_was_saved_twice_keeps_its_name(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	put_files();
	pair_unlink(&p);
	pair_put(&p.b, "config", bytes_text("first"));
	restart(&p.b);
	for (int k = 0; k < 4; k++) {
		pair_put(&p.b, "lock", bytes_text("mine"));
		OK(pair_rename(&p.b, "lock", k % 2 ? "config" : "deleted"));
	}
	change_files(&p.a);
	retire_and_invite();
	assert_int_equal(count(&p.a, "config", "mine"), 1);
	assert_int_equal(count(&p.a, "config (", "mine"), 0);
	assert_int_equal(count(&p.a, "deleted (conflict ", "mine"), 1);
}

static const uint8_t tag[XATTR_VALUE_MAX_BYTES] = "approved";

static void set_metadata(struct inode_id id, size_t tag_len)
{
	struct event ev = {.kind = EV_SETATTR,
			   .setattr = {.inode = id, .mode = 0750, .uid = 1500, .gid = 1501}};

	ev.setattr.set_mode = ev.setattr.set_owner = true;
	OK(pair_step(&p.b, &ev));
	ev = (struct event){
		.kind = EV_XATTR,
		.xattr = {.inode = id, .key = bytes_text("user.tag"), .value = {tag, tag_len}}};
	OK(pair_step(&p.b, &ev));
}

/* Check the first entry of a directory, and return it. */
static struct inode_id assert_metadata(struct inode_id dir, size_t tag_len)
{
	struct view_attr attr;
	struct shown entry;
	struct bytes value;

	OK(view_next(p.a.node->view, dir, bytes_text(""), &entry));
	OK(view_stat(p.a.node->view, entry.id, &attr));
	assert_true(attr.mode == 0750 && attr.has_owner && attr.uid == 1500 && attr.gid == 1501);
	OK(view_xattr(p.a.node->view, entry.id, bytes_text("user.tag"), &value));
	assert_true(bytes_equal(value, (struct bytes){tag, tag_len}));
	return entry.id;
}

static void test_a_saved_file_and_its_directory_keep_their_metadata(void **state)
{
	struct inode_id dir;

	(void)state;
	begin(ROLE_WRITER);
	OK(pair_mkdir(&p.b, "dir", &dir));
	set_metadata(dir, 0);
	pair_steps_pass(&p, 1);
	pair_unlink(&p);
	set_metadata(pair_put(&p.b, "new", bytes_text("mine")), sizeof(tag));
	move_into(&p.b, "new", dir);
	OK(pair_step(&p.a,
		     &(struct event){.kind = EV_RMDIR,
				     .name = {.dir = INODE_ROOT, .name = bytes_text("dir")}}));
	retire_and_invite();
	(void)assert_metadata(assert_metadata(INODE_ROOT, 0), sizeof(tag));
}

/* The purge leaves only the open file to know the metadata. */
static void test_the_copy_of_an_open_file_keeps_its_metadata(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	const struct inode_id id = pair_put(&p.b, "deleted", bytes_text("base"));

	set_metadata(id, 8);
	pair_steps_pass(&p, 1);
	const struct side image = p.b;

	OK(pair_unlink_name(&p.a, "deleted"));
	pair_steps_pass(&p, 150);
	assert_int_equal(purge("deleted"), 1);
	pair_steps_restore(&p.b, &image);
	const uint64_t file = pair_open(&p.b, id, true);

	pair_link(&p);
	pair_steps_pass(&p, 90);
	OK(pair_write(&p.b, file, 0, bytes_text("mine")));
	OK(pair_close(&p.b, file, true));
	pair_steps_pass(&p, 5);
	(void)assert_metadata(INODE_ROOT, 8);
}

static void test_an_entry_of_release_020_decodes(void **state)
{
	static const char stored[] = "\3\1dot.inc.dot.op..clock...scanned.mtime...\1\0x"
				     "inode.of.a.link.\377\1\4link"
				     "inode.of.its.dir\300\1\3dir";
	struct rescue_entry entry;
	struct rescue_name dir;

	(void)state;
	OK(rescue_entry_decode((struct bytes){(const uint8_t *)stored, sizeof(stored) - 1},
			       &entry));
	assert_true(entry.is_new && !entry.is_name_only && !entry.is_untouched);
	assert_true(entry.self.mode == 0777 && !entry.self.has_owner && !entry.self.xattrs.len);
	assert_true(rescue_entry_dir(&entry, 0, &dir));
	assert_true(dir.mode == 0700 && bytes_equal(dir.name, bytes_text("dir")));
}

/* ---- history ---- */

static unsigned versions(struct side *s)
{
	struct past_versions list = {0};
	struct past_dir root;

	past_root(&root);
	OK(past_versions(s->node->view, &root, bytes_text("file"), &list));
	const unsigned found = list.count;

	past_versions_fini(&list);
	return found;
}

static void write_history(enum role role)
{
	char text[INLINE_BYTES_MAX] = "first";

	begin(role);
	pair_put(&p.a, "file", BYTES_OF(text));
	for (unsigned k = 1; k < VERSIONS; k++) {
		(void)snprintf(text, sizeof(text), "%05u", k);
		pair_edit(&p.a, "file", BYTES_OF(text));
	}
	checkpoint();
}

/* Let a device join, and cut it off when it has the first page of the history. */
static struct side *join_halfway(const char *name, enum role role)
{
	struct side *joiner = pair_add(&p, name);

	pair_let_in(&p.a, joiner, role);
	for (unsigned k = 0; k < 10000 && !backfill(joiner).bytes; k++)
		creep();
	pair_unlink(&p);
	assert_true(backfill(joiner).is_incomplete);
	assert_in_range(versions(joiner), 2, VERSIONS - 1);
	return joiner;
}

static bool collector_lacks_history(struct side *s)
{
	struct collect_report report;

	OK(pair_step(s, &(struct event){.kind = EV_COLLECT, .collect.request.older_than_ms = -1}));
	pair_steps_pass(&p, 1);
	node_collect_answer(s->node, &report);
	return report.last.lacks_history;
}

static void test_history_resumes_after_a_restart_with_another_member(void **state)
{
	(void)state;
	write_history(ROLE_WRITER);
	struct side *joiner = join_halfway("third", ROLE_WRITER);
	const uint64_t bytes = backfill(joiner).bytes;

	assert_true(backfill(joiner).start_ms > 0);
	assert_true(collector_lacks_history(joiner));
	restart(joiner);
	assert_int_equal(backfill(joiner).bytes, bytes);
	pair_meet(&p.a, &p.b);
	pair_steps_pass(&p, 5);
	pair_meet(joiner, &p.b);
	pair_steps_pass(&p, 10);
	assert_false(backfill(joiner).is_incomplete);
	assert_int_equal(backfill(joiner).start_ms, 0);
	assert_int_equal(versions(joiner), VERSIONS);
	assert_false(collector_lacks_history(joiner));
	restart(joiner);
	assert_int_equal(versions(joiner), VERSIONS);
}

static void test_a_reader_is_the_last_resort(void **state)
{
	(void)state;
	write_history(ROLE_READER);
	struct side *joiner = join_halfway("third", ROLE_WRITER);

	pair_meet(&p.a, &p.b);
	pair_steps_pass(&p, 5);
	pair_meet(joiner, &p.b);
	pair_steps_pass(&p, 30);
	assert_true(backfill(joiner).is_incomplete);
	pair_steps_pass(&p, 40);
	assert_int_equal(versions(joiner), VERSIONS);
}

static void test_expired_history_is_not_sent(void **state)
{
	(void)state;
	write_history(ROLE_NONE);
	p.a.node->config.keep_ms = 1000;
	pair_let_in(&p.a, &p.b, ROLE_READER);
	pair_steps_pass(&p, 10);
	assert_false(backfill(&p.b).is_incomplete);
	assert_true(backfill(&p.b).start_ms > 0);
	assert_int_equal(versions(&p.b), 1);
}

/* The inviter has a short retention time.  B has all versions, and connects later or never. */
static void test_a_member_with_an_older_history_is_asked_too(void **state)
{
	(void)state;
	for (int connects = 0; connects <= 1; connects++) {
		if (connects)
			pair_fini(&p);
		write_history(ROLE_WRITER);
		p.a.node->config.keep_ms = 1000;
		struct side *joiner = pair_add(&p, "third");

		pair_let_in(&p.a, joiner, ROLE_WRITER);
		pair_steps_pass(&p, 5);
		assert_int_equal(versions(joiner), 1);
		if (connects) {
			pair_meet(&p.a, &p.b);
			pair_steps_pass(&p, 2);
			pair_meet(joiner, &p.b);
		}
		pair_steps_pass(&p, 35);
		assert_int_equal(versions(joiner), connects ? VERSIONS : 1);
		assert_false(backfill(joiner).is_incomplete);
		assert_int_equal(backfill(joiner).is_partial, !connects);
	}
}

static void test_a_helper_gets_no_page(void **state)
{
	struct wr ask = {0};

	(void)state;
	write_history(ROLE_HELPER);
	wr_u8(&ask, WIRE_HISTORY);
	history_wire_encode(&ask, &(struct history_wire){.kind = HISTORY_WIRE_ASK, .base = 1});
	pair_send(&p.a, wr_view(&ask));
	wr_fini(&ask);
	assert_true(pair_run_one(&p));
	assert_int_equal(p.queue_count, 1);
	assert_int_equal(p.queue[0].at[0], WIRE_HISTORY);
	assert_int_equal(p.queue[0].at[1], HISTORY_WIRE_REFUSAL);
}

static void test_a_helper_gets_no_list_while_history_is_missing(void **state)
{
	static const char large[PAIR_CHUNK] = "a block for the helper";

	(void)state;
	write_history(ROLE_HELPER);
	struct side *joiner = join_halfway("third", ROLE_WRITER);

	pair_meet(&p.a, &p.b);
	pair_put(&p.a, "large", BYTES_OF(large));
	pair_steps_pass(&p, 100);
	pair_meet(joiner, &p.b);
	OK(pair_step(&p.b, &(struct event){.kind = EV_COLLECT_HELPERS}));
	pair_steps_pass(&p, 30);
	assert_int_equal(node_lists_waits_for(p.b.node, &joiner->config.device.pub),
			 PRUNE_WAIT_WORKING);
	(void)pair_connect(joiner, &p.a);
	pair_steps_pass(&p, 30);
	assert_false(backfill(joiner).is_incomplete);
	assert_int_equal(node_lists_waits_for(p.b.node, &joiner->config.device.pub),
			 PRUNE_WAIT_NONE);
}

/* B verifies the checkpoint, and loads it only to save its quarantined edit. */
static void test_a_device_that_had_the_history_serves_it_after_a_load(void **state)
{
	(void)state;
	begin(ROLE_WRITER);
	pair_put(&p.b, "file", bytes_text("first"));
	pair_steps_pass(&p, 1);
	pair_edit(&p.a, "file", bytes_text("second"));
	pair_steps_pass(&p, 1);
	pair_unlink(&p);
	pair_put(&p.b, "new", bytes_text("mine"));
	pair_steps_pass(&p, 1);
	pair_steps_admit(&p.a, MEMBER_RETIRE, &p.b);
	pair_let_in(&p.a, &p.b, ROLE_ADMIN);
	pair_steps_pass(&p, 90);
	assert_int_equal(pair_entries(&p.b), 1);
	OK(node_checkpoint_request(p.a.node));
	for (unsigned k = 0; k < 50000 && !backfill(&p.b).is_incomplete; k++)
		creep();
	restart(&p.b);
	pair_steps_pass(&p, 10);
	assert_true(backfill(&p.b).is_incomplete);
	assert_int_equal(backfill(&p.b).start_ms, 0);
	struct side *joiner = pair_add(&p, "third");

	pair_let_in(&p.b, joiner, ROLE_WRITER);
	pair_steps_pass(&p, 30);
	assert_false(backfill(joiner).is_incomplete);
	assert_int_equal(backfill(joiner).start_ms, 0);
	assert_int_equal(versions(joiner), 2);
}

static void test_waiting_ends_when_no_member_has_more(void **state)
{
	(void)state;
	write_history(ROLE_NONE);
	struct side *first = join_halfway("third", ROLE_ADMIN);
	struct side *second = join_halfway("fourth", ROLE_WRITER);

	pair_meet(second, first);
	pair_steps_pass(&p, 200);
	assert_true(backfill(first).is_incomplete && backfill(second).is_incomplete);
	pair_steps_admit(first, MEMBER_RETIRE, &p.a);
	pair_steps_pass(&p, 200);
	assert_false(backfill(first).is_incomplete || backfill(second).is_incomplete);
	assert_true(backfill(first).start_ms > 0 && backfill(second).start_ms > 0);
}

static void test_waiting_ends_when_the_history_has_expired(void **state)
{
	(void)state;
	write_history(ROLE_WRITER);
	struct side *joiner = join_halfway("third", ROLE_WRITER);
	const int64_t start_ms = backfill(joiner).start_ms;

	joiner->node->config.keep_ms = DAY_MS;
	for (unsigned hours = 0; hours < 30; hours++) {
		if (hours < 23)
			assert_true(backfill(joiner).is_incomplete);
		pair_wait(&p, 3600 * SECOND);
		pair_steps_pass(&p, 1);
	}
	assert_false(backfill(joiner).is_incomplete);
	assert_int_equal(backfill(joiner).start_ms, start_ms);
}

#define TEST(name) PAIR_STEPS_TEST(name, &p)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_a_restored_store_keeps_its_edits),
		TEST(test_an_edit_meets_its_own_later_removal),
		TEST(test_writes_are_refused_during_the_load),
		TEST(test_a_crash_at_any_frame_loses_and_repeats_nothing),
		TEST(test_a_retired_device_keeps_its_edits),
		TEST(test_revoked_and_rejected_edits_stay_out),
		TEST(test_a_late_edit_in_a_checkpoint_is_newer_than_the_build),
		TEST(test_a_retired_device_that_has_the_cut_keeps_its_edits),
		TEST(test_edits_in_a_branch_that_the_retirement_did_not_mean_are_saved),
		TEST(test_saving_waits_for_the_member_that_has_the_other_branch),
		TEST(test_edits_are_saved_if_no_member_has_the_other_branch),
		TEST(test_the_last_member_saves_its_edits_without_the_other_branch),
		TEST(test_quarantined_edits_are_saved_at_the_next_checkpoint),
		TEST(test_the_versions_of_an_abandoned_base_are_saved),
		TEST(test_the_versions_of_an_abandoned_branch_are_saved),
		TEST(test_a_reader_keeps_abandoned_versions_until_it_may_write),
		TEST(test_an_abandoned_version_that_was_overtaken_is_saved),
		TEST(test_a_second_device_saves_only_what_the_first_lacked),
		TEST(test_a_backup_that_is_restored_twice_saves_its_edits_once),
		TEST(test_a_renamed_file_is_not_saved_as_new),
		TEST(test_a_file_moved_into_a_dropped_dir_stays),
		TEST(test_a_file_moved_over_a_dropped_file_stays),
		TEST(test_a_file_linked_into_a_dropped_dir_stays),
		TEST(test_a_file_whose_new_name_is_abandoned_is_saved),
		TEST(test_an_abandoned_name_of_a_deleted_file_gets_a_copy),
		TEST(test_a_dir_moved_into_a_dropped_dir_keeps_its_files),
		TEST(test_a_moved_file_stays_if_its_author_never_returns),
		TEST(test_a_conflict_copy_moved_into_a_dropped_dir_stays),
		TEST(test_a_new_file_moved_over_a_dropped_file_is_not_duplicated),
		TEST(test_a_file_created_in_a_dropped_dir_keeps_its_path),
		TEST(test_a_file_that_left_a_dropped_dir_and_went_back_stays),
		TEST(test_a_file_left_only_in_a_dropped_dir_is_saved),
		TEST(test_a_file_that_left_a_dropped_dir_stays_deleted),
		TEST(test_a_revived_file_is_saved),
		TEST(test_a_retired_device_saves_only_the_file_that_it_revived),
		TEST(test_a_rename_without_the_deletion_revives_nothing),
		TEST(test_a_rename_before_the_deletion_arrives_gets_a_copy),
		TEST(test_a_revived_file_that_was_deleted_again_stays_deleted),
		TEST(test_an_open_file_keeps_its_place_across_a_hand_over),
		TEST(test_a_fork_ends_if_the_load_drops_its_proof),
		TEST(test_versions_that_depend_on_an_ended_branch_are_saved),
		TEST(test_the_versions_of_a_known_branch_are_saved),
		TEST(test_a_dropped_bundle_repeats_no_record),
		TEST(test_a_second_purge_erases_a_late_edit_of_a_purged_file),
		TEST(test_a_rename_by_another_device_brings_no_purged_file_back),
		TEST(test_a_purged_file_returns_only_if_it_was_renamed),
		TEST(test_a_rename_of_a_file_that_was_edited_gets_no_copy),
		TEST(test_a_renamed_file_gets_its_contents_from_the_history),
		TEST(test_a_new_file_that_was_saved_twice_keeps_its_name),
		TEST(test_a_saved_file_and_its_directory_keep_their_metadata),
		TEST(test_the_copy_of_an_open_file_keeps_its_metadata),
		cmocka_unit_test(test_an_entry_of_release_020_decodes),
		TEST(test_history_resumes_after_a_restart_with_another_member),
		TEST(test_a_reader_is_the_last_resort),
		TEST(test_expired_history_is_not_sent),
		TEST(test_a_member_with_an_older_history_is_asked_too),
		TEST(test_a_helper_gets_no_page),
		TEST(test_a_helper_gets_no_list_while_history_is_missing),
		TEST(test_a_device_that_had_the_history_serves_it_after_a_load),
		TEST(test_waiting_ends_when_no_member_has_more),
		TEST(test_waiting_ends_when_the_history_has_expired),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
