// SPDX-License-Identifier: MIT
/*
 * test_journal_crashes.c - a crash or a failure at any step of a compaction loses nothing
 *
 * Each store has a file that is open, a change that is in no bundle yet, and earlier segments.
 */
#include "crashfix.h"
#include "folder/host_impl.h"
#include "folder/jobs/hostjournal.h"
#include "store/journal.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka needs the headers above */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define SHOWN_MAX 4096

static struct program program;
static char before[SHOWN_MAX], after[SHOWN_MAX]; /* the change that follows the compaction */
static size_t after_synced; /* the number of calls when that change was durable */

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

static bool opens_and_shows(size_t calls)
{
	static char now[SHOWN_MAX];

	if (crashfix_open(&program.h))
		return false;
	crashfix_show(program.h, now, sizeof(now));
	return strcmp(now, after) == 0 || (calls < after_synced && strcmp(now, before) == 0);
}

/* The store must be whole with its index, and without one after another compaction. */
static bool recovers(void *arg, size_t calls, bool power_cut)
{
	(void)arg;
	witness_begin(NULL);
	if (calls % 2 == power_cut && host_forget_index(crashfix_store()))
		return false;
	if (!opens_and_shows(calls) || compact())
		return false;
	abandon();
	return !host_forget_index(crashfix_store()) && opens_and_shows(calls);
}

/* Append about that many bytes that a compaction drops. */
static void append_dead_entries(size_t bytes)
{
	static const uint8_t value[60000];
	struct event ev = {.kind = EV_XATTR};

	ev.xattr.inode = INODE_ROOT;
	ev.xattr.key = bytes_text("user.filler");
	ev.xattr.value = BYTES_OF(value);
	for (size_t done = 0; done < bytes; done += sizeof(value))
		OK(host_step(program.h, &ev));
	assert_true(host_settle(program.h, 60000));
}

static void prepare(size_t dead_bytes)
{
	OK(compact());
	append_dead_entries(dead_bytes);
	OK(crashfix_do(&program, DO_LINK));
	OK(crashfix_do(&program, DO_WRITE));
	OK(crashfix_do(&program, DO_FSYNC));
	crashfix_show(program.h, before, sizeof(before));
}

static void change_and_close(void)
{
	OK(crashfix_do(&program, DO_MKDIR));
	OK(crashfix_do(&program, DO_FSYNC));
	after_synced = witness_count();
	crashfix_show(program.h, after, sizeof(after));
	abandon();
}

static struct exploration record(size_t dead_bytes)
{
	prepare(dead_bytes);
	const size_t from = witness_count();

	OK(compact());
	change_and_close();
	return (struct exploration){.from = from,
				    .to = witness_count(),
				    .check = recovers,
				    .random_cuts = getenv("PEERFS_FULL") ? 40 : 1};
}

static size_t count_calls(const struct exploration *x, const char *prefix)
{
	size_t count = 0;

	for (size_t k = x->from; k < x->to; k++)
		count += strncmp(witness_describe(k), prefix, strlen(prefix)) == 0;
	return count;
}

static void test_every_step(void **state)
{
	const struct exploration x = record(0);
	const int states = crashfix_explore(&x);

	(void)state;
	print_message("%zu calls, %d states\n", x.to - x.from, states);
	assert_int_equal(count_calls(&x, "rename"), 2);
	assert_true(states > 0);
}

/* A long journal is given up in place, piece by piece. */
static void test_every_step_of_a_long_journal(void **state)
{
	struct exploration x = record(4300000);

	(void)state;
	assert_int_equal(count_calls(&x, "punch journal"), 1);
	x.random_cuts /= 4;
	while (!getenv("PEERFS_FULL") && count_calls(&x, "punch journal"))
		x.to--;
	if (!getenv("PEERFS_FULL")) { /* only the header, its sync and the hole */
		x.from = x.to - 1;
		x.to++;
	}
	assert_true(crashfix_explore(&x) > 0);
}

static void test_space_comes_back_without_holes(void **state)
{
	(void)state;
	witness_refuse_holes(true);
	(void)record(4300000);
	assert_true(opens_and_shows(after_synced));
	assert_in_range(journal_bytes(files_journal(program.h->files)), 1, 100000);
}

static void test_missing_syncs_are_noticed(void **state)
{
	struct exploration x = record(0);

	(void)state;
	x.quiet = true;
	x.from = x.to;
	witness_ignore_syncs("segments");
	assert_int_equal(crashfix_explore(&x), -1);
	witness_ignore_syncs("journal");
	assert_int_equal(crashfix_explore(&x), -1);
}

static void test_full_disk_loses_nothing(void **state)
{
	unsigned failures = 0;

	(void)state;
	prepare(0);
	for (uint64_t room = 1; room < 6000; room += 149) {
		witness_fail(FAIL_ROOM, room);
		const enum err e = compact();

		witness_fail(FAIL_NOTHING, 0);
		assert_true(e == ERR_OK || e == ERR_NOSPC);
		failures += e == ERR_NOSPC;
	}
	assert_true(failures > 3);
	change_and_close();
	assert_true(recovers(NULL, after_synced, false));
}

/* The writes after a half-made index are old.  Their data is gone, but not because of a crash. */
static void test_reboot_during_an_index_rebuild(void **state)
{
	(void)state;
	witness_begin(NULL);
	OK(crashfix_do(&program, DO_WRITE));
	OK(crashfix_do(&program, DO_CLOSE));
	assert_true(host_trim_data_log(program.h) > 0);
	change_and_close();
	for (uint64_t n = 1;; n += getenv("PEERFS_FULL") ? 1 : 9) {
		OK(host_forget_index(crashfix_store()));
		witness_fail(FAIL_MEMORY, n);
		const enum err e = crashfix_open(&program.h);
		const bool failed = witness_failed();

		witness_fail(FAIL_NOTHING, 0);
		if (!e && !failed)
			break;
		if (!e)
			abandon();
		witness_reboot();
		assert_true(opens_and_shows(after_synced));
		abandon();
	}
}

static int setup(void **state)
{
	(void)state;
	crashfix_make();
	witness_begin(crashfix_store());
	program = (struct program){0};
	OK(crashfix_open(&program.h));
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	host_close(program.h);
	witness_refuse_holes(false);
	witness_ignore_syncs(NULL);
	witness_begin(NULL);
	crashfix_remove();
	return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_every_step),
		TEST(test_every_step_of_a_long_journal),
		TEST(test_space_comes_back_without_holes),
		TEST(test_missing_syncs_are_noticed),
		TEST(test_full_disk_loses_nothing),
		TEST(test_reboot_during_an_index_rebuild),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
