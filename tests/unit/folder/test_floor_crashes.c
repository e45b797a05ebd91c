// SPDX-License-Identifier: MIT
/*
 * test_floor_crashes.c - a crash or a full disk loses nothing while the floor moves
 *
 * The store truncates its logs, or is an old backup that loads a checkpoint from a bucket.  After
 * each crash it must show its files and versions, complete the work, and show them with a new
 * index.
 */
#include "crashfix.h"
#include "fake_objects.h"
#include "floorfix.h"
#include "folder/bucket/bucket_log.h"
#include "folder/jobs/hostjournal.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka needs the headers above */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define SHOWN_MAX 4096

struct state {
	char shown[SHOWN_MAX];
	uint64_t versions;
};

static struct program program;
static struct fake_objects *bucket;
static struct objects *objects;
static struct state old, before, after; /* a load, and the change that follows the new floor */
static size_t after_synced; /* the number of calls when that change was durable */

static void look(struct state *ret)
{
	crashfix_show(program.h, ret->shown, sizeof(ret->shown));
	ret->versions = floorfix_versions(program.h);
}

static bool is_state(const struct state *expected)
{
	static struct state now;

	look(&now);
	return strcmp(now.shown, expected->shown) == 0 && now.versions == expected->versions;
}

static enum err compact(void)
{
	uint64_t freed;

	return hostjournal_compact(program.h, &freed);
}

/* Close the store without committing the open file. */
static void abandon(void)
{
	struct wr files = {0};

	host_hand_over(program.h, &files);
	wr_fini(&files);
	program = (struct program){0};
}

static bool opens(void)
{
	return !crashfix_open(&program.h) && host_settle(program.h, 60000) &&
	       floorfix_run(program.h);
}

static void edit(void)
{
	OK(crashfix_do(&program, DO_TRUNCATE));
	OK(crashfix_do(&program, DO_WRITE));
	OK(crashfix_do(&program, DO_CLOSE));
}

static void change_and_close(void)
{
	look(&before);
	OK(crashfix_do(&program, DO_MKDIR));
	OK(crashfix_do(&program, DO_FSYNC));
	after_synced = witness_count();
	look(&after);
	abandon();
}

static bool is_complete(size_t calls)
{
	return is_state(&after) || (calls < after_synced && is_state(&before));
}

static bool survives_new_index(size_t calls)
{
	if (!floorfix_number(program.h) || compact())
		return false;
	abandon();
	return !host_forget_index(crashfix_store()) && opens() && is_complete(calls);
}

static void explore(size_t from, bool (*check)(void *arg, size_t calls, bool power_cut))
{
	const struct exploration x = {.from = from,
				      .to = witness_count(),
				      .check = check,
				      .random_cuts = getenv("PEERFS_FULL") ? 20 : 0};
	const int states = crashfix_explore(&x);

	print_message("%zu calls, %d states\n", x.to - x.from, states);
	assert_true(states > 0);
}

/* ---- truncation ---- */

static bool recovers_from_truncation(void *arg, size_t calls, bool power_cut)
{
	(void)arg;
	witness_begin(NULL);
	if (calls % 2 == power_cut && host_forget_index(crashfix_store()))
		return false;
	return opens() && is_complete(calls) && floorfix_truncate(program.h, 0) &&
	       survives_new_index(calls);
}

/* The second floor replaces a checkpoint and pages of history. */
static void prepare_truncation(void)
{
	edit();
	assert_true(floorfix_truncate(program.h, 0));
	OK(compact());
	OK(crashfix_do(&program, DO_RENAME));
	edit();
	OK(crashfix_do(&program, DO_FSYNC));
}

static void test_every_step_of_a_truncation(void **state)
{
	(void)state;
	prepare_truncation();
	const uint64_t first = floorfix_number(program.h);
	const size_t from = witness_count();

	assert_true(floorfix_truncate(program.h, 0));
	assert_true(floorfix_number(program.h) > first);
	OK(compact());
	change_and_close();
	explore(from, recovers_from_truncation);
}

static void test_full_disk_during_a_truncation(void **state)
{
	unsigned failures = 0;

	(void)state;
	prepare_truncation();
	look(&before);
	after = before;
	abandon();
	witness_begin(crashfix_store());
	for (uint64_t room = 1;; room += getenv("PEERFS_FULL") ? 37 : 499) {
		assert_true(opens());
		witness_fail(FAIL_ROOM, room);
		OK(floorfix_request(program.h, 0));
		while (!witness_failed() && !floorfix_is_idle(program.h))
			continue;
		const enum err e = compact();

		if (!witness_failed())
			break;
		assert_true(e == ERR_OK || e == ERR_NOSPC || e == ERR_AGAIN);
		abandon();
		witness_fail(FAIL_NOTHING, 0);
		assert_true(opens() && is_state(&before) && floorfix_truncate(program.h, 0));
		assert_true(survives_new_index(0));
		abandon();
		witness_again();
		failures++;
	}
	witness_fail(FAIL_NOTHING, 0);
	assert_true(failures > 3);
}

/* ---- loading ---- */

static enum err with_log(enum err (*call)(struct bucket_log *l))
{
	struct bucket_log *l = bucket_log_new(program.h, objects);
	const enum err e = l ? call(l) : ERR_NOMEM;

	bucket_log_free(l);
	return e;
}

/* The bucket gets a checkpoint and a later change, and the store goes back to before both. */
static void prepare_load(void)
{
	edit();
	look(&old);
	host_close(program.h);
	witness_begin(crashfix_store());
	program = (struct program){0};
	assert_true(opens());
	OK(crashfix_do(&program, DO_RENAME));
	edit();
	assert_true(floorfix_truncate(program.h, 0));
	OK(crashfix_do(&program, DO_LINK));
	assert_true(host_settle(program.h, 60000));
	OK(with_log(bucket_log_upload));
	abandon();
	witness_again();
	assert_true(opens());
	program.name = "b"; /* after the load */
	assert_int_equal(floorfix_number(program.h), 0);
}

static bool recovers_from_load(void *arg, size_t calls, bool power_cut)
{
	(void)arg;
	witness_begin(NULL);
	if (calls % 2 == power_cut && host_forget_index(crashfix_store()))
		return false;
	if (!opens() || (!floorfix_number(program.h) && !is_state(&old)))
		return false;
	return !with_log(bucket_log_adopt) && is_complete(calls) && survives_new_index(calls);
}

static void test_every_step_of_a_load(void **state)
{
	(void)state;
	prepare_load();
	const size_t from = witness_count();

	OK(with_log(bucket_log_adopt));
	assert_true(floorfix_number(program.h) > 0);
	assert_false(is_state(&old));
	OK(compact());
	change_and_close();
	explore(from, recovers_from_load);
}

/* An index that has loaded only a part of its floor must not be used. */
static void test_failure_while_a_new_index_starts(void **state)
{
	(void)state;
	prepare_truncation();
	assert_true(floorfix_truncate(program.h, 0));
	change_and_close();
	witness_begin(NULL);
	for (uint64_t n = 1;; n += getenv("PEERFS_FULL") ? 1 : 23) {
		OK(host_forget_index(crashfix_store()));
		witness_fail(FAIL_MEMORY, n);
		const enum err e = crashfix_open(&program.h);
		const bool failed = witness_failed();

		witness_fail(FAIL_NOTHING, 0);
		if (!e && !failed)
			break;
		if (!e)
			abandon();
		assert_true(opens() && is_state(&after));
		abandon();
	}
}

static int setup(void **state)
{
	(void)state;
	crashfix_make();
	witness_begin(crashfix_store());
	bucket = fake_objects_new();
	objects = fake_objects_connect(bucket);
	program = (struct program){0};
	OK(crashfix_open(&program.h));
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	host_close(program.h);
	witness_begin(NULL);
	objects_free(objects);
	fake_objects_free(bucket);
	crashfix_remove();
	return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_every_step_of_a_truncation),
		TEST(test_full_disk_during_a_truncation),
		TEST(test_every_step_of_a_load),
		TEST(test_failure_while_a_new_index_starts),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
