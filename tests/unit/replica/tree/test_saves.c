// SPDX-License-Identifier: MIT
/* test_saves.c - which versions and names are only steps of a save */
#include "codec/hlc.h"
#include "pair.h"
#include "replica/tree/query/past.h"
#include "replica/tree/query/saves.h"
#include "viewfix.h"
#include <stdlib.h>

#define START_MS INT64_C(1800000000000)

struct write { /* times are in seconds */
	const char *text; /* or the size of a file of one chunk */
	int64_t written, committed;
};

static void set_clock(struct fix *f, int64_t seconds)
{
	f->t = hlc_from_ms(START_MS + 1000 * seconds);
}

static void encode_contents(struct wr *manifest, const char *text)
{
	const uint64_t size = strtoul(text, NULL, 10);
	const struct entry chunk = {
		.kind = ENTRY_CHUNK, .id = {{1}}, .len = size, .stored = (uint32_t)size};

	if (size)
		manifest_encode(manifest,
				&(struct manifest){.size = size, .count = 1, .at = {chunk}});
	else
		manifest_inline(manifest, bytes_text(text));
}

static void commit(struct fix *f, struct inode_id file, const struct write *write)
{
	struct record r = {.kind = REC_CONTENT, .inode = file};
	struct wr manifest = {0};
	struct dot base;

	set_clock(f, write->committed);
	encode_contents(&manifest, write->text);
	r.content = (struct rec_content){.bases = &base,
					 .mtime_ns = (START_MS + 1000 * write->written) * 1000000,
					 .content = wr_view(&manifest)};
	assert_int_equal(view_bases(f->v, file, &base, 1, &r.content.bases_count), ERR_OK);
	assert_int_equal(fix_emit(f, &r), ERR_OK);
	wr_fini(&manifest);
}

static void test_unfinished_versions(void **state)
{
	static const struct {
		struct write version, next;
		bool is_unfinished;
	} rows[] = {
		{{"", 10, 12}, {"new", 5000, 5000}, true}, /* a slow command */
		{{"", 10, 12}, {"old", 20, 20}, true}, /* with the same output */
		{{"", 10, 10}, {"new", 11, 11}, true}, /* closed in between */
		{{"", 10, 10}, {"new", 5000, 5000}, false}, /* emptied on purpose */
		{{"", 10, 10}, {"old", 5, 11}, false}, /* undone */
		{{"ne", 10, 12}, {"new", 20, 20}, true}, /* a pause */
		{{"ne", 10, 10}, {"new", 20, 20}, false}, /* closed, and appended to */
		{{"ne", 1, 10}, {"new", 20, 20}, false}, /* restored, and appended to */
		{{"ne", 10, 12}, {"new", 5000, 5000}, false}, /* an editor keeps it open */
		{{"ne", 10, 12}, {"other", 20, 20}, false}, /* overwritten */
		{{"8192", 10, 12}, {"13000", 20, 20}, true}, /* buffered output */
		{{"12000", 10, 12}, {"13000", 20, 20}, false}, /* an open document grows */
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		struct fix *f = fix_new();
		const struct inode_id file = fix_make(f, TYPE_FILE, INODE_ROOT, "f", NULL);
		struct walk w = history_versions(file, UINT64_MAX);
		auto_past h = {0};

		commit(f, file, &(struct write){"old", 5, 5});
		commit(f, file, &rows[k].version);
		commit(f, file, &rows[k].next);
		assert_true(history_versions_next(f->v, &w, &h));
		assert_int_equal(saves_is_unfinished(f->v, &h), rows[k].is_unfinished);
		fix_free(f);
	}
}

/* Older releases set no marks.  A program that only adds to a file writes a log. */
static void test_a_log_without_marks(void **state)
{
	static const struct {
		const char *old;
		int64_t pauses;
		bool is_unfinished;
	} rows[] = {{"old", 3, true}, {"x", 3, false}, {"old", 32, true}, {"old", 33, false}};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		struct fix *f = fix_new();
		const struct inode_id file = fix_make(f, TYPE_FILE, INODE_ROOT, "f", NULL);
		struct walk w = history_versions(file, UINT64_MAX);
		auto_past h = {0};
		char text[64] = "x";

		commit(f, file, &(struct write){rows[k].old, 5, 5});
		for (int64_t line = 1; line <= rows[k].pauses + 1; line++) {
			text[line] = 'x';
			commit(f, file, &(struct write){text, 10 * line, 10 * line + 2});
		}
		assert_true(history_versions_next(f->v, &w, &h));
		assert_int_equal(saves_is_unfinished(f->v, &h), rows[k].is_unfinished);
		fix_free(f);
	}
}

static void move(struct fix *f, const char *from, const char *to)
{
	const struct place a = {INODE_ROOT, bytes_text(from)}, b = {INODE_ROOT, bytes_text(to)};

	assert_int_equal(local_rename(f->v, &f->e, &a, &b, 0), ERR_OK);
}

/* A name from which a file was removed long ago is unused. */
static void test_a_name_becomes_unused(void **state)
{
	const struct past_dir root = {1, {INODE_ROOT}};

	(void)state;
	for (int is_late = 0; is_late < 2; is_late++) {
		struct past_versions list = {0};
		struct fix *f = fix_new();

		set_clock(f, 0);
		(void)fix_make(f, TYPE_FILE, INODE_ROOT, "f", "removed");
		assert_int_equal(local_unlink(f->v, &f->e, INODE_ROOT, bytes_text("f")), ERR_OK);
		commit(f, fix_make(f, TYPE_FILE, INODE_ROOT, "g", "one"),
		       &(struct write){"two", 1, 1});
		set_clock(f, is_late ? 61 : 60);
		move(f, "g", "f");
		assert_int_equal(past_shown_versions(f->v, &root, bytes_text("f"), &list), ERR_OK);
		assert_int_equal(list.count, is_late ? 3 : 2);
		past_versions_fini(&list);
		fix_free(f);
	}
}

static void test_an_old_file_is_not_temporary(void **state)
{
	const struct past_dir root = {1, {INODE_ROOT}};

	(void)state;
	for (int is_old = 0; is_old < 2; is_old++) {
		struct fix *f = fix_new();
		struct past_entry entry;

		set_clock(f, 0);
		(void)fix_make(f, TYPE_FILE, INODE_ROOT, "list", "milk");
		(void)fix_make(f, TYPE_FILE, INODE_ROOT, "thesis", "chapter");
		set_clock(f, is_old ? 61 : 60);
		move(f, "list", "thesis");
		assert_int_equal(past_ended(f->v, &root, bytes_text(""), &entry), ERR_OK);
		assert_int_equal(past_skip_temporary(f->v, &root, &entry), is_old);
		fix_free(f);
	}
}

static void save(struct side *s, const char *temporary, const char *text)
{
	(void)pair_put(s, temporary, bytes_text(text));
	assert_int_equal(pair_rename(s, temporary, "draft"), ERR_OK);
}

/* The answers stay the same when the registers of the removed files have been collected. */
static void test_after_a_collection(void **state)
{
	const struct past_dir root = {1, {INODE_ROOT}};
	struct past_entry entry = {.name_len = 0};
	struct past_versions list = {0};
	struct wr removed = {0};
	struct pair p;

	(void)state;
	pair_init(&p, ROLE_WRITER);
	const uint64_t inodes = view_inodes(node_view(p.b.node));

	(void)pair_put(&p.a, "draft", bytes_text("1"));
	save(&p.a, "tmp1", "22");
	save(&p.a, "tmp2", "333");
	assert_int_equal(pair_rename(&p.a, "draft", "final"), ERR_OK);
	assert_int_equal(pair_unlink_name(&p.a, "final"), ERR_OK);
	for (int k = 0; k < 20; k++) {
		pair_wait(&p, UINT64_C(60) * 1000 * 1000);
		pair_run(&p);
	}
	struct view *v = node_view(p.b.node);

	assert_int_equal(view_inodes(v), inodes);
	while (!past_ended(v, &root, past_name(&entry), &entry))
		if (past_skip_temporary(v, &root, &entry) && !entry.moved)
			wr_bytes(&removed, past_name(&entry));
	assert_true(bytes_equal(wr_view(&removed), bytes_text("final")));
	assert_int_equal(past_shown_versions(v, &root, bytes_text("final"), &list), ERR_OK);
	assert_int_equal(list.count, 3);
	for (uint32_t k = 0; k < list.count; k++)
		assert_int_equal(manifest_size(past_bytes(&list.at[k])), 3 - k);
	past_versions_fini(&list);
	wr_fini(&removed);
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_unfinished_versions),
		cmocka_unit_test(test_a_log_without_marks),
		cmocka_unit_test(test_a_name_becomes_unused),
		cmocka_unit_test(test_an_old_file_is_not_temporary),
		cmocka_unit_test(test_after_a_collection),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
