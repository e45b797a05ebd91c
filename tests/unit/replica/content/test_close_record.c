// SPDX-License-Identifier: MIT
/* test_close_record.c - the table of which versions still await their writer's close */
#include "codec/save_mark.h"
#include "replica/content/close_record.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

enum { NO_MARK = -1, LATER_PART = SAVE_MARK_OPEN | SAVE_MARK_CONTINUES };
enum record_time { NONE, EARLIER, LATER };

static const struct row {
	int mark;
	enum record_time record;
	bool has_same_device;
	enum close_state state;
} table[] = {
	{NO_MARK, NONE, false, CLOSE_BEFORE_VERSION},
	{NO_MARK, EARLIER, true, CLOSE_BEFORE_VERSION},
	{SAVE_MARK_CONTINUES, EARLIER, true, CLOSE_BEFORE_VERSION},
	{SAVE_MARK_OPEN | SAVE_MARK_INTERRUPTED, EARLIER, true, CLOSE_BEFORE_VERSION},
	{LATER_PART | SAVE_MARK_INTERRUPTED, LATER, true, CLOSE_BEFORE_VERSION},

	{SAVE_MARK_OPEN, EARLIER, true, CLOSE_AWAITED},
	{LATER_PART, EARLIER, true, CLOSE_AWAITED},
	{SAVE_MARK_EDIT, EARLIER, true, CLOSE_AWAITED},

	{SAVE_MARK_OPEN, NONE, false, CLOSE_UNKNOWN},
	{SAVE_MARK_EDIT, EARLIER, false, CLOSE_UNKNOWN},

	{SAVE_MARK_OPEN, LATER, true, CLOSE_AFTER_VERSION},
	{SAVE_MARK_EDIT, LATER, false, CLOSE_AFTER_VERSION},
};

static void each_row_holds(void **)
{
	constexpr uint64_t START = 1 << 20;

	for (size_t k = 0; k < ARRAY_LEN(table); k++) {
		const struct row *row = &table[k];
		const uint64_t t =
			row->mark == NO_MARK ? START : save_mark_next(START, (unsigned)row->mark);
		const uint64_t records[] = {[NONE] = 0, [EARLIER] = t - 1, [LATER] = t + 1};
		const struct close_facts facts = {t, records[row->record], row->has_same_device};

		if (close_record_decide(&facts) != row->state)
			fail_msg("row %zu: state %d", k, close_record_decide(&facts));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(each_row_holds)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
