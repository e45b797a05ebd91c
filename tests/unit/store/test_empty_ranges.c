// SPDX-License-Identifier: MIT
/* test_empty_ranges.c - deletions that are not committed yet slow no search, and hide no row */
#include "base/rng.h"
#include "scratch.h"
#include "store/index.h"
#include "store/shelf.h"
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka needs the headers above */
#include <cmocka.h>

#define OK(call) assert_int_equal(call, ERR_OK)
#define ROWS 2000
#define STEPS_PER_ROW 12 /* stepping over every deletion would take about ROWS / 2 */
#define KEY_LEN 3

/* The tests hold this lock except in commit(), as a rebuild does, so nothing else is committed. */
static pthread_mutex_t node_lock = PTHREAD_MUTEX_INITIALIZER;
static struct index *tested;
static struct kv *kv, *model;
static thread_local unsigned steps;
static thread_local bool ranges_lack_memory;

typeof(shelf_next) __real_shelf_next, __wrap_shelf_next;
int __wrap_shelf_next(struct shelf_reader *r, const struct kv_from *from, struct block_row *ret)
{
	steps++;
	return __real_shelf_next(r, from, ret);
}

/* Only the map of ranges has keys as its values. */
typeof(map_put) __real_map_put, __wrap_map_put;
enum err __wrap_map_put(struct map *m, struct bytes key, struct bytes value)
{
	if (ranges_lack_memory && value.len == KEY_LEN)
		return ERR_NOMEM;
	return __real_map_put(m, key, value);
}

static void lock(void *mutex)
{
	(void)pthread_mutex_lock(mutex);
}

static void unlock(void *mutex)
{
	(void)pthread_mutex_unlock(mutex);
}

static enum err before_commit(void *arg)
{
	(void)arg;
	return ERR_OK;
}

static void commit(void)
{
	unlock(&node_lock);
	OK(index_flush(tested));
	lock(&node_lock);
}

/* A prefix of two bytes has 100 rows. */
#define KEY(row)                                                                                   \
	((struct bytes){(uint8_t[]){'a', (uint8_t)((row) / 100), (uint8_t)((row) % 100)}, KEY_LEN})

static void put(unsigned row)
{
	OK(kv_put(kv, KEY(row), bytes_text("value")));
	OK(kv_put(model, KEY(row), bytes_text("value")));
}

static void delete_rows(unsigned from, unsigned to)
{
	for (unsigned row = from; row < to; row++) {
		OK(kv_del(kv, KEY(row)));
		OK(kv_del(model, KEY(row)));
	}
}

/* Search from a row, and compare the result with the model's. */
static void search(unsigned row, size_t within, bool beyond)
{
	struct bytes key, expected, value;
	bool last = false;
	const enum err e =
		kv_next_from(kv, &(struct kv_from){KEY(row), beyond, within, &last}, &key, &value);

	assert_int_equal(e, kv_next_in(model, KEY(row), within, beyond, &expected, &value));
	if (e)
		return;
	assert_true(bytes_equal(key, expected));
	if (last)
		assert_int_equal(kv_next_in(model, key, within, true, &key, &value), ERR_NOENT);
}

static void a_queue_is_emptied_from_its_start(void **state)
{
	(void)state;
	for (unsigned row = 0; row < ROWS; row++) {
		search(0, 1, false);
		delete_rows(row, row + 1);
	}
	assert_in_range(steps, ROWS, ROWS * STEPS_PER_ROW);
}

static void a_cleared_table_is_filled_in_order(void **state)
{
	(void)state;
	delete_rows(0, ROWS);
	for (unsigned row = 0; row < ROWS; row++) {
		search(row, 1, false);
		put(row);
	}
	assert_in_range(steps, ROWS, ROWS * STEPS_PER_ROW);
}

static void a_cleared_table_is_filled_backwards(void **state)
{
	(void)state;
	delete_rows(0, ROWS);
	for (unsigned row = ROWS; row-- > 0;) {
		search(0, 1, false);
		put(row);
	}
	assert_in_range(steps, ROWS, ROWS * STEPS_PER_ROW);
}

static void a_cleared_table_is_searched_backwards(void **state)
{
	(void)state;
	delete_rows(0, ROWS);
	for (unsigned row = ROWS; row-- > 0;)
		search(row, 0, true);
	assert_in_range(steps, ROWS, ROWS * STEPS_PER_ROW);
}

static void searches_find_what_a_map_finds(void **state)
{
	const unsigned rows = 400;
	struct rng rng;

	(void)state;
	rng_init_number(&rng, 1);
	for (unsigned k = 1; k <= 20000; k++) {
		const unsigned row = (unsigned)rng_below(&rng, rows);
		const uint64_t choice = rng_below(&rng, 100);

		ranges_lack_memory = rng_below(&rng, 200) == 0;
		if (choice < 2)
			delete_rows(row, row + (unsigned)rng_below(&rng, 150));
		else if (choice < 20)
			put(row);
		else
			search(row, rng_below(&rng, KEY_LEN + 1), choice % 2);
		if (k % 2000)
			continue;
		for (unsigned again = 0; again < rows / 2; again++)
			put((unsigned)rng_below(&rng, rows));
		commit();
	}
}

static void a_row_is_found_if_its_range_cannot_be_split(void **state)
{
	(void)state;
	delete_rows(0, ROWS);
	search(0, 1, false);
	ranges_lack_memory = true;
	put(ROWS / 2);
	search(0, 1, false);
}

static int setup(void **state)
{
	static unsigned number;
	char dir[sizeof(top) + 16];

	(void)state;
	(void)snprintf(dir, sizeof(dir), "%s/%u", top, number++);
	OK(index_open(dir, 1, before_commit, NULL, &tested));
	index_lock_with(tested, lock, unlock, &node_lock);
	OK(index_start(tested));
	lock(&node_lock);
	kv = index_kv(tested);
	model = kv_new_map();
	ranges_lack_memory = false;
	for (unsigned row = 0; row < ROWS; row++)
		put(row);
	commit();
	steps = 0;
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	unlock(&node_lock);
	index_close(tested);
	kv_free_map(model);
	return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(a_queue_is_emptied_from_its_start),
		TEST(a_cleared_table_is_filled_in_order),
		TEST(a_cleared_table_is_filled_backwards),
		TEST(a_cleared_table_is_searched_backwards),
		TEST(searches_find_what_a_map_finds),
		TEST(a_row_is_found_if_its_range_cannot_be_split),
	};

	return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
