// SPDX-License-Identifier: MIT
/* test_pin_space.c - how much a new pin can download */
#include "base/bytes.h"
#include "cli/contents/pin_space.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

static void the_room_for_a_pin(void **state)
{
	static const struct {
		struct pin_space space;
		uint64_t room;
	} rows[] = {
		{{.free = 100}, 100},
		{{.free = 100, .stored = 50}, 150},
		{{.free = 100, .stored = 50, .staying = 20}, 130},
		{{.free = 100, .stored = 50, .staying = 80}, 100}, /* They are compressed. */
		{{.free = 100, .stored = 50, .absent_elsewhere = 120}, 30},
		{{.free = 100, .absent_elsewhere = 120}, 0},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		assert_int_equal(pin_space_room(&rows[i].space), rows[i].room);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(the_room_for_a_pin)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
