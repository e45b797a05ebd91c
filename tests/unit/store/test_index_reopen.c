// SPDX-License-Identifier: MIT
/*
 * test_index_reopen.c - an idle index reopens LMDB without ever having it open twice
 *
 * Only some versions of LMDB break when an environment is open twice, so the test counts the open
 * environments itself.  The linker routes mdb_env_open() and mdb_env_close() through this file.
 */
#include "base/rng.h"
#include "scratch.h"
#include "store/index.h"
#include <lmdb.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define ROWS 2000

static pthread_mutex_t node_lock = PTHREAD_MUTEX_INITIALIZER;
static char dir[100], data_file[120];
static MDB_env *open_env;
static unsigned opens, double_opens;
static int open_error; /* what mdb_env_open() returns instead of opening */
static bool remove_on_close;

int __real_mdb_env_open(MDB_env *env, const char *path, unsigned flags, mdb_mode_t mode);
int __wrap_mdb_env_open(MDB_env *env, const char *path, unsigned flags, mdb_mode_t mode);
int __wrap_mdb_env_open(MDB_env *env, const char *path, unsigned flags, mdb_mode_t mode)
{
	const int r = open_error ? open_error : __real_mdb_env_open(env, path, flags, mode);

	if (r)
		return r;
	opens++;
	double_opens += open_env != NULL;
	open_env = env;
	return 0;
}

void __real_mdb_env_close(MDB_env *env);
void __wrap_mdb_env_close(MDB_env *env);
void __wrap_mdb_env_close(MDB_env *env)
{
	if (env == open_env)
		open_env = NULL;
	__real_mdb_env_close(env);
	if (remove_on_close)
		(void)unlink(data_file);
}

static void lock(void *arg)
{
	(void)pthread_mutex_lock(arg);
}

static void unlock(void *arg)
{
	(void)pthread_mutex_unlock(arg);
}

static enum err before_commit(void *arg)
{
	(void)arg;
	return ERR_OK;
}

static struct bytes key_of(const uint32_t *row)
{
	return (struct bytes){(const uint8_t *)row, sizeof(*row)};
}

/* Set every row to a value that starts with the given byte, and commit.  The rest of the value is
 * random, so that the rows fill many pages. */
static void write_rows(struct index *x, uint8_t first)
{
	uint8_t value[500] = {first};
	enum err e = ERR_OK;
	struct rng rng;

	rng_init_number(&rng, first);
	lock(&node_lock);
	for (uint32_t row = 0; row < ROWS && !e; row++) {
		rng_bytes(&rng, value + 1, sizeof(value) - 1);
		e = kv_put(index_kv(x), key_of(&row), (struct bytes){value, sizeof(value)});
	}
	unlock(&node_lock);
	assert_int_equal(e, ERR_OK);
	assert_int_equal(index_flush(x), ERR_OK);
}

/* Return the first byte of a row's value, or the negated error. */
static int read_row(struct index *x)
{
	const uint32_t row = ROWS / 2;
	struct bytes value;

	lock(&node_lock);
	const enum err e = kv_get(index_kv(x), key_of(&row), &value);
	const int result = e ? -(int)e : value.at[0];

	unlock(&node_lock);
	return result;
}

static void rest(struct index *x)
{
	lock(&node_lock);
	const bool done = index_rest(x);

	unlock(&node_lock);
	assert_true(done);
}

/* Make an index whose last commit changed enough pages for index_rest() to reopen it. */
static int make_index(void **state)
{
	static unsigned number;
	struct index *x = NULL;

	(void)snprintf(dir, sizeof(dir), "%s/%u", top, number++);
	(void)snprintf(data_file, sizeof(data_file), "%s/data.mdb", dir);
	opens = double_opens = 0;
	open_error = 0;
	remove_on_close = false;
	assert_int_equal(index_open(dir, 1, before_commit, NULL, &x), ERR_OK);
	index_lock_with(x, lock, unlock, &node_lock);
	assert_int_equal(index_start(x), ERR_OK);
	write_rows(x, 1);
	write_rows(x, 2);
	*state = x;
	return 0;
}

static int close_index(void **state)
{
	index_close(*state);
	return 0;
}

static void test_never_open_twice(void **state)
{
	rest(*state);
	assert_int_equal(opens, 2);
	assert_int_equal(double_opens, 0);
	assert_int_equal(read_row(*state), 2);
	write_rows(*state, 3);
	assert_int_equal(read_row(*state), 3);
}

static void test_read_retries_a_failed_open(void **state)
{
	open_error = ENOENT;
	rest(*state);
	assert_int_equal(read_row(*state), -ERR_IO); /* not "no such row" */
	open_error = 0;
	assert_int_equal(read_row(*state), 2);
}

static void test_commit_retries_a_failed_open(void **state)
{
	open_error = EMFILE;
	rest(*state);
	open_error = 0;
	write_rows(*state, 3);
	assert_int_equal(read_row(*state), 3);
}

static void test_removed_while_closed(void **state)
{
	remove_on_close = true;
	rest(*state);
	remove_on_close = false;
	assert_int_equal(read_row(*state), -ERR_IO);
	assert_int_equal(access(data_file, F_OK), -1); /* so that the next start rebuilds it */
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, make_index, close_index)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_never_open_twice),
		TEST(test_read_retries_a_failed_open),
		TEST(test_commit_retries_a_failed_open),
		TEST(test_removed_while_closed),
	};

	return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
