// SPDX-License-Identifier: MIT
/* test_hashtable.c - the intrusive hash table */
#include "base/hashtable.h"
#include "base/rng.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define ITEMS 200

struct item {
	uint64_t key;
	struct hashtable_link link;
	bool present;
};

static bool out_of_memory;

/* The linker sends calls of calloc() here. */
void *real_calloc(size_t count, size_t size) __asm__("__real_calloc");
void *wrap_calloc(size_t count, size_t size) __asm__("__wrap_calloc");

void *wrap_calloc(size_t count, size_t size)
{
	return out_of_memory ? NULL : real_calloc(count, size);
}

static uint64_t hash_of(const void *entry)
{
	return ((const struct item *)entry)->key;
}

static struct item *find(const struct hashtable *table, uint64_t key)
{
	struct item *item = hashtable_chain(table, key);

	while (item && item->key != key)
		item = item->link.next;
	return item;
}

static void fill(struct hashtable *table, struct item *items, size_t count)
{
	assert_int_equal(hashtable_init(table, 4, offsetof(struct item, link)), ERR_OK);
	for (size_t i = 0; i < count; i++)
		hashtable_insert(table, &items[i], items[i].key);
}

static void test_zeroed_table_is_empty(void **state)
{
	struct hashtable table = {0};

	(void)state;
	assert_null(hashtable_chain(&table, 7));
	assert_null(hashtable_next(&table, &(struct hashtable_cursor){0}));
	hashtable_free(&table);
}

/* The order is by bucket, newest first.  Equal keys are allowed, and so is removal on the way. */
static void test_iteration(void **state)
{
	struct item items[] = {{.key = 3}, {.key = 4}, {.key = 7}, {.key = 0}, {.key = 3}};
	static const size_t order[] = {3, 1, 4, 2, 0};
	struct hashtable_cursor cursor = {0};
	struct hashtable table;

	(void)state;
	fill(&table, items, ARRAY_LEN(items));
	for (size_t i = 0; i < ARRAY_LEN(order); i++) {
		struct item *item = hashtable_next(&table, &cursor);

		assert_ptr_equal(item, &items[order[i]]);
		hashtable_remove(&table, item, item->key);
		item->link.next = item;
	}
	assert_null(hashtable_next(&table, &cursor));
	assert_int_equal(table.count, 0);
	hashtable_free(&table);
}

static void test_random_operations(void **state)
{
	struct item items[ITEMS] = {0};
	struct hashtable table;
	struct rng rng;
	size_t count = 0;

	(void)state;
	rng_init_number(&rng, 1);
	fill(&table, items, 0);
	for (size_t i = 0; i < ITEMS; i++)
		items[i].key = rng_u64(&rng);
	for (unsigned round = 0; round < 3000; round++) {
		struct item *item = &items[rng_below(&rng, ITEMS)];

		(item->present ? hashtable_remove : hashtable_insert)(&table, item, item->key);
		item->present = !item->present;
		count = item->present ? count + 1 : count - 1;
		if (round % 50 == 0)
			assert_int_equal(
				hashtable_resize(&table, (size_t)1 << rng_below(&rng, 10), hash_of),
				ERR_OK);
		assert_int_equal(table.count, count);
		for (size_t i = 0; i < ITEMS; i++)
			assert_ptr_equal(find(&table, items[i].key),
					 items[i].present ? &items[i] : NULL);
	}
	hashtable_free(&table);
}

static void test_failed_resize_keeps_the_table(void **state)
{
	struct item items[] = {{.key = 1}, {.key = 5}, {.key = 6}};
	struct hashtable table;

	(void)state;
	fill(&table, items, ARRAY_LEN(items));
	out_of_memory = true;
	assert_int_equal(hashtable_resize(&table, 8, hash_of), ERR_NOMEM);
	out_of_memory = false;
	assert_int_equal(table.buckets, 4);
	for (size_t i = 0; i < ARRAY_LEN(items); i++)
		assert_ptr_equal(find(&table, items[i].key), &items[i]);
	hashtable_free(&table);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_zeroed_table_is_empty),
		cmocka_unit_test(test_iteration),
		cmocka_unit_test(test_random_operations),
		cmocka_unit_test(test_failed_resize_keeps_the_table),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
