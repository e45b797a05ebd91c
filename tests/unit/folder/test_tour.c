// SPDX-License-Identifier: MIT
/* test_tour.c - a tour of the directories reads no other inode */
#include "folder/tour.h"
#include "hostfix.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above */
#include <cmocka.h>

#define OK(call) assert_int_equal(call, ERR_OK)

static thread_local unsigned inodes_read;
static char visited[64];

typeof(node_stat) __real_node_stat, __wrap_node_stat;
enum err __wrap_node_stat(struct node *n, struct inode_id inode, uint64_t file,
			  struct node_stat *ret)
{
	inodes_read++;
	return __real_node_stat(n, inode, file, ret);
}

static struct inode_id create(struct inode_id dir, const char *name, enum inode_type type)
{
	struct event ev = {.kind = EV_MAKE,
			   .make = {.dir = dir,
				    .name = bytes_text(name),
				    .what = {.type = type, .mode = 0755}}};

	OK(host_step(host, &ev));
	return ev.make.inode;
}

static void note_path(void *arg, const struct tour_item *item)
{
	const size_t len = strlen(visited);

	(void)arg;
	(void)snprintf(visited + len, sizeof(visited) - len, "%.8s ", item->path);
}

static void expect_tour(bool skips_files, const char *paths, unsigned inodes)
{
	const struct tour_visitor visitor = {.entry = note_path, .skips_files = skips_files};
	uint64_t skipped = 0;

	visited[0] = 0;
	inodes_read = 0;
	OK(tour(host, &visitor, &skipped));
	assert_string_equal(visited, paths);
	assert_int_equal(inodes_read, inodes);
}

static void files_are_skipped_unread(void **state)
{
	(void)state;
	(void)create(INODE_ROOT, "a", TYPE_FILE);
	const struct inode_id dir = create(INODE_ROOT, "b", TYPE_DIR);

	(void)create(dir, "c", TYPE_FILE);
	(void)create(dir, "d", TYPE_FIFO);
	(void)create(dir, "e", TYPE_DIR);
	(void)create(INODE_ROOT, "f", TYPE_FILE);
	expect_tour(false, "a b b/c b/d b/e f ", 6);
	expect_tour(true, "b b/e ", 2);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(files_are_skipped_unread)};

	return cmocka_run_group_tests(tests, hostfix_open, hostfix_close);
}
