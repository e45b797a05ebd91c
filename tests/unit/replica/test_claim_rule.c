// SPDX-License-Identifier: MIT
/* test_claim_rule.c - who must confirm a claim, and what its device does next */
#include "base/bytes.h"
#include "replica/claim_rule.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define MEMBERS 7

/*
 * Judge this device and the members in a text.  W, H, R and N are a writer, a helper, a reader and
 * a named helper.  The next character says that it has confirmed (+), is silent (?) or away (-).
 */
static enum claim_verdict count(enum claim_quorum quorum, const char *text, int64_t waited_ms)
{
	struct claim_witness members[MEMBERS] = {
		{.is_writer = true, .is_self = true, .is_connected = true}};
	uint32_t n = 1;

	for (; *text; text += 2) {
		assert_true(n < MEMBERS);
		members[n++] = (struct claim_witness){.is_writer = text[0] == 'W',
						      .is_helper = text[0] == 'H' || text[0] == 'N',
						      .is_named = text[0] == 'N',
						      .is_connected = text[1] != '-',
						      .has_confirmed = text[1] == '+'};
	}
	return claim_rule_count(quorum, members, n, waited_ms);
}

static void test_each_verdict(void **state)
{
	constexpr int64_t late = CLAIM_RULE_GRACE_MS;
	constexpr int64_t early = late - 1;
	static const struct {
		enum claim_quorum quorum;
		const char *members;
		int64_t waited_ms;
		enum claim_verdict verdict;
	} rows[] = {
		{CLAIM_ASKS_MAJORITY, "", 0, CLAIM_CONFIRMED},
		{CLAIM_ASKS_MAJORITY, "R-H-", 0, CLAIM_CONFIRMED},
		{CLAIM_ASKS_MAJORITY, "W+W-", 0, CLAIM_CONFIRMED},
		{CLAIM_ASKS_MAJORITY, "W+W+W-W-", 0, CLAIM_CONFIRMED},
		{CLAIM_ASKS_MAJORITY, "W+H?R?", 0, CLAIM_CONFIRMED},
		{CLAIM_ASKS_MAJORITY, "W-", late, CLAIM_LACKS_WITNESSES},
		{CLAIM_ASKS_MAJORITY, "W+W-W-", late, CLAIM_LACKS_WITNESSES},
		{CLAIM_ASKS_MAJORITY, "W-W-H+R+", late, CLAIM_LACKS_WITNESSES},
		{CLAIM_ASKS_MAJORITY, "W?W-", late, CLAIM_AWAITS_WITNESSES},
		{CLAIM_ASKS_MAJORITY, "W+W?W?", late, CLAIM_AWAITS_WITNESSES},
		{CLAIM_ASKS_MAJORITY, "W+W?", early, CLAIM_AWAITS_WITNESSES},
		{CLAIM_ASKS_MAJORITY, "W+W?", late, CLAIM_CONFIRMED},

		{CLAIM_TELLS_MAJORITY, "W+W-H-", 0, CLAIM_CONFIRMED},
		{CLAIM_TELLS_MAJORITY, "W+H?", early, CLAIM_AWAITS_WITNESSES},
		{CLAIM_TELLS_MAJORITY, "W+W?H?", late, CLAIM_CONFIRMED},
		{CLAIM_TELLS_MAJORITY, "W-H?", late, CLAIM_AWAITS_WITNESSES},
		{CLAIM_TELLS_MAJORITY, "W-H+", 0, CLAIM_LACKS_WITNESSES},

		{CLAIM_ASKS_NAMED, "N+W-W?", 0, CLAIM_CONFIRMED},
		{CLAIM_ASKS_NAMED, "N?W+W+", late, CLAIM_AWAITS_WITNESSES},
		{CLAIM_ASKS_NAMED, "N-W+W+", late, CLAIM_LACKS_WITNESSES},

		{CLAIM_ASKS_CONNECTED, "W-W-H-R?", 0, CLAIM_CONFIRMED},
		{CLAIM_ASKS_CONNECTED, "W+W?", late, CLAIM_AWAITS_WITNESSES},
		{CLAIM_ASKS_CONNECTED, "W+H?", late, CLAIM_AWAITS_WITNESSES},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		if (count(rows[i].quorum, rows[i].members, rows[i].waited_ms) != rows[i].verdict)
			fail_msg("row %zu: %s", i, rows[i].members);
}

static void test_each_step(void **state)
{
	static const struct {
		struct claim_facts facts;
		enum claim_step step;
	} rows[] = {
		{{.verdict = CLAIM_CONFIRMED}, CLAIM_PUBLISH},
		{{.verdict = CLAIM_AWAITS_WITNESSES}, CLAIM_PUBLISH},
		{{.verdict = CLAIM_LACKS_WITNESSES}, CLAIM_WAIT},
		{{.verdict = CLAIM_CONFIRMED, .has_rival = true}, CLAIM_WAIT},
		{{.is_stored = true, .verdict = CLAIM_CONFIRMED}, CLAIM_TAKE},
		{{.is_stored = true, .verdict = CLAIM_AWAITS_WITNESSES}, CLAIM_WAIT},
		{{.is_stored = true, .verdict = CLAIM_LACKS_WITNESSES}, CLAIM_WITHDRAW},
		{{.is_stored = true, .verdict = CLAIM_CONFIRMED, .has_rival = true}, CLAIM_WAIT},
		{{.is_stored = true,
		  .verdict = CLAIM_CONFIRMED,
		  .has_rival = true,
		  .is_rival_first = true},
		 CLAIM_WITHDRAW},
		{{.is_stored = true, .is_held = true, .verdict = CLAIM_CONFIRMED}, CLAIM_WAIT},
		{{.is_stored = true, .is_held = true, .verdict = CLAIM_LACKS_WITNESSES},
		 CLAIM_WAIT},
	};

	(void)state;
	for (size_t i = 0; i < ARRAY_LEN(rows); i++)
		if (claim_rule_next(&rows[i].facts) != rows[i].step)
			fail_msg("row %zu", i);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_verdict),
		cmocka_unit_test(test_each_step),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
