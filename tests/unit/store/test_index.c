// SPDX-License-Identifier: MIT
/* test_index.c - rows in front of LMDB behave as a plain map does, whatever drains meanwhile */
#include "base/rng.h"
#include "base/wr.h"
#include "os/fdio.h"
#include "scratch.h"
#include "store/index.h"
#include "store/shelf.h"
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <signal.h>
#include <stdarg.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define OK(call) assert_int_equal((call), ERR_OK)
#define KEYS 300
#define LAYOUT 3 /* of the rows */

static pthread_mutex_t node_lock = PTHREAD_MUTEX_INITIALIZER;
static _Atomic enum err commit_err;

static void lock(void *arg)
{
	(void)pthread_mutex_lock(arg);
}

static void unlock(void *arg)
{
	(void)pthread_mutex_unlock(arg);
}

static enum err before(void *arg)
{
	(void)arg;
	return commit_err;
}

static struct index *open_index(const char *dir, bool start)
{
	struct index *x;

	OK(index_open(dir, LAYOUT, before, NULL, &x));
	index_lock_with(x, lock, unlock, &node_lock);
	if (start)
		OK(index_start(x));
	return x;
}

static char *fresh(const char *name)
{
	char *dir = malloc(200);

	assert_non_null(dir);
	(void)snprintf(dir, 200, "%s/%s", top, name);
	return dir;
}

static struct bytes number(const uint64_t *n)
{
	return (struct bytes){(const uint8_t *)n, sizeof(*n)};
}

/* Keys of different lengths, many of them prefixes of others. */
static struct bytes key_of(uint32_t n, uint8_t b[KV_KEY_MAX])
{
	size_t len = 1 + n % 7;

	if (n % 50 == 0)
		len = KV_KEY_MAX;
	memset(b, 'a' + (int)(n % 3), len);
	b[len - 1] = (uint8_t)(n / 7);
	return (struct bytes){b, len};
}

static void same_rows(struct kv *one, struct kv *other)
{
	uint8_t from[KV_KEY_MAX] = {0};
	struct bytes at = {from, 1}, k1, v1, k2, v2;
	bool beyond = false;

	for (;;) {
		enum err e = kv_next(one, at, beyond, &k1, &v1);
		assert_int_equal(e, kv_next(other, at, beyond, &k2, &v2));
		if (e == ERR_NOENT)
			return;
		OK(e);
		assert_true(bytes_equal(k1, k2) && bytes_equal(v1, v2));
		memcpy(from, k1.at, k1.len);
		at.len = k1.len;
		beyond = true;
	}
}

/* Also: what is said to be the last row within a prefix is the last. */
static void same_next(struct kv *kv, struct kv *plain, struct bytes key, bool beyond, size_t within)
{
	struct bytes k1, v1, k2, v2;
	bool last = false;
	enum err e = kv_next_from(kv, &(struct kv_from){key, beyond, within, &last}, &k1, &v1);

	assert_int_equal(e, kv_next_in(plain, key, within, beyond, &k2, &v2));
	if (!e)
		assert_true(bytes_equal(k1, k2) && bytes_equal(v1, v2));
	if (!e && last)
		assert_int_equal(kv_next_in(plain, k1, within, true, &k2, &v2), ERR_NOENT);
}

static void one_operation(struct rng *rng, struct kv *kv, struct kv *plain)
{
	uint8_t kb[KV_KEY_MAX], vb[5000];
	struct bytes key = key_of((uint32_t)rng_below(rng, KEYS), kb), v1, v2;
	size_t len = rng_below(rng, 20) ? rng_below(rng, 60) : rng_below(rng, sizeof(vb));
	enum err e;

	switch (rng_below(rng, 5)) {
	case 0:
	case 1:
		memset(vb, (int)rng_below(rng, 256), len);
		OK(kv_put(kv, key, (struct bytes){vb, len}));
		OK(kv_put(plain, key, (struct bytes){vb, len}));
		break;
	case 2:
		OK(kv_del(kv, key));
		OK(kv_del(plain, key));
		break;
	case 3:
		e = kv_get(kv, key, &v1);
		assert_int_equal(e, kv_get(plain, key, &v2));
		if (!e)
			assert_true(bytes_equal(v1, v2));
		break;
	default:
		same_next(kv, plain, key, len & 1, rng_below(rng, MIN(key.len, (size_t)7) + 1));
		break;
	}
}

/* Random operations, with drains and reopenings at random moments, give what a plain map gives. */
static void test_same_as_a_map(void **state)
{
	struct kv *plain = kv_new_map();
	char *dir = fresh("random");
	struct index *x = open_index(dir, true);
	struct rng rng;
	uint64_t step = 0, journal, pack;

	(void)state;
	rng_init_number(&rng, 7);
	for (unsigned round = 0; round < 120; round++) {
		for (unsigned n = 0; n < 100; n++) {
			(void)pthread_mutex_lock(&node_lock);
			one_operation(&rng, index_kv(x), plain);
			step++;
			index_at(x, step, step * 2);
			(void)pthread_mutex_unlock(&node_lock);
		}
		if (rng_below(&rng, 3) == 0)
			OK(index_flush(x));
		if (rng_below(&rng, 10) == 0) {
			index_close(x);
			x = open_index(dir, true);
			index_position(x, &journal, &pack);
			assert_int_equal(journal, step);
			assert_int_equal(pack, step * 2);
		}
		(void)pthread_mutex_lock(&node_lock);
		same_rows(index_kv(x), plain);
		(void)pthread_mutex_unlock(&node_lock);
	}
	index_close(x);
	kv_free_map(plain);
	free(dir);
}

static void test_rows_of_a_failed_step_are_not_committed(void **state)
{
	char *dir = fresh("abandoned");
	struct index *x = open_index(dir, true);
	struct bytes key = bytes_text("k"), got;

	(void)state;
	(void)pthread_mutex_lock(&node_lock);
	OK(kv_put(index_kv(x), key, key));
	index_abandon(x);
	(void)pthread_mutex_unlock(&node_lock);
	assert_int_equal(index_flush(x), ERR_IO);
	index_close(x);
	x = open_index(dir, false);
	assert_int_equal(kv_get(index_kv(x), key, &got), ERR_NOENT);
	index_close(x);
	free(dir);
}

static void test_an_outdated_index_opens_only_after_a_commit(void **state)
{
	char *dir = fresh("outdated");
	struct index *x = open_index(dir, true);

	(void)state;
	OK(index_mark_outdated(x));
	OK(index_flush(x));
	index_close(x);
	x = open_index(dir, true);
	(void)pthread_mutex_lock(&node_lock);
	index_abandon(x); /* so that closing commits nothing */
	(void)pthread_mutex_unlock(&node_lock);
	OK(index_mark_outdated(x));
	index_close(x);
	assert_int_equal(index_open(dir, LAYOUT, before, NULL, &x), ERR_DAMAGED);
	free(dir);
}

struct flusher {
	struct index *x;
	_Atomic bool stop;
};

static void *flush_always(void *arg)
{
	struct flusher *f = arg;

	while (!f->stop)
		OK(index_flush(f->x));
	return NULL;
}

/* The same while another thread drains without pause: steps and drains overlap in every way. */
static void test_same_while_draining(void **state)
{
	struct kv *plain = kv_new_map();
	char *dir = fresh("busy");
	struct flusher f = {.x = open_index(dir, true)};
	pthread_t thread;
	struct rng rng;

	(void)state;
	rng_init_number(&rng, 8);
	assert_int_equal(pthread_create(&thread, NULL, flush_always, &f), 0);
	for (unsigned n = 0; n < 20000 || (n < 20000000 && index_commits(f.x) < 3); n++) {
		(void)pthread_mutex_lock(&node_lock);
		one_operation(&rng, index_kv(f.x), plain);
		index_at(f.x, n, 0);
		(void)pthread_mutex_unlock(&node_lock);
	}
	f.stop = true;
	assert_int_equal(pthread_join(thread, NULL), 0);
	same_rows(index_kv(f.x), plain);
	assert_true(index_commits(f.x) > 2);
	index_close(f.x);
	kv_free_map(plain);
	free(dir);
}

/* What get lent stays as it was through a commit that replaces the row, until the next call. */
static void test_borrowed_outlives_a_commit(void **state)
{
	char *dir = fresh("borrowed");
	struct index *x = open_index(dir, true);
	struct bytes key = bytes_text("k"), got;
	uint64_t journal, pack;

	(void)state;
	OK(kv_put(index_kv(x), key, bytes_text("old")));
	index_at(x, 1, 0);
	OK(index_flush(x));
	OK(kv_put(index_kv(x), key, bytes_text("new")));
	OK(kv_del(index_kv(x), bytes_text("other")));
	index_at(x, 2, 0);
	OK(kv_get(index_kv(x), key, &got));
	assert_true(bytes_equal(got, bytes_text("new")));
	index_position(x, &journal, &pack);
	assert_int_equal(journal, 1); /* the new row is still in memory */
	OK(index_flush(x));
	OK(kv_get(index_kv(x), key, &got));
	assert_true(bytes_equal(got, bytes_text("new")));
	assert_int_equal(kv_get(index_kv(x), bytes_text("other"), &got), ERR_NOENT);
	index_close(x);
	free(dir);
}

/* When journal and packs cannot be made durable nothing is committed, and nothing is lost. */
static void test_nothing_before_the_journal(void **state)
{
	char *dir = fresh("order");
	struct index *x = open_index(dir, true);
	uint64_t journal, pack;
	struct bytes got;

	(void)state;
	OK(kv_put(index_kv(x), bytes_text("k"), bytes_text("v")));
	index_at(x, 5, 6);
	commit_err = ERR_NOSPC;
	assert_int_equal(index_flush(x), ERR_NOSPC);
	index_position(x, &journal, &pack);
	assert_int_equal(journal, 0);
	OK(kv_get(index_kv(x), bytes_text("k"), &got));
	OK(kv_put(index_kv(x), bytes_text("l"), bytes_text("w")));
	index_at(x, 7, 8);
	commit_err = ERR_OK;
	OK(index_flush(x));
	index_close(x);
	x = open_index(dir, false);
	index_position(x, &journal, &pack);
	assert_int_equal(journal, 7);
	assert_int_equal(pack, 8);
	OK(kv_get(index_kv(x), bytes_text("k"), &got));
	OK(kv_get(index_kv(x), bytes_text("l"), &got));
	index_close(x);
	free(dir);
}

/* Until it is killed: each step n changes a few rows, all of them functions of n. */
static void step_rows(struct kv *kv, uint64_t n)
{
	uint8_t kb[KV_KEY_MAX];
	struct rng rng;

	rng_init_number(&rng, n);
	for (unsigned k = 0; k < 3; k++) {
		struct bytes key = key_of((uint32_t)rng_below(&rng, KEYS), kb);
		if (rng_below(&rng, 3) == 0)
			OK(kv_del(kv, key));
		else
			OK(kv_put(kv, key, number(&n)));
	}
}

static void child(const char *dir, int progress)
{
	struct flusher f = {.x = open_index(dir, true)};
	pthread_t thread;
	uint64_t n, pack;

	index_position(f.x, &n, &pack);
	if (pthread_create(&thread, NULL, flush_always, &f) != 0)
		_exit(1);
	for (;;) {
		(void)pthread_mutex_lock(&node_lock);
		step_rows(index_kv(f.x), ++n);
		index_at(f.x, n, n);
		(void)pthread_mutex_unlock(&node_lock);
		if (n % 16 == 0 && write(progress, "", 1) != 1)
			_exit(1);
	}
}

/* Killed at any time, LMDB holds exactly the rows of the step that its position names. */
static void test_kill(void **state)
{
	char *dir = fresh("kill");
	struct kv *plain = kv_new_map();
	struct rng rng;
	uint64_t have = 0;

	(void)state;
	rng_init_number(&rng, 9);
	index_close(open_index(dir, false));
	/* On a busy machine all may be killed before anything was flushed: then it goes on. */
	for (unsigned round = 0; round < 15 || !have; round++) {
		uint64_t journal, pack, steps = 1 + rng_below(&rng, 400);
		int progress[2];
		uint8_t byte;
		assert_int_equal(pipe(progress), 0);
		pid_t pid = fork();
		assert_true(pid >= 0);
		if (pid == 0)
			child(dir, progress[1]);
		(void)close(progress[1]);
		while (steps--)
			assert_int_equal(read(progress[0], &byte, 1), 1);
		assert_int_equal(kill(pid, SIGKILL), 0);
		assert_int_equal(waitpid(pid, NULL, 0), pid);
		(void)close(progress[0]);
		struct index *x = open_index(dir, false);
		index_position(x, &journal, &pack);
		assert_true(journal >= have && journal == pack);
		while (have < journal)
			step_rows(plain, ++have);
		same_rows(index_kv(x), plain);
		index_close(x);
	}
	kv_free_map(plain);
	free(dir);
}

static int open_file(const char *dir, size_t *size)
{
	char name[300];

	(void)snprintf(name, sizeof(name), "%s/data.mdb", dir);
	int fd = open(name, O_RDWR | O_CLOEXEC);
	assert_true(fd >= 0);
	*size = (size_t)lseek(fd, 0, SEEK_END);
	return fd;
}

static void write_over(const char *dir, off_t at, off_t cut)
{
	size_t size;
	int fd = open_file(dir, &size);

	if (cut)
		assert_int_equal(ftruncate(fd, cut), 0);
	else
		assert_int_equal(pwrite(fd, "garbage garbage garbage garbage!", 32, at), 32);
	(void)close(fd);
}

/* An index that cannot be read says so instead of crashing: it can be rebuilt. */
static void test_damaged(void **state)
{
	char *dir = fresh("damaged");
	struct index *x = open_index(dir, true);

	(void)state;
	for (uint64_t n = 1; n < 2000; n++)
		step_rows(index_kv(x), n);
	index_at(x, 1, 1);
	index_close(x);
	write_over(dir, 0, 3 * 4096);
	assert_int_equal(index_open(dir, LAYOUT, before, NULL, &x), ERR_DAMAGED);
	write_over(dir, 0, 0);
	write_over(dir, 16, 0);
	write_over(dir, 4096, 0);
	write_over(dir, 4096 + 16, 0);
	assert_int_equal(index_open(dir, LAYOUT, before, NULL, &x), ERR_DAMAGED);
	free(dir);
}

/* A mapped page beyond the end of its file raises SIGBUS, as one on a dead disk does. */
static void test_an_unreadable_page_is_an_error(void **state)
{
	char *dir = fresh("unreadable"), name[300];
	const struct bytes key = bytes_text("key");
	struct bytes value;

	(void)state;
	(void)snprintf(name, sizeof(name), "%s/data.mdb", dir);
	for (int k = 0; k < 4; k++) {
		const bool keeps_meta_pages = k & 1, reads_first = k & 2;
		struct index *x = open_index(dir, false);

		OK(kv_put(index_kv(x), key, key));
		OK(index_start(x));
		OK(index_flush(x));
		lock(&node_lock);
		assert_int_equal(truncate(name, keeps_meta_pages ? 2 * getpagesize() : 0), 0);
		if (reads_first)
			assert_int_equal(kv_get(index_kv(x), key, &value), ERR_IO);
		index_at(x, 1, 1);
		unlock(&node_lock);
		assert_int_equal(index_flush(x), ERR_IO);
		assert_int_equal(pthread_mutex_trylock(&node_lock), 0);
		assert_int_equal(kv_get(index_kv(x), key, &value), ERR_IO);
		unlock(&node_lock);
		assert_int_equal(index_error(x), ERR_DAMAGED);
		index_close(x);
		assert_int_equal(access(name, F_OK), -1);
	}
	free(dir);
}

/* Nor are rows taken for what they are not: a program that lays them out otherwise is told. */
static void test_another_layout(void **state)
{
	char *dir = fresh("layout");
	struct index *x = open_index(dir, true);

	(void)state;
	step_rows(index_kv(x), 1);
	index_at(x, 1, 1);
	OK(index_flush(x));
	index_close(x);
	assert_int_equal(index_open(dir, LAYOUT + 1, before, NULL, &x), ERR_VERSION);
	index_close(open_index(dir, true));
	free(dir);
}

static void fill(struct kv *kv, uint64_t from, uint64_t to)
{
	uint8_t value[1000];
	struct rng rng;

	rng_init_number(&rng, from);
	for (uint64_t n = from; n < to; n++) {
		struct wr w = {0};
		rng_bytes(&rng, value, sizeof(value)); /* they do not compress */
		wr_be64(&w, n + 1);
		OK(kv_put(kv, wr_view(&w), BYTES_OF(value)));
		wr_fini(&w);
	}
}

static void put_numbered(struct kv *kv, uint64_t n, bool there)
{
	uint8_t key[9] = {'I'}, value[200] = {0};

	bytes_put_be64(key + 1, n);
	bytes_put_u64(value + 40, n);
	OK(there ? kv_put(kv, BYTES_OF(key), BYTES_OF(value)) : kv_del(kv, BYTES_OF(key)));
}

/* More rows than are kept opened come, and go by stretches; those that are alike take little room.
 */
static void test_many_rows(void **state)
{
	const uint64_t count = 2 * SHELF_OPEN_BYTES / 200;
	struct kv *plain = kv_new_map();
	char *dir = fresh("many");
	struct index *x = open_index(dir, true);
	size_t size;

	(void)state;
	for (uint64_t round = 0; round < 3; round++) {
		lock(&node_lock);
		for (uint64_t n = 0; n < count; n++) {
			const bool there = round == 0 || (round == 1 && n % 1000 < n / 2000);
			put_numbered(index_kv(x), n, there);
			put_numbered(plain, n, there);
		}
		unlock(&node_lock);
		OK(index_flush(x));
		same_rows(index_kv(x), plain);
	}
	index_close(x);
	(void)close(open_file(dir, &size));
	assert_true(size < count * 50);
	kv_free_map(plain);
	free(dir);
}

/* Rows under hashes, each of which lies in another block than its neighbours in time. */
static void scatter(struct index *x, struct rng *rng, size_t count)
{
	uint8_t key[33], value[400];

	lock(&node_lock);
	for (size_t n = 0; n < count; n++) {
		rng_bytes(rng, key, sizeof(key));
		rng_bytes(rng, value, sizeof(value));
		key[0] = 'c';
		OK(kv_put(index_kv(x), BYTES_OF(key), BYTES_OF(value)));
	}
	unlock(&node_lock);
}

static void rest(struct index *x)
{
	lock(&node_lock);
	index_rest(x);
	unlock(&node_lock);
}

static size_t heap(void)
{
	return mallinfo2().uordblks; /* 0 under a sanitizer */
}

/* LMDB's memory follows the blocks of a transaction: those are bounded, and it goes at rest. */
static void test_scattered_rows(void **state)
{
	char *dir = fresh("scattered");
	struct index *x = open_index(dir, true);
	const size_t at_first = heap();
	struct rng rng;

	(void)state;
	rng_init_number(&rng, 1);
	scatter(x, &rng, 10 * INDEX_DRAIN_BLOCKS);
	OK(index_flush(x));
	scatter(x, &rng, INDEX_DRAIN_BLOCKS / 2);
	OK(index_flush(x));
	commit_err = ERR_NOSPC; /* the thread cannot keep up */
	scatter(x, &rng, 1);
	assert_int_equal(index_flush(x), ERR_NOSPC);
	scatter(x, &rng, INDEX_DRAIN_BLOCKS);
	assert_false(index_is_behind(x));
	scatter(x, &rng, 8 * INDEX_DRAIN_BLOCKS);
	assert_true(index_is_behind(x));
	rest(x); /* not now */
	commit_err = ERR_OK;
	OK(index_flush(x));
	rest(x);
	assert_true(heap() < at_first + (1 << 20));
	index_close(x);
	free(dir);
}

/* It goes on with its rows after a rest, also if its file was removed before. */
static void test_rest(void **state)
{
	struct kv *plain = kv_new_map();
	char *dir = fresh("rest"), path[300];
	struct index *x = open_index(dir, true);

	(void)state;
	(void)snprintf(path, sizeof(path), "%s/data.mdb", dir);
	for (uint64_t round = 0; round < 5; round++) {
		lock(&node_lock);
		fill(index_kv(x), round, round + 1000);
		fill(plain, round, round + 1000);
		unlock(&node_lock);
		OK(index_flush(x));
		if (round == 3)
			assert_int_equal(unlink(path), 0);
		rest(x);
		same_rows(index_kv(x), plain);
	}
	index_close(x);
	assert_int_equal(access(path, F_OK), -1);
	kv_free_map(plain);
	free(dir);
}

/* Whether rot was told; else all rows are there. */
static bool tells_rot(const char *dir, uint64_t count)
{
	struct index *x = open_index(dir, false);
	uint8_t key[9] = {'I'};
	struct bytes value;
	enum err e = ERR_OK;

	for (uint64_t n = 0; n < count && !e; n++) {
		bytes_put_be64(key + 1, n);
		e = kv_get(index_kv(x), BYTES_OF(key), &value);
	}
	index_close(x);
	assert_true(!e || e == ERR_DAMAGED);
	return e;
}

/* A rotten key, of a row or on the way to one, never makes it seem that there is no such row. */
static void test_rotten_keys(void **state)
{
	static const uint8_t start[7] = {'I'};
	char *dir = fresh("keys"), name[300], spare[300];
	struct index *x = open_index(dir, false);
	unsigned told = 0;
	size_t size;

	(void)state;
	for (uint64_t n = 0; n < 1000; n++)
		put_numbered(index_kv(x), n, true);
	OK(index_start(x));
	index_close(x);
	(void)snprintf(name, sizeof(name), "%s/data.mdb", dir);
	(void)snprintf(spare, sizeof(spare), "%s/spare", dir);
	assert_int_equal(link(name, spare), 0);
	int fd = open_file(dir, &size);
	uint8_t *file = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
	assert_true(file != MAP_FAILED);
	for (size_t at = 2; at + 9 <= size; at++) {
		/* Before a key LMDB has its length. */
		if (file[at - 2] != 9 || memcmp(file + at, start, sizeof(start)) != 0)
			continue;
		file[at + 8] ^= 0x40;
		if (tells_rot(dir, 1000)) {
			assert_int_equal(link(spare, name), 0); /* it was thrown away */
			told++;
		}
		file[at + 8] ^= 0x40;
	}
	assert_true(told > 50);
	(void)munmap(file, size);
	(void)close(fd);
	free(dir);
}

/* On a full disk rows stay in memory and readable, and go to LMDB when there is room again. */
static void test_full_disk(void **state)
{
	char *dir = fresh("full"), ballast[300];
	struct bytes key, value;
	struct index *x;

	(void)state;
	if (mkdir(dir, 0700) < 0 || unshare(CLONE_NEWNS) < 0 ||
	    mount("none", "/", NULL, MS_REC | MS_PRIVATE, NULL) < 0 ||
	    mount("tmpfs", dir, "tmpfs", 0, "size=8m") < 0) {
		free(dir);
		skip();
	}
	(void)snprintf(ballast, sizeof(ballast), "%s/ballast", dir);
	int fd = open(ballast, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	assert_int_equal(fallocate(fd, 0, 0, 6 << 20), 0);
	(void)close(fd);
	x = open_index(dir, true);
	fill(index_kv(x), 0, 100);
	index_at(x, 1, 0);
	OK(index_flush(x));
	fill(index_kv(x), 100, 3000);
	index_at(x, 2, 0);
	assert_int_equal(index_flush(x), ERR_NOSPC);
	fill(index_kv(x), 3000, 3100);
	index_at(x, 3, 0);
	assert_int_equal(index_flush(x), ERR_NOSPC);
	assert_int_equal(index_commits(x), 1);
	OK(kv_next(index_kv(x), (struct bytes){(const uint8_t *)"\0\0\0\0\0\0\x0c\x1b", 8}, true,
		   &key, &value));
	assert_int_equal(key.at[7], 0x1c);
	assert_int_equal(unlink(ballast), 0);
	OK(index_flush(x));
	index_close(x);
	x = open_index(dir, false);
	uint64_t journal, pack, count = 0;
	index_position(x, &journal, &pack);
	assert_int_equal(journal, 3);
	uint8_t at[8] = {0};
	while (kv_next(index_kv(x), BYTES_OF(at), true, &key, &value) == ERR_OK) {
		memcpy(at, key.at, 8);
		count++;
	}
	assert_int_equal(count, 3100);
	index_close(x);
	(void)umount(dir);
	free(dir);
}

static uint64_t address_space(void)
{
	unsigned long pages = 0;
	FILE *f = fopen("/proc/self/statm", "re");

	if (!f || fscanf(f, "%lu", &pages) != 1 || fclose(f) != 0)
		_exit(1);
	return (uint64_t)pages * (uint64_t)sysconf(_SC_PAGESIZE);
}

/* Where address space is rationed, a small map of LMDB is taken, and doubled when it is full. */
static void grow_in_child(const char *dir)
{
	static uint8_t value[1 << 20];
	struct rlimit rl = {.rlim_max = RLIM_INFINITY};
	struct rng rng;
	uint64_t n;

	rng_init_number(&rng, 1);
	rng_bytes(&rng, value, sizeof(value));
	(void)alarm(600);
	rl.rlim_cur = address_space() + (200 << 20); /* room for a map of 64 MiB, not of 256 */
	if (setrlimit(RLIMIT_AS, &rl) < 0)
		_exit(1);
	struct index *x = open_index(dir, true);
	for (n = 0; n < 80; n++) {
		uint64_t key = n;
		struct bytes got;
		value[0] = (uint8_t)n;
		OK(kv_put(index_kv(x), number(&key), BYTES_OF(value)));
		index_at(x, n, n);
		OK(index_flush(x));
		key = n / 2;
		OK(kv_get(index_kv(x), number(&key), &got));
		if (got.len != sizeof(value) || got.at[0] != key)
			_exit(2);
	}
	if (index_commits(x) != n)
		_exit(3);
	rl.rlim_cur += 400 << 20; /* a compact copy needs more than the smallest map too */
	_exit(setrlimit(RLIMIT_AS, &rl) < 0 || index_compact(x, true) ? 4 : 0);
}

static void test_grow(void **state)
{
	char *dir = fresh("grow");
	int status;

	(void)state;
	if (address_space() > UINT64_C(1) << 40) { /* a sanitizer's: it dies of such a limit */
		free(dir);
		skip();
	}
	pid_t pid = fork();
	assert_true(pid >= 0);
	if (pid == 0)
		grow_in_child(dir);
	assert_int_equal(waitpid(pid, &status, 0), pid);
	assert_int_equal(status, 0);
	free(dir);
}

#define SECRET "a name that must go"

static uint64_t size_of_file(const char *dir)
{
	char path[220];
	struct stat st;

	(void)snprintf(path, sizeof(path), "%s/data.mdb", dir);
	assert_int_equal(stat(path, &st), 0);
	return (uint64_t)st.st_size;
}

static bool file_has_secret(const char *dir)
{
	char path[220], *bytes;
	size_t len;

	(void)snprintf(path, sizeof(path), "%s/data.mdb", dir);
	OK(fdio_slurp(AT_FDCWD, path, 1u << 30, &bytes, &len));
	const bool has = memmem(bytes, len, SECRET, strlen(SECRET)) != NULL;

	free(bytes);
	return has;
}

/* Row n of the tests of compaction.  Those whose number is a multiple of step stay. */
static struct bytes sparse_key(uint64_t n, uint64_t step, uint8_t key[64])
{
	bytes_put_be64(key, n + ((uint64_t)'k' << 56));
	memcpy(key + 8, SECRET, sizeof(SECRET));
	return (struct bytes){key, n % step ? 8 + sizeof(SECRET) : 8};
}

static void fill_and_thin(struct index *x, const char *dir, uint64_t rows, uint64_t step)
{
	uint8_t key[64], value[400];
	struct rng rng;

	rng_init(&rng, (uint8_t[32]){1});
	lock(&node_lock);
	for (uint64_t n = 0; n < rows; n++) {
		rng_bytes(&rng, value, sizeof(value));
		memcpy(value, &n, sizeof(n));
		OK(kv_put(index_kv(x), sparse_key(n, step, key), BYTES_OF(value)));
	}
	unlock(&node_lock);
	OK(index_flush(x));
	assert_true(size_of_file(dir) > rows * sizeof(value) && file_has_secret(dir));
	lock(&node_lock);
	for (uint64_t n = 0; n < rows; n++)
		if (n % step)
			OK(kv_del(index_kv(x), sparse_key(n, step, key)));
	index_at(x, 77, 88);
	unlock(&node_lock);
	OK(index_flush(x));
}

static void check_thinned(struct index *x, uint64_t rows, uint64_t step)
{
	uint64_t journal, pack;
	struct bytes value;
	uint8_t key[64];

	lock(&node_lock);
	for (uint64_t n = 0; n < rows; n++) {
		assert_int_equal(kv_get(index_kv(x), sparse_key(n, step, key), &value),
				 n % step ? ERR_NOENT : ERR_OK);
		assert_true(n % step || memcmp(value.at, &n, sizeof(n)) == 0);
	}
	unlock(&node_lock);
	index_position(x, &journal, &pack);
	assert_true(journal == 77 && pack == 88);
}

static void test_a_sparse_file_shrinks(void **state)
{
	char *dir = fresh("sparse");
	struct index *x = open_index(dir, true);

	(void)state;
	fill_and_thin(x, dir, 40000, 100);
	assert_true(size_of_file(dir) < 1u << 20);
	check_thinned(x, 40000, 100);
	index_close(x);
	x = open_index(dir, true);
	check_thinned(x, 40000, 100);
	index_close(x);
	free(dir);
}

static void test_space_for_a_large_step_is_given_back(void **state)
{
	char *dir = fresh("allocated"), path[256];
	struct index *x = open_index(dir, true);
	struct stat st;

	(void)state;
	lock(&node_lock);
	OK(index_room(x, 8U << 20, 2));
	unlock(&node_lock);
	OK(index_compact(x, false));
	(void)snprintf(path, sizeof(path), "%s/data.mdb", dir);
	assert_int_equal(stat(path, &st), 0);
	assert_in_range(st.st_blocks * 512, 0, 1U << 20);
	index_close(x);
	free(dir);
}

/* The rows that stay need several transactions. */
static void test_a_compacted_file_has_no_deleted_keys(void **state)
{
	char *dir = fresh("scrubbed");
	struct index *x = open_index(dir, true);
	struct bytes value;

	(void)state;
	fill_and_thin(x, dir, 50000, 2);
	assert_true(file_has_secret(dir));
	OK(index_compact(x, true));
	assert_false(file_has_secret(dir));
	check_thinned(x, 50000, 2);
	lock(&node_lock);
	OK(kv_put(index_kv(x), bytes_text("later"), bytes_text("row")));
	unlock(&node_lock);
	index_close(x);
	x = open_index(dir, true);
	check_thinned(x, 50000, 2);
	OK(kv_get(index_kv(x), bytes_text("later"), &value));
	index_close(x);
	free(dir);
}

/* A transaction that adds rows and deletes them again leaves its last pages unwritten. */
static void test_unwritten_last_pages_are_no_damage(void **state)
{
	char *dir = fresh("unwritten");
	uint8_t bytes[1000] = {0};
	struct shelf s;

	(void)state;
	assert_int_equal(mkdir(dir, 0700), 0);
	for (uint32_t rows = 50; rows <= 800; rows *= 2) {
		MDB_txn *txn;

		assert_int_equal(shelf_open(dir, &s), 0);
		assert_int_equal(mdb_txn_begin(s.env, NULL, 0, &txn), 0);
		for (uint32_t k = 0; k < 2 * rows; k++) {
			uint32_t n = k % rows;
			MDB_val key = {sizeof(n), &n}, value = {sizeof(bytes), bytes};

			assert_int_equal(k < rows ? mdb_put(txn, s.rows, &key, &value, 0)
						  : mdb_del(txn, s.rows, &key, NULL),
					 0);
		}
		assert_int_equal(shelf_commit(txn), 0);
		shelf_close(&s);
	}
	assert_int_equal(shelf_open(dir, &s), 0);
	shelf_close(&s);
	free(dir);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_same_as_a_map),
		cmocka_unit_test(test_rows_of_a_failed_step_are_not_committed),
		cmocka_unit_test(test_an_outdated_index_opens_only_after_a_commit),
		cmocka_unit_test(test_same_while_draining),
		cmocka_unit_test(test_borrowed_outlives_a_commit),
		cmocka_unit_test(test_nothing_before_the_journal),
		cmocka_unit_test(test_kill),
		cmocka_unit_test(test_damaged),
		cmocka_unit_test(test_an_unreadable_page_is_an_error),
		cmocka_unit_test(test_many_rows),
		cmocka_unit_test(test_scattered_rows),
		cmocka_unit_test(test_rest),
		cmocka_unit_test(test_a_sparse_file_shrinks),
		cmocka_unit_test(test_space_for_a_large_step_is_given_back),
		cmocka_unit_test(test_a_compacted_file_has_no_deleted_keys),
		cmocka_unit_test(test_unwritten_last_pages_are_no_damage),
		cmocka_unit_test(test_rotten_keys),
		cmocka_unit_test(test_another_layout),
		cmocka_unit_test(test_grow),
		cmocka_unit_test(test_full_disk),
	};

	(void)mallopt(M_ARENA_MAX, 1); /* as in the daemon; heap() tells of all threads */
	return cmocka_run_group_tests(tests, scratch_make, scratch_remove);
}
