// SPDX-License-Identifier: MIT
/* test_preload.c - which pages of an index are read ahead of a scan */
#include "base/rng.h"
#include "os/fdio.h"
#include "scratch.h"
#include "store/preload.h"
#include "store/shelf.h"
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define BATCHES 8 /* each scatters the pages further */
#define BATCH_ROWS 1000
#define MISSES 200

static char path[100], *file;
static size_t file_bytes, requested_bytes;
static bool requested[16384]; /* by 4 KiB */

/* Record the requests, because the kernel may drop cached pages at any time. */
int posix_fadvise(int fd, off_t offset, off_t len, int advise)
{
	(void)fd;
	for (size_t at = (size_t)offset;
	     advise == POSIX_FADV_WILLNEED && at < MIN((size_t)(offset + len), file_bytes);
	     at += 4096) {
		requested[at / 4096] = true;
		requested_bytes += 4096;
	}
	return 0;
}

static void add_batch(const struct shelf *s, struct rng *rng, bool is_first)
{
	struct map *rows = map_new();
	uint8_t row[500];
	size_t blocks;
	MDB_txn *txn;

	for (unsigned k = 0; k < BATCH_ROWS; k++) {
		rng_bytes(rng, row, sizeof(row));
		row[0] = k % 2 ? 'a' : 'b';
		row[sizeof(row) - 1] = SHELF_PUT;
		assert_int_equal(map_put(rows, (struct bytes){row, 33}, BYTES_OF(row)), ERR_OK);
	}
	assert_int_equal(mdb_txn_begin(s->env, NULL, 0, &txn), 0);
	assert_int_equal(is_first ? shelf_clear(txn, s->rows) : 0, 0);
	assert_int_equal(shelf_change(txn, s->rows, rows, &blocks), 0);
	assert_int_equal(shelf_commit(txn), 0);
	map_free(rows);
}

static int make_index(void **state)
{
	struct shelf s;
	struct rng rng;

	if (scratch_make(state) || shelf_open(top, &s))
		return -1;
	rng_init_number(&rng, 1);
	for (unsigned k = 0; k < BATCHES; k++)
		add_batch(&s, &rng, k == 0);
	shelf_close(&s);
	(void)snprintf(path, sizeof(path), "%s/data.mdb", top);
	return fdio_slurp(AT_FDCWD, path, sizeof(requested) * 4096, &file, &file_bytes) ? -1 : 0;
}

/* Report misses in table 'a', and run the pass that they start. */
static void miss(struct preload *p, unsigned first, unsigned stride)
{
	requested_bytes = 0;
	memset(requested, 0, sizeof(requested));
	for (unsigned k = 0; k < MISSES; k++) {
		const uint8_t key[] = {'a', (uint8_t)(first + k * stride)};

		(void)preload_missed(p, BYTES_OF(key), file_bytes);
	}
	while (preload_is_running(p))
		preload_step(p);
}

/* Check whether the blocks in a sixteenth of a table were requested. */
static void expect_range(uint8_t table, uint8_t first, bool expected)
{
	MDB_val key = {2, (uint8_t[]){table, first}}, block;
	MDB_cursor *cursor;
	struct shelf s;
	MDB_txn *txn;

	assert_int_equal(shelf_open(top, &s), 0);
	assert_int_equal(mdb_txn_begin(s.env, NULL, MDB_RDONLY, &txn), 0);
	assert_int_equal(mdb_cursor_open(txn, s.rows, &cursor), 0);
	assert_int_equal(mdb_cursor_get(cursor, &key, &block, MDB_SET_RANGE), 0);
	do {
		assert_int_equal(mdb_cursor_get(cursor, &key, &block, MDB_NEXT), 0);
		const char *at = memmem(file, file_bytes, block.mv_data, block.mv_size);

		assert_int_equal(requested[(at - file) / 4096], expected);
	} while (((uint8_t *)key.mv_data)[1] < first + 16);
	mdb_cursor_close(cursor);
	mdb_txn_abort(txn);
	shelf_close(&s);
}

static void test_an_index_that_fits_is_read_whole(void **state)
{
	(void)state;
	struct preload *p = preload_new(path, 2 * file_bytes);

	miss(p, 0, 77);
	assert_int_equal(requested_bytes, file_bytes);
	miss(p, 0, 77);
	assert_int_equal(requested_bytes, 0);
	preload_free(p);
}

static void test_a_small_index_is_read_again_after_eviction(void **state)
{
	(void)state;
	struct preload *p = preload_new(path, 4 * file_bytes);

	for (int pass = 0; pass < 2; pass++) {
		miss(p, 0, 77);
		assert_int_equal(requested_bytes, file_bytes);
	}
	preload_free(p);
}

static void test_a_larger_index_is_read_ahead_of_scans(void **state)
{
	(void)state;
	struct preload *p = preload_new(path, file_bytes / 2);

	miss(p, 0, 77);
	assert_int_equal(requested_bytes, 0);
	miss(p, 10, 0);
	assert_in_range(requested_bytes, 1, file_bytes / 8);
	expect_range('a', 10, true);
	expect_range('a', 150, false);
	expect_range('b', 10, false);
	miss(p, 150, 0);
	expect_range('a', 10, false);
	expect_range('a', 150, true);
	miss(p, 40, 128); /* two scans at once */
	expect_range('a', 40, true);
	expect_range('a', 168, true);
	preload_free(p);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_an_index_that_fits_is_read_whole),
		cmocka_unit_test(test_a_small_index_is_read_again_after_eviction),
		cmocka_unit_test(test_a_larger_index_is_read_ahead_of_scans),
	};

	return cmocka_run_group_tests(tests, make_index, scratch_remove);
}
