// SPDX-License-Identifier: MIT
/* test_treewalk.c - order, depth limit and errors of the tree walker */
#include "base/ids.h"
#include "base/treewalk.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

/* Names have one letter.  Directories have capitals, and the root is R. */
static const struct {
	char parent, name;
} tree[] = {{'R', 'A'}, {'R', 'D'}, {'R', 'z'}, {'A', 'B'}, {'A', 'y'}, {'B', 'C'}, {'B', 'x'}};

struct trace {
	char text[32]; /* the names visited, and a dot for each directory left */
	char fail_visit, fail_leave;
};

static void append(struct trace *trace, char letter)
{
	trace->text[strlen(trace->text)] = letter;
}

static enum err next(void *arg, struct treewalk *walk, void *dir)
{
	struct trace *trace = arg;
	const char after = (char)treewalk_position(walk).at[0];

	for (size_t i = 0; i < ARRAY_LEN(tree); i++) {
		const char name = tree[i].name;

		if (tree[i].parent != *(char *)dir || name <= after)
			continue;
		append(trace, name);
		treewalk_advance(walk, (struct bytes){(const uint8_t *)&name, 1});
		if (name <= 'Z' && !treewalk_enter(walk, &name))
			append(trace, '!');
		return name == trace->fail_visit ? ERR_IO : ERR_OK;
	}
	return ERR_NOENT;
}

static enum err leave(void *arg, void *dir)
{
	struct trace *trace = arg;

	append(trace, '.');
	return *(char *)dir == trace->fail_leave ? ERR_NOENT : ERR_OK;
}

static void check(struct treewalk_visitor visitor, size_t depth, enum err e, const char *expected)
{
	const struct trace *trace = visitor.arg;
	struct treewalk walk;

	assert_int_equal(treewalk_init(&walk, 1, depth), ERR_OK);
	assert_true(treewalk_enter(&walk, "R"));
	assert_int_equal(treewalk_run(&walk, &visitor), e);
	assert_string_equal(trace->text, expected);
	treewalk_free(&walk);
}

static void test_order(void **state)
{
	(void)state;
	check((struct treewalk_visitor){&(struct trace){.text = ""}, next, leave}, 4, ERR_OK,
	      "ABC.x.y.D.z.");
	check((struct treewalk_visitor){&(struct trace){.text = ""}, next, NULL}, 4, ERR_OK,
	      "ABCxyDz");
}

static void test_depth_limit(void **state)
{
	(void)state;
	check((struct treewalk_visitor){&(struct trace){.text = ""}, next, leave}, 3, ERR_OK,
	      "ABC!x.y.D.z.");
	check((struct treewalk_visitor){&(struct trace){.text = ""}, next, leave}, 1, ERR_OK,
	      "A!D!z.");
}

/* ERR_NOENT ends only the directory when next() returns it, but the walk when leave() does. */
static void test_errors_end_the_walk(void **state)
{
	(void)state;
	check((struct treewalk_visitor){&(struct trace){.fail_visit = 'x'}, next, leave}, 4, ERR_IO,
	      "ABC.x");
	check((struct treewalk_visitor){&(struct trace){.fail_leave = 'B'}, next, leave}, 4,
	      ERR_NOENT, "ABC.x.");
}

static void test_position_is_a_terminated_copy(void **state)
{
	uint8_t name[NAME_BYTES_MAX];
	struct treewalk walk;

	(void)state;
	assert_int_equal(treewalk_init(&walk, 1, 1), ERR_OK);
	assert_true(treewalk_enter(&walk, "R"));
	assert_int_equal(treewalk_position(&walk).len, 0);
	memset(name, 'n', sizeof(name));
	treewalk_advance(&walk, BYTES_OF(name));
	name[0] = 0;
	assert_int_equal(treewalk_position(&walk).len, NAME_BYTES_MAX);
	assert_int_equal(strlen((const char *)treewalk_position(&walk).at), NAME_BYTES_MAX);
	treewalk_advance(&walk, bytes_text("o"));
	assert_string_equal((const char *)treewalk_position(&walk).at, "o");
	treewalk_free(&walk);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_order),
		cmocka_unit_test(test_depth_limit),
		cmocka_unit_test(test_errors_end_the_walk),
		cmocka_unit_test(test_position_is_a_terminated_copy),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
