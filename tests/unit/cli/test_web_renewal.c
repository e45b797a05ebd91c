// SPDX-License-Identifier: MIT
/* test_web_renewal.c - which clients have a cookie path of their own */
#include "cli/web/web_renewal.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void only_stable_addresses_are_bound(void **)
{
	static const struct {
		const char *address;
		bool has_proxy, is_bound;
	} rows[] = {
		{"192.168.1.7", .is_bound = true},
		{"::ffff:192.168.1.7", .is_bound = true},
		{"10.1.2.3", .is_bound = true},
		{"172.31.0.2", .is_bound = true},
		{"100.101.102.103", .is_bound = true},
		{"127.0.0.1", .is_bound = true},
		{"127.0.0.1", .has_proxy = true},
		{.address = "172.32.0.2"},
		{.address = "203.0.113.9"},
		{.address = "fd00::7"},
		{.address = ""},
	};

	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		assert_int_equal(web_renewal_is_bound(rows[i].address, rows[i].has_proxy),
				 rows[i].is_bound);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(only_stable_addresses_are_bound)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
