// SPDX-License-Identifier: MIT
/* test_past.c - the inode table of past trees, and the instants of relative times */
#include "fuse/past/pastnodes.h"
#include "fuse/past/pasttimes.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka.h needs the headers above. */
#include <cmocka.h>

#define MANY 20000

static struct pastnode file_node(uint64_t number, uint64_t version)
{
	return (struct pastnode){.ino = pastnodes_ino(number, bytes_text("f"), 0),
				 .inode = {1, number},
				 .version = {1, version},
				 .type = TYPE_FILE,
				 .size = version};
}

static uint64_t add(struct pastnodes *t, struct pastnode node)
{
	uint64_t id = 0;

	assert_int_equal(pastnodes_add(t, &node, &id), ERR_OK);
	assert_true(pastnodes_is_tagged(id));
	return id;
}

static void test_ids_follow_versions_and_outlive_the_table(void **state)
{
	struct nodes *live = nodes_new();
	struct pastnodes *t = pastnodes_new(live), *next = pastnodes_new(live);
	const uint64_t first = add(t, file_node(1, 1)), second = add(t, file_node(1, 2));
	struct pastnode node;

	(void)state;
	assert_int_not_equal(first, second);
	assert_int_equal(add(t, file_node(1, 1)), first);
	pastnodes_forget(t, first, 1);
	assert_true(pastnodes_get(t, first, &node));
	assert_int_equal(node.size, 1);
	pastnodes_forget(t, first, 1);
	assert_false(pastnodes_get(t, first, &node));

	assert_false(pastnodes_get(next, second, &node));
	assert_int_equal(add(next, file_node(1, 2)), second);
	pastnodes_forget(next, second, 2); /* the kernel counts the lookups of both daemons */
	assert_false(pastnodes_get(next, second, &node));
	pastnodes_free(t);
	pastnodes_free(next);
	nodes_free(live);
}

static void test_memory_shrinks_when_nodes_are_forgotten(void **state)
{
	static uint64_t ids[MANY];
	struct nodes *live = nodes_new();
	struct pastnodes *t = pastnodes_new(live);
	const size_t empty_buckets = pastnodes_counts(t).buckets;

	(void)state;
	for (uint64_t i = 0; i < MANY; i++)
		ids[i] = add(t, file_node(i, 1));
	assert_int_equal(pastnodes_counts(t).nodes, MANY);
	assert_true(pastnodes_counts(t).buckets >= MANY);
	for (uint64_t i = 0; i < MANY; i++)
		pastnodes_forget(t, ids[i], 1);
	assert_int_equal(pastnodes_counts(t).nodes, 0);
	assert_int_equal(pastnodes_counts(t).buckets, empty_buckets);
	pastnodes_free(t);
	nodes_free(live);
}

static void test_an_instant_lasts_while_it_is_used(void **state)
{
	const struct bytes name = bytes_text("2h");
	const uint64_t idle = PASTTIMES_IDLE_USEC;
	struct pasttimes *t = pasttimes_new();

	(void)state;
	assert_int_equal(pasttimes_resolve(t, 10, name, 100, 0), 100);
	assert_int_equal(pasttimes_resolve(t, 11, name, 101, 1), 101);
	assert_int_equal(pasttimes_resolve(t, 10, bytes_text("3h"), 102, 2), 102);
	assert_int_equal(pasttimes_resolve(t, 10, name, 200, idle - 1), 100);
	pasttimes_use(t, 100, 0, 2 * idle - 2);
	assert_int_equal(pasttimes_resolve(t, 10, name, 300, 3 * idle - 3), 100);
	assert_int_equal(pasttimes_resolve(t, 11, name, 301, 3 * idle), 301);

	/* An open file holds the instant, however many other processes come. */
	pasttimes_use(t, 100, 1, 3 * idle);
	for (pid_t other = 100; other < 100 + 2 * PASTTIMES_MAX; other++)
		assert_int_equal(pasttimes_resolve(t, other, name, 400, 50 * idle), 400);
	assert_int_equal(pasttimes_resolve(t, 10, name, 500, 50 * idle), 100);
	pasttimes_use(t, 100, -1, 60 * idle);
	assert_int_equal(pasttimes_resolve(t, 10, name, 600, 61 * idle), 600);
	pasttimes_free(t);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_ids_follow_versions_and_outlive_the_table),
		cmocka_unit_test(test_memory_shrinks_when_nodes_are_forgotten),
		cmocka_unit_test(test_an_instant_lasts_while_it_is_used),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
