// SPDX-License-Identifier: MIT
/* test_first_versions.c - which new files wait for their first version, and for how long */
#include "base/ignore.h"
#include "codec/manifest.h"
#include "pair.h"
#include "replica/content/first_versions.h"
#include "replica/parts/fs/node_local.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)
#define REST FIRST_VERSIONS_REST_USEC
#define TEXT "TOKEN=private\n"
#define ABSENT UINT64_MAX

static struct pair p;
static uint32_t pid; /* of the process that makes the next files */

static int begin(void **state)
{
	(void)state;
	pid = 0;
	pair_init(&p, ROLE_WRITER);
	pair_run(&p);
	return 0;
}

static int end(void **state)
{
	(void)state;
	pair_fini(&p);
	return 0;
}

static void step(struct event ev)
{
	OK(pair_step(&p.a, &ev));
}

static void pass(uint64_t usec)
{
	pair_wait(&p, usec);
	pair_run(&p);
}

static struct inode_id make(struct inode_id dir, const char *name, enum inode_type type,
			    uint32_t mode)
{
	struct event ev = {.kind = EV_MAKE,
			   .caller.pid = pid,
			   .make = {dir,
				    bytes_text(name),
				    {.type = type, .mode = mode},
				    .may_wait = true,
				    .has_rules = true}};

	OK(pair_step(&p.a, &ev));
	return ev.make.inode;
}

static struct inode_id make_dir(const char *name)
{
	return make(INODE_ROOT, name, TYPE_DIR, 0755);
}

static struct inode_id fill_with(struct inode_id inode, uint32_t size)
{
	static uint8_t bytes[FIRST_VERSIONS_FILE_BYTES + 1] = TEXT;
	const uint64_t file = pair_open(&p.a, inode, true);

	if (size)
		OK(pair_write(&p.a, file, 0, (struct bytes){bytes, size}));
	OK(pair_close(&p.a, file, true));
	return inode;
}

static struct inode_id put(struct inode_id dir, const char *name, uint32_t mode)
{
	return fill_with(make(dir, name, TYPE_FILE, mode), strlen(TEXT));
}

/* Return the size of a file on the other device, or ABSENT. */
static uint64_t size_there(struct inode_id inode)
{
	struct node_stat st;

	pair_run(&p);
	return node_stat(p.b.node, inode, 0, &st) ? ABSENT : st.size;
}

static bool has_arrived(struct inode_id inode)
{
	return size_there(inode) != ABSENT && size_there(inode) > 0;
}

static bool is_in_history(struct side *s, struct inode_id inode)
{
	struct past_version v = {0};
	const bool is = !past_version(node_view(s->node), inode, PAST_LATEST, &v) &&
			manifest_size(past_bytes(&v));

	past_version_fini(&v);
	return is;
}

static void remove_name(struct inode_id dir, const char *name, bool is_move)
{
	step((struct event){.kind = EV_UNLINK, .name = {dir, bytes_text(name), is_move}});
}

static void rename_to(struct inode_id dir, const char *from, struct inode_id to_dir, const char *to)
{
	step((struct event){.kind = EV_RENAME,
			    .rename = {dir, to_dir, bytes_text(from), bytes_text(to)}});
}

static void tell(enum ignoring_op what, uint64_t question)
{
	step((struct event){.kind = EV_IGNORING, .ignoring = {what, question}});
}

static bool may_move(struct inode_id inode)
{
	struct inode_id entry;

	for (uint32_t k = 0; node_local_get_fill_entry(p.a.node, k, &entry); k++)
		if (inode_equal(entry, inode))
			return true;
	return false;
}

static void test_which_files_wait(void **state)
{
	static const struct {
		const char *name;
		uint32_t mode, size;
		bool has_rules, is_in_new_dir, waits, extends_ignored;
	} rows[] = {
		{"plain", 0644, 9, true, false, false, false},
		{"sedAbC123", 0600, 9, true, false, true, false},
		{"config.tmp.1", 0644, 9, true, false, true, false},
		{"tmp", 0644, 9, true, false, true, false},
		{"tmp.Ab12Cd34Ef", 0644, 9, true, false, true, false},
		{"my_temp", 0644, 9, true, false, true, false},
		{"a.dump.new", 0644, 9, true, false, true, false},
		{"a.dump.part", 0644, 9, true, false, true, false},
		{"a.dump.crdownload", 0644, 9, true, false, true, false},
		{"new parts", 0644, 9, true, false, false, false},
		{"tmp without rules", 0644, 9, false, false, false, false},
		{".env.edited", 0644, 9, true, false, true, true},
		{"without rules", 0600, 9, false, false, false, false},
		{"large", 0600, FIRST_VERSIONS_FILE_BYTES + 1, true, false, true, false},
		{"large rsync", 0600, FIRST_VERSIONS_FILE_BYTES + 1, true, true, true, false},
		{"largest copy", 0644, FIRST_VERSIONS_FILE_BYTES, false, true, true, false},
		{"copied", 0644, 9, false, true, true, false},
		{"large copy", 0644, FIRST_VERSIONS_FILE_BYTES + 1, false, true, false, false},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		struct event ev = {
			.kind = EV_MAKE,
			.make = {rows[k].is_in_new_dir ? make_dir(rows[k].name) : INODE_ROOT,
				 bytes_text(rows[k].name),
				 {.type = TYPE_FILE, .mode = rows[k].mode},
				 .may_wait = true,
				 .has_rules = rows[k].has_rules,
				 .extends_ignored = rows[k].extends_ignored}};

		OK(pair_step(&p.a, &ev));
		const struct inode_id file = fill_with(ev.make.inode, rows[k].size);

		pass(REST - 1);
		assert_int_equal(has_arrived(file), !rows[k].waits);
		pass(1);
		assert_int_equal(size_there(file), rows[k].size);
	}
}

static void test_shared_name_ends_the_wait(void **state)
{
	const struct inode_id renamed = put(INODE_ROOT, "a.tmp", 0644);

	(void)state;
	rename_to(INODE_ROOT, "a.tmp", INODE_ROOT, "a");
	assert_true(has_arrived(renamed));
	const struct inode_id linked = put(INODE_ROOT, "b.tmp", 0644);

	step((struct event){.kind = EV_LINK, .link = {linked, INODE_ROOT, bytes_text("b")}});
	assert_true(has_arrived(linked));
}

static void test_only_a_move_discards(void **state)
{
	const struct inode_id moved = put(INODE_ROOT, "moved", 0600);
	const struct inode_id removed = put(INODE_ROOT, "removed", 0600);

	(void)state;
	remove_name(INODE_ROOT, "moved", true);
	remove_name(INODE_ROOT, "removed", false);
	pass(0);
	assert_true(is_in_history(&p.b, removed));
	pass(2 * REST);
	assert_false(is_in_history(&p.a, moved));
	assert_false(is_in_history(&p.b, moved));
	assert_true(node_idle(p.a.node));
}

static void test_file_of_mktemp_waits(void **state)
{
	const struct inode_id file = fill_with(make(INODE_ROOT, "x", TYPE_FILE, 0600), 0);

	(void)state;
	assert_int_equal(size_there(file), 0);
	fill_with(file, 9);
	assert_false(has_arrived(file));
	remove_name(INODE_ROOT, "x", true);
	pass(2 * REST);
	assert_false(is_in_history(&p.b, file));
}

static void test_slow_move_extends_the_wait(void **state)
{
	const struct inode_id file = put(INODE_ROOT, "x", 0600);

	(void)state;
	tell(IGNORING_MOVE_BEGINS, 0);
	pass(2 * REST);
	step((struct event){.kind = EV_CUT});
	assert_false(has_arrived(file));
	pass(FIRST_VERSIONS_MOUNT_USEC);
	assert_true(has_arrived(file));
}

static void test_oldest_temporary_file_makes_room(void **state)
{
	struct inode_id files[FIRST_VERSIONS_TEMPORARIES + 1];
	char name[16];

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(files); k++) {
		(void)snprintf(name, sizeof(name), "%zu", k);
		files[k] = put(INODE_ROOT, name, 0600);
	}
	for (size_t k = 0; k < ARRAY_LEN(files); k++)
		assert_int_equal(is_in_history(&p.a, files[k]), k == 0);
}

static void test_bulk_writer_is_exempt_until_it_rests(void **state)
{
	char name[16];

	(void)state;
	pid = 7;
	for (int k = 0; k <= FIRST_VERSIONS_TEMPORARIES; k++) {
		(void)snprintf(name, sizeof(name), "%d", k);
		put(INODE_ROOT, name, 0600);
	}
	assert_true(is_in_history(&p.a, put(INODE_ROOT, "more", 0600)));
	pid = 8;
	assert_false(is_in_history(&p.a, put(INODE_ROOT, "of another", 0600)));
	pass(REST);
	pid = 7;
	assert_false(is_in_history(&p.a, put(INODE_ROOT, "later", 0600)));
}

static struct inode_id put_beside_personal(const char *name, uint32_t size)
{
	struct event ev = {.kind = EV_MAKE,
			   .caller.pid = pid,
			   .make = {INODE_ROOT,
				    bytes_text(name),
				    {.type = TYPE_FILE, .mode = 0644},
				    .may_wait = true,
				    .has_rules = true,
				    .is_beside_personal = true}};

	OK(pair_step(&p.a, &ev));
	return fill_with(ev.make.inode, size);
}

static void test_small_file_beside_a_personal_one_waits(void **)
{
	assert_true(has_arrived(put_beside_personal("large", FIRST_VERSIONS_FILE_BYTES + 1)));
	const struct inode_id file = put_beside_personal("x", FIRST_VERSIONS_FILE_BYTES);

	pass(REST - 1);
	assert_false(has_arrived(file));
	pass(1);
	assert_true(has_arrived(file));
}

static void test_files_beside_a_personal_one_end_no_other_wait(void **)
{
	char name[16];

	pid = 7;
	const struct inode_id earlier = put(INODE_ROOT, "earlier.tmp", 0644);

	for (int k = 0; k <= FIRST_VERSIONS_TEMPORARIES; k++) {
		(void)snprintf(name, sizeof(name), "%d", k);
		put_beside_personal(name, 9);
	}
	assert_true(is_in_history(&p.a, put_beside_personal("more", 9)));
	assert_false(is_in_history(&p.a, put_beside_personal("later.tmp", 9)));
	assert_false(is_in_history(&p.a, earlier));
}

/* A shell opens the files of its redirections itself, so one process makes them all. */
static void test_loop_of_saves_is_no_bulk_writer(void **state)
{
	(void)state;
	pid = 7;
	for (int k = 0; k < 3 * FIRST_VERSIONS_TEMPORARIES; k++) {
		assert_false(is_in_history(&p.a, put(INODE_ROOT, "tmp", 0644)));
		remove_name(INODE_ROOT, "tmp", k % 3 != 0);
	}
}

static void test_endless_temporary_files_arrive(void **state)
{
	const struct inode_id first = put(INODE_ROOT, "first", 0600);
	char name[16];

	(void)state;
	for (uint32_t k = 0; !has_arrived(first); k++) {
		assert_true(k * (REST / 2) < FIRST_VERSIONS_FILL_USEC);
		(void)snprintf(name, sizeof(name), "%u", k);
		put(INODE_ROOT, name, 0600);
		pass(REST / 2);
	}
}

static void test_marker_waits_for_the_copy(void **state)
{
	const struct inode_id data = put(make_dir("out"), "data", 0644);
	const struct inode_id marker = put(INODE_ROOT, "done", 0644);

	(void)state;
	pass(REST - 1);
	assert_int_equal(size_there(marker), ABSENT);
	pass(1);
	assert_true(has_arrived(data) && has_arrived(marker));
	assert_int_equal(p.a.did[ACT_JUDGE_FILL], 0);
}

static void test_mount_judges_a_copy_with_rules(void **state)
{
	const struct inode_id dir = make_dir("shop");
	const struct inode_id key = put(dir, "key", 0644), code = put(dir, "code", 0644);

	(void)state;
	put(dir, IGNORE_FILE_NAME, 0644);
	step((struct event){.kind = EV_CUT}); /* Not even a command overtakes the answer. */
	assert_int_equal(p.a.did[ACT_JUDGE_FILL], 1);
	tell(IGNORING_JUDGED, 2);
	pass(2 * REST);
	assert_true(may_move(key));
	remove_name(dir, "key", true);
	tell(IGNORING_JUDGED, 1);
	pass(0);
	assert_true(has_arrived(code));
	assert_false(is_in_history(&p.b, key));
}

static void test_silent_mount_delays_only_so_long(void **state)
{
	const struct inode_id dir = make_dir("shop"), code = put(dir, "code", 0644);

	(void)state;
	put(dir, IGNORE_FILE_NAME, 0644);
	pass(REST);
	pass(FIRST_VERSIONS_MOUNT_USEC - 1);
	assert_false(has_arrived(code));
	pass(1);
	assert_true(has_arrived(code));
}

static void test_entries_that_stay_shared(void **state)
{
	const struct inode_id dir = make_dir("shop");
	const struct inode_id renamed = put(dir, "a", 0600), open = put(dir, "open", 0644);
	const struct inode_id linked = put(dir, "linked", 0644), left = put(dir, "left", 0644);
	const struct inode_id rewritten = put(dir, "rewritten", 0644);
	const struct inode_id saved = fill_with(make(dir, "saved", TYPE_FILE, 0644), 0);

	(void)state;
	put(dir, "old", 0644);
	rename_to(dir, "a", dir, "b");
	rename_to(dir, "left", INODE_ROOT, "left");
	rename_to(dir, "saved", dir, "old");
	step((struct event){.kind = EV_LINK, .link = {linked, dir, bytes_text("second")}});
	fill_with(rewritten, 3);
	(void)pair_open(&p.a, open, true);
	assert_true(may_move(renamed));
	assert_false(may_move(open));
	assert_false(may_move(linked));
	assert_false(may_move(left));
	assert_false(may_move(rewritten));
	assert_false(may_move(saved));
}

/* Add files to a new directory until the first one arrives.  Return their number. */
static uint32_t copy_until_it_arrives(struct inode_id dir, uint32_t size, uint64_t pause_usec)
{
	const struct inode_id first = fill_with(make(dir, "0", TYPE_FILE, 0644), size);
	uint32_t count = 1;

	for (char name[16]; pass(pause_usec), !has_arrived(first); count++) {
		assert_true(count < FIRST_VERSIONS_ENTRIES);
		(void)snprintf(name, sizeof(name), "%u", count);
		fill_with(make(dir, name, TYPE_FILE, 0644), size);
	}
	return count;
}

static void test_limits_of_a_fill(void **state)
{
	static const struct {
		const char *name;
		uint32_t size, pause_usec, files;
	} rows[] = {
		{"entries", 1, 1000, FIRST_VERSIONS_ENTRIES},
		{"bytes", FIRST_VERSIONS_FILE_BYTES, 1000,
		 FIRST_VERSIONS_FILL_BYTES / FIRST_VERSIONS_FILE_BYTES},
		{"time", 1, REST / 2, FIRST_VERSIONS_FILL_USEC / (REST / 2)},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const struct inode_id dir = make_dir(rows[k].name);

		assert_int_equal(copy_until_it_arrives(dir, rows[k].size, rows[k].pause_usec),
				 rows[k].files);
		/* The rest of that copy waits no more, except for its temporary files. */
		assert_true(has_arrived(put(make(dir, "sub", TYPE_DIR, 0755), "later", 0644)));
		assert_false(has_arrived(put(dir, ".env.XXXXXX", 0600)));
		pass(REST);
	}
}

static void test_next_copy_needs_no_rest_after_a_command(void **state)
{
	const struct inode_id first = put(make_dir("one"), "file", 0644);

	(void)state;
	step((struct event){.kind = EV_FLUSH_APPENDS});
	pass(0);
	assert_true(has_arrived(first));
	assert_false(has_arrived(put(make_dir("two"), "file", 0644)));
}

static void test_start_commits_what_waits(void **state)
{
	const struct inode_id file = put(make_dir("shop"), "code", 0644);

	(void)state;
	pair_run(&p);
	pair_unlink(&p);
	pair_stop(&p.a);
	pair_start(&p.a);
	pair_link(&p);
	assert_int_equal(size_there(file), strlen(TEXT));
}

/* A database that has flushed its log must not publish a later file without it. */
static void test_flushed_files_stay_together(void **state)
{
	const struct inode_id dir = make_dir("db"), log = make(dir, "log", TYPE_FILE, 0644);
	const struct inode_id table = make(dir, "table", TYPE_FILE, 0644);
	const uint64_t files[] = {pair_open(&p.a, log, true), pair_open(&p.a, table, true)};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(files); k++) {
		OK(pair_write(&p.a, files[k], 0, bytes_text(TEXT)));
		step((struct event){.kind = EV_FLUSH, .program = 7, .file.file = files[k]});
	}
	OK(pair_close(&p.a, files[1], true));
	assert_true(has_arrived(table) && has_arrived(log));
}

#define TEST(function) cmocka_unit_test_setup_teardown(function, begin, end)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_which_files_wait),
		TEST(test_shared_name_ends_the_wait),
		TEST(test_only_a_move_discards),
		TEST(test_file_of_mktemp_waits),
		TEST(test_slow_move_extends_the_wait),
		TEST(test_oldest_temporary_file_makes_room),
		TEST(test_bulk_writer_is_exempt_until_it_rests),
		TEST(test_small_file_beside_a_personal_one_waits),
		TEST(test_files_beside_a_personal_one_end_no_other_wait),
		TEST(test_loop_of_saves_is_no_bulk_writer),
		TEST(test_endless_temporary_files_arrive),
		TEST(test_marker_waits_for_the_copy),
		TEST(test_mount_judges_a_copy_with_rules),
		TEST(test_silent_mount_delays_only_so_long),
		TEST(test_entries_that_stay_shared),
		TEST(test_limits_of_a_fill),
		TEST(test_next_copy_needs_no_rest_after_a_command),
		TEST(test_start_commits_what_waits),
		TEST(test_flushed_files_stay_together),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
