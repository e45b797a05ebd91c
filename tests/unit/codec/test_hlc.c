// SPDX-License-Identifier: MIT
/* test_hlc.c - the layout of HLC timestamps */
#include "codec/hlc.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void milliseconds_are_the_upper_48_bits(void **state)
{
	(void)state;
	assert_int_equal(hlc_from_ms(0x0123456789ab), 0x0123456789ab0000);
	assert_int_equal(hlc_ms(0x0123456789abcdef), 0x0123456789ab);
	assert_int_equal(hlc_ms(UINT64_MAX), 0xffffffffffff);
}

static void a_millisecond_ends_where_the_next_begins(void **state)
{
	(void)state;
	assert_int_equal(hlc_ms(hlc_last_of_ms(1000)), 1000);
	assert_int_equal(hlc_last_of_ms(1000) + 1, hlc_from_ms(1001));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(milliseconds_are_the_upper_48_bits),
		cmocka_unit_test(a_millisecond_ends_where_the_next_begins),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
