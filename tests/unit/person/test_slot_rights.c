// SPDX-License-Identifier: MIT
/* test_slot_rights.c - which slots of sealed copies a computer may change */
#include "base/duration.h"
#include "person/personal_history.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

constexpr int64_t NOW_MS = 1000 * DAY_MS;
constexpr int64_t RECENT_MS = NOW_MS - PERSONAL_RESTORE_DAYS * DAY_MS;

static void earlier_slots_wait_for_the_members(void **)
{
	static const struct {
		struct personal_store store;
		enum personal_slot_rights expected;
	} rows[] = {
		{{}, PERSONAL_NEW_SLOTS},
		{{.has_met_member = true}, PERSONAL_ALL_SLOTS},
		{{.is_only_member = true}, PERSONAL_ALL_SLOTS},
		{{.free_slots = PERSONAL_SPARE_SLOTS - 1}, PERSONAL_NEW_SLOTS},
		{{.free_slots = PERSONAL_SPARE_SLOTS}, PERSONAL_FREE_SLOTS},
		{{.restored_ms = RECENT_MS, .free_slots = PERSONAL_SPARE_SLOTS},
		 PERSONAL_NEW_SLOTS},
		{{.restored_ms = RECENT_MS, .has_met_member = true}, PERSONAL_NEW_SLOTS},
		{{.restored_ms = NOW_MS + 1, .has_met_member = true}, PERSONAL_NEW_SLOTS},
		{{.restored_ms = RECENT_MS, .is_only_member = true, .have_all_answered = true},
		 PERSONAL_NEW_SLOTS},
		{{.restored_ms = RECENT_MS, .has_met_member = true, .have_all_answered = true},
		 PERSONAL_ALL_SLOTS},
		{{.restored_ms = RECENT_MS - 1, .has_met_member = true}, PERSONAL_ALL_SLOTS},
		{{.restored_ms = RECENT_MS - 1}, PERSONAL_NEW_SLOTS},
	};

	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		struct personal_store store = rows[k].store;

		store.now_ms = NOW_MS;
		assert_int_equal(personal_history_slot_rights(&store), rows[k].expected);
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(earlier_slots_wait_for_the_members)};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
