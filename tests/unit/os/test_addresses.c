// SPDX-License-Identifier: MIT
/* test_addresses.c - which changes of address are announced, and the size limit of the list */
#include "os/addresses.h"
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define FOUR "192.0.2.1:7,"
#define OTHER_FOUR "192.0.2.2:7,"
#define SIX "[2001:db8::1]:7,"
#define OTHER_SIX "[2001:db8:1::1]:7,"
#define LOOP "127.0.0.1:7"

static void test_worth_announcing(void **state)
{
	static const struct {
		const char *announced, *current;
		bool worth;
	} cases[] = {
		{"", LOOP, true},
		{"example.org:7", FOUR LOOP, true},
		{"[2001:db8::1]:7", FOUR LOOP, true},
		{LOOP, "127.0.0.1:8", true},
		{LOOP, FOUR LOOP, true},
		{FOUR LOOP, OTHER_FOUR LOOP, true},
		{FOUR LOOP, FOUR OTHER_FOUR LOOP, true},
		{FOUR LOOP, FOUR SIX LOOP, true},
		{FOUR SIX LOOP, OTHER_FOUR SIX LOOP, true},
		{FOUR SIX LOOP, SIX LOOP, true},
		{SIX LOOP, OTHER_SIX LOOP, true},
		{SIX LOOP, SIX LOOP, false},
		{FOUR LOOP, FOUR LOOP, false},
		{FOUR SIX LOOP, LOOP, false},
		{FOUR SIX LOOP, FOUR LOOP, true},
		{FOUR SIX LOOP, FOUR OTHER_SIX LOOP, true},
		{FOUR SIX LOOP, FOUR SIX OTHER_SIX LOOP, true},
	};

	(void)state;
	for (size_t k = 0; k < sizeof(cases) / sizeof(cases[0]); k++)
		if (addresses_worth_announcing(cases[k].announced, cases[k].current) !=
		    cases[k].worth)
			fail_msg("from \"%s\" to \"%s\"", cases[k].announced, cases[k].current);
}

static void test_loopback_always_fits(void **state)
{
	char text[256];

	(void)state;
	for (size_t size = ADDRESSES_TEXT_MIN; size <= sizeof(text); size++) {
		addresses_list(text, size, 65535, true);
		assert_in_range(strlen(text), ADDRESSES_TEXT_MIN - 1, size - 1);
		assert_string_equal(strchr(text, 0) - (ADDRESSES_TEXT_MIN - 1), "127.0.0.1:65535");
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_worth_announcing),
		cmocka_unit_test(test_loopback_always_fits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
