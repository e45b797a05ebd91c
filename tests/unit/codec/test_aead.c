// SPDX-License-Identifier: MIT
/* test_aead.c - both libraries against RFC 8439 and against libsodium's one-call functions */
#include "base/rng.h"
#include "ciphers.h"
#include <peerfs_options.h>
#include <pthread.h>
#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
#include <sys/wait.h>
#include <unistd.h>
/* cmocka wants the above first */
#include <cmocka.h>

#define LEN_MAX ((512u << 10) + 1)
#define GUARD 0xa5

static uint8_t plain[LEN_MAX], expected[LEN_MAX + AEAD_TAG], actual[LEN_MAX + AEAD_TAG + 1];
static uint8_t head[LEN_MAX + 1], rest[LEN_MAX + 1];

/* Make parameters that depend on len, and let libsodium encrypt len bytes into expected. */
static struct aead make_message(size_t len)
{
	struct aead a = {.ad = {len % 50 ? plain + 100 : NULL, len % 50}};
	struct rng rng;

	rng_init_number(&rng, len);
	rng_bytes(&rng, a.key, sizeof(a.key));
	rng_bytes(&rng, a.nonce, sizeof(a.nonce));
	crypto_aead_chacha20poly1305_ietf_encrypt(expected, NULL, plain, len, a.ad.at, a.ad.len,
						  NULL, a.nonce, a.key);
	return a;
}

/* Decrypt expected into head and rest, and check that nothing after them is written. */
static bool decrypt_split(const struct aead *a, size_t len, size_t head_len)
{
	memset(head, GUARD, head_len + 1);
	memset(rest, GUARD, len - head_len + 1);
	const bool authentic = aead_decrypt(a, (struct bytes){expected, len + AEAD_TAG},
					    (struct aead_output){head, head_len, rest});

	assert_int_equal(head[head_len], GUARD);
	assert_int_equal(rest[len - head_len], GUARD);
	return authentic;
}

static void check_length(size_t len)
{
	const struct aead a = make_message(len);
	const size_t units = len / AEAD_SPLIT_UNIT;
	const size_t splits[] = {0, units / 2 * AEAD_SPLIT_UNIT, units * AEAD_SPLIT_UNIT};

	actual[len + AEAD_TAG] = GUARD;
	aead_encrypt(&a, (struct bytes){len ? plain : NULL, len}, actual);
	assert_memory_equal(actual, expected, len + AEAD_TAG);
	assert_int_equal(actual[len + AEAD_TAG], GUARD);

	assert_true(aead_decrypt(&a, (struct bytes){actual, len + AEAD_TAG},
				 (struct aead_output){.rest = actual}));
	assert_memory_equal(actual, plain, len);
	aead_encrypt(&a, (struct bytes){actual, len}, actual);
	assert_memory_equal(actual, expected, len + AEAD_TAG);

	for (size_t k = 0; k < ARRAY_LEN(splits); k++) {
		assert_true(decrypt_split(&a, len, splits[k]));
		assert_memory_equal(head, plain, splits[k]);
		assert_memory_equal(rest, plain + splits[k], len - splits[k]);
	}
}

static void test_every_short_length(void **state)
{
	(void)state;
	for (size_t len = 0; len <= 2200; len++)
		check_length(len);
}

/* libgcrypt divides long messages at multiples of 24 KiB. */
static void test_long_lengths_near_boundaries(void **state)
{
	static const size_t kib[] = {4, 24, 32, 48, 64, 512};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(kib); k++)
		for (size_t len = (kib[k] << 10) - 1; len <= (kib[k] << 10) + 1; len++)
			check_length(len);
}

/* The example of section 2.8.2.  Its tag covers the ciphertext. */
static void test_rfc_8439(void **state)
{
	static const uint8_t ad[] = {0x50, 0x51, 0x52, 0x53, 0xc0, 0xc1,
				     0xc2, 0xc3, 0xc4, 0xc5, 0xc6, 0xc7};
	static const uint8_t tag[] = {0x1a, 0xe1, 0x0b, 0x59, 0x4f, 0x09, 0xe2, 0x6a,
				      0x7e, 0x90, 0x2e, 0xcb, 0xd0, 0x60, 0x06, 0x91};
	const struct bytes text =
		bytes_text("Ladies and Gentlemen of the class of '99: If I could offer you only "
			   "one tip for the future, sunscreen would be it.");
	struct aead a = {.nonce = {7, 0, 0, 0, 0x40, 0x41, 0x42, 0x43, 0x44, 0x45, 0x46, 0x47},
			 .ad = BYTES_OF(ad)};

	(void)state;
	for (size_t k = 0; k < KEY_LEN; k++)
		a.key[k] = (uint8_t)(0x80 + k);
	aead_encrypt(&a, text, actual);
	assert_memory_equal(actual + text.len, tag, AEAD_TAG);
}

static void test_xchacha(void **state)
{
	const uint8_t *key = plain + 1000, *nonce = plain + 2000;
	struct aead a = make_message(777);

	(void)state;
	crypto_aead_xchacha20poly1305_ietf_encrypt(expected, NULL, plain, 777, a.ad.at, a.ad.len,
						   NULL, nonce, key);
	aead_set_xchacha(&a, key, nonce);
	aead_encrypt(&a, (struct bytes){plain, 777}, actual);
	assert_memory_equal(actual, expected, 777 + AEAD_TAG);
}

/* Change each of count bytes in turn.  Decryption must fail and leave only zeros. */
static void check_changes(const struct aead *a, size_t len, uint8_t *at, size_t count)
{
	const size_t head_len = len / AEAD_SPLIT_UNIT * AEAD_SPLIT_UNIT;

	for (size_t k = 0; k < count; k++) {
		at[k] ^= (uint8_t)(1 << k % 8);
		assert_false(decrypt_split(a, len, head_len));
		assert_true(sodium_is_zero(head, head_len));
		assert_true(sodium_is_zero(rest, len - head_len));
		at[k] ^= (uint8_t)(1 << k % 8);
	}
}

static void test_forgeries_leave_no_plaintext(void **state)
{
	static const size_t lens[] = {0, 1, 64, 512, 1101};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(lens); k++) {
		struct aead a = make_message(lens[k]);

		check_changes(&a, lens[k], expected, lens[k] + AEAD_TAG);
		check_changes(&a, lens[k], a.key, sizeof(a.key));
		check_changes(&a, lens[k], a.nonce, sizeof(a.nonce));
		if (lens[k] < 100) /* the associated data is not a part of the text */
			check_changes(&a, lens[k], plain + 100, a.ad.len);
		for (size_t len = 0; len < lens[k] + AEAD_TAG; len++)
			assert_false(aead_decrypt(&a, (struct bytes){expected, len},
						  (struct aead_output){.rest = rest}));
	}
}

#define THREAD_LEN 3000

/* Return NULL if every round gave the right bytes. */
static void *round_trips(void *arg)
{
	uint8_t text[THREAD_LEN + AEAD_TAG];

	for (int round = 0; round < 300; round++) {
		aead_encrypt(arg, (struct bytes){plain, THREAD_LEN}, text);
		if (memcmp(text, expected, sizeof(text)) != 0 ||
		    !aead_decrypt(arg, BYTES_OF(text), (struct aead_output){.rest = text}))
			return arg;
	}
	return NULL;
}

static void test_threads(void **state)
{
	struct aead a = make_message(THREAD_LEN);
	pthread_t threads[4];
	void *failed;

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(threads); k++)
		assert_int_equal(pthread_create(&threads[k], NULL, round_trips, &a), 0);
	for (size_t k = 0; k < ARRAY_LEN(threads); k++) {
		assert_int_equal(pthread_join(threads[k], &failed), 0);
		assert_null(failed);
	}
}

/* A silent fallback would pass every other test. */
static void test_gcrypt_is_used_if_built_in(void **state)
{
	char fips = '0';
	FILE *f = fopen("/proc/sys/crypto/fips_enabled", "re");

	(void)state;
	if (f) {
		fips = (char)fgetc(f);
		(void)fclose(f);
	}
	if (fips != '0')
		skip();
	assert_int_equal(aead_use_gcrypt(true), HAVE_GCRYPT);
	assert_false(aead_use_gcrypt(false));
}

/* libgcrypt reads the variable when it is loaded, so this takes a new process. */
static void test_fips_mode(void **state)
{
	const pid_t child = fork();
	int status;

	(void)state;
	if (child == 0) {
		(void)setenv("LIBGCRYPT_FORCE_FIPS_MODE", "1", 1);
		(void)execl("/proc/self/exe", "test_aead", "fips", NULL);
		_exit(127);
	}
	assert_int_equal(waitpid(child, &status, 0), child);
	assert_int_equal(status, 0);
}

int main(int argc, char **argv)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_every_short_length),
		cmocka_unit_test(test_long_lengths_near_boundaries),
		cmocka_unit_test(test_rfc_8439),
		cmocka_unit_test(test_xchacha),
		cmocka_unit_test(test_forgeries_leave_no_plaintext),
		cmocka_unit_test(test_threads),
	};
	const struct CMUnitTest choice[] = {
		cmocka_unit_test(test_gcrypt_is_used_if_built_in),
		cmocka_unit_test(test_fips_mode),
	};
	struct rng rng;

	if (sodium_init() < 0)
		return 1;
	rng_init_number(&rng, 1);
	rng_bytes(&rng, plain, sizeof(plain));
	if (argc > 1 && strcmp(argv[1], "fips") == 0) {
		(void)aead_use_gcrypt(true);
		check_length(1101);
		return 0;
	}
	return RUN_WITH_EACH_CIPHER(tests) || cmocka_run_group_tests(choice, NULL, NULL);
}
