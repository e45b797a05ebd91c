// SPDX-License-Identifier: MIT
/* test_reach_rule.c - whom to search for, who waits, what is blamed, and with which secret */
#include "codec/features.h"
#include "codec/reach_secret.h"
#include "net/reach_rule.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define FLAGS 8
#define COMBINATIONS ((1u << FLAGS) * 3 * 3)
#define WILLING .is_member = true, .consent = REACH_CONSENT_YES

static struct reach_facts combination(unsigned n)
{
	return (struct reach_facts){.is_member = n & 1,
				    .is_paused = n & 2,
				    .keeps = n & 4,
				    .peer_keeps = n & 8,
				    .has_keeper = n & 16,
				    .has_relay = n & 32,
				    .is_large = n & 64,
				    .is_own = n & 128,
				    .path = (enum reach_path)((n >> FLAGS) % 3),
				    .consent = (enum reach_consent)((n >> FLAGS) / 3)};
}

static void test_examples(void **state)
{
	static const struct {
		struct reach_facts facts;
		enum reach_verdict verdict;
	} rows[] = {
		{{WILLING, .peer_keeps = true}, REACH_FIND_FIRST},
		{{WILLING, .keeps = true, .is_own = true}, REACH_FIND_FIRST},
		{{WILLING, .keeps = true, .has_keeper = true}, REACH_FIND_OTHER},
		{{WILLING, .keeps = true, .is_large = true}, REACH_FIND_OTHER},
		{{WILLING}, REACH_FIND_OTHER},
		{{WILLING, .has_keeper = true}, REACH_SKIP_SERVED},
		{{WILLING, .keeps = true, .has_relay = true}, REACH_SKIP_SERVED},
		{{WILLING, .is_large = true}, REACH_SKIP_SERVED},
		{{WILLING, .is_large = true, .peer_keeps = true}, REACH_FIND_FIRST},
		{{WILLING, .path = REACH_PATH_OTHER}, REACH_SKIP_CONNECTED},
		{{WILLING, .path = REACH_PATH_TUNNEL, .has_keeper = true}, REACH_FIND_OTHER},
		{{WILLING, .is_paused = true}, REACH_SKIP_PAUSED},
		{{.is_member = true, .consent = REACH_CONSENT_NO}, REACH_SKIP_DECLINED},
		{{.is_member = true, .keeps = true, .is_own = true}, REACH_FIND_UNDECIDED},
		{{.consent = REACH_CONSENT_YES, .path = REACH_PATH_TUNNEL}, REACH_SKIP_NOT_MEMBER},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(reach_rule_decide(&rows[k].facts), rows[k].verdict);
}

static void test_whole_table(void **state)
{
	(void)state;
	for (unsigned n = 0; n < COMBINATIONS; n++) {
		const struct reach_facts f = combination(n);
		const enum reach_verdict verdict = reach_rule_decide(&f);
		const bool is_needed =
			!f.has_relay &&
			(f.keeps || (!f.has_keeper && (f.peer_keeps || !f.is_large)));
		const bool is_absent = f.path == REACH_PATH_NONE && f.consent != REACH_CONSENT_NO;

		assert_int_equal(reach_rule_searches(verdict),
				 f.is_member && !f.is_paused &&
					 (f.path == REACH_PATH_TUNNEL || (is_absent && is_needed)));
		if (verdict >= REACH_FIND_OTHER)
			assert_int_equal(verdict == REACH_FIND_FIRST, f.is_own || f.peer_keeps);
		if (reach_rule_searches(verdict) && f.path == REACH_PATH_NONE)
			assert_int_equal(verdict == REACH_FIND_UNDECIDED,
					 f.consent == REACH_CONSENT_UNKNOWN);
	}
}

static void test_waiting_and_blame(void **state)
{
	static const enum reach_cause causes[] = {
		[REACH_SEARCHING] = REACH_CAUSE_SEARCHING,
		[REACH_RECORD_SEEN] = REACH_CAUSE_SEARCHING,
		[REACH_CONNECTED] = REACH_CAUSE_NONE,
		[REACH_NO_DHT] = REACH_CAUSE_THIS_DEVICE,
		[REACH_NO_RECORD] = REACH_CAUSE_NO_ANSWER,
		[REACH_NO_ANSWER] = REACH_CAUSE_NO_ANSWER,
		[REACH_NO_PATH] = REACH_CAUSE_NO_PATH,
		[REACH_BOTH_SYMMETRIC] = REACH_CAUSE_BOTH_SYMMETRIC,
		[REACH_WRONG_CLOCK] = REACH_CAUSE_WRONG_CLOCK};
	const enum reach_consent yes = REACH_CONSENT_YES;

	(void)state;
	for (enum reach_target_state s = 0; s < ARRAY_LEN(causes); s++) {
		const bool is_silent = s == REACH_NO_RECORD;

		assert_int_equal(reach_rule_explain(REACH_FIND_FIRST, s, yes), causes[s]);
		assert_int_equal(reach_rule_explain(REACH_FIND_UNDECIDED, s, yes),
				 is_silent ? REACH_CAUSE_UNDECIDED : causes[s]);
		assert_int_equal(reach_rule_explain(REACH_FIND_OTHER, s, REACH_CONSENT_NO),
				 is_silent ? REACH_CAUSE_DECLINED_HERE : causes[s]);
		assert_int_equal(reach_rule_explain(REACH_SKIP_DECLINED, s, yes),
				 REACH_CAUSE_DECLINED);
		assert_int_equal(reach_rule_explain(REACH_SKIP_SERVED, s, yes), REACH_CAUSE_NONE);
		assert_int_equal(reach_rule_is_promising(REACH_FIND_OTHER, s),
				 s == REACH_SEARCHING || s == REACH_RECORD_SEEN);
		assert_int_equal(reach_rule_is_promising(REACH_FIND_UNDECIDED, s),
				 s == REACH_RECORD_SEEN);
		assert_false(reach_rule_is_promising(REACH_SKIP_DECLINED, s));
	}
}

static void test_older_releases_have_declined(void **state)
{
	(void)state;
	assert_int_equal(reach_rule_consent_of(FEATURES_ANNOUNCED), REACH_CONSENT_NO);
	for (enum reach_consent c = 0; c <= REACH_CONSENT_NO; c++)
		assert_int_equal(reach_rule_consent_of(reach_rule_features_of(c)), c);
}

static enum err secret_of(uint8_t seed_byte, const struct device_id *peer, uint8_t *ret)
{
	uint8_t seed[32], pub[32], secret[32];
	struct sign_pair pair;

	memset(seed, seed_byte, sizeof(seed));
	sign_pair_init(&pair, seed);
	assert_int_equal(seal_x25519(&pair, pub, secret), ERR_OK);
	return reach_secret_of_pair(&pair.pub, secret, peer, ret);
}

static void test_only_a_pair_shares_its_secret(void **state)
{
	uint8_t seed[32], ab[REACH_SECRET_LEN], ba[REACH_SECRET_LEN], other[REACH_SECRET_LEN];
	struct sign_pair a, b;

	(void)state;
	sign_pair_init(&a, memset(seed, 1, sizeof(seed)));
	sign_pair_init(&b, memset(seed, 2, sizeof(seed)));
	assert_int_equal(secret_of(1, &b.pub, ab), ERR_OK);
	assert_int_equal(secret_of(2, &a.pub, ba), ERR_OK);
	assert_memory_equal(ab, ba, sizeof(ab));
	assert_memory_equal(ab, "\xbc\x05\xaa\x75\xa1\x2a\xac\xab", 8); /* as peerfs-wire(5) says */
	assert_int_equal(secret_of(3, &b.pub, other), ERR_OK);
	assert_memory_not_equal(ab, other, sizeof(ab));
	assert_int_equal(secret_of(1, &(struct device_id){{1}}, other), ERR_MALFORMED);
	reach_secret_of_invitation(seed, other);
	assert_memory_equal(other, "\x27\x0f\xfb\x2d\x64\x65\x48\x0d", 8);
}

static void test_polling(void **state)
{
	const int64_t day_ms = 86400000;

	(void)state;
	assert_int_equal(reach_rule_polling(-day_ms, false), REACH_POLL_OFTEN);
	assert_int_equal(reach_rule_polling(20 * day_ms, false), REACH_POLL_OFTEN);
	assert_int_equal(reach_rule_polling(21 * day_ms, false), REACH_POLL_RARELY);
	assert_int_equal(reach_rule_polling(0, true), REACH_POLL_RARELY);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_polling),
		cmocka_unit_test(test_examples),
		cmocka_unit_test(test_whole_table),
		cmocka_unit_test(test_waiting_and_blame),
		cmocka_unit_test(test_older_releases_have_declined),
		cmocka_unit_test(test_only_a_pair_shares_its_secret),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
