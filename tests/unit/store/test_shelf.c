// SPDX-License-Identifier: MIT
/* test_shelf.c - what scattered reads and changes cost in the blocks of the index */
#include "base/rng.h"
#include "scratch.h"
#include "store/shelf.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <unistd.h>
/* cmocka wants the above first */
#include <cmocka.h>

constexpr size_t VALUE_BYTES = 3000; /* so each block has one row */
constexpr size_t KEY_BYTES = 1 + sizeof(uint64_t);
constexpr uint64_t ROWS_CACHED = SHELF_OPEN_BYTES / VALUE_BYTES;
constexpr size_t SLACK = 64 << 10; /* A limit is tested before a block is added. */

static uint64_t decompressed;

enum err __real_block_open(struct block_press *p, struct bytes high, struct bytes stored,
			   struct wr *to);
enum err __wrap_block_open(struct block_press *p, struct bytes high, struct bytes stored,
			   struct wr *to);

enum err __wrap_block_open(struct block_press *p, struct bytes high, struct bytes stored,
			   struct wr *to)
{
	decompressed++;
	return __real_block_open(p, high, stored, to);
}

struct trial {
	char path[300];
	struct shelf shelf;
	struct shelf_reader reader;
	MDB_txn *read;
	struct rng rng;
	size_t peak_bytes; /* of the reader's blocks */
};

static struct bytes key_of(uint64_t row, uint8_t key[KEY_BYTES])
{
	key[0] = 'I';
	bytes_put_be64(key + 1, row);
	return (struct bytes){key, KEY_BYTES};
}

/* Write every step-th row, with random_bytes that do not compress.  Return shelf_change()'s count.
 */
static size_t write_rows(struct trial *t, uint64_t rows, uint64_t step, size_t random_bytes)
{
	uint8_t key[KEY_BYTES], change[VALUE_BYTES + 1] = {[VALUE_BYTES] = SHELF_PUT};
	struct map *changes = map_new();
	size_t blocks = 0;
	MDB_txn *txn;

	assert_non_null(changes);
	for (uint64_t row = 0; row < rows; row += step) {
		rng_bytes(&t->rng, change, random_bytes);
		bytes_put_u64(change, row);
		assert_int_equal(map_put(changes, key_of(row, key), BYTES_OF(change)), ERR_OK);
	}
	assert_int_equal(mdb_txn_begin(t->shelf.env, nullptr, 0, &txn), 0);
	assert_int_equal(shelf_change(txn, t->shelf.rows, changes, &blocks), 0);
	assert_int_equal(shelf_commit(txn), 0);
	map_free(changes);
	return blocks;
}

static int begin(void **state)
{
	struct trial *t = calloc(1, sizeof(*t));
	MDB_txn *txn;

	assert_non_null(t);
	rng_init_number(&t->rng, 1);
	(void)snprintf(t->path, sizeof(t->path), "%s/shelf", top);
	assert_int_equal(shelf_create(t->path, 0, &t->shelf), 0);
	assert_int_equal(mdb_txn_begin(t->shelf.env, nullptr, 0, &txn), 0);
	assert_int_equal(shelf_clear(txn, t->shelf.rows), 0);
	assert_int_equal(shelf_commit(txn), 0);
	*state = t;
	return 0;
}

static int end(void **state)
{
	struct trial *t = *state;

	shelf_forget(&t->reader);
	if (t->read) {
		mdb_cursor_close(t->reader.cursor);
		mdb_txn_abort(t->read);
	}
	shelf_close(&t->shelf);
	assert_int_equal(unlink(t->path), 0);
	free(t);
	return 0;
}

static void begin_reading(struct trial *t, uint64_t rows, bool may_grow)
{
	(void)write_rows(t, rows, 1, 0);
	assert_int_equal(mdb_txn_begin(t->shelf.env, nullptr, MDB_RDONLY, &t->read), 0);
	assert_int_equal(mdb_cursor_open(t->read, t->shelf.rows, &t->reader.cursor), 0);
	t->reader.may_grow = may_grow;
	decompressed = 0;
}

static void read_row(struct trial *t, uint64_t row)
{
	const struct shelf_reader *r = &t->reader;
	uint8_t key[KEY_BYTES];
	struct bytes value;

	assert_int_equal(shelf_get(&t->reader, key_of(row, key), &value), 0);
	assert_int_equal(value.len, VALUE_BYTES);
	assert_int_equal(bytes_get_u64(value.at), row);
	const size_t bytes = map_bytes(r->open) + (r->spent ? map_bytes(r->spent) : 0);

	t->peak_bytes = MAX(t->peak_bytes, bytes);
}

static void read_randomly(struct trial *t, uint64_t rows, uint64_t reads)
{
	while (reads--)
		read_row(t, rng_below(&t->rng, rows));
}

static void scattered_reads_decompress_each_block_once(void **state)
{
	struct trial *t = *state;

	begin_reading(t, 4 * ROWS_CACHED, true);
	read_randomly(t, 4 * ROWS_CACHED, 16 * ROWS_CACHED);
	assert_in_range(decompressed, 3 * ROWS_CACHED, 4 * ROWS_CACHED);
}

static void the_cache_has_a_limit(void **state)
{
	struct trial *t = *state;

	begin_reading(t, 13 * ROWS_CACHED, true);
	read_randomly(t, 13 * ROWS_CACHED, 32 * ROWS_CACHED);
	assert_in_range(t->peak_bytes, SHELF_OPEN_BYTES_MAX - SHELF_OPEN_BYTES,
			SHELF_OPEN_BYTES_MAX + SHELF_OPEN_BYTES + SLACK);
}

static void a_scan_keeps_the_cache_small(void **state)
{
	struct trial *t = *state;

	begin_reading(t, 4 * ROWS_CACHED, true);
	for (uint64_t row = 0; row < 4 * ROWS_CACHED; row++) {
		read_row(t, 0); /* the row of a directory */
		read_row(t, row);
	}
	assert_in_range(t->peak_bytes, 0, 2 * SHELF_OPEN_BYTES + SLACK);
}

static void one_repetition_adds_little(void **state)
{
	struct trial *t = *state;

	begin_reading(t, 8 * ROWS_CACHED, true);
	for (uint64_t row = 0; row < ROWS_CACHED; row++)
		read_row(t, row);
	for (uint64_t row = 0; row < 8 * ROWS_CACHED; row++)
		read_row(t, row);
	assert_in_range(t->peak_bytes, 0, 3 * SHELF_OPEN_BYTES + SLACK);
}

static void the_owner_can_keep_the_cache_small(void **state)
{
	struct trial *t = *state;

	begin_reading(t, 4 * ROWS_CACHED, false);
	read_randomly(t, 4 * ROWS_CACHED, 8 * ROWS_CACHED);
	assert_in_range(t->peak_bytes, 0, 2 * SHELF_OPEN_BYTES + SLACK);
}

static size_t leaf_pages(const struct trial *t)
{
	MDB_txn *txn;
	MDB_stat stat;

	assert_int_equal(mdb_txn_begin(t->shelf.env, nullptr, MDB_RDONLY, &txn), 0);
	assert_int_equal(mdb_stat(txn, t->shelf.rows, &stat), 0);
	mdb_txn_abort(txn);
	return stat.ms_leaf_pages;
}

static void blocks_of_one_page_count_once(void **state)
{
	struct trial *t = *state;

	(void)write_rows(t, 2000, 1, 0);
	const size_t pages = leaf_pages(t);

	assert_in_range(pages, 1, 100);
	assert_in_range(write_rows(t, 2000, 2, 0), pages / 2, 500);
}

/* The count bounds the memory and the disk space of a commit. */
static void blocks_of_different_pages_all_count(void **state)
{
	struct trial *t = *state;

	(void)write_rows(t, 2000, 1, VALUE_BYTES);
	assert_int_equal(write_rows(t, 2000, 50, VALUE_BYTES), 40);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test_setup_teardown(scattered_reads_decompress_each_block_once, begin,
						end),
		cmocka_unit_test_setup_teardown(the_cache_has_a_limit, begin, end),
		cmocka_unit_test_setup_teardown(a_scan_keeps_the_cache_small, begin, end),
		cmocka_unit_test_setup_teardown(one_repetition_adds_little, begin, end),
		cmocka_unit_test_setup_teardown(the_owner_can_keep_the_cache_small, begin, end),
		cmocka_unit_test_setup_teardown(blocks_of_one_page_count_once, begin, end),
		cmocka_unit_test_setup_teardown(blocks_of_different_pages_all_count, begin, end),
	};

	return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
