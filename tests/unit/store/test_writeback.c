// SPDX-License-Identifier: MIT
/* test_writeback.c - a large writer keeps the disk's queue short, and lets a sync finish */
#include "codec/seal.h"
#include "scratch.h"
#include "store/files.h"
#include "store/writeback.h"
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
// cmocka wants the headers above
#include <cmocka.h>

#define WINDOWS 4

static struct files *store;
static enum err (*write_part)(struct bytes data);

/* The offsets up to which writes were started and waited for, and their largest difference. */
static _Atomic uint64_t started, awaited, most_queued;
static _Atomic unsigned waits_on_writable_fd;

static void (*during_sync)(void); /* called once */
static thread_local bool is_writer;
static sem_t writer_stopped; /* It waits for a mutex, or has finished. */

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): names of ld --wrap */
typeof(sync_file_range) __wrap_sync_file_range;
int __wrap_fdatasync(int fd);
int __real_pthread_mutex_lock(pthread_mutex_t *mutex);
int __wrap_pthread_mutex_lock(pthread_mutex_t *mutex);

int __wrap_sync_file_range(int fd, off_t off, off_t len, unsigned flags)
{
	if (flags == SYNC_FILE_RANGE_WRITE) {
		started = (uint64_t)(off + len);
		if (started - awaited > most_queued)
			most_queued = started - awaited;
		return 0;
	}
	awaited = len ? (uint64_t)(off + len) : started;
	waits_on_writable_fd += (fcntl(fd, F_GETFL) & O_ACCMODE) != O_RDONLY;
	return 0;
}

int __wrap_fdatasync(int fd)
{
	void (*const call)(void) = during_sync;

	(void)fd;
	during_sync = NULL;
	if (call)
		call();
	return 0;
}

int __wrap_pthread_mutex_lock(pthread_mutex_t *mutex)
{
	if (pthread_mutex_trylock(mutex) == 0)
		return 0;
	if (is_writer)
		(void)sem_post(&writer_stopped);
	return __real_pthread_mutex_lock(mutex);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static enum err write_to_data_log(struct bytes data)
{
	return files_data_write(store, data, &(uint64_t){0});
}

static enum err write_to_pack(struct bytes data)
{
	return files_pack_write(store, SEAL_CHUNK, &(struct hash){{0}}, data, &(uint64_t){0});
}

static enum err write_windows(void)
{
	static const uint8_t data[128 << 10];

	for (uint64_t done = 0; done < WINDOWS * WRITEBACK_WINDOW; done += sizeof(data)) {
		const enum err e = write_part(BYTES_OF(data));

		if (e)
			return e;
	}
	return ERR_OK;
}

static void open_store(const char *name, enum err (*write)(struct bytes data))
{
	static const struct local_db local = {.version = STORE_VERSION, .name = "docs"};
	char path[300];

	(void)snprintf(path, sizeof(path), "%s/%s", top, name);
	assert_int_equal(files_create(path, &local), ERR_OK);
	assert_int_equal(files_open(path, &store), ERR_OK);
	started = awaited = most_queued = 0;
	waits_on_writable_fd = 0;
	write_part = write;
}

static void test_which_writes_complete_a_window(void **state)
{
	static const struct {
		uint64_t off;
		size_t len;
		bool completes;
	} rows[] = {
		{0, WRITEBACK_WINDOW - 1, false}, {0, WRITEBACK_WINDOW, true},
		{WRITEBACK_WINDOW - 1, 0, false}, {WRITEBACK_WINDOW - 1, 1, true},
		{WRITEBACK_WINDOW - 1, 2, true},  {WRITEBACK_WINDOW, 1, false},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++)
		assert_int_equal(writeback_completes_window(rows[k].off, rows[k].len),
				 rows[k].completes);
}

static void check_queue(const char *name, enum err (*write)(struct bytes data))
{
	open_store(name, write);
	assert_int_equal(write_windows(), ERR_OK);
	assert_int_equal(started, WINDOWS * WRITEBACK_WINDOW);
	assert_int_equal(most_queued, 2 * WRITEBACK_WINDOW);
	/* Such a wait would take a write error away from the next sync. */
	assert_int_equal(waits_on_writable_fd, 0);
	files_close(store);
}

static void test_two_windows_are_queued(void **state)
{
	(void)state;
	check_queue("queued-data", write_to_data_log);
	check_queue("queued-pack", write_to_pack);
}

static pthread_t writer;
static enum err writer_result;
static uint64_t started_during_sync;

static void *run_writer(void *arg)
{
	is_writer = true;
	writer_result = write_windows();
	(void)sem_post(&writer_stopped);
	return arg;
}

static void write_until_stopped(void)
{
	assert_int_equal(pthread_create(&writer, NULL, run_writer, NULL), 0);
	assert_int_equal(sem_wait(&writer_stopped), 0);
	started_during_sync = started;
}

static void check_yield(const char *name, enum err (*write)(struct bytes data))
{
	open_store(name, write);
	assert_int_equal(sem_init(&writer_stopped, 0, 0), 0);
	assert_int_equal(write_to_data_log(bytes_text("letter")), ERR_OK);
	during_sync = write_until_stopped;
	assert_int_equal(files_sync(store), ERR_OK);
	assert_int_equal(pthread_join(writer, NULL), 0);
	assert_int_equal(writer_result, ERR_OK);
	assert_int_equal(started_during_sync, WRITEBACK_WINDOW);
	assert_int_equal(started, WINDOWS * WRITEBACK_WINDOW);
	assert_int_equal(sem_destroy(&writer_stopped), 0);
	files_close(store);
}

static void test_one_window_starts_during_a_sync(void **state)
{
	(void)state;
	check_yield("yield-data", write_to_data_log);
	check_yield("yield-pack", write_to_pack);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_which_writes_complete_a_window),
		cmocka_unit_test(test_two_windows_are_queued),
		cmocka_unit_test(test_one_window_starts_during_a_sync),
	};

	return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
