// SPDX-License-Identifier: MIT
/* test_backfill.c - a restored device gets the rows that protect blocks which only it has */
#include "base/duration.h"
#include "pair_steps.h"
#include "replica/node_impl.h"
#include "replica/oplog/log_base.h"
#include "replica/parts/agree/node_checkpoint.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/load/node_backfill.h"
#include "replica/tree/notes.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define TICK_USEC 100000
#define LOAD_STEPS_MAX 100000
#define FILE_CHUNKS 4
#define LARGE_CHUNKS 40 /* such a version has manifest nodes */

static struct pair p;

static void set_retention(struct side *s, int64_t keep_ms)
{
	s->config.keep_ms = keep_ms;
	node_collect_set_retention(s->node, keep_ms);
}

/* Let B write a file whose chunks A does not fetch. */
static struct inode_id begin(int64_t keep_ms, size_t chunks)
{
	static uint8_t contents[LARGE_CHUNKS * PAIR_CHUNK];

	for (size_t k = 0; k < sizeof(contents); k++)
		contents[k] = (uint8_t)(k / PAIR_CHUNK + 1);
	pair_init_checkpoints(&p, ROLE_WRITER, UINT32_MAX);
	set_retention(&p.a, keep_ms);
	set_retention(&p.b, keep_ms);
	pair_link(&p);
	const struct inode_id file =
		pair_put(&p.b, "file", (struct bytes){contents, chunks * PAIR_CHUNK});

	pair_steps_pass(&p, 2);
	return file;
}

static void replace(struct side *s, struct inode_id file)
{
	const uint64_t handle = pair_open(s, file, true);

	OK(pair_truncate(s, handle, 0));
	OK(pair_close(s, handle, true));
}

/* Let A replace B's file and request a checkpoint.  Return an image of B from before that. */
static struct side replace_and_request_checkpoint(void)
{
	const struct inode_id file = begin(30 * DAY_MS, FILE_CHUNKS);
	const struct side image = p.b;

	replace(&p.a, file);
	pair_steps_pass(&p, 2);
	OK(node_checkpoint_request(p.a.node));
	return image;
}

/* Wait for the requested checkpoint, and put B back to an image from before it. */
static void restore(const struct side *image)
{
	pair_steps_pass(&p, 150);
	assert_int_equal(log_base_number(p.a.node->log), 1);
	pair_unlink(&p);
	pair_put_back(&p.b, image);
}

static struct backfill_status status_of(struct side *s)
{
	struct backfill_status status;

	node_backfill_status(s->node, &status);
	return status;
}

static bool lacks_history(struct side *s)
{
	return status_of(s).is_incomplete;
}

static void collect(struct side *s, struct collect_report *ret)
{
	const struct collect_request request = {.older_than_ms = -1, .trust_clock = true};

	assert_int_equal(node_floor_number(s->node), 1);
	OK(pair_step(s, &(struct event){.kind = EV_COLLECT, .collect.request = request}));
	pair_steps_pass(&p, 2);
	node_collect_answer(s->node, ret);
	assert_false(ret->skipped);
}

static void assert_frees_nothing(struct side *s)
{
	struct collect_report report;

	collect(s, &report);
	assert_int_equal(report.freed_bytes, 0);
}

/* A keeps an expired version open for writing, so its next version may refer to B's chunks. */
static uint64_t restore_during_an_edit(void)
{
	const struct inode_id file = begin(1000, FILE_CHUNKS);
	const struct side image = p.b;
	struct inode_id dir;

	/* The checkpoint waits for the acknowledgement of this directory, but of nothing later. */
	OK(pair_mkdir(&p.b, "dir", &dir));
	OK(pair_step(&p.b, &(struct event){.kind = EV_CUT}));
	while (pair_run_one(&p))
		continue;
	OK(node_checkpoint_request(p.a.node));
	OK(pair_step(&p.a, &(struct event){.kind = EV_TICK}));
	const uint64_t handle = pair_open(&p.a, file, true);

	replace(&p.b, file);
	OK(pair_step(&p.b, &(struct event){.kind = EV_CUT}));
	restore(&image);
	pair_start(&p.b);
	pair_link(&p);
	return handle;
}

static bool collector_waits(struct side *s)
{
	struct collect_report report;

	collect(s, &report);
	return report.last.lacks_history;
}

static void test_an_expired_version_that_is_edited_stays(void **state)
{
	(void)state;
	const uint64_t handle = restore_during_an_edit();

	pair_steps_pass(&p, 60);
	assert_false(lacks_history(&p.b));
	assert_frees_nothing(&p.b);
	assert_true(collector_waits(&p.b));
	assert_true(status_of(&p.b).awaits_members);
	OK(pair_close(&p.a, handle, true));
	pair_steps_pass(&p, 150);
	assert_false(collector_waits(&p.b));
	assert_false(status_of(&p.b).awaits_members);
}

static void test_waiting_goes_on_while_a_version_may_be_edited(void **state)
{
	(void)state;
	(void)restore_during_an_edit();
	for (unsigned k = 0; k < LOAD_STEPS_MAX && !lacks_history(&p.b); k++)
		if (!pair_run_one(&p))
			pair_wait(&p, TICK_USEC);
	pair_unlink(&p);
	pair_steps_pass(&p, 300);
	assert_frees_nothing(&p.b);
	pair_link(&p);
	pair_steps_pass(&p, 60);
	assert_false(lacks_history(&p.b));
}

/* Both clocks were a year behind, and are corrected while the devices are off. */
static void test_a_clock_is_corrected_across_a_restart(void **state)
{
	(void)state;
	const struct side image = replace_and_request_checkpoint();

	restore(&image);
	pair_stop(&p.a);
	p.a.skew_ms = p.b.skew_ms = 365 * DAY_MS;
	pair_start(&p.a);
	pair_start(&p.b);
	pair_link(&p);
	pair_steps_pass(&p, 60);
	assert_false(lacks_history(&p.b));
	assert_frees_nothing(&p.b);
}

/* A has no block of either version, and the nodes of the second are lost when B is restored. */
static void test_a_server_without_blocks_keeps_a_predecessor(void **state)
{
	struct collect_report report;

	(void)state;
	const struct inode_id file = begin(30 * DAY_MS, LARGE_CHUNKS);
	const struct side image = p.b;

	pair_edit(&p.b, "file", bytes_text("edit"));
	pair_steps_pass(&p, 2);
	OK(node_checkpoint_request(p.a.node));
	restore(&image);
	set_retention(&p.a, 1000);
	pair_steps_pass(&p, 10);
	pair_start(&p.b);
	set_retention(&p.b, 1000);
	const uint32_t freed = p.b.did[ACT_FREE];

	pair_link(&p);
	pair_steps_pass(&p, 60);
	collect(&p.b, &report);
	assert_false(report.last.lacks_history);
	assert_int_equal(p.b.did[ACT_FREE], freed);
	assert_true(report.last.has_predecessors && report.last.has_fallbacks);
	replace(&p.a, file);
	pair_steps_pass(&p, 150);
	assert_true(p.b.did[ACT_FREE] >= freed + LARGE_CHUNKS);
	collect(&p.a, &report);
	assert_false(report.last.has_predecessors);
}

/* Erase the whole history and truncate the log, as "gc --older-than 0" does.  Return the time. */
static int64_t erase_history(struct side *s)
{
	const struct collect_request request = {.older_than_ms = 0, .trust_clock = true};
	const int64_t now_ms = node_clock_wall_ms(s->node);

	OK(notes_set_history(s->kv, &(struct notes_history){now_ms, s->config.keep_ms}));
	OK(pair_step(s, &(struct event){.kind = EV_COLLECT, .collect.request = request}));
	pair_steps_pass(&p, 2);
	OK(pair_step(s, &(struct event){.kind = EV_TRUNCATE_LOGS, .truncation = request}));
	pair_steps_pass(&p, 30);
	assert_int_equal(node_floor_number(s->node), 1);
	return now_ms;
}

static int64_t noted_start_ms(struct side *s)
{
	struct notes_history note = {0};

	(void)!notes_history(s->kv, &note);
	return note.start_ms;
}

static void test_a_new_index_knows_of_erased_history(void **state)
{
	(void)state;
	const struct side image = replace_and_request_checkpoint();

	pair_steps_pass(&p, 150);
	const int64_t erased_ms = erase_history(&p.a);

	restore(&image);
	pair_stop(&p.a);
	pair_start(&p.a);
	assert_int_equal(noted_start_ms(&p.a), erased_ms);
	pair_start(&p.b);
	pair_link(&p);
	pair_steps_pass(&p, 60);
	assert_true(status_of(&p.b).is_partial);

	/* The start of B's history is a gap, which another member could still fill. */
	pair_stop(&p.b);
	pair_start(&p.b);
	assert_int_equal(noted_start_ms(&p.b), 0);
	assert_true(status_of(&p.b).is_partial);
}

static void test_a_search_ends_while_a_version_may_be_edited(void **state)
{
	(void)state;
	(void)restore_during_an_edit();
	set_retention(&p.b, 30 * DAY_MS); /* A has dropped versions that B would retain */
	pair_steps_pass(&p, 60);
	assert_true(status_of(&p.b).is_partial);
	assert_true(status_of(&p.b).awaits_members);
	assert_false(lacks_history(&p.b));
	assert_true(collector_waits(&p.b));
}

/* Let A erase a version of B's file that a third writer retains.  That writer then goes offline.
 * *image is B's store from before the version ended. */
static struct side *leave_history_with_an_absent_writer(struct side *image)
{
	const struct inode_id file = begin(30 * DAY_MS, FILE_CHUNKS);
	struct side *absent = pair_add(&p, "gamma");

	pair_let_in(&p.a, absent, ROLE_WRITER);
	set_retention(absent, 30 * DAY_MS);
	pair_meet(&p.a, &p.b);
	const uint64_t session = pair_connect(&p.a, absent);

	pair_steps_pass(&p, 5);
	*image = p.b;
	replace(&p.a, file);
	pair_steps_pass(&p, 2);
	OK(node_checkpoint_request(p.a.node));
	pair_steps_pass(&p, 150);
	(void)erase_history(&p.a);
	pair_disconnect(&p, session);
	return absent;
}

static void test_a_restored_device_waits_for_an_absent_writer(void **state)
{
	struct side image, *absent = leave_history_with_an_absent_writer(&image);

	(void)state;
	restore(&image);
	pair_start(&p.b);
	pair_link(&p);
	pair_steps_pass(&p, 300);
	assert_frees_nothing(&p.b);
	assert_true(lacks_history(&p.b));
	(void)pair_connect(&p.b, absent);
	pair_steps_pass(&p, 60);
	assert_false(collector_waits(&p.b));
	assert_false(status_of(&p.b).is_partial);
	assert_frees_nothing(&p.b);
}

static void test_a_new_device_does_not_wait_for_an_absent_writer(void **state)
{
	struct side image;

	(void)state;
	(void)leave_history_with_an_absent_writer(&image);
	struct side *joiner = pair_add(&p, "delta");

	pair_let_in(&p.a, joiner, ROLE_WRITER);
	set_retention(joiner, 30 * DAY_MS);
	pair_steps_pass(&p, 60);
	assert_false(lacks_history(joiner));
	assert_true(status_of(joiner).is_partial);
}

#define TEST(name) PAIR_STEPS_TEST(name, &p)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_an_expired_version_that_is_edited_stays),
		TEST(test_waiting_goes_on_while_a_version_may_be_edited),
		TEST(test_a_clock_is_corrected_across_a_restart),
		TEST(test_a_server_without_blocks_keeps_a_predecessor),
		TEST(test_a_new_index_knows_of_erased_history),
		TEST(test_a_search_ends_while_a_version_may_be_edited),
		TEST(test_a_restored_device_waits_for_an_absent_writer),
		TEST(test_a_new_device_does_not_wait_for_an_absent_writer),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
