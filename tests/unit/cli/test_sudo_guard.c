// SPDX-License-Identifier: MIT
/* test_sudo_guard.c - which commands under sudo are refused */
#include "base/bytes.h"
#include "cli/members/sudo_guard.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

enum { ROOT = 0, ALICE = 1000, BOB = 1001 };

static const struct row {
	const char *name;
	struct sudo_facts facts;
	bool is_refused;
} table[] = {
	{"typed in her directory", {true, ROOT, ALICE, ALICE}, true},
	{"a script", {false, ROOT, ALICE, ALICE}, false},
	{"a directory of root", {true, ROOT, ALICE, ROOT}, false},
	{"a directory of another user", {true, ROOT, ALICE, BOB}, false},
	{"root without sudo", {true, ROOT, ROOT, ROOT}, false},
	{"sudo -u", {true, BOB, ALICE, ALICE}, false},
	{"root has become her", {true, ALICE, ALICE, ALICE}, false},
};

static void refusals_follow_the_table(void **state)
{
	(void)state;
	for (const struct row *row = table; row < table + ARRAY_LEN(table); row++)
		if (sudo_guard_refuses(&row->facts) != row->is_refused)
			fail_msg("%s", row->name);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(refusals_follow_the_table)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
