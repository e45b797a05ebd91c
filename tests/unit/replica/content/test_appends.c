// SPDX-License-Identifier: MIT
/* test_appends.c - a file that is appended to in a loop is published less often, but in order */
#include "codec/manifest.h"
#include "pair.h"
#include "replica/content/appends.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define LINE "a line of a log\n"
#define LINE_LEN (sizeof(LINE) - 1)
#define MSEC 1000

static uint64_t size_on(struct side *s, const char *name)
{
	struct node_stat st;
	struct shown entry;

	if (pair_lookup(s, name, &entry))
		return UINT64_MAX;
	assert_int_equal(node_stat(s->node, entry.id, 0, &st), ERR_OK);
	return st.size;
}

/* Append a line, and return the open file. */
static uint64_t start_append(struct side *s, const char *name)
{
	struct shown entry;

	assert_int_equal(pair_lookup(s, name, &entry), ERR_OK);
	const uint64_t file = pair_open(s, entry.id, true);
	assert_int_equal(pair_write(s, file, size_on(s, name), bytes_text(LINE)), ERR_OK);
	return file;
}

static void append(struct side *s, const char *name)
{
	assert_int_equal(pair_close(s, start_append(s, name), true), ERR_OK);
}

static void pass(struct pair *p, uint64_t usec)
{
	pair_wait(p, usec);
	pair_run(p);
}

static bool has_arrived(struct pair *p, const char *name)
{
	return size_on(&p->b, name) == size_on(&p->a, name);
}

/* Return the number of versions of a file, and the size of the largest. */
static uint32_t versions(struct side *s, const char *name, uint64_t *largest)
{
	struct past_versions l = {0};
	struct past_dir root;

	past_root(&root);
	assert_int_equal(past_versions(node_view(s->node), &root, bytes_text(name), &l), ERR_OK);
	const uint32_t count = l.count;
	*largest = 0;
	for (uint32_t k = 0; k < count; k++)
		*largest = MAX(*largest, manifest_size(past_bytes(&l.at[k])));
	past_versions_fini(&l);
	return count;
}

static void begin(struct pair *p)
{
	pair_init(p, ROLE_WRITER);
	(void)pair_put(&p->a, "log", bytes_text(LINE));
	(void)pair_put(&p->a, "other", bytes_text(LINE));
	pair_run(p);
}

/* Leave "log" with a delayed draft. */
static void begin_delayed(struct pair *p)
{
	begin(p);
	for (int k = 0; k <= APPENDS_PROMPT; k++) {
		append(&p->a, "log");
		pair_run(p);
		assert_int_equal(has_arrived(p, "log"), k < APPENDS_PROMPT);
	}
}

static void test_other_saves_arrive_at_once(void **state)
{
	(void)state;
	struct pair p;
	uint64_t largest;

	begin(&p);
	for (int k = 0; k < 3 * APPENDS_PROMPT; k++) {
		append(&p.a, "log");
		pair_run(&p);
		assert_true(has_arrived(&p, "log"));
		pass(&p, APPENDS_QUIET_USEC + 1);
	}
	for (int k = 0; k < 3 * APPENDS_PROMPT; k++) {
		pair_edit(&p.a, "other", bytes_text(k % 2 ? "x" : "y"));
		pair_run(&p);
	}
	assert_int_equal(versions(&p.b, "other", &largest), 1 + 3 * APPENDS_PROMPT);
	pair_fini(&p);
}

/* Run for 40 seconds.  An ingestion takes three rounds, so those of the two logs can overlap. */
static void test_a_loop_backs_off(void **state)
{
	(void)state;
	for (int logs = 1; logs <= 2; logs++) {
		struct pair p;
		uint64_t largest;

		begin(&p);
		p.a.hold_seals = true;
		for (uint64_t k = 1; k <= 2000; k++) {
			append(&p.a, "log");
			if (logs == 2)
				append(&p.a, "other");
			if (k % 3 == 0 && p.a.works_count) {
				const uint64_t work = p.a.works[0];
				memmove(p.a.works, p.a.works + 1, --p.a.works_count * sizeof(work));
				pair_seal_work(&p.a, work);
			}
			pass(&p, 20 * MSEC);
			const uint64_t lines = size_on(&p.b, "log") / LINE_LEN;
			assert_in_range(k + 1 - lines, 0,
					APPENDS_MAX_DELAY_USEC / (20 * MSEC) + 10);
			if (logs == 2)
				assert_in_range(lines - size_on(&p.b, "other") / LINE_LEN, 0, 1);
		}
		p.a.hold_seals = false;
		pair_seal_now(&p.a);
		pass(&p, APPENDS_QUIET_USEC);
		assert_true(has_arrived(&p, "log") && has_arrived(&p, "other"));
		assert_in_range(versions(&p.b, "log", &largest), 10, 17);
		pair_fini(&p);
	}
}

static void make_directory(struct side *s)
{
	struct inode_id dir;

	assert_int_equal(pair_mkdir(s, "marker", &dir), ERR_OK);
}

static void save_other(struct side *s)
{
	pair_edit(s, "other", bytes_text(LINE LINE));
}

static void append_to_other(struct side *s)
{
	append(s, "other");
}

static void remove_other(struct side *s)
{
	assert_int_equal(pair_unlink_name(s, "other"), ERR_OK);
}

static void flush(struct side *s)
{
	assert_int_equal(pair_step(s, &(struct event){.kind = EV_CUT}), ERR_OK);
}

static void change_and_crash(struct side *s)
{
	make_directory(s);
	pair_stop(s);
	pair_start(s);
	pair_link(s->pair);
}

static void test_a_later_change_flushes_and_comes_later(void **state)
{
	(void)state;
	static void (*const changes[])(struct side *) = {
		make_directory, save_other, append_to_other, remove_other, flush, change_and_crash};

	for (size_t k = 0; k < ARRAY_LEN(changes); k++) {
		struct pair p;

		begin_delayed(&p);
		const uint64_t closed = size_on(&p.a, "log");
		changes[k](&p.a);
		do {
			pair_wait(&p, 0);
			if (size_on(&p.b, "other") != LINE_LEN ||
			    size_on(&p.b, "marker") != UINT64_MAX)
				assert_int_equal(size_on(&p.b, "log"), closed);
		} while (pair_run_one(&p));
		assert_int_equal(size_on(&p.b, "log"), closed);
		pair_same(&p);
		pair_fini(&p);
	}
}

static void test_an_open_append_holds_nothing_up_for_long(void **state)
{
	(void)state;
	struct pair p;

	begin_delayed(&p);
	const uint64_t closed = size_on(&p.a, "log");
	(void)start_append(&p.a, "log");
	make_directory(&p.a);
	pair_run(&p);
	assert_int_equal(size_on(&p.b, "marker"), UINT64_MAX);
	pass(&p, APPENDS_WRITER_USEC);
	assert_int_not_equal(size_on(&p.b, "marker"), UINT64_MAX);
	assert_true(size_on(&p.b, "log") >= closed);
	pair_fini(&p);
}

static void test_the_history_has_the_last_lines(void **state)
{
	(void)state;
	for (int how = 0; how < 4; how++) {
		struct shown entry;
		struct pair p;
		uint64_t largest;

		begin_delayed(&p);
		const uint64_t closed = size_on(&p.a, "log");
		assert_int_equal(pair_lookup(&p.a, "log", &entry), ERR_OK);
		if (how == 0) {
			assert_int_equal(pair_unlink_name(&p.a, "log"), ERR_OK);
		} else if (how == 1) {
			assert_int_equal(pair_rename(&p.a, "other", "log"), ERR_OK);
		} else if (how == 2) {
			const uint64_t file = pair_open(&p.a, entry.id, true);
			assert_int_equal(pair_truncate(&p.a, file, 1), ERR_OK);
			assert_int_equal(pair_close(&p.a, file, true), ERR_OK);
		} else {
			assert_int_equal(pair_unlink_name(&p.b, "log"), ERR_OK);
		}
		pair_run(&p);
		(void)versions(&p.b, "log", &largest);
		assert_int_equal(largest, closed);
		pair_same(&p);
		pair_fini(&p);
	}
}

static void test_two_devices_append_to_one_file(void **state)
{
	(void)state;
	struct pair p;

	begin_delayed(&p);
	append(&p.b, "log");
	pair_run(&p);
	append(&p.a, "log"); /* to the version of B, beside the delayed draft */
	(void)pair_put(&p.a, "later", bytes_text(LINE));
	for (int k = 0; k < 4; k++)
		pass(&p, APPENDS_MAX_DELAY_USEC);
	assert_true(has_arrived(&p, "later"));
	assert_true(node_idle(p.a.node));
	pair_same(&p);
	pair_fini(&p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_other_saves_arrive_at_once),
		cmocka_unit_test(test_a_loop_backs_off),
		cmocka_unit_test(test_a_later_change_flushes_and_comes_later),
		cmocka_unit_test(test_an_open_append_holds_nothing_up_for_long),
		cmocka_unit_test(test_the_history_has_the_last_lines),
		cmocka_unit_test(test_two_devices_append_to_one_file),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
