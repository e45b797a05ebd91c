// SPDX-License-Identifier: MIT
/* test_pending_saves.c - which saves a command waits for */
#include "pair.h"
#include "replica/content/appends.h"
#include "replica/content/barrier.h"
#include "replica/parts/accept/node_publish.h"
#include "replica/parts/query/node_query.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)

static struct pair p;

static int begin(void **state)
{
	(void)state;
	pair_init(&p, ROLE_WRITER);
	pair_run(&p);
	p.a.hold_seals = true;
	return 0;
}

static int end(void **state)
{
	(void)state;
	pair_fini(&p);
	return 0;
}

static enum save_state state_of(struct saves_query *query)
{
	return node_query_saves(p.a.node, query, p.now).state;
}

static enum save_state state_at(const char *path)
{
	return state_of(&(struct saves_query){.path = bytes_text(path)});
}

static void move(struct inode_id from, const char *name, struct inode_id to, const char *new_name)
{
	OK(pair_step(&p.a, &(struct event){.kind = EV_RENAME,
					   .rename = {from, to, bytes_text(name),
						      bytes_text(new_name), 0}}));
}

/* Write one byte at off, and return the open file. */
static uint64_t write_at(struct inode_id inode, uint64_t off)
{
	const uint64_t file = pair_open(&p.a, inode, true);

	OK(pair_write(&p.a, file, off, bytes_text("x")));
	return file;
}

/* Finish the oldest ingestion, but not one that this starts. */
static void ingest(void)
{
	assert_true(p.a.works_count > 0);
	const uint64_t work = p.a.works[0];

	memmove(p.a.works, p.a.works + 1, --p.a.works_count * sizeof(work));
	pair_seal_work(&p.a, work);
}

static void a_save_concerns_its_present_and_last_paths(void **state)
{
	static const struct {
		const char *path;
		bool is_concerned;
	} rows[] = {
		{"", true},
		{"/", true},
		{"/new", true},
		{"new//f.txt/", true},
		{"/old/f.txt", true},
		{"/draft", true},
		{"/new/f (conflict b 2026-01-01 120000).txt", true},
		{"/new/f (from b).txt", true},
		{"/f.txt", false},
		{"/ne", false},
		{"/new/f", false},
		{"/new/f.txt/below", false},
		{"/other/new", false},
		{"/other", false},
	};
	struct inode_id dir, other;

	(void)state;
	OK(pair_mkdir(&p.a, "old", &dir));
	OK(pair_mkdir(&p.a, "other", &other));
	(void)pair_put(&p.a, "draft", bytes_text("text"));
	move(INODE_ROOT, "draft", dir, "f.txt");
	move(INODE_ROOT, "old", INODE_ROOT, "new");
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_string_equal(state_at(rows[k].path) == SAVE_UNDER_WAY ? rows[k].path : "no",
				    rows[k].is_concerned ? rows[k].path : "no");
	ingest();
	assert_int_equal(state_at(""), SAVE_NONE);
}

static void a_removed_file_concerns_only_its_last_path(void **state)
{
	(void)state;
	(void)pair_put(&p.a, "video", bytes_text("text"));
	OK(pair_unlink_name(&p.a, "video"));
	assert_int_equal(state_at("/video"), SAVE_UNDER_WAY);
	assert_int_equal(state_at("/notes"), SAVE_NONE);
}

static void a_queued_save_counts_but_a_later_one_does_not(void **state)
{
	const struct inode_id f = pair_put(&p.a, "f", bytes_text("text"));
	struct saves_query query = {.inode = f};

	(void)state;
	OK(pair_close(&p.a, write_at(f, 0), true));
	assert_int_equal(state_of(&query), SAVE_UNDER_WAY);
	ingest();
	OK(pair_close(&p.a, write_at(f, 1), true));
	assert_int_equal(state_of(&query), SAVE_UNDER_WAY);
	ingest();
	assert_int_equal(state_of(&query), SAVE_NONE);
	assert_int_equal(state_at("/f"), SAVE_UNDER_WAY);
	assert_int_equal(state_of(&(struct saves_query){.inode = f, .until_ms = 1}), SAVE_NONE);
}

static void an_open_file_counts_only_on_request(void **state)
{
	const struct inode_id f = pair_put(&p.a, "f", bytes_text("text"));
	struct saves_query with_open = {.inode = f, .includes_open = true};

	(void)state;
	ingest();
	(void)write_at(f, 0);
	assert_int_equal(state_of(&with_open), SAVE_NONE);
	OK(pair_step(&p.a, &(struct event){.kind = EV_CUT}));
	assert_int_equal(state_at("/f"), SAVE_NONE);
	assert_int_equal(state_of(&with_open), SAVE_UNDER_WAY);
}

static void a_file_that_was_opened_again_counts_briefly(void **state)
{
	const struct inode_id f = pair_put(&p.a, "f", bytes_text("text"));

	(void)state;
	OK(pair_close(&p.a, write_at(f, 0), true));
	(void)write_at(f, 1);
	ingest();
	assert_int_equal(state_at("/f"), SAVE_UNDER_WAY);
	pair_wait(&p, BARRIER_GRACE_USEC);
	assert_int_equal(state_at("/f"), SAVE_NONE);
}

static void delayed_appends_are_committed_on_request(void **state)
{
	const struct inode_id f = pair_put(&p.a, "log", bytes_text("1"));

	(void)state;
	for (uint64_t size = 1; size <= APPENDS_PROMPT + 1; size++) {
		ingest();
		OK(pair_close(&p.a, write_at(f, size), true));
	}
	pair_wait(&p, 1);
	assert_int_equal(state_at("/log"), SAVE_DELAYED);
	OK(pair_step(&p.a, &(struct event){.kind = EV_FLUSH_APPENDS}));
	pair_wait(&p, 1);
	ingest();
	assert_int_equal(state_at("/log"), SAVE_NONE);
}

static void a_stalled_save_is_found_after_all_others(void **state)
{
	const struct inode_id stalled = pair_put(&p.a, "stalled", bytes_text("text"));

	(void)state;
	pair_seal_fails(&p.a, ERR_NOSPC);
	(void)pair_put(&p.a, "other", bytes_text("text"));
	assert_int_equal(state_at(""), SAVE_UNDER_WAY);
	ingest();
	const struct pending_save save =
		node_query_saves(p.a.node, &(struct saves_query){0}, p.now);

	assert_int_equal(save.state, SAVE_STALLED);
	assert_int_equal(save.error, ERR_NOSPC);
	assert_true(inode_equal(save.inode, stalled));
}

static void publishing_is_stalled_when_only_a_failed_draft_remains(void **)
{
	assert_false(node_publish_is_stalled(p.a.node));
	(void)pair_put(&p.a, "damaged", bytes_text("text"));
	assert_false(node_publish_is_stalled(p.a.node));
	pair_seal_fails(&p.a, ERR_DAMAGED);
	pair_run(&p);
	assert_true(node_publish_is_stalled(p.a.node));

	(void)pair_put(&p.a, "other", bytes_text("text"));
	assert_false(node_publish_is_stalled(p.a.node));
	p.a.hold_bundles = true;
	ingest();
	OK(pair_step(&p.a, &(struct event){.kind = EV_CUT}));
	assert_false(node_publish_is_stalled(p.a.node));
	p.a.hold_bundles = false;
	pair_bundle_now(&p.a, ERR_OK);
	assert_true(node_publish_is_stalled(p.a.node));
}

static void the_image_of_a_database_is_awaited_beside_a_failed_draft(void **)
{
	static const uint8_t page[512] = {1};
	struct event wal = {.kind = EV_MAKE,
			    .make = {INODE_ROOT, bytes_text("db-wal"), .what.type = TYPE_FILE,
				     .open = true, .write = true, .sidecar = MAKE_COPIED_SIDECAR}};

	wal.make.database = pair_put(&p.a, "db", BYTES_OF(page));
	ingest();
	(void)pair_put(&p.a, "damaged", bytes_text("text"));
	pair_seal_fails(&p.a, ERR_DAMAGED);
	OK(pair_step(&p.a, &wal));
	OK(pair_write(&p.a, wal.make.file, 0, BYTES_OF(page)));
	OK(pair_step(&p.a, &(struct event){.kind = EV_CUT}));
	assert_int_equal(state_at(""), SAVE_STALLED);
	assert_false(node_publish_is_stalled(p.a.node));
}

static void a_draft_that_lacks_blocks_is_stalled_only_without_a_peer(void **)
{
	static const uint8_t contents[3 * PAIR_CHUNK] = {1, [PAIR_CHUNK] = 2, [2 * PAIR_CHUNK] = 3};
	const struct inode_id inode = pair_put(&p.b, "f", BYTES_OF(contents));

	pair_run(&p);
	p.a.hold_seals = false;
	OK(pair_close(&p.a, write_at(inode, 5), true));
	assert_int_equal(state_at("/f"), SAVE_STALLED);
	assert_false(node_publish_is_stalled(p.a.node));
	pair_unlink(&p);
	assert_true(node_publish_is_stalled(p.a.node));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_save_concerns_its_present_and_last_paths),
		TEST(a_removed_file_concerns_only_its_last_path),
		TEST(a_queued_save_counts_but_a_later_one_does_not),
		TEST(an_open_file_counts_only_on_request),
		TEST(a_file_that_was_opened_again_counts_briefly),
		TEST(delayed_appends_are_committed_on_request),
		TEST(a_stalled_save_is_found_after_all_others),
		TEST(publishing_is_stalled_when_only_a_failed_draft_remains),
		TEST(the_image_of_a_database_is_awaited_beside_a_failed_draft),
		TEST(a_draft_that_lacks_blocks_is_stalled_only_without_a_peer),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
