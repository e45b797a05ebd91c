// SPDX-License-Identifier: MIT
/* test_sorted_index.c - an index with sorted runs behaves as a plain map, or reports its damage */
#include "base/rng.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "replica/db/schema.h"
#include "scratch.h"
#include "store/aside.h"
#include "store/index.h"
#include "store/run_files.h"
#include "store/run_merge.h"
#include <pthread.h>
#include <sched.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define OK(call) assert_int_equal((call), ERR_OK)
#define LAYOUT 3
#define VALUE_MAX 9000 /* more than a block */
#define NODE_BYTES 5000
#define DUE_ROWS 300 /* of 1,000 bytes each make a merge due */

static pthread_mutex_t node_lock = PTHREAD_ERRORCHECK_MUTEX_INITIALIZER_NP;
static char dir[200];
static struct index *x;
static struct kv *model;
static struct rng rng;

/* ---- wrapped calls ---- */

static _Atomic unsigned block_reads, merges;
static atomic_bool is_disk_full, is_disk_slow, pauses_merge, loses_commit_result;
static sem_t paused, resumed;

ssize_t __real_preadv64v2(int fd, const struct iovec *parts, int count, off_t at, int flags);
ssize_t __wrap_preadv64v2(int fd, const struct iovec *parts, int count, off_t at, int flags);
ssize_t __wrap_preadv64v2(int fd, const struct iovec *parts, int count, off_t at, int flags)
{
	block_reads++;
	return __real_preadv64v2(fd, parts, count, at, flags);
}

int __real_fstatvfs64(int fd, struct statvfs *ret);
int __wrap_fstatvfs64(int fd, struct statvfs *ret);
int __wrap_fstatvfs64(int fd, struct statvfs *ret)
{
	const int r = __real_fstatvfs64(fd, ret);

	if (is_disk_full)
		ret->f_bavail = (1 << 20) / ret->f_frsize;
	return r;
}

int __real_mdb_txn_commit(MDB_txn *txn);
int __wrap_mdb_txn_commit(MDB_txn *txn);
int __wrap_mdb_txn_commit(MDB_txn *txn)
{
	const int r = __real_mdb_txn_commit(txn);

	return loses_commit_result ? EIO : r;
}

typeof(run_merge_warm) __real_run_merge_warm, __wrap_run_merge_warm;
int __wrap_run_merge_warm(const struct shelf *db, struct run_merge_scan *scan,
			  const atomic_bool *cancel, uint64_t *ret_reads)
{
	*ret_reads = 0;
	if (is_disk_slow) /* The scan gets nowhere. */
		return sched_yield();
	return __real_run_merge_warm(db, scan, cancel, ret_reads);
}

typeof(run_merge_write) __real_run_merge_write, __wrap_run_merge_write;
int __wrap_run_merge_write(const struct shelf *db, unsigned part, const struct run *old, int to,
			   const atomic_bool *cancel, struct run **ret)
{
	const int r = __real_run_merge_write(db, part, old, to, cancel, ret);

	merges++;
	if (atomic_exchange(&pauses_merge, false)) {
		(void)sem_post(&paused);
		(void)sem_wait(&resumed);
	}
	return r;
}

/* ---- the index and its model ---- */

static thread_local bool has_lock;

static void lock(void *arg)
{
	(void)pthread_mutex_lock(arg);
	has_lock = true;
}

static void unlock(void *arg)
{
	has_lock = false;
	(void)pthread_mutex_unlock(arg);
}

static enum err before_commit(void *arg)
{
	(void)arg;
	return ERR_OK;
}

static void start(void)
{
	OK(index_open(dir, LAYOUT, before_commit, NULL, &x));
	index_lock_with(x, lock, unlock, &node_lock);
	OK(index_start(x));
}

static void close_index(void)
{
	index_close(x);
	x = NULL;
}

struct key {
	uint8_t b[RUN_KEY_LEN];
};

/* Return the n-th key of a table.  The first byte of its hash is below spread. */
static struct key key_of(uint8_t table, uint64_t n, unsigned spread)
{
	struct key key = {{table}};
	struct rng hash;

	rng_init_number(&hash, n);
	rng_bytes(&hash, key.b + 1, HASH_LEN);
	key.b[1] = (uint8_t)(key.b[1] % spread);
	return key;
}

static void put(struct bytes key, size_t len)
{
	static uint8_t value[VALUE_MAX];

	rng_bytes(&rng, value, len);
	lock(&node_lock);
	OK(kv_put(index_kv(x), key, (struct bytes){value, len}));
	unlock(&node_lock);
	OK(kv_put(model, key, (struct bytes){value, len}));
}

static void del(struct bytes key)
{
	lock(&node_lock);
	OK(kv_del(index_kv(x), key));
	unlock(&node_lock);
	OK(kv_del(model, key));
}

static void put_many(unsigned count, unsigned spread, size_t len)
{
	for (unsigned n = 0; n < count; n++) {
		const struct key key = key_of(TABLE_PIECE, n, spread);

		put(BYTES_OF(key.b), len);
	}
}

/* The following three return the index's failure, and assert that any other answer is right. */
static enum err compare_get(struct bytes key)
{
	struct bytes got, wanted;

	lock(&node_lock);
	const enum err has = kv_has(index_kv(x), key);
	const enum err e = kv_get(index_kv(x), key, &got);

	if (!has || has == ERR_NOENT)
		assert_int_equal(has, kv_get(model, key, &wanted));
	if (!e || e == ERR_NOENT)
		assert_int_equal(e, kv_get(model, key, &wanted));
	assert_true(e || bytes_equal(got, wanted));
	unlock(&node_lock);
	return e == ERR_NOENT ? ERR_OK : e;
}

static enum err compare_next(struct bytes key, bool beyond, size_t within)
{
	struct bytes got_key, got, wanted_key, wanted;
	bool last = false;

	lock(&node_lock);
	const enum err e = kv_next_from(index_kv(x), &(struct kv_from){key, beyond, within, &last},
					&got_key, &got);

	if (!e || e == ERR_NOENT)
		assert_int_equal(e, kv_next_in(model, key, within, beyond, &wanted_key, &wanted));
	assert_true(e || (bytes_equal(got_key, wanted_key) && bytes_equal(got, wanted)));
	if (!e && last)
		assert_int_equal(kv_next_in(model, got_key, within, true, &wanted_key, &wanted),
				 ERR_NOENT);
	unlock(&node_lock);
	return e == ERR_NOENT ? ERR_OK : e;
}

static enum err compare_all(void)
{
	struct bytes key = BYTES_OF(""), value;
	enum err e;

	do {
		e = compare_get(key);
		if (!e)
			e = compare_next(key, true, 0);
	} while (!e && !kv_next(model, key, true, &key, &value));
	return e;
}

/* ---- its files ---- */

/* Count the runs, and get the path of one of them. */
static unsigned count_runs(struct aside_path *ret)
{
	auto_dirlist list = dirlist_open(AT_FDCWD, dir);
	unsigned count = 0;

	while (dirlist_next(&list))
		if (strstr(list.name, ".run") && !count++ && ret)
			(void)aside_join(ret, dir, list.name);
	return count;
}

static bool files_contain(struct bytes text)
{
	auto_dirlist list = dirlist_open(AT_FDCWD, dir);
	bool is_found = false;

	while (dirlist_next(&list)) {
		char *contents;
		size_t len;

		OK(fdio_slurp(list.fd, list.name, SIZE_MAX, &contents, &len));
		is_found |= memmem(contents, len, text.at, text.len) != NULL;
		free(contents);
	}
	return is_found;
}

static uint64_t lmdb_bytes(void)
{
	struct aside_path path;
	struct stat st;

	assert_int_equal(stat(aside_join(&path, dir, "data.mdb"), &st), 0);
	return (uint64_t)st.st_size;
}

/* Give a stopped index the meta table of 0.5.0, which has no list of runs. */
static void remove_list(void)
{
	struct shelf db;
	MDB_txn *txn;

	assert_int_equal(shelf_open(dir, &db), 0);
	assert_int_equal(mdb_txn_begin(db.env, NULL, 0, &txn), 0);
	assert_int_equal(mdb_del(txn, db.meta, &(MDB_val){4, (char[]){"runs"}}, NULL), 0);
	assert_int_equal(shelf_commit(txn), 0);
	shelf_close(&db);
}

/* ---- tests ---- */

static void random_operation(unsigned spread)
{
	static const uint8_t tables[] = {'A', TABLE_NODE, TABLE_PIECE, 'd', TABLE_KNOWN, 'z'};
	const struct key whole =
		key_of(tables[rng_below(&rng, sizeof(tables))], rng_below(&rng, 150), spread);
	const bool is_short = rng_below(&rng, 6) == 0; /* Such a row stays in LMDB. */
	const struct bytes key = {whole.b, is_short ? 1 + rng_below(&rng, 12) : RUN_KEY_LEN};
	const uint64_t choice = rng_below(&rng, 10);

	if (choice < 3)
		put(key, 1 + rng_below(&rng, rng_below(&rng, 8) ? 100 : VALUE_MAX));
	else if (choice < 5)
		del(key);
	else if (choice < 7)
		OK(compare_get(key));
	else
		OK(compare_next(key, choice & 1, rng_below(&rng, MIN(key.len, (size_t)4) + 1)));
}

static void test_same_as_a_map(void **state)
{
	const unsigned spread = *(unsigned *)*state;

	for (unsigned round = 0; round < (getenv("PEERFS_FULL") ? 2000U : 40U); round++) {
		for (unsigned n = 0; n < 150; n++)
			random_operation(spread);
		const uint64_t choice = rng_below(&rng, 12);

		if (choice < 4) {
			OK(index_flush(x));
		} else if (choice < 6 || round == 1) {
			OK(index_merge(x));
		} else if (choice == 6) {
			OK(index_compact(x, true));
		} else if (choice == 7) {
			close_index();
			start();
		}
		OK(compare_all());
	}
}

static void *merge_once(void *result)
{
	*(enum err *)result = index_merge(x);
	return NULL;
}

/* The new run is written, but not yet listed.  Rows that it has are deleted and replaced then. */
static void test_rows_change_during_a_merge(void **state)
{
	const struct key deleted = key_of(TABLE_PIECE, 1, 1), replaced = key_of(TABLE_PIECE, 2, 1);
	pthread_t thread;
	enum err e;

	(void)state;
	put_many(10, 1, 20);
	pauses_merge = true;
	assert_int_equal(pthread_create(&thread, NULL, merge_once, &e), 0);
	(void)sem_wait(&paused);
	del(BYTES_OF(deleted.b));
	put(BYTES_OF(replaced.b), 30);
	OK(compare_all());
	(void)sem_post(&resumed);
	assert_int_equal(pthread_join(thread, NULL), 0);
	OK(e);
	close_index();
	start();
	OK(compare_all());
	OK(compare_get(BYTES_OF(deleted.b)));
}

static void test_commits_go_on_while_a_merge_seeks(void **state)
{
	(void)state;
	is_disk_slow = true;
	put_many(DUE_ROWS, 1, 1000);
	for (unsigned k = 0; k < 3; k++) {
		const uint64_t commits = index_commits(x);

		put(bytes_text("other"), 10);
		OK(index_flush(x));
		assert_true(index_commits(x) > commits);
	}
	assert_int_equal(merges, 0);
	is_disk_slow = false;
	OK(index_flush(x));
	assert_int_equal(count_runs(NULL), 1);
}

static void test_absent_rows_are_not_read(void **state)
{
	(void)state;
	put_many(3000, 16, 100);
	OK(index_merge(x));
	block_reads = 0;
	for (unsigned n = 3000; n < 4000; n++) {
		const struct key key = key_of(TABLE_PIECE, n, 16);

		lock(&node_lock);
		(void)index_rest(x); /* empties the cache of blocks */
		unlock(&node_lock);
		OK(compare_get(BYTES_OF(key.b)));
	}
	assert_in_range(block_reads, 0, 15);
	OK(compare_all());
	assert_true(block_reads > 30);
}

/* Ask for the first keys of put_many() with an empty cache of blocks, and return the reads. */
static unsigned reads_of_walk(unsigned count, unsigned present)
{
	block_reads = 0;
	for (unsigned n = 0; n < count; n++) {
		const struct key key = key_of(TABLE_PIECE, n, 16);

		lock(&node_lock);
		assert_int_equal(kv_has(index_kv(x), BYTES_OF(key.b)),
				 n < present ? ERR_OK : ERR_NOENT);
		if (n < present)
			assert_false(index_rest(x));
		unlock(&node_lock);
	}
	return block_reads;
}

static void test_a_walk_reads_each_block_once(void **state)
{
	(void)state;
	put_many(3000, 16, 100);
	OK(index_merge(x));
	const unsigned blocks = reads_of_walk(3000, 3000);

	assert_in_range(blocks, 30, 60);
	/* About 60 of the absent keys pass the Bloom filters. */
	assert_int_equal(reads_of_walk(23000, 3000), 0);
	lock(&node_lock);
	(void)index_rest(x);
	assert_true(index_rest(x));
	unlock(&node_lock);
	assert_int_equal(reads_of_walk(3000, 3000), blocks);
}

static void test_a_walk_sees_a_deletion_before_and_after_a_merge(void **state)
{
	const struct key last = key_of(TABLE_PIECE, 2999, 16);

	(void)state;
	put_many(3000, 16, 100);
	OK(index_merge(x));
	(void)reads_of_walk(3000, 3000);
	del(BYTES_OF(last.b));
	(void)reads_of_walk(3000, 2999);
	OK(index_flush(x));
	(void)reads_of_walk(3000, 2999);
	OK(index_merge(x));
	(void)reads_of_walk(3000, 2999);
}

/* Rewriting the same rows raises the estimate of the young rows past its limit. */
static void test_a_small_index_has_no_runs(void **state)
{
	(void)state;
	for (unsigned round = 0; round < 10; round++) {
		put_many(DUE_ROWS / 4, 1, 1000);
		OK(index_flush(x));
	}
	OK(index_compact(x, true));
	assert_int_equal(merges, 0);
	assert_int_equal(count_runs(NULL), 0);
}

static void test_an_older_index_is_converted(void **state)
{
	uint64_t journal, pack;

	(void)state;
	is_disk_full = true; /* so that nothing is merged yet */
	put_many(RUNSET_PARTS * DUE_ROWS / 8, 256, 8000);
	lock(&node_lock);
	index_at(x, 7, 8);
	unlock(&node_lock);
	close_index();
	remove_list();
	const uint64_t before = lmdb_bytes();

	is_disk_full = false;
	start();
	OK(compare_all());
	while (lmdb_bytes() > before / 4)
		OK(index_flush(x));
	assert_in_range(count_runs(NULL), RUNSET_PARTS * 3 / 4, RUNSET_PARTS);
	close_index();
	start();
	index_position(x, &journal, &pack);
	assert_true(journal == 7 && pack == 8);
	OK(compare_all());
}

static void test_a_merge_waits_for_space(void **state)
{
	(void)state;
	is_disk_full = true;
	put_many(DUE_ROWS, 1, 1000);
	assert_int_equal(index_merge(x), ERR_NOSPC);
	OK(index_flush(x));
	assert_int_equal(merges, 0);
	OK(compare_all());
	is_disk_full = false;
	OK(index_flush(x));
	assert_int_equal(count_runs(NULL), 1);
	OK(compare_all());
}

static void test_a_compaction_erases_deleted_rows(void **state)
{
	const struct key secret = key_of(TABLE_NODE, 77, 1);
	const struct bytes trace = {secret.b + 8, 16};

	(void)state;
	put_many(10, 1, 20);
	put(BYTES_OF(secret.b), VALUE_MAX); /* so that it is also the bound of a block */
	OK(index_merge(x));
	del(BYTES_OF(secret.b));
	OK(index_flush(x));
	assert_true(files_contain(trace));
	OK(index_compact(x, true));
	assert_false(files_contain(trace));
	OK(compare_all());

	for (unsigned n = 0; n < 10; n++) { /* Without rows, no run is left either. */
		const struct key key = key_of(TABLE_PIECE, n, 1);

		del(BYTES_OF(key.b));
	}
	OK(index_merge(x));
	assert_int_equal(count_runs(NULL), 0);
	auto_fd directory = aside_open_dir(dir, ".");

	OK(fdio_replace(directory, "0000000000000001.run", trace, 0600)); /* of a failed merge */
	assert_true(files_contain(trace));
	OK(index_compact(x, true));
	assert_false(files_contain(trace));
}

/* Put nodes of a usual size into one run, and delete the first of them. */
static void delete_merged_nodes(unsigned count, unsigned deleted)
{
	for (unsigned n = 0; n < count; n++) {
		const struct key key = key_of(TABLE_NODE, n, 1);

		put(BYTES_OF(key.b), NODE_BYTES);
	}
	OK(index_merge(x));
	merges = 0;
	for (unsigned n = 0; n < deleted; n++) {
		const struct key key = key_of(TABLE_NODE, n, 1);

		del(BYTES_OF(key.b));
	}
}

static void expect_nodes_in_run(unsigned count)
{
	struct aside_path path;
	struct stat st;

	assert_int_equal(count_runs(&path), 1);
	assert_int_equal(stat(path.text, &st), 0);
	assert_int_equal(st.st_size / NODE_BYTES, count);
	OK(compare_all());
}

static void test_many_deleted_nodes_are_freed_unasked(void **state)
{
	(void)state;
	delete_merged_nodes(100, 90);
	OK(index_flush(x));
	expect_nodes_in_run(10);
}

static void test_a_compaction_frees_deleted_nodes(void **state)
{
	(void)state;
	delete_merged_nodes(20, 10);
	OK(index_flush(x));
	expect_nodes_in_run(20);
	OK(index_compact(x, false));
	expect_nodes_in_run(10);
}

static void test_a_compaction_leaves_a_run_with_few_deletions(void **state)
{
	(void)state;
	delete_merged_nodes(20, 1);
	OK(index_compact(x, false));
	assert_int_equal(merges, 0);
}

/* Open the index after damage.  It must report that, at once or during a scan, and remove itself.
 */
static void expect_damage(void)
{
	struct aside_path data, saved;

	assert_int_equal(link(aside_join(&data, dir, "data.mdb"), aside_join(&saved, dir, "saved")),
			 0);
	enum err e = index_open(dir, LAYOUT, before_commit, NULL, &x);

	if (!e)
		e = compare_all();
	assert_int_equal(e, ERR_DAMAGED);
	close_index();
	assert_false(aside_has(dir, "data.mdb"));
	assert_int_equal(rename(saved.text, data.text), 0);
}

static void flip_bit(int fd, uint64_t at)
{
	uint8_t byte;

	OK(fdio_read(fd, &byte, 1, at));
	byte ^= (uint8_t)(1U << at % 8);
	OK(fdio_write(fd, &(struct iovec){&byte, 1}, 1, at));
}

static void test_all_damage_is_reported(void **state)
{
	struct aside_path run;
	uint64_t size;

	(void)state;
	put_many(9, 1, 1000); /* in two blocks */
	OK(index_merge(x));
	close_index();
	assert_int_equal(count_runs(&run), 1);
	auto_fd fd = open(run.text, O_RDWR | O_CLOEXEC);

	OK(fdio_size(fd, &size));
	for (uint64_t at = 0; at < size; at += at < 60 || at > size - 250 ? 1 : 61) {
		flip_bit(fd, at);
		expect_damage();
		flip_bit(fd, at);
	}
	start();
	OK(compare_all());
	close_index();
	for (; size > 0; size = size > 200 ? size / 2 : size - 1) {
		assert_int_equal(ftruncate(fd, (off_t)size - 1), 0);
		expect_damage();
	}
	assert_int_equal(unlink(run.text), 0);
	expect_damage();
}

static void test_a_missing_list_is_damage(void **state)
{
	(void)state;
	put_many(10, 1, 20);
	OK(index_merge(x));
	close_index();
	remove_list();
	expect_damage();
}

/* The older run has the same keys, and so the same directory. */
static void test_an_older_run_is_damage(void **state)
{
	struct aside_path run, older;

	(void)state;
	put_many(10, 1, 20);
	OK(index_merge(x));
	assert_int_equal(count_runs(&run), 1);
	assert_int_equal(link(run.text, aside_join(&older, dir, "older")), 0);
	put_many(10, 1, 20);
	OK(index_merge(x));
	close_index();
	assert_int_equal(count_runs(&run), 1);
	assert_int_equal(rename(older.text, run.text), 0);
	expect_damage();
}

static void test_a_merge_does_not_copy_damage(void **state)
{
	struct aside_path run;

	(void)state;
	put_many(10, 1, 20);
	OK(index_merge(x));
	assert_int_equal(count_runs(&run), 1);
	auto_fd fd = open(run.text, O_RDWR | O_CLOEXEC);

	flip_bit(fd, 100);
	assert_int_equal(index_merge(x), ERR_IO);
	assert_int_equal(index_error(x), ERR_DAMAGED);
	assert_false(aside_has(dir, "data.mdb"));
	close_index();
	start();
	assert_int_equal(count_runs(NULL), 0);
}

/* LMDB has dropped the young rows, but the index does not use the new run. */
static void test_a_commit_that_fails_halfway_is_damage(void **state)
{
	(void)state;
	put_many(10, 1, 20);
	OK(index_flush(x));
	loses_commit_result = true;
	assert_int_equal(index_merge(x), ERR_IO);
	lock(&node_lock);
	assert_true(index_rest(x));
	unlock(&node_lock);
	assert_int_equal(compare_all(), ERR_IO);
}

static void test_an_empty_value_is_refused(void **state)
{
	const struct key key = key_of(TABLE_NODE, 1, 1);

	(void)state;
	assert_int_equal(kv_put(index_kv(x), BYTES_OF(key.b), bytes_text("")), ERR_INVAL);
}

static int setup(void **state)
{
	static unsigned number;
	const char *seed = getenv("SEED");

	(void)state;
	(void)snprintf(dir, sizeof(dir), "%s/%u", top, number++);
	rng_init_number(&rng, seed ? strtoull(seed, NULL, 10) : 1);
	model = kv_new_map();
	merges = 0;
	start();
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	is_disk_full = is_disk_slow = loses_commit_result = false;
	if (has_lock) /* An assertion has failed. */
		unlock(&node_lock);
	close_index();
	kv_free_map(model);
	return 0;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
#define TEST_WITH(name, arg) cmocka_unit_test_prestate_setup_teardown(name, setup, teardown, arg)

int main(void)
{
	unsigned three_parts = 3 * 256 / RUNSET_PARTS, all_parts = 256;
	const struct CMUnitTest tests[] = {
		TEST_WITH(test_same_as_a_map, &three_parts),
		TEST_WITH(test_same_as_a_map, &all_parts),
		TEST(test_rows_change_during_a_merge),
		TEST(test_commits_go_on_while_a_merge_seeks),
		TEST(test_absent_rows_are_not_read),
		TEST(test_a_walk_reads_each_block_once),
		TEST(test_a_walk_sees_a_deletion_before_and_after_a_merge),
		TEST(test_a_small_index_has_no_runs),
		TEST(test_an_older_index_is_converted),
		TEST(test_a_merge_waits_for_space),
		TEST(test_a_compaction_erases_deleted_rows),
		TEST(test_many_deleted_nodes_are_freed_unasked),
		TEST(test_a_compaction_frees_deleted_nodes),
		TEST(test_a_compaction_leaves_a_run_with_few_deletions),
		TEST(test_all_damage_is_reported),
		TEST(test_a_missing_list_is_damage),
		TEST(test_an_older_run_is_damage),
		TEST(test_a_merge_does_not_copy_damage),
		TEST(test_a_commit_that_fails_halfway_is_damage),
		TEST(test_an_empty_value_is_refused),
	};

	(void)sem_init(&paused, 0, 0);
	(void)sem_init(&resumed, 0, 0);
	return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
