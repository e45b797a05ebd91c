// SPDX-License-Identifier: MIT
/* test_loads.c - the tables of what programs have read, and have failed to read */
#include "base/cleanup.h"
#include "replica/content/failed_reads.h"
#include "replica/content/loads.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define DOC 1 /* a place */
#define NOTHING UINT64_MAX

static const struct process_id editor = {.program = 1, .pid = 10, .parent = 2};
static const struct process_id worker = {.program = 1, .pid = 11, .parent = 2};
static struct loads *table;
static uint64_t last_file;

static struct loads_requests open_at(struct process_id who, uint64_t place, uint64_t version)
{
	return loads_note_open(table, &(struct loads_open){.by = who,
							   .place = place,
							   .file = ++last_file,
							   .version.dot = {1, version}});
}

static uint64_t loaded(struct process_id who, uint64_t place)
{
	const struct loads_state *load = loads_find(table, who, place);

	return load ? loads_base(load).dot.op : NOTHING;
}

static void save_at(struct process_id who, uint64_t place, uint64_t version)
{
	loads_note_save(table, who, place, (struct loads_version){.dot = {1, version}}, version);
}

static struct process_id stranger(uint32_t number)
{
	return (struct process_id){.program = 2, .pid = 100 + number, .parent = 2};
}

static void only_a_read_replaces_a_load(void **state)
{
	(void)state;
	assert_false(open_at(editor, DOC, 1).reads);
	assert_false(open_at(editor, DOC, 1).reads);
	assert_true(open_at(editor, DOC, 2).reads);
	assert_int_equal(loaded(editor, DOC), 1);
	assert_false(open_at(stranger(0), DOC, 2).reads);
	loads_note_read(table, last_file);
	assert_int_equal(loaded(editor, DOC), 1);
	assert_true(open_at(editor, DOC, 2).reads);
	loads_note_miss(table, last_file);
	assert_int_equal(loaded(editor, DOC), 0);
	loads_note_read(table, last_file);
	assert_int_equal(loaded(editor, DOC), 2);
	assert_int_equal(loaded(editor, DOC + 1), NOTHING);
}

static void a_program_is_its_running_siblings(void **state)
{
	uint32_t pids[LOADS_PROCESSES_MAX];

	(void)state;
	(void)open_at(editor, DOC, 1);
	assert_int_equal(loaded(worker, DOC), 1);
	assert_int_equal(loaded((struct process_id){1, 12, 3}, DOC), NOTHING);
	assert_int_equal(loaded((struct process_id){1, 10, 1}, DOC), 1); /* It was orphaned. */
	assert_int_equal(loaded(stranger(0), DOC), NOTHING);
	assert_true(open_at(worker, DOC, 2).reads);
	loads_note_read(table, last_file);
	assert_int_equal(loaded(editor, DOC), 2);
	assert_int_equal(loads_list_running(table, &editor, pids), 1);
	assert_int_equal(pids[0], worker.pid);
	loads_note_exit(table, worker.pid);
	assert_int_equal(loads_list_running(table, &editor, pids), 0);
	assert_int_equal(loaded(editor, DOC), 1);
	assert_int_equal(loaded(worker, DOC), 2); /* Its last save may not have been judged yet. */
	loads_note_exit(table, editor.pid);
	loads_note_running(table, worker); /* The id has been reused. */
	assert_int_equal(loaded(worker, DOC), NOTHING);
}

static void a_save_becomes_the_base(void **state)
{
	(void)state;
	save_at(editor, DOC, 1);
	assert_int_equal(loaded(editor, DOC), NOTHING); /* It has read nothing. */
	(void)open_at(editor, DOC, 1);
	(void)open_at(worker, DOC, 1);
	(void)open_at(stranger(0), DOC, 1);
	save_at(worker, DOC, 2);
	loads_note_read(table, last_file - 1); /* a late read of the first version */
	loads_note_exit(table, worker.pid);
	assert_int_equal(loaded(editor, DOC), 2);
	assert_int_equal(loaded(worker, DOC), 2);
	assert_int_equal(loaded(stranger(0), DOC), 1);
	assert_false(open_at(editor, DOC, 2).reads);
	assert_true(open_at(editor, DOC, 3).reads);
	loads_note_read(table, last_file);
	assert_int_equal(loaded(editor, DOC), 3);
}

static void copies_are_counted_until_the_next_read(void **state)
{
	(void)state;
	for (uint64_t load = 1; load <= 2; load++) {
		(void)open_at(editor, DOC, load);
		loads_note_read(table, last_file);
		for (uint64_t i = 0; i < 10; i++) /* Each version is charged twice. */
			loads_charge_copy(table, editor, DOC, (struct dot){2, i / 2}, i < 4);
		assert_int_equal(loads_find(table, editor, DOC)->local_copies, 2);
		assert_int_equal(loads_find(table, editor, DOC)->copies, LOADS_COPIES_MAX);
	}
	loads_charge_copy(table, editor, DOC, (struct dot){2, 5}, false);
	assert_int_equal(loads_find(table, editor, DOC)->local_copies, 0);
	assert_int_equal(loads_find(table, editor, DOC)->copies, 1);
}

static void a_search_does_not_push_an_editor_out(void **state)
{
	(void)state;
	for (uint64_t place = 0; place < 1000; place++)
		(void)open_at(editor, place, 1);
	for (uint64_t place = 0; place < 3 * LOADS_MAX; place++)
		(void)open_at(stranger(0), place, 1);
	for (uint64_t place = 0; place < 1000; place++)
		assert_int_equal(loaded(editor, place), 1);
	assert_int_equal(loaded(stranger(0), 0), NOTHING);
	assert_int_equal(loaded(stranger(0), 3 * LOADS_MAX - 1), 1);
}

static void a_build_does_not_push_an_editor_out(void **state)
{
	uint32_t pids[LOADS_PROCESSES_MAX];

	(void)state;
	for (uint64_t place = 0; place < 200; place++)
		(void)open_at(editor, place, 1);
	for (uint32_t compiler = 0; compiler < 3 * LOADS_PROCESSES_MAX; compiler++) {
		const bool checks = open_at(stranger(compiler), 0, 1).exits;

		for (uint32_t i = checks ? loads_list_running(table, NULL, pids) : 0; i-- > 0;)
			if (pids[i] != editor.pid && pids[i] != stranger(compiler).pid)
				loads_note_exit(table, pids[i]);
		for (uint64_t header = 1; header < 100; header++)
			(void)open_at(stranger(compiler), header, 1);
	}
	for (uint64_t place = 0; place < 200; place++)
		assert_int_equal(loaded(editor, place), 1);
}

static void the_idlest_of_too_many_processes_is_forgotten(void **state)
{
	(void)state;
	for (uint32_t i = 0; i <= LOADS_PROCESSES_MAX; i++) {
		(void)open_at((struct process_id){.program = i, .pid = 1 + i}, DOC, 1);
		(void)open_at((struct process_id){.program = 0, .pid = 1}, DOC, 1);
	}
	for (uint32_t i = 0; i <= LOADS_PROCESSES_MAX; i++)
		assert_int_equal(loaded((struct process_id){.program = i, .pid = 1 + i}, DOC),
				 i == 1 ? NOTHING : 1);
}

static void only_the_whole_encoding_is_accepted(void **state)
{
	auto_wr encoded = {0};

	(void)state;
	(void)open_at(editor, DOC, 1);
	(void)open_at(worker, DOC, 2);
	(void)open_at(stranger(0), DOC, 1);
	save_at(stranger(0), DOC, 3);
	loads_encode(table, &encoded);
	loads_encode_saves(table, &encoded);
	for (size_t len = 0; len <= encoded.len; len++) {
		struct rd from = rd_of((struct bytes){encoded.at, len});

		loads_free(table);
		table = loads_new();
		const enum err e = loads_decode(table, &from);

		assert_int_equal(e ? e : loads_decode_saves(table, &from),
				 len == encoded.len ? ERR_OK : ERR_DAMAGED);
	}
	assert_int_equal(loaded(stranger(0), DOC), 3);
	assert_int_equal(loaded(worker, DOC), 1);
	loads_note_read(table, last_file - 1);
	assert_int_equal(loaded(editor, DOC), 2);
}

static void the_oldest_failed_read_makes_room(void **state)
{
	struct failed_reads f = {0};

	(void)state;
	for (uint64_t i = 0; i < 2 * (FAILED_READS_MAX + 1); i++)
		failed_reads_note_failure(&f, (struct dot){1, i / 2}, 0);
	failed_reads_note_success(&f, (struct dot){1, 2});
	assert_int_equal(failed_reads_find(&f, (struct dot){1, 0}), FAILED_READ_NONE);
	assert_int_equal(failed_reads_find(&f, (struct dot){1, 1}), FAILED_READ_LAST);
	assert_int_equal(failed_reads_find(&f, (struct dot){1, 2}), FAILED_READ_EARLIER);
	failed_reads_fini(&f);
}

static int setup(void **state)
{
	(void)state;
	table = loads_new();
	return table ? 0 : -1;
}

static int teardown(void **state)
{
	(void)state;
	loads_free(table);
	return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(only_a_read_replaces_a_load),
		TEST(a_program_is_its_running_siblings),
		TEST(a_save_becomes_the_base),
		TEST(copies_are_counted_until_the_next_read),
		TEST(a_search_does_not_push_an_editor_out),
		TEST(a_build_does_not_push_an_editor_out),
		TEST(the_idlest_of_too_many_processes_is_forgotten),
		TEST(only_the_whole_encoding_is_accepted),
		TEST(the_oldest_failed_read_makes_room),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
