// SPDX-License-Identifier: MIT
/* test_rules.c - judging a new name is cheap, and still sees a rule file at once */
#include "folder/hostio.h"
#include "fuse/ignore/rules.h"
#include "hostfix.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>
#undef fail

#define OK(call) assert_int_equal((call), ERR_OK)

static struct trees *trees;
static struct rules *rules;

static int setup(void **state)
{
	if (hostfix_open(state) || trees_new(host, nullptr, &trees))
		return -1;
	return rules_new(trees, host, &rules) ? -1 : 0;
}

static int teardown(void **state)
{
	rules_free(rules);
	trees_free(trees);
	return hostfix_close(state);
}

static bool is_ignored(const char *name)
{
	struct ruling ruling;

	OK(rules_judge(rules, INODE_ROOT, bytes_text(name), false, &ruling));
	return ruling.ignored;
}

static uint64_t work_so_far(void)
{
	host_lock(host);
	const uint64_t work = view_work(node_view(host_node(host)));

	host_unlock(host);
	return work;
}

static void write_file(struct host *to, const char *name, const char *text)
{
	struct event make = {.kind = EV_MAKE,
			     .make = {.dir = INODE_ROOT,
				      .name = bytes_text(name),
				      .what = {.type = TYPE_FILE, .mode = 0644},
				      .open = true,
				      .write = true}};

	OK(host_step(to, &make));
	struct event write = {.kind = EV_WRITE, .write.file = make.make.file};

	OK(host_write(to, make.make.inode, bytes_text(text), &write));
	OK(host_release(to, make.make.file, true));
}

static void absent_rule_files_are_not_searched_again(void **state)
{
	(void)state;
	assert_false(is_ignored("first"));
	const uint64_t before = work_so_far();

	assert_false(is_ignored("second"));
	assert_int_equal(work_so_far(), before);
}

static void a_new_rule_file_applies_to_the_next_name(void **state)
{
	(void)state;
	assert_false(is_ignored("one"));
	write_file(host, RULES_SHARED, "one\n");
	assert_true(is_ignored("one"));

	OK(trees_make_private(trees));
	assert_false(is_ignored("two"));
	write_file(trees_private(trees), RULES_LOCAL, "two\n");
	assert_true(is_ignored("two"));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(absent_rule_files_are_not_searched_again),
		cmocka_unit_test(a_new_rule_file_applies_to_the_next_name),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
