// SPDX-License-Identifier: MIT
/* test_ended.c - the table of ended logs, and that folding changes no result of a vector */
#include "base/vector.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define FIRST_LOG 10
#define LOGS 6
#define ROUNDS 20000

static const struct ended *older, *table;

static int setup(void **state)
{
	(void)state;
	older = ended_add(NULL, 100, (struct where[]){{11, 2}, {14, 1}}, 2);
	table = ended_add(older, 200, (struct where[]){{10, 1}, {12, 2}}, 2);
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	ended_unref(older);
	ended_unref(table);
	return 0;
}

static uint64_t draw(uint64_t bound)
{
	static uint64_t state = 1;

	state = state * UINT64_C(6364136223846793005) + 1;
	return (state >> 33) % bound;
}

static struct vector *draw_vector(void)
{
	struct where at[LOGS];
	uint32_t count = 0;

	for (uint64_t inc = FIRST_LOG; inc < FIRST_LOG + LOGS; inc++)
		if (draw(8))
			at[count++] = (struct where){inc, 1 + draw(4)};
	return vector_new(at, count);
}

static struct vector *fold(const struct vector *v, uint64_t limit)
{
	struct vector *copy = vector_new(v->at, v->count);

	vector_bind(copy, table);
	struct vector *folded = vector_fold(copy, limit);

	vector_unref(copy);
	return folded;
}

/* Assert that a result lists the same logs as the expected one when it is unfolded.  Frees both. */
static void assert_same(struct vector *result, struct vector *expected)
{
	struct vector *whole = vector_unfold(result);

	assert_int_equal(whole->count, expected->count);
	for (uint32_t k = 0; k < whole->count; k++)
		assert_memory_equal(&whole->at[k], &expected->at[k], sizeof(whole->at[k]));
	vector_unref(whole);
	vector_unref(result);
	vector_unref(expected);
}

static void test_a_generation_replaces_its_logs(void **state)
{
	struct vector *v =
		vector_new((struct where[]){{10, 1}, {11, 2}, {12, 3}, {13, 7}, {14, 1}}, 5);
	struct vector *first = fold(v, 199), *both = fold(v, 200);
	const struct where expected[] = {{ENDED_MARK, 200}, {12, 3}, {13, 7}};

	(void)state;
	assert_int_equal(vector_generation(first), 100);
	assert_int_equal(first->count, 4);
	assert_int_equal(both->count, ARRAY_LEN(expected)); /* log 12 has continued */
	assert_memory_equal(both->at, expected, sizeof(expected));
	vector_unref(v);
	vector_unref(first);
	vector_unref(both);
}

static void test_folding_changes_no_result(void **state)
{
	unsigned folds = 0;

	(void)state;
	for (unsigned round = 0; round < ROUNDS; round++) {
		struct vector *a = draw_vector(), *b = draw(4) ? draw_vector() : vector_ref(a);
		struct vector *x = fold(a, 100 * draw(3)), *y = fold(b, 100 * draw(3));

		folds += vector_generation(x) != vector_generation(y);
		if (draw(2))
			vector_bind(y, NULL); /* as a peer's vector is */
		for (uint64_t inc = FIRST_LOG; inc < FIRST_LOG + LOGS; inc++)
			assert_int_equal(vector_get(x, inc), vector_get(a, inc));
		assert_int_equal(vector_covers(x, y), vector_covers(a, b));
		assert_int_equal(vector_covers(y, x), vector_covers(b, a));
		assert_int_equal(vector_equal(x, y), vector_equal(a, b));
		assert_same(vector_meet(x, y), vector_meet(a, b));
		assert_same(vector_join(x, y), vector_join(a, b));
		assert_same(x, a);
		vector_unref(y);
		vector_unref(b);
	}
	assert_true(folds > ROUNDS / 10);
}

static void test_a_table_extends_only_its_ancestors(void **state)
{
	const struct ended *other = ended_add(NULL, 100, (struct where[]){{11, 3}, {14, 1}}, 2);

	(void)state;
	assert_true(ended_extends(table, older) && ended_extends(table, table));
	assert_true(ended_extends(table, NULL) && ended_extends(NULL, NULL));
	assert_false(ended_extends(older, table) || ended_extends(NULL, older));
	assert_false(ended_extends(table, other));
	ended_unref(other);
}

static enum err decode(const uint64_t *numbers, size_t count)
{
	const struct ended *decoded;
	struct wr w = {0};

	for (size_t k = 0; k < count; k++)
		wr_u64(&w, numbers[k]);
	struct rd r = rd_of(wr_view(&w));
	const enum err e = ended_decode(&r, &decoded);

	ended_unref(decoded);
	wr_fini(&w);
	return e;
}

static void test_encoding(void **state)
{
	static const uint64_t invalid[][6] = {{11, 1, 1, 11, 1, 1}, {12, 1, 1, 11, 1, 1},
					      {11, 0, 1, 12, 1, 1}, {ENDED_MARK, 1, 1, 12, 1, 1},
					      {11, 1, 0, 12, 1, 1}, {11, 1, 1, 12, 1, UINT64_MAX}};
	const struct ended *decoded;
	struct wr w = {0};

	(void)state;
	ended_encode(&w, table);
	struct rd r = rd_of(wr_view(&w));

	assert_int_equal(ended_decode(&r, &decoded), ERR_OK);
	assert_true(ended_extends(decoded, table) && ended_extends(table, decoded));
	assert_int_equal(decoded->newest, 200);
	ended_unref(decoded);
	wr_fini(&w);
	for (size_t k = 0; k < ARRAY_LEN(invalid); k++)
		assert_int_equal(decode(invalid[k], 6), ERR_MALFORMED);
	assert_int_equal(decode(invalid[0], 3), ERR_OK);
	assert_int_equal(decode(invalid[0], 4), ERR_MALFORMED);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_a_generation_replaces_its_logs),
		cmocka_unit_test(test_folding_changes_no_result),
		cmocka_unit_test(test_a_table_extends_only_its_ancestors),
		cmocka_unit_test(test_encoding),
	};

	return cmocka_run_group_tests(tests, setup, teardown);
}
