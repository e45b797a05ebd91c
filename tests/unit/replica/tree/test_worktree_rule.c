// SPDX-License-Identifier: MIT
/* test_worktree_rule.c - which entries of linked work trees appear locked */
#include "base/cleanup.h"
#include "replica/tree/git/worktree_rule.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

static void only_what_git_cannot_see_is_locked(void **)
{
	static const struct {
		struct worktree_facts facts;
		enum worktree_verdict verdict;
	} table[] = {
		{{.is_written_here = true}, WORKTREE_OWN},
		{{.is_written_here = true, .is_in_mount = true, .is_ignored = true}, WORKTREE_OWN},
		{{}, WORKTREE_LOCKED_OUTSIDE},
		{{.is_in_mount = true, .is_ignored = true}, WORKTREE_LOCKED_IGNORED},
		{{.is_in_mount = true}, WORKTREE_SHARED},
	};

	for (size_t k = 0; k < ARRAY_LEN(table); k++)
		assert_int_equal(worktree_rule_decide(&table[k].facts), table[k].verdict);
}

static void paths_are_located(void **)
{
	static const struct {
		const char *gitdir;
		const char *path; /* with a space after each name; nullptr: outside */
	} table[] = {
		{"/home/ann/src/fix/.git\n", "fix .git "},
		{"/home/ann//src/./a/../fix/.git", "fix .git "},
		{"/home/ann/src2/fix/.git\n", nullptr},
		{"/home/ann/src\n", nullptr},
		{"/home/ann/src/../fix/.git\n", nullptr},
		{"/tmp/fix/.git\n", nullptr},
		{"../../../../fix/.git\n", "fix .git "},
		{"../../../../../fix/.git\n", nullptr},
		{"../../../../../src/fix/.git\r\n", "fix .git "},
		{"../../../../../../../../../../../.git\n", nullptr},
		{"\n", nullptr},
		{"", nullptr},
	};

	for (size_t k = 0; k < ARRAY_LEN(table); k++) {
		auto_wr path = {};
		const bool is_inside =
			worktree_rule_locate("/home/ann/src", "/app/.git/worktrees/fix",
					     bytes_text(table[k].gitdir), &path);

		assert_int_equal(is_inside, table[k].path != nullptr);
		for (size_t i = 0; i < path.len; i++)
			path.at[i] = path.at[i] ? path.at[i] : ' ';
		if (is_inside)
			assert_true(bytes_equal(wr_view(&path), bytes_text(table[k].path)));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(only_what_git_cannot_see_is_locked),
		cmocka_unit_test(paths_are_located),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
