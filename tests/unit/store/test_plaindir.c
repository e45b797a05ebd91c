// SPDX-License-Identifier: MIT
/* test_plaindir.c - a flush of many plain files covers each of them, and does not wait for each */
#include "os/fdio.h"
#include "scratch.h"
#include "store/plaindir.h"
#include <fcntl.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <sys/stat.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define OK(call) assert_int_equal((call), ERR_OK)
#define FILES 100
#define SIZE_BASE 1000 /* The n-th file has so many bytes and n more, which identifies it. */
#define PATIENCE_SECONDS 20

static struct plaindir *dir;
static int store;
static atomic_bool broken;

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* protects the rest */
static pthread_cond_t began = PTHREAD_COND_INITIALIZER;
static unsigned flushes[FILES], calls;
static unsigned together; /* no call returns before so many have begun */
static bool was_alone;
static int failing; /* the number of a file, or -1 */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): names of ld --wrap */
typeof(fdatasync) __wrap_fdatasync;

int __wrap_fdatasync(int fd)
{
	const struct timespec deadline = {time(NULL) + PATIENCE_SECONDS, 0};
	struct stat st;

	if (fstat(fd, &st) < 0 || st.st_size < SIZE_BASE)
		return 0;
	const int n = (int)(st.st_size - SIZE_BASE);

	(void)pthread_mutex_lock(&lock);
	calls++;
	(void)pthread_cond_broadcast(&began);
	while (calls < together && !was_alone)
		was_alone |= pthread_cond_timedwait(&began, &lock, &deadline) != 0;
	flushes[n] += n != failing;
	(void)pthread_mutex_unlock(&lock);
	errno = EIO;
	return n == failing ? -1 : 0;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static struct plain_id id_of(unsigned n)
{
	return (struct plain_id){{1, n + 1}, 1};
}

static void put(unsigned n)
{
	static const uint8_t data[SIZE_BASE + FILES];

	OK(plaindir_write(dir, id_of(n), 0, 0, (struct bytes){data, SIZE_BASE + n}));
}

static void test_each_file_is_flushed_once_and_many_at_a_time(void **state)
{
	(void)state;
	together = 16;
	OK(plaindir_flush(dir, 1));
	assert_false(was_alone);
	assert_int_equal(plaindir_unsynced_bytes(dir), 0);
	put(7);
	OK(plaindir_flush(dir, 2));
	for (unsigned n = 0; n < FILES; n++)
		assert_int_equal(flushes[n], n == 7 ? 2 : 1);
}

static void test_a_failure_is_reported_and_forgets_no_file(void **state)
{
	(void)state;
	failing = FILES / 2;
	assert_int_equal(plaindir_flush(dir, 1), ERR_IO);
	assert_true(broken);
	failing = -1;
	broken = false;
	OK(plaindir_flush(dir, 1));
	/* A flush that has ended after the failure does not count, and is repeated. */
	for (unsigned n = 0; n < FILES; n++)
		assert_in_range(flushes[n], 1, n == FILES / 2 ? 1 : 2);
}

/* Without new names, no flush of the directory follows that could report the failure instead. */
static void test_a_failure_after_an_overwrite_is_reported(void **state)
{
	(void)state;
	OK(plaindir_flush(dir, 1));
	failing = FILES / 2;
	put(FILES / 2);
	assert_int_equal(plaindir_flush(dir, 2), ERR_IO);
	broken = false;
}

/* Otherwise a build's temporary files would force syncs, which write its other files early. */
static void test_a_removed_file_does_not_count_as_unsynced(void **state)
{
	(void)state;
	for (unsigned n = 1; n < FILES; n++)
		plaindir_discard(dir, id_of(n), n == 1 ? 11 : 10);
	assert_int_equal(plaindir_unsynced_bytes(dir), SIZE_BASE);
	assert_true(plaindir_revive(dir, id_of(2)));
	OK(plaindir_flush(dir, 10));
	assert_int_equal(plaindir_unsynced_bytes(dir), 0);
	for (unsigned n = 0; n < FILES; n++) /* The synced journal still refers to the second. */
		assert_int_equal(flushes[n], n <= 2);
}

static int setup(void **state)
{
	char path[sizeof(top) + 8];

	(void)state;
	(void)snprintf(path, sizeof(path), "%s/XXXXXX", top);
	assert_non_null(mkdtemp(path));
	store = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	memset(flushes, 0, sizeof(flushes));
	calls = together = 0;
	failing = -1;
	OK(plaindir_open(store, &broken, &dir));
	for (unsigned n = 0; n < FILES; n++) {
		OK(plaindir_create(dir, id_of(n), 0));
		put(n);
	}
	return 0;
}

static int teardown(void **state)
{
	(void)state;
	plaindir_close(dir);
	return close(store);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
	const struct CMUnitTest tests[] = {
		TEST(test_each_file_is_flushed_once_and_many_at_a_time),
		TEST(test_a_failure_is_reported_and_forgets_no_file),
		TEST(test_a_failure_after_an_overwrite_is_reported),
		TEST(test_a_removed_file_does_not_count_as_unsynced),
	};

	return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
