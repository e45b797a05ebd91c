// SPDX-License-Identifier: MIT
/* test_crossing.c - do changes cross between a directory and its guest? */
#include "base/bytes.h"
#include "cli/status/crossing.h"
#include "cli/status/show_as_guest.h"
#include "os/clock.h"
#include "os/field.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define AWAY .is_measured = true
#define HERE AWAY, .is_inviter_connected = true

static const struct {
	struct crossing_facts facts;
	enum crossing expected;
} decisions[] = {
	{{HERE}, CROSSING_CURRENT},
	{{HERE, .waited_ms = CROSSING_LATE_MS}, CROSSING_CURRENT},
	{{HERE, .waiting = 1, .waited_ms = CROSSING_LATE_MS - 1}, CROSSING_UNDER_WAY},
	{{HERE, .waiting = 1, .waited_ms = -1}, CROSSING_UNDER_WAY},
	{{HERE, .waiting = 1, .waited_ms = CROSSING_LATE_MS}, CROSSING_LATE},
	{{AWAY}, CROSSING_IDLE_AWAY},
	{{AWAY, .waiting = 1}, CROSSING_AWAY},
	{{AWAY, .waiting = 1, .is_paused = true}, CROSSING_AWAY},
	{{AWAY, .is_paused = true}, CROSSING_PAUSED},
	{{HERE, .waiting = 1, .is_paused = true, .has_stuck_path = true}, CROSSING_PAUSED},
	{{HERE, .waiting = 1, .has_stuck_path = true}, CROSSING_STUCK},
	{{.is_inviter_connected = true}, CROSSING_UNKNOWN},
	{{}, CROSSING_UNKNOWN},
	{{.is_inviter_connected = true, .is_paused = true}, CROSSING_PAUSED},
	{{AWAY, .waiting = 1, .is_unused = true}, CROSSING_UNUSED},
	{{HERE, .is_unused = true, .is_paused = true}, CROSSING_PAUSED},
	{{AWAY, .waiting = 1, .is_paused = true, .has_ended = true}, CROSSING_ENDED},
};

static void test_decisions(void **)
{
	for (size_t i = 0; i < ARRAY_LEN(decisions); i++)
		if (crossing_judge(&decisions[i].facts) != decisions[i].expected)
			fail_msg("row %zu is %s", i,
				 crossing_name(crossing_judge(&decisions[i].facts)));
}

/* Return the problems of a guest whose one change has waited for some time. */
static json_t *diagnose_guest(const char *pause, int64_t waited_ms)
{
	json_auto_t *folder =
		json_pack("{s:s, s:s, s:{s:s, s:s, s:b, s:i, s:I, s:{s:s}}}", "name", "shop-shared",
			  "role", "writer", "as_guest", "state", "active", "computer", "nas",
			  "computer_connected", true, "waiting", 1, "due_since_ms",
			  (json_int_t)(clock_wall_ms() - waited_ms), "report", "pause", pause);
	json_t *problems = json_array();

	show_as_guest_diagnose(problems, folder);
	return problems;
}

static void test_problems_of_a_guest(void **)
{
	json_auto_t *usual = diagnose_guest("", 0), *hung = diagnose_guest("", CROSSING_LATE_MS);
	json_auto_t *ended = diagnose_guest("stopped", 0);

	assert_int_equal(json_array_size(usual), 0);
	assert_string_equal(field_text(json_array_get(hung, 0), "text"),
			    "1 change has not crossed to the people who invited you");
	assert_string_equal(field_text(json_array_get(ended, 0), "id"), "guest_lost");
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_decisions),
		cmocka_unit_test(test_problems_of_a_guest),
	};

	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
