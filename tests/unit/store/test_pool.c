// SPDX-License-Identifier: MIT
/* test_pool.c - sealing and opening, their limits, jobs; and how far the packs are accounted for */
#include "ciphers.h"
#include "store/marks.h"
#include "store/pool.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
// cmocka wants the headers above
#include <cmocka.h>

static const struct folder_id folder = {{7}};
static const uint8_t nonce[SEAL_NONCE] = {1, 2, 3};

static void keys_make(struct seal_keys *k)
{
	const uint8_t key[KEY_LEN] = {42};

	seal_keys_init(k, key, 1);
}

static struct wr sealed(struct bytes plain, enum seal_kind kind)
{
	struct seal_keys k;
	struct wr w = {0};

	keys_make(&k);
	assert_int_equal(pool_seal(&w, &k, &folder, kind, plain, nonce), ERR_OK);
	return w;
}

/* What was sealed opens to the same bytes, whether or not it could be compressed. */
static void test_round_trip(void **state)
{
	static const size_t sizes[] = {0, 1, 100, 16383, 16384, 100000, CHUNK_BYTES_MAX};
	uint8_t *plain = malloc(CHUNK_BYTES_MAX), *back;
	struct seal_keys k;
	struct rng rng;
	size_t len;

	(void)state;
	keys_make(&k);
	rng_init_number(&rng, 5);
	for (size_t i = 0; i < 2 * ARRAY_LEN(sizes); i++) {
		struct bytes p = {plain, sizes[i / 2]};

		memset(plain, 'x', CHUNK_BYTES_MAX);
		if (i % 2)
			rng_bytes(&rng, plain, p.len);
		struct wr w = sealed(p, SEAL_CHUNK);

		/* never larger than stored raw */
		assert_true(w.len <= pool_padded(p.len) + POOL_PAD_TAIL + SEAL_OVERHEAD);
		assert_true(w.len <= ENTRY_STORED_MAX);
		if (i % 2 == 0)
			assert_int_equal(w.len, POOL_PAD_MIN + POOL_PAD_TAIL + SEAL_OVERHEAD);
		assert_int_equal(
			pool_open(wr_view(&w), &k, &folder, SEAL_CHUNK, p.len, &back, &len),
			ERR_OK);
		assert_int_equal(len, p.len);
		assert_memory_equal(back, plain, len);
		free(back);
		wr_fini(&w);
	}
	free(plain);
}

/* A header that says more than the caller allows is refused before a byte is inflated; so are the
 * wrong kind, a changed byte, and every prefix. */
/* A member seals what inflates to more than it says, or says more than a bundle may be. */
static void threat_20_bombs(void **state)
{
	uint8_t *zeros = calloc(1, BUNDLE_BODY_MAX), squeezed[2048], *back;
	struct wr most = sealed((struct bytes){zeros, BUNDLE_BODY_MAX}, SEAL_BUNDLE);
	struct seal_info info;
	struct seal_keys k;
	size_t len;

	(void)state;
	keys_make(&k);
	assert_true(most.len < sizeof(squeezed));
	assert_int_equal(
		pool_open(wr_view(&most), &k, &folder, SEAL_BUNDLE, BUNDLE_BODY_MAX, &back, &len),
		ERR_OK);
	free(back);
	assert_int_equal(seal_open(wr_view(&most), &k, &folder, SEAL_BUNDLE, squeezed, &info),
			 ERR_OK);
	for (uint32_t said = 1; said < BUNDLE_BODY_MAX; said = said * 8 + 7) {
		struct wr w = {0};

		for (int how = 0; how < 3; how++) { /* not padded; the header lies; both do */
			uint8_t *tail = squeezed + most.len - SEAL_OVERHEAD - POOL_PAD_TAIL;
			bytes_put_u32(tail + 4, how == 2 ? said : BUNDLE_BODY_MAX);
			seal_piece(&w, &k, &folder, SEAL_BUNDLE,
				   how ? SEAL_ZSTD | SEAL_PADDED : SEAL_ZSTD, said,
				   (struct bytes){squeezed, how ? most.len - SEAL_OVERHEAD
								: bytes_get_u32(tail)},
				   nonce);
			assert_int_equal(pool_open(wr_view(&w), &k, &folder, SEAL_BUNDLE,
						   BUNDLE_BODY_MAX, &back, &len),
					 ERR_MALFORMED);
			wr_reset(&w);
		}
		wr_fini(&w);
	}
	bytes_put_u32(most.at + SEAL_HEAD - SEAL_NONCE - 4, BUNDLE_BODY_MAX + 1);
	assert_int_equal(seal_peek(wr_view(&most), &info), ERR_MALFORMED);
	wr_fini(&most);
	free(zeros);
}

/* Files of 15,000 lengths show a helper 64, in the header and as they are. */
static void threat_06_sizes_are_classes(void **state)
{
	static uint8_t plain[16384];
	struct seal_info info;
	size_t last = 0, classes = 0;
	struct rng rng;

	(void)state;
	rng_init_number(&rng, 6);
	rng_bytes(&rng, plain, sizeof(plain));
	for (size_t len = INLINE_BYTES_MAX + 1; len <= sizeof(plain); len++) {
		struct wr w =
			sealed((struct bytes){plain, len}, len % 2 ? SEAL_CHUNK : SEAL_BUNDLE);
		assert_int_equal(seal_peek(wr_view(&w), &info), ERR_OK);
		assert_int_equal(info.plain_len + POOL_PAD_TAIL + SEAL_OVERHEAD, w.len);
		assert_in_range(info.plain_len, len, len + len / 16);
		classes += w.len != last;
		last = w.len;
		wr_fini(&w);
	}
	assert_int_equal(classes, 64);
}

/* A member seals lengths that are not those of the body, or none. */
static void test_false_padding(void **state)
{
	static const struct {
		uint32_t sealed, body, plain;
		enum err e;
	} rows[] = {{16, 8, 8, ERR_OK},         {8, 0, 0, ERR_OK},
		    {7, 0, 0, ERR_MALFORMED},   {16, 9, 9, ERR_MALFORMED},
		    {16, 7, 8, ERR_MALFORMED},  {16, 8, 7, ERR_MALFORMED},
		    {24, 10, 10, ERR_MALFORMED}};
	struct seal_keys k;

	(void)state;
	keys_make(&k);
	for (size_t i = 0; i < ARRAY_LEN(rows); i++) {
		uint8_t body[24] = {0}, *back = NULL;
		struct wr w = {0};
		size_t len;
		if (rows[i].sealed >= POOL_PAD_TAIL) {
			bytes_put_u32(body + rows[i].sealed - 8, rows[i].body);
			bytes_put_u32(body + rows[i].sealed - 4, rows[i].plain);
		}
		seal_piece(&w, &k, &folder, SEAL_CHUNK, SEAL_PADDED, 9,
			   (struct bytes){body, rows[i].sealed}, nonce);
		assert_int_equal(pool_open(wr_view(&w), &k, &folder, SEAL_CHUNK, 99, &back, &len),
				 rows[i].e);
		free(back);
		wr_fini(&w);
	}
}

/* Most of an uncompressed chunk is decrypted in its destination, and the rest is copied there. */
static void test_open_into_fills_exactly_the_destination(void **state)
{
	static uint8_t plain[4200], out[2 * sizeof(plain)];
	struct seal_keys k;
	struct rng rng;

	(void)state;
	keys_make(&k);
	rng_init_number(&rng, 7);
	rng_bytes(&rng, plain, sizeof(plain));
	for (size_t len = 1; len <= sizeof(plain); len++) {
		struct wr w = sealed((struct bytes){plain, len}, SEAL_CHUNK);

		memset(out, 0xa5, sizeof(out));
		assert_int_equal(pool_open_into(wr_view(&w), &k, &folder, SEAL_CHUNK, out, len - 1),
				 ERR_MALFORMED);
		assert_int_equal(out[len - 1], 0xa5);
		assert_int_equal(pool_open_into(wr_view(&w), &k, &folder, SEAL_CHUNK, out, len),
				 ERR_OK);
		assert_memory_equal(out, plain, len);
		assert_int_equal(out[len], 0xa5);

		memset(out, 0, sizeof(out));
		w.at[w.len - 1] ^= 1;
		assert_int_equal(pool_open_into(wr_view(&w), &k, &folder, SEAL_CHUNK, out, len),
				 ERR_FORGED);
		assert_memory_equal(out, out + sizeof(plain), len); /* no plaintext is left */
		wr_fini(&w);
	}
}

static void test_refusals(void **state)
{
	uint8_t plain[5000] = {0}, *back;
	struct wr w = sealed(BYTES_OF(plain), SEAL_CHUNK);
	struct seal_keys k;
	size_t len;

	(void)state;
	keys_make(&k);
	assert_int_equal(pool_open(wr_view(&w), &k, &folder, SEAL_CHUNK, 4999, &back, &len),
			 ERR_MALFORMED);
	assert_int_not_equal(pool_open(wr_view(&w), &k, &folder, SEAL_NODE, 5000, &back, &len),
			     ERR_OK);
	for (size_t i = 0; i < w.len; i++) {
		assert_int_not_equal(pool_open((struct bytes){w.at, i}, &k, &folder, SEAL_CHUNK,
					       5000, &back, &len),
				     ERR_OK);
		w.at[i] ^= 1;
		assert_int_not_equal(
			pool_open(wr_view(&w), &k, &folder, SEAL_CHUNK, 5000, &back, &len), ERR_OK);
		w.at[i] ^= 1;
	}
	assert_int_equal(pool_open_into(wr_view(&w), &k, &folder, SEAL_CHUNK, plain, 4000),
			 ERR_MALFORMED);
	wr_fini(&w);
}

struct order {
	pthread_mutex_t mutex;
	int ran[100], count;
};
struct numbered {
	struct order *o;
	int number;
};

static void number_job(void *arg)
{
	struct numbered *n = arg;

	(void)pthread_mutex_lock(&n->o->mutex);
	n->o->ran[n->o->count++] = n->number;
	(void)pthread_mutex_unlock(&n->o->mutex);
}

/* Jobs run in the order of submission, and all of them before pool_free() returns. */
static void test_jobs(void **state)
{
	struct order o = {.mutex = PTHREAD_MUTEX_INITIALIZER};
	struct numbered n[100];
	struct pool *p;

	(void)state;
	assert_int_equal(pool_new("test", 1, &p), ERR_OK);
	for (int i = 0; i < 100; i++) {
		n[i] = (struct numbered){&o, i};
		assert_int_equal(pool_submit(p, number_job, &n[i]), ERR_OK);
	}
	pool_free(p);
	assert_int_equal(o.count, 100);
	for (int i = 0; i < 100; i++)
		assert_int_equal(o.ran[i], i);
}

/* The packs are accounted for up to the oldest piece that no step has told yet. */
static void test_marks(void **state)
{
	struct mark a, b, c;
	struct marks m;

	(void)state;
	marks_init(&m, 100);
	assert_int_equal(marks_low(&m), 100);
	marks_begin(&m, &a);
	marks_wrote(&m, 200);
	marks_begin(&m, &b);
	marks_wrote(&m, 300);
	marks_begin(&m, &c);
	marks_wrote(&m, 250); /* reported late: the end does not go back */
	assert_int_equal(marks_low(&m), 100);
	marks_end(&m, &b);
	assert_int_equal(marks_low(&m), 100);
	marks_end(&m, &a);
	assert_int_equal(marks_low(&m), 300);
	marks_wrote(&m, 400);
	assert_int_equal(marks_low(&m), 300);
	marks_end(&m, &c);
	assert_int_equal(marks_low(&m), 400);
	marks_fini(&m);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_round_trip),
		cmocka_unit_test(test_open_into_fills_exactly_the_destination),
		cmocka_unit_test(test_refusals),
		cmocka_unit_test(threat_20_bombs),
		cmocka_unit_test(test_jobs),
		cmocka_unit_test(test_marks),
		cmocka_unit_test(threat_06_sizes_are_classes),
		cmocka_unit_test(test_false_padding),
	};

	return RUN_WITH_EACH_CIPHER(tests);
}
