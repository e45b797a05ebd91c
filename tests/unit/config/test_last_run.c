// SPDX-License-Identifier: MIT
/* test_last_run.c - what the daemon concludes from the record of its previous run */
#include "base/bytes.h"
#include "config/last_run.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

constexpr uint64_t THIS_BOOT = 7;
constexpr uint64_t EARLIER_BOOT = 9;

static void each_end_is_recognized(void **)
{
	static const struct {
		struct last_run_inode written, found;
		uint64_t running_boot;
		enum last_run_end expected;
	} rows[] = {
		{{1, 100}, {1, 100}, 0, LAST_RUN_STOPPED},
		{{1, 100}, {1, 100}, THIS_BOOT, LAST_RUN_CRASHED},
		{{1, 100}, {1, 100}, EARLIER_BOOT, LAST_RUN_CUT_OFF},
		{{1, 100}, {1, 200}, 0, LAST_RUN_RESTORED}, /* The number was used again. */
		{{1, 100}, {2, 200}, THIS_BOOT, LAST_RUN_RESTORED},
		{{1, 100}, {2, 100}, 0, LAST_RUN_STOPPED}, /* The numbers change at each mount. */
		{{1, 0}, {1, 0}, 0, LAST_RUN_STOPPED},
		{{1, 0}, {2, 0}, 0, LAST_RUN_RESTORED},
		{{1, 0}, {1, 100}, 0, LAST_RUN_STOPPED}, /* A new kernel tells the birth. */
		{{1, 100}, {2, 0}, 0, LAST_RUN_RESTORED},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const struct last_run run = {.written = rows[k].written,
					     .found = rows[k].found,
					     .running_boot = rows[k].running_boot};

		assert_int_equal(last_run_judge(&run, THIS_BOOT), rows[k].expected);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_end_is_recognized)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
