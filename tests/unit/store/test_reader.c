// SPDX-License-Identifier: MIT
/* test_reader.c - the cache of chunks gives each thread its bytes, however often it goes round */
#include "base/rng.h"
#include "scratch.h"
#include "store/pool.h"
#include "store/reader.h"
#include <pthread.h>
#include <sched.h>
#include <setjmp.h>
#include <stdarg.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define OK(call) assert_int_equal((call), ERR_OK)
#define CHUNKS 160 /* of three quarters of the largest, on average: twice the cache */
#define THREADS 4

static const struct folder_id folder = {{7}};
static struct seal_keys keys;
static struct piece pieces[CHUNKS];
static struct files *files;
static struct reader *reader;
static _Atomic unsigned opened, wrong;
static _Atomic bool keyless;
static _Thread_local unsigned dawdles_until; /* so many chunks were opened */

static enum err on_keys(void *arg, uint32_t epoch, struct seal_keys *ret)
{
	(void)arg, (void)epoch;
	for (opened++; opened < dawdles_until;)
		(void)sched_yield();
	for (unsigned k = 0; dawdles_until && k < 1000; k++)
		(void)sched_yield();
	*ret = keys;
	return keyless ? ERR_NOENT : ERR_OK;
}

/* Each word of a chunk is its number. */
static void store(uint32_t k, uint32_t words)
{
	static uint32_t plain[CHUNK_BYTES_MAX / 4];
	struct piece *p = &pieces[k];
	struct wr sealed = {0};

	for (uint32_t n = 0; n < words; n++)
		plain[n] = k;
	*p = (struct piece){.kind = PIECE_CHUNK, .len = 4 * words, .entry.len = 4 * words};
	OK(pool_seal(&sealed, &keys, &folder, SEAL_CHUNK, (struct bytes){(uint8_t *)plain, p->len},
		     folder.b));
	hash_blake(wr_view(&sealed), &p->entry.name);
	p->entry.stored = (uint32_t)sealed.len;
	OK(files_pack_write(files, SEAL_CHUNK, &p->entry.name, wr_view(&sealed), &p->addr));
	wr_fini(&sealed);
}

static enum err look(uint32_t k, bool at_end)
{
	uint32_t got[2];
	enum err e = reader_copy(reader, &pieces[k], at_end ? pieces[k].len - sizeof(got) : 0,
				 (uint8_t *)got, sizeof(got));

	return e || (got[0] == k && got[1] == k) ? e : ERR_DAMAGED;
}

static void *look_around(void *seed)
{
	struct rng rng;

	rng_init_number(&rng, *(uint64_t *)seed);
	for (unsigned n = 0; n < 400; n++) {
		wrong += look((uint32_t)rng_below(&rng, CHUNKS), n % 2) != ERR_OK;
		if (!rng_below(&rng, 500))
			reader_forget(reader);
	}
	return NULL;
}

static void test_threads(void **state)
{
	uint64_t seeds[THREADS];
	pthread_t threads[THREADS];

	(void)state;
	for (unsigned k = 0; k < THREADS; k++) {
		seeds[k] = k / 2; /* two want the same at about the same time */
		assert_int_equal(pthread_create(&threads[k], NULL, look_around, &seeds[k]), 0);
	}
	for (unsigned k = 0; k < THREADS; k++)
		assert_int_equal(pthread_join(threads[k], NULL), 0);
	assert_int_equal(wrong, 0);
}

static void *dawdle(void *until)
{
	dawdles_until = *(unsigned *)until;
	wrong += look(0, true) != ERR_OK;
	return NULL;
}

/* Who comes round to a chunk that is still being opened waits for it. */
static void test_one_in_the_way(void **state)
{
	unsigned fit = 0;
	pthread_t thread;

	(void)state;
	for (uint64_t sum = 0; sum < READER_CACHE_BYTES - 3 * CHUNK_BYTES_MAX; fit++)
		sum += pieces[fit].len;
	reader_forget(reader);
	opened = 0;
	assert_int_equal(pthread_create(&thread, NULL, dawdle, &fit), 0);
	while (!opened)
		(void)sched_yield();
	for (uint32_t k = 1; k < CHUNKS; k++) {
		OK(look(k, false));
		OK(look(k, true));
	}
	assert_int_equal(pthread_join(thread, NULL), 0);
	assert_int_equal(wrong, 0);
	assert_int_equal(opened, CHUNKS);
}

/* Read a chunk in two parts, as a sequential reader does. */
static void read_in_halves(uint32_t k)
{
	static uint32_t got[CHUNK_BYTES_MAX / 4];
	const size_t len = pieces[k].len, half = len / 2;

	OK(reader_copy(reader, &pieces[k], 0, (uint8_t *)got, half));
	OK(reader_copy(reader, &pieces[k], half, (uint8_t *)got + half, len - half));
	for (size_t n = 0; n < len / 4; n++)
		wrong += got[n] != k;
}

static void test_a_chunk_leaves_once_it_has_been_read(void **state)
{
	(void)state;
	reader_forget(reader);
	opened = 0;
	for (uint32_t k = 0; k < CHUNKS; k++)
		read_in_halves(k);
	assert_int_equal(wrong, 0);
	assert_int_equal(opened, CHUNKS);
	OK(look(CHUNKS - 2, false));
	assert_int_equal(opened, CHUNKS + 1);
}

static void test_a_chunk_that_is_partly_read_stays(void **state)
{
	(void)state;
	reader_forget(reader);
	opened = 0;
	for (uint32_t k = 0; k < 20; k++)
		if (k == 10)
			OK(look(k, false));
		else
			read_in_halves(k);
	OK(look(10, true));
	assert_int_equal(wrong, 0);
	assert_int_equal(opened, 20);
}

static void test_a_failure_is_not_kept(void **state)
{
	(void)state;
	reader_forget(reader);
	keyless = true;
	assert_int_equal(look(3, false), ERR_NOENT);
	keyless = false;
	OK(look(3, false));
}

static int begin(void **state)
{
	char path[sizeof(top) + 8];
	struct rng rng;

	assert_int_equal(scratch_make(state), 0);
	(void)snprintf(path, sizeof(path), "%s/store", top);
	OK(files_create(path, &(struct local_db){.version = STORE_VERSION, .name = "docs"}));
	OK(files_open(path, &files));
	OK(reader_new(files, &folder, &(struct reader_ops){.keys = on_keys}, &reader));
	seal_keys_init(&keys, folder.b, 1);
	rng_init_number(&rng, 1);
	for (uint32_t k = 0; k < CHUNKS; k++)
		store(k, (uint32_t)(CHUNK_BYTES_MAX / 4 - rng_below(&rng, CHUNK_BYTES_MAX / 8)));
	return 0;
}

static int end(void **state)
{
	reader_free(reader);
	files_close(files);
	return scratch_remove(state);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_threads),
		cmocka_unit_test(test_one_in_the_way),
		cmocka_unit_test(test_a_chunk_leaves_once_it_has_been_read),
		cmocka_unit_test(test_a_chunk_that_is_partly_read_stays),
		cmocka_unit_test(test_a_failure_is_not_kept),
	};

	return cmocka_run_group_tests(tests, begin, end);
}
