// SPDX-License-Identifier: MIT
/* test_repair.c - when a start or a repair replaces a journal, truncates it, or removes a file */
#include "base/cleanup.h"
#include "crashfix.h"
#include "folder/host_impl.h"
#include "folder/open/hostrepair.h"
#include "os/fdio.h"
#include "store/aside.h"
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define OK(call) assert_int_equal((call), ERR_OK)
#define SHOWN_MAX 4096

static struct host_config config;
static char before[SHOWN_MAX], after[SHOWN_MAX]; /* the tree, before and after the changes */
static uint64_t old_end; /* of the journal before them */

/* Replace b by a new file, and remove a.  The index from before is saved as old.mdb. */
static int setup(void **state)
{
	static const enum operation changes[] = {DO_CREATE, DO_WRITE, DO_CLOSE, DO_RENAME,
						 DO_UNLINK};
	auto_free char *index = NULL;
	struct program p = {0};
	size_t len;

	(void)state;
	crashfix_make();
	assert_int_equal(chdir(crashfix_store()), 0);
	OK(fdio_slurp(AT_FDCWD, "index/data.mdb", SIZE_MAX, &index, &len));
	auto_fd dir = aside_open_dir(".", ".");

	OK(fdio_replace(dir, "old.mdb", (struct bytes){(uint8_t *)index, len}, 0600));
	OK(crashfix_open(&p.h));
	config = p.h->c;
	config.store = crashfix_store();
	crashfix_show(p.h, before, SHOWN_MAX);
	old_end = files_journal_end(p.h->files);
	for (size_t k = 0; k < ARRAY_LEN(changes); k++)
		OK(crashfix_do(&p, changes[k]));
	crashfix_show(p.h, after, SHOWN_MAX);
	(void)host_trim_data_log(p.h);
	host_close(p.h);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	crashfix_remove();
	return chdir("/");
}

static void expect(const char *tree, enum aside_state state)
{
	char shown[SHOWN_MAX];
	struct host *h;

	OK(hostrepair_open(&config, &h));
	crashfix_show(h, shown, SHOWN_MAX);
	host_close(h);
	assert_string_equal(shown, tree);
	assert_int_equal(aside_state("."), state);
}

static void test_intact_store_is_left_alone(void **state)
{
	(void)state;
	assert_int_equal(hostrepair_store(&config, 0), ERR_NODATA);
	assert_false(aside_has(".", ASIDE_DIR));
	expect(after, ASIDE_INTACT);
}

static void test_corruption_is_repaired_only_on_request(void **state)
{
	auto_fd fd = open("journal", O_WRONLY | O_CLOEXEC);

	(void)state;
	assert_int_equal(pwrite(fd, "rot", 3, (off_t)old_end + JOURNAL_HEAD), 3);
	assert_int_equal(hostrepair_store(&config, REPAIR_ONLY_COPIES), ERR_DAMAGED);
	assert_false(aside_has(".", ASIDE_DIR));
	OK(hostrepair_store(&config, 0));
	expect(after, ASIDE_INTACT);
}

static void test_older_index_truncates_nothing(void **state)
{
	(void)state;
	assert_false(aside_has(".", "data/00000002"));
	assert_int_equal(rename("old.mdb", "index/data.mdb"), 0);
	witness_reboot();
	expect(after, ASIDE_INTACT);
}

static void test_lost_removals_are_repeated(void **state)
{
	(void)state;
	assert_int_equal(truncate("journal", (off_t)old_end), 0);
	expect(after, ASIDE_INTACT);
}

static void test_nothing_is_removed_while_contents_are_lost(void **state)
{
	auto_fd pack = open("packs/00000001", O_WRONLY | O_CLOEXEC);

	(void)state;
	assert_int_equal(truncate("journal", (off_t)old_end), 0);
	assert_int_equal(ftruncate(pack, lseek(pack, -1, SEEK_END)), 0);
	expect(before, ASIDE_INCOMPLETE);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_intact_store_is_left_alone),
		TEST(test_corruption_is_repaired_only_on_request),
		TEST(test_older_index_truncates_nothing),
		TEST(test_lost_removals_are_repeated),
		TEST(test_nothing_is_removed_while_contents_are_lost),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
