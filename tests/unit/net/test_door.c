// SPDX-License-Identifier: MIT
/* test_door.c - the verdict for every kind of peer and message type, at each boundary of length */
#include "codec/wire.h"
#include "net/door.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

static const size_t lengths[] = {1, DOOR_REQUEST_MAX, DOOR_REQUEST_MAX + 1, WIRE_BYTES_MAX};

/* One letter for each type: decoded if short (r), decoded (d), skipped (.), or closed (c). */
static const char outsider[] = ".rrdcccc.." /* 0 to 9 */
			       "..cccc.ccc"
			       "c....cccc."
			       "c.cccc...."
			       ".cccccccc."
			       ".ccc"; /* All later types are skipped. */

static enum door_verdict expected(unsigned type, size_t len)
{
	switch (type < strlen(outsider) ? outsider[type] : '.') {
	case 'r':
		return len > DOOR_REQUEST_MAX ? DOOR_CLOSE : DOOR_DECODE;
	case 'd':
		return DOOR_DECODE;
	case 'c':
		return DOOR_CLOSE;
	default:
		return DOOR_SKIP;
	}
}

static void threat_24_the_whole_table(void **state)
{
	(void)state;
	for (unsigned type = 0; type <= UINT8_MAX; type++) {
		for (size_t k = 0; k < ARRAY_LEN(lengths); k++) {
			const size_t len = lengths[k];

			assert_int_equal(door_judge(DOOR_MEMBER, (uint8_t)type, len), DOOR_DECODE);
			if (door_judge(DOOR_OUTSIDER, (uint8_t)type, len) != expected(type, len))
				fail_msg("wrong verdict for type %u with %zu bytes", type, len);
		}
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(threat_24_the_whole_table)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
