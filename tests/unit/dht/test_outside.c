// SPDX-License-Identifier: MIT
/* test_outside.c - the vote on the outside address */
#include "dht/outside.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

/* A vote is a letter for the address and a digit for the port.  So is a result, with '*' as the
 * port of a symmetric NAT. */
static const struct {
	const char *votes, *result;
} table[] = {
	{"a1", "??"},
	{"a1a1", "a1"},
	{"a1a2", "??"},
	{"a1b1", "??"},
	{"a1a2a1", "a1"},
	{"b7a1a1", "a1"},
	{"a1a2a3", "a*"},
	{"a1a1a2a2a3a3", "a*"},
	{"a1b2c3", "??"},
	{"a1b2c3d4e5f6", "a*"},
	{"a1b2c3d4e5f6g7h8", "a*"},
	{"a1a1a1a1a1a1b2b2b2", "a1"},
	{"a1a1a1a1a1a1b2b2b2b2", "b2"},
	{"a1a1a1a1a1a1a2a2a2", "a1"},
	{"a1a1a1a1a1a1a2a2a2a2", "a2"},
	{"a1a1a1a1a1a1a2a3a4", "a1"},
	{"a1a1a1a1a1a1a2a3a4a5", "a*"},
};

static void test_table(void **state)
{
	(void)state;
	for (size_t row = 0; row < ARRAY_LEN(table); row++) {
		const uint8_t *votes = (const uint8_t *)table[row].votes;
		struct outside outside = {0};
		char result[] = "??";

		for (uint32_t i = 0; votes[i]; i += 2)
			outside_vote(&outside, (struct endpoint){i << 8, 1},
				     (struct endpoint){votes[i], votes[i + 1]});
		if (outside.nat != DHT_NAT_UNKNOWN) {
			result[0] = (char)outside.endpoint.ip;
			result[1] =
				(char)(outside.nat == DHT_NAT_CONE ? outside.endpoint.port : '*');
		}
		if (strcmp(result, table[row].result) != 0)
			fail_msg("%s gives %s", table[row].votes, result);
	}
}

static void test_one_network_has_one_vote(void **state)
{
	struct outside outside = {0};

	(void)state;
	for (uint32_t host = 0; host < 256; host++)
		outside_vote(&outside, (struct endpoint){host, 1}, (struct endpoint){'a', 1});
	assert_int_equal(outside.nat, DHT_NAT_UNKNOWN);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_table),
		cmocka_unit_test(test_one_network_has_one_vote),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
