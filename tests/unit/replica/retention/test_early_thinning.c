// SPDX-License-Identifier: MIT
/* test_early_thinning.c - which versions a full keeper may thin early, in which order, and the
 * messages with which it finds out */
#include "codec/history_wire.h"
#include "codec/thinning_wire.h"
#include "replica/retention/early_thinning.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

static const struct early_thinning_facts unseen = {
	.outlook = THIN_GOES, .has_one_writer = true, .absent_obey = true, .is_cleared = true};

#define FACT(name) offsetof(struct early_thinning_facts, name)

/* Each row turns one fact of an unseen version around. */
static const struct {
	size_t fact;
	enum early_thinning_verdict unstable, stable;
} verdicts[] = {
	{FACT(may_be_yielded), THIN_EARLY_LAST_COPY, THIN_EARLY_LAST_COPY},
	{FACT(has_one_writer), THIN_EARLY_SEVERAL_WRITERS, THIN_EARLY_GOES},
	{FACT(absent_obey), THIN_EARLY_OLD_MEMBER, THIN_EARLY_GOES},
	{FACT(is_cleared), THIN_EARLY_UNCLEARED, THIN_EARLY_GOES},
};

static void test_each_doubt_keeps_a_version(void **)
{
	assert_int_equal(early_thinning_judge(&unseen), THIN_EARLY_GOES);
	for (size_t i = 0; i < ARRAY_LEN(verdicts); i++) {
		struct early_thinning_facts facts = unseen;
		bool *fact = (bool *)((char *)&facts + verdicts[i].fact);

		*fact = !*fact;
		assert_int_equal(early_thinning_judge(&facts), verdicts[i].unstable);
		facts.is_stable = true;
		assert_int_equal(early_thinning_judge(&facts), verdicts[i].stable);
		facts.outlook = THIN_STAYS;
		assert_int_equal(early_thinning_judge(&facts), THIN_EARLY_EXEMPT);
	}
}

/* The letters name the candidates: capitals are the last versions of an hour. */
static const struct {
	char letter;
	uint64_t bytes;
} candidates[] = {{'A', 100}, {'b', 10}, {'c', 40}, {'D', 200}, {'e', 10}, {'f', 20}, {'g', 0}};

static const struct {
	uint64_t needed, first, hourly; /* the last two are what the tiers really free */
	const char *go;
} plans[] = {
	{0, 80, 300, ""},
	{1, 80, 300, "c"},
	{20, 80, 300, "c"},
	{21, 80, 300, "cf"},
	{31, 80, 300, "cfb"}, /* the older of two equal ones */
	{80, 80, 300, "cfbe"}, /* headroom costs no hourly version, and none that frees little */
	{81, 80, 300, "cfbegD"},
	{281, 80, 300, "cfbegDA"},
	{380, 80, 300, "cfbegDA"},
	{381, 80, 300, ""},
	{6, 5, 0, ""}, /* their blocks are shared with versions that stay */
	{6, 5, 300, "cfbegD"},
};

static void test_the_largest_go_first_and_only_if_that_is_enough(void **)
{
	for (size_t i = 0; i < ARRAY_LEN(plans); i++) {
		struct early_survey survey = {.frees = {plans[i].first, plans[i].hourly}};
		char go[ARRAY_LEN(candidates) + 1] = {};

		for (size_t k = 0; k < ARRAY_LEN(candidates); k++) {
			const struct early_candidate candidate = {
				.end_t = k,
				.tier = candidates[k].letter < 'a' ? EARLY_TIER_HOURLY
								   : EARLY_TIER_FIRST,
				.bytes = candidates[k].bytes};

			assert_int_equal(early_thinning_add(&survey, &candidate), ERR_OK);
		}
		const uint32_t count = early_thinning_plan(&survey, plans[i].needed);

		for (uint32_t k = 0; k < count; k++)
			go[k] = candidates[survey.at[k].end_t].letter;
		assert_string_equal(go, plans[i].go);
		early_thinning_clear(&survey);
	}
}

#define U64(x) x, 0, 0, 0, 0, 0, 0, 0
#define VECTOR 1, 0, 0, 0, U64(7), U64(9)

static void check_body(const struct thinning_wire *m, struct bytes expected)
{
	struct thinning_wire decoded;
	struct history_wire skipped;
	struct wr body = {}, again = {};

	thinning_wire_encode(&body, m);
	assert_true(bytes_equal(wr_view(&body), expected));
	assert_int_equal(thinning_wire_decode(expected, &decoded), ERR_OK);
	thinning_wire_encode(&again, &decoded);
	assert_true(bytes_equal(wr_view(&again), expected));
	vector_unref(decoded.vector);
	assert_int_equal(history_wire_decode(expected, &skipped), ERR_VERSION); /* as in 0.11.0 */
	for (size_t len = 0; len < expected.len; len++)
		assert_int_equal(thinning_wire_decode((struct bytes){expected.at, len}, &decoded),
				 ERR_MALFORMED);
	wr_u8(&body, 0);
	assert_int_equal(thinning_wire_decode(wr_view(&body), &decoded), ERR_MALFORMED);
	wr_fini(&body);
	wr_fini(&again);
}

static void test_the_messages_have_their_layouts(void **)
{
	static const uint8_t notices[] = {4, U64(0), VECTOR}, ids[] = {U64(3)};
	static const uint8_t question[] = {5, U64(1), VECTOR, 1, 0, 0, 0, U64(3)};
	static const uint8_t answer[] = {6, U64(1), VECTOR, U64(7), U64(8), U64(2)};
	struct vector *vector = vector_new(&(struct where){7, 9}, 1);

	check_body(&(struct thinning_wire){.kind = THINNING_NOTICES, .vector = vector},
		   BYTES_OF(notices));
	check_body(&(struct thinning_wire){THINNING_QUESTION, 1, vector, .present = BYTES_OF(ids)},
		   BYTES_OF(question));
	check_body(&(struct thinning_wire){THINNING_ANSWER, 1, vector, .log = 7, .writer = 8,
					   .yielded_ms = 2},
		   BYTES_OF(answer));
	vector_unref(vector);
}

static enum err decode_question(uint32_t notices, uint32_t present)
{
	static const uint8_t ids[(THINNING_PRESENT_MAX + 1) * sizeof(uint64_t)];
	struct where at[THINNING_NOTICES_MAX + 1];
	struct wr body = {};

	for (uint32_t k = 0; k < notices; k++)
		at[k] = (struct where){k + 1, 1};
	struct thinning_wire m = {.kind = THINNING_QUESTION,
				  .vector = vector_new(at, notices),
				  .present = {ids, present * sizeof(uint64_t)}};

	thinning_wire_encode(&body, &m);
	vector_unref(m.vector);
	const enum err e = thinning_wire_decode(wr_view(&body), &m);

	if (!e)
		vector_unref(m.vector);
	wr_fini(&body);
	return e;
}

static void test_a_question_has_limits(void **)
{
	assert_int_equal(decode_question(THINNING_NOTICES_MAX, THINNING_PRESENT_MAX), ERR_OK);
	assert_int_equal(decode_question(THINNING_NOTICES_MAX + 1, 1), ERR_MALFORMED);
	assert_int_equal(decode_question(1, THINNING_PRESENT_MAX + 1), ERR_MALFORMED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_each_doubt_keeps_a_version),
		cmocka_unit_test(test_the_largest_go_first_and_only_if_that_is_enough),
		cmocka_unit_test(test_the_messages_have_their_layouts),
		cmocka_unit_test(test_a_question_has_limits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
