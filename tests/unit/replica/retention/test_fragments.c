// SPDX-License-Identifier: MIT
/*
 * test_fragments.c - each kind of writer against the list of versions, restore and expiry
 *
 * A has the old version of a file.  A program on B writes a new one, and A fetches every version
 * but the last.  The last good version is then either the old one, or the newest that A has.
 */
#include "base/duration.h"
#include "codec/manifest.h"
#include "codec/save_mark.h"
#include "pair_steps.h"
#include "replica/parts/copies/loss_walk.h"
#include "replica/plans/readable_choice.h"
#include "replica/tree/query/saves.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define PART (2 * PAIR_CHUNK)
#define KEEP_MS (5 * DAY_MS)

static struct pair p;
static struct {
	uint64_t file, offset;
	bool appends;
} writer;
struct version_id {
	struct inode_id inode;
	struct dot dot;
};
static struct version_id old, newest; /* that A has fetched */
static const struct version_id none;

static void ok(enum err e)
{
	assert_int_equal(e, ERR_OK);
}

static void pass(int64_t ms)
{
	for (int k = 0; k < 4; k++) {
		pair_run(&p);
		pair_wait(&p, (uint64_t)ms * 1000 / 4);
	}
	pair_run(&p);
}

/* ---- the steps of a program ---- */

static struct inode_id inode_of(struct side *s, const char *name)
{
	struct shown entry;

	ok(pair_lookup(s, name, &entry));
	return entry.id;
}

static void reopen(void)
{
	writer.file = pair_open(&p.b, inode_of(&p.b, "f"), true);
}

static void truncate_file(void)
{
	ok(pair_truncate(&p.b, writer.file, 0));
	writer.offset = 0;
}

static void open_truncated(void)
{
	reopen();
	truncate_file();
}

static void create(const char *name)
{
	struct inode_id inode;

	ok(pair_make(&p.b, name, &inode));
	writer.file = pair_open(&p.b, inode, true);
	writer.offset = 0;
}

static void recreate(void)
{
	ok(pair_unlink_name(&p.b, "f"));
	create("f");
}

/* Write bytes that no other version has. */
static void write_bytes(uint32_t count)
{
	static uint32_t words[PART / sizeof(uint32_t)], next;
	struct event ev = {.kind = EV_WRITE,
			   .write = {.file = writer.file,
				     .off = writer.offset,
				     .len = count,
				     .addr = p.b.data.len,
				     .append = writer.appends}};

	for (size_t k = 0; k < count / sizeof(*words); k++)
		words[k] = next++;
	wr_raw(&p.b.data, words, count);
	ok(pair_step(&p.b, &ev));
	writer.offset += count;
}

static void close_file(void)
{
	ok(pair_close(&p.b, writer.file, true));
}

static void finish(void)
{
	write_bytes(PART);
	close_file();
}

static void fetch(const char *name)
{
	struct event ev = {.kind = EV_FETCH, .hold = {.inode = INODE_ROOT, .yes = true}};
	struct view_attr attr;

	pair_run(&p);
	ok(pair_step(&p.a, &ev));
	pair_run(&p);
	ok(view_stat(node_view(p.a.node), inode_of(&p.a, name), &attr));
	assert_int_not_equal(dot_compare(attr.version, newest.dot), 0);
	newest = (struct version_id){attr.id, attr.version};
}

static void write_and_pause(const char *name)
{
	write_bytes(PART);
	pass(4000);
	fetch(name);
}

static void write_steadily(const char *name)
{
	for (int second = 0; second < 32; second++) {
		write_bytes(1024);
		pass(1000);
	}
	fetch(name);
}

static void restart_live(void)
{
	pair_steps_hand_over(&p, &p.b);
	pair_link(&p);
}

static void restart(struct side *s)
{
	pair_unlink(&p);
	pair_stop(s);
	s->config.keep_ms = KEEP_MS;
	pair_start(s);
	pair_link(&p);
}

/* ---- programs that save ---- */

static void pauses(void)
{
	open_truncated();
	write_and_pause("f");
	write_and_pause("f");
	finish();
}

static void pauses_for_minutes(void)
{
	open_truncated();
	pass(3 * HOUR_MS);
	write_and_pause("f");
	pass(HOUR_MS / 2);
	finish();
}

static void pauses_before_the_close(void)
{
	open_truncated();
	write_and_pause("f");
	write_bytes(PART);
	pass(4000);
	close_file();
}

static void never_closes(void)
{
	open_truncated();
	write_and_pause("f");
	write_bytes(PART);
}

static void is_steady(void)
{
	open_truncated();
	write_steadily("f");
	write_steadily("f");
	finish();
}

static void pauses_in_a_temporary_file(void)
{
	create("tmp");
	write_and_pause("tmp");
	finish();
	ok(pair_rename(&p.b, "tmp", "f"));
}

static void is_steady_in_a_temporary_file(void)
{
	create("tmp");
	close_file();
	writer.file = pair_open(&p.b, inode_of(&p.b, "tmp"), true);
	write_steadily("tmp");
	finish();
	ok(pair_rename(&p.b, "tmp", "f"));
}

static void deletes_first(void)
{
	recreate();
	write_steadily("f");
	finish();
}

static void preallocates(void)
{
	open_truncated();
	ok(pair_truncate(&p.b, writer.file, 2 * PART));
	write_and_pause("f");
	finish();
}

static void patches_its_header(void)
{
	open_truncated();
	write_and_pause("f");
	write_bytes(PART);
	writer.offset = 0;
	write_bytes(64);
	close_file();
}

static void begins_with_a_shared_copy(void)
{
	const struct inode_id source = pair_put(&p.b, "source", bytes_text("a header"));
	const uint64_t from = pair_open(&p.b, source, false);

	open_truncated();
	ok(pair_step(&p.b, &(struct event){.kind = EV_COPY,
					   .copy = {.from = from, .file = writer.file, .len = 8}}));
	ok(pair_close(&p.b, from, false));
	writer.offset = 8;
	write_steadily("f");
	finish();
}

static void outlives_a_restart(void)
{
	open_truncated();
	write_bytes(PART);
	restart_live();
	write_and_pause("f");
	restart_live();
	write_and_pause("f");
	finish();
}

static void outlives_a_crash(void)
{
	open_truncated();
	write_and_pause("f");
	restart(&p.b);
	reopen();
	finish();
}

static void runs_again_after_a_power_cut(void)
{
	open_truncated();
	write_and_pause("f");
	write_bytes(PART);
	restart(&p.b);
	fetch("f");
	open_truncated();
	finish();
}

/* ---- programs whose every version is good ---- */

static void is_closed_and_extended(void)
{
	open_truncated();
	write_and_pause("f");
	close_file();
	reopen();
	finish();
}

static void is_closed_and_extended_after_a_night(void)
{
	open_truncated();
	write_and_pause("f");
	close_file();
	pass(8 * HOUR_MS);
	restart(&p.b);
	reopen();
	finish();
}

static void is_extended_after_a_close_and_a_crash(void)
{
	open_truncated();
	finish();
	fetch("f");
	restart(&p.b);
	reopen();
	finish();
}

static void is_an_editor_that_truncates(void)
{
	open_truncated();
	write_and_pause("f");
	truncate_file();
	write_bytes(PART);
	finish();
}

static void is_a_log(void)
{
	reopen();
	write_and_pause("f");
	write_and_pause("f");
	write_bytes(PART);
}

static void is_a_new_log(void)
{
	recreate();
	writer.appends = true;
	write_and_pause("f");
	write_and_pause("f");
	write_bytes(PART);
}

static void is_a_quiet_redirected_log(void)
{
	open_truncated();
	write_and_pause("f");
	pass(2 * HOUR_MS);
	write_and_pause("f");
	write_bytes(PART);
}

static void is_a_redirected_log_for_a_day(void)
{
	open_truncated();
	for (int k = 0; k < 28; k++) {
		write_bytes(1024);
		pass(4000);
		pass(HOUR_MS - 60 * 1000);
	}
	write_and_pause("f");
	write_bytes(PART);
}

static void is_a_disk_image(void)
{
	reopen();
	writer.offset = 0;
	write_and_pause("f");
	write_steadily("f");
	write_bytes(PART);
}

static void is_a_new_database(void)
{
	recreate();
	write_and_pause("f");
	writer.offset = 0;
	write_and_pause("f");
	write_bytes(PART);
}

static void is_a_growing_sqlite_database(void)
{
	recreate();
	ok(pair_step(&p.b, &(struct event){.kind = EV_MAKE,
					   .make = {.dir = INODE_ROOT,
						    .name = bytes_text("f-wal"),
						    .what.type = TYPE_FILE,
						    .open = true,
						    .write = true,
						    .sidecar = MAKE_NATIVE_SIDECAR,
						    .database = inode_of(&p.b, "f")}}));
	write_and_pause("f");
	write_and_pause("f");
	write_bytes(PART);
}

/* ---- the table ---- */

static bool is_version(const struct history_version *h, struct version_id id)
{
	return inode_equal(h->inode, id.inode) && dot_compare(h->h.o.dot, id.dot) == 0;
}

static bool is_unfinished(struct version_id id)
{
	struct walk w = history_versions(id.inode, UINT64_MAX);
	auto_inode inode = {0};
	auto_past h = {0};

	if (cells_inode(node_view(p.a.node), id.inode, &inode))
		history_head(node_view(p.a.node), &inode, 0, &h);
	while (!is_version(&h, id))
		assert_true(history_versions_next(node_view(p.a.node), &w, &h));
	return saves_is_unfinished(node_view(p.a.node), &h);
}

static bool is_stored(struct version_id id)
{
	struct past_version version;
	uint64_t local = 0;

	if (past_content(node_view(p.a.node), id.inode, id.dot, &version))
		return false;
	const bool is_whole = !node_local_bytes(p.a.node, past_bytes(&version), &local) &&
			      local == manifest_size(past_bytes(&version));

	past_version_fini(&version);
	return is_whole;
}

static void assert_version(struct inode_id inode, struct dot dot, struct version_id expected)
{
	assert_true(inode_equal(inode, expected.inode));
	assert_int_equal(dot_compare(dot, expected.dot), 0);
}

static void check_restore(struct version_id chosen, struct version_id named)
{
	auto_version_choice c = {.at = 0};

	assert_int_equal(version_choice_by_path(&(struct plan_context){.node = p.a.node},
						&(struct version_query){.path = "f"}, &c),
			 VERSION_CHOSEN);
	assert_version(c.version.inode, c.version.dot, chosen);
	assert_int_equal(c.version.is_unfinished, is_unfinished(chosen));
	assert_version(c.passed_over.inode, c.passed_over.version, named);
}

static void check_restore_unreadable(struct version_id chosen, struct version_id named)
{
	struct past_versions list = {0};

	ok(readable_choice_list(&(struct plan_context){.node = p.a.node}, inode_of(&p.a, "f"),
				&list));
	assert_true(list.count > 0);
	assert_version(list.at[0].inode, list.at[0].dot, chosen);
	assert_int_equal(list.at[0].is_unfinished, is_unfinished(chosen));
	const struct passed_over other = readable_choice_passed_over(p.a.node, &list, 0);

	assert_version(other.inode, other.version, named);
	past_versions_fini(&list);
}

/* Count the versions that "leave" and "gc" must not lose. */
static uint32_t count_last_readable(void)
{
	struct loss_walk walk = {.with_last_readable = true};
	struct loss_version version;
	uint32_t count = 0;
	enum err e;

	while ((e = loss_walk_next(&walk, node_view(p.a.node), &version)) != ERR_NOENT)
		count += !e && version.kind == LOSS_LAST_READABLE;
	loss_walk_fini(&walk);
	return count;
}

struct row {
	void (*program)(void);
	bool is_save; /* so the newest version that A has is a fragment */
	bool is_temporary;
};

static void begin_empty(void)
{
	pair_init(&p, ROLE_WRITER);
	restart(&p.a);
	writer.appends = false;
	newest = none;
}

static void begin(void)
{
	begin_empty();
	create("f");
	finish();
	fetch("f");
	old = newest;
	pass(HOUR_MS);
}

static void check_row(void **state)
{
	const struct row *row = *state;

	begin();
	row->program();
	pass(8000);
	assert_int_equal(is_unfinished(newest), row->is_save);
	const struct version_id good = row->is_save ? old : newest;
	const struct version_id fragment = row->is_save ? newest : none;

	/* A temporary file's fragments were never versions of this name. */
	check_restore(good, row->is_temporary ? none : fragment);
	check_restore_unreadable(good, fragment);
	assert_int_equal(count_last_readable(), 1 + row->is_save);

	pass(2 * KEEP_MS);
	pass(DAY_MS);
	assert_int_equal(is_stored(old), row->is_save);
	assert_true(is_stored(newest));
	check_restore_unreadable(good, fragment);
}

/* A has not fetched the old version, but a keeper may have it. */
static void a_finished_version_is_tried_before_a_fragment_that_is_here(void **state)
{
	struct view_attr attr;

	(void)state;
	begin();
	open_truncated();
	finish();
	ok(view_stat(node_view(p.b.node), old.inode, &attr));
	pauses();
	pass(8000);
	check_restore_unreadable((struct version_id){attr.id, attr.version}, newest);
}

static void a_removed_file_returns_as_it_was(void **state)
{
	(void)state;
	begin();
	open_truncated();
	write_bytes(PART);
	restart(&p.b);
	fetch("f");
	ok(pair_unlink_name(&p.b, "f"));
	pass(8000);
	check_restore(newest, none);
}

/* The program closes and removes the file while its fragment is still being ingested. */
static void a_removed_file_returns_with_the_end_of_its_save(void **state)
{
	auto_version_choice c = {.at = 0};

	(void)state;
	begin();
	open_truncated();
	write_bytes(PART);
	p.b.hold_seals = true;
	pass(4000);
	assert_int_equal(p.b.works_count, 1);
	finish();
	ok(pair_unlink_name(&p.b, "f"));
	p.b.hold_seals = false;
	pair_seal_now(&p.b);
	pass(8000);
	pair_same(&p);
	assert_int_equal(version_choice_by_path(&(struct plan_context){.node = p.a.node},
						&(struct version_query){.path = "f"}, &c),
			 VERSION_CHOSEN);
	assert_int_equal(manifest_size(past_bytes(&c.version)), 2 * PART);
	assert_true(save_mark_has(c.version.t, SAVE_MARK_CONTINUES));
	assert_false(c.version.is_unfinished);
}

static void a_new_file_falls_back_to_its_newest_fragment(void **state)
{
	(void)state;
	begin_empty();
	create("f");
	write_and_pause("f");
	write_and_pause("f");
	finish();
	pass(8000);
	assert_true(is_unfinished(newest));
	check_restore(newest, none);
	pass(2 * KEEP_MS);
	assert_true(is_stored(newest));
	check_restore_unreadable(newest, none);
}

static void marks_can_be_told_from_other_timestamps(void **state)
{
	const uint64_t start = UINT64_C(1800000000000) << 16;
	uint32_t marks = 0;

	(void)state;
	for (uint64_t t = start; t < start + SAVE_MARK_PERIOD; t++) {
		const unsigned flags = t % (SAVE_MARK_ALL + 1);
		const uint64_t marked = save_mark_next(t, flags);

		marks += save_mark_is_present(t);
		assert_false(save_mark_is_present(save_mark_skip(t)));
		assert_in_range(marked, t, t + SAVE_MARK_PERIOD - 1);
		assert_int_equal(marked & 0xfff, 0x800 + 0x100 * flags);
		for (unsigned flag = 1; flag < SAVE_MARK_ALL; flag *= 2)
			assert_int_equal(save_mark_has(marked, flag), (flags & flag) != 0);
	}
	assert_int_equal(marks, SAVE_MARK_ALL + 1);
}

/* A clock that stands still counts through the values of the marks. */
static void a_closed_file_gets_no_mark(void **state)
{
	struct past_version version;

	(void)state;
	begin();
	reopen();
	write_bytes(4);
	pair_wait(&p, 2000 * 1000);
	close_file();
	for (int k = 0; k < 300; k++) {
		pair_edit(&p.b, "f", (struct bytes){(const uint8_t *)&k, sizeof(k)});
		ok(past_version(node_view(p.b.node), old.inode, PAST_LATEST, &version));
		assert_false(save_mark_is_present(version.t));
		past_version_fini(&version);
	}
}

static int end(void **state)
{
	(void)state;
	pair_fini(&p);
	return 0;
}

#define ROW(program, ...)                                                                          \
	{                                                                                          \
		#program, check_row, NULL, end, &(struct row)                                      \
		{                                                                                  \
			program, __VA_ARGS__                                                       \
		}                                                                                  \
	}

int main(void)
{
	const struct CMUnitTest tests[] = {
		ROW(pauses, .is_save = true),
		ROW(pauses_for_minutes, .is_save = true),
		ROW(pauses_before_the_close, .is_save = true),
		ROW(never_closes, .is_save = true),
		ROW(is_steady, .is_save = true),
		ROW(pauses_in_a_temporary_file, .is_save = true, .is_temporary = true),
		ROW(is_steady_in_a_temporary_file, .is_save = true, .is_temporary = true),
		ROW(deletes_first, .is_save = true),
		ROW(preallocates, .is_save = true),
		ROW(patches_its_header, .is_save = true),
		ROW(begins_with_a_shared_copy, .is_save = true),
		ROW(outlives_a_restart, .is_save = true),
		ROW(outlives_a_crash, .is_save = true),
		ROW(runs_again_after_a_power_cut, .is_save = true),
		ROW(is_closed_and_extended, .is_save = false),
		ROW(is_closed_and_extended_after_a_night, .is_save = false),
		ROW(is_extended_after_a_close_and_a_crash, .is_save = false),
		ROW(is_an_editor_that_truncates, .is_save = false),
		ROW(is_a_log, .is_save = false),
		ROW(is_a_new_log, .is_save = false),
		ROW(is_a_quiet_redirected_log, .is_save = false),
		ROW(is_a_redirected_log_for_a_day, .is_save = false),
		ROW(is_a_disk_image, .is_save = false),
		ROW(is_a_new_database, .is_save = false),
		ROW(is_a_growing_sqlite_database, .is_save = false),
		cmocka_unit_test_teardown(a_new_file_falls_back_to_its_newest_fragment, end),
		cmocka_unit_test_teardown(
			a_finished_version_is_tried_before_a_fragment_that_is_here, end),
		cmocka_unit_test_teardown(a_removed_file_returns_as_it_was, end),
		cmocka_unit_test_teardown(a_removed_file_returns_with_the_end_of_its_save, end),
		cmocka_unit_test_teardown(a_closed_file_gets_no_mark, end),
		cmocka_unit_test(marks_can_be_told_from_other_timestamps),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
