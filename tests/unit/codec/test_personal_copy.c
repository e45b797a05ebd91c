// SPDX-License-Identifier: MIT
/* test_personal_copy.c - the formats of peerfs-personal(5) */
#include "base/cleanup.h"
#include "codec/personal_copy.h"
#include "codec/record.h"
#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
#include <stdio.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#ifndef VECTORS
#define VECTORS "../tests/vectors" /* from a build directory at the top */
#endif

static struct folder_id folder;
static struct sign_pair writer, sealing, stranger;
static struct personal_name name;
static struct personal_place place;
static struct personal_copy example;
static uint8_t seed[KEY_LEN];

static void fill_pair(struct sign_pair *pair, int byte)
{
	uint8_t bytes[KEY_LEN];

	memset(bytes, byte, sizeof(bytes));
	sign_pair_init(pair, bytes);
}

/* These are the values of the page's examples. */
static int set_up(void **)
{
	uint8_t salt[KEY_LEN];

	memset(folder.b, 1, sizeof(folder.b));
	fill_pair(&writer, 2);
	memset(salt, 3, sizeof(salt));
	personal_copy_derive_key(&writer, salt, &sealing);
	memset(seed, 4, sizeof(seed));
	fill_pair(&stranger, 5);
	name = personal_copy_name(&sealing.pub, 0);
	place = (struct personal_place){&folder, bytes_text(name.text)};
	example = (struct personal_copy){.time_ms = 1767225600000,
					 .dir = {7, 9},
					 .path = bytes_text("app/.env"),
					 .dir_len = 4,
					 .contents = bytes_text("KEY=1\n")};
	return sodium_init() < 0;
}

static void seal_example(struct wr *value)
{
	assert_int_equal(
		personal_copy_seal(value, &writer, place, &example, BYTES_OF(sealing.pub.b), seed),
		ERR_OK);
}

static bool opens(const struct wr *value, const struct sign_pair *reader, struct personal_place at)
{
	auto_wr plain = {};

	return personal_copy_open(wr_view(value), reader, at, &plain, &(struct personal_copy){});
}

static void assert_vector(const char *vector, const struct wr *value)
{
	auto_wr expected = {};
	char path[512], digits[3];
	uint8_t byte;

	(void)snprintf(path, sizeof(path), "%s/%s.hex", VECTORS, vector);
	FILE *f = fopen(path, "re");

	assert_non_null(f);
	while (fscanf(f, "%2s", digits) == 1 && ids_unhex(digits, &byte, 1))
		wr_u8(&expected, byte);
	(void)fclose(f);
	assert_int_equal(value->len, expected.len);
	assert_memory_equal(value->at, expected.at, expected.len);
}

static void the_examples_equal_their_vectors(void **)
{
	auto_wr copy = {};
	auto_wr key = {};

	seal_example(&copy);
	assert_vector("personal-copy", &copy);
	personal_copy_put_key(&key, &writer, &folder,
			      &(struct personal_key){sealing.pub, BYTES_OF(stranger.pub.b)});
	assert_vector("personal-key", &key);
}

static void libsodium_alone_opens_a_copy(void **)
{
	uint8_t public[32], secret[32], key[KEY_LEN], plain[256];
	const uint8_t nonce[crypto_aead_xchacha20poly1305_ietf_NPUBBYTES] = {};
	auto_wr value = {};

	seal_example(&value);
	assert_int_equal(seal_x25519(&sealing, public, secret), ERR_OK);
	assert_int_equal(crypto_box_seal_open(key, value.at + 42, 80, public, secret), 0);
	assert_int_equal(crypto_aead_xchacha20poly1305_ietf_decrypt(plain, nullptr, nullptr,
								    value.at + 122, 272, nullptr, 0,
								    nonce, key),
			 0);
	assert_memory_equal(plain + 56, "app/.envKEY=1\n", 14);
}

static void a_copy_counts_only_unchanged_and_in_its_place(void **)
{
	const struct personal_name other = personal_copy_name(&sealing.pub, 1);
	auto_wr value = {};

	seal_example(&value);
	assert_true(opens(&value, &sealing, place));
	assert_false(opens(&value, &stranger, place));
	assert_false(opens(&value, &writer, place)); /* The device key outlives "leave". */
	assert_false(opens(&value, &sealing,
			   (struct personal_place){&(struct folder_id){}, place.name}));
	assert_false(
		opens(&value, &sealing, (struct personal_place){&folder, bytes_text(other.text)}));
	for (size_t k = 0; k < value.len; k++) {
		value.at[k] ^= 1;
		assert_false(opens(&value, &sealing, place));
		value.at[k] ^= 1;
	}
	while (value.len--)
		assert_false(opens(&value, &sealing, place));
}

static void the_largest_copy_fits_and_opens_for_its_last_reader(void **)
{
	static uint8_t contents[PERSONAL_BYTES_MAX], path[PERSONAL_PATH_MAX];
	static struct device_id readers[PERSONAL_READERS_MAX];
	struct personal_copy in = {.path = BYTES_OF(path),
				   .contents = BYTES_OF(contents),
				   .removed_ms = 7,
				   .excludes_folder_keys = true},
			     out;
	auto_wr value = {};
	auto_wr plain = {};

	for (size_t k = 0; k < sizeof(path); k++)
		path[k] = k % 100 == 99 ? '/' : 'a';
	memset(contents, 'c', sizeof(contents));
	for (size_t k = 0; k < ARRAY_LEN(readers); k++)
		readers[k] = k + 1 < ARRAY_LEN(readers) ? stranger.pub : sealing.pub;
	assert_int_equal(personal_copy_seal(&value, &writer, place, &in, BYTES_OF(readers), seed),
			 ERR_OK);
	assert_true(value.len <= XATTR_VALUE_MAX_BYTES);
	assert_true(personal_copy_open(wr_view(&value), &sealing, place, &plain, &out));
	assert_true(bytes_equal(out.path, in.path) && bytes_equal(out.contents, in.contents));
	assert_int_equal(out.removed_ms, 7);
	assert_true(out.excludes_folder_keys);
	assert_true(personal_copy_has_reader(&out, &sealing.pub));
	assert_false(personal_copy_has_reader(&out, &writer.pub));
}

static void a_path_cannot_leave_the_folder(void **)
{
	static const char *const paths[] = {"../.env", "a/../.env", "/.env",
					    "a//.env", "./.env",    "a/"};

	for (size_t k = 0; k < ARRAY_LEN(paths); k++) {
		const struct personal_copy copy = {.path = bytes_text(paths[k])};
		auto_wr value = {};

		assert_int_equal(personal_copy_seal(&value, &writer, place, &copy,
						    BYTES_OF(sealing.pub.b), seed),
				 ERR_OK);
		assert_false(opens(&value, &sealing, place));
	}
}

static void a_key_record_counts_only_for_its_device_and_folder(void **)
{
	struct personal_key key = {sealing.pub, BYTES_OF(stranger.pub.b)};
	auto_wr value = {};

	personal_copy_put_key(&value, &writer, &folder, &key);
	assert_false(personal_copy_get_key(wr_view(&value), &stranger.pub, &folder, &key));
	assert_false(
		personal_copy_get_key(wr_view(&value), &writer.pub, &(struct folder_id){}, &key));
	assert_true(personal_copy_get_key(wr_view(&value), &writer.pub, &folder, &key));
	assert_true(device_equal(&key.sealing_key, &sealing.pub));
	assert_true(bytes_equal(key.computers, BYTES_OF(stranger.pub.b)));
}

static void a_pin_has_the_specified_layout(void **)
{
	const struct personal_pin in = {writer.pub, sealing.pub, 2, 3, true};
	struct personal_pin out;
	auto_wr value = {};

	personal_copy_put_pin(&value, &in);
	assert_int_equal(value.len, 78);
	assert_int_equal(value.at[0], 1);
	assert_memory_equal(value.at + 1, writer.pub.b, 32);
	assert_memory_equal(value.at + 33, sealing.pub.b, 32);
	assert_memory_equal(value.at + 65, "\2\0\0\0\3\0\0\0\0\0\0\0\1", 13);
	struct rd r = rd_of(wr_view(&value));

	assert_true(personal_copy_get_pin(&r, &out));
	assert_true(out.keys == 2 && out.answer_ms == 3 && out.is_doubted);
	assert_false(personal_copy_get_pin(&r, &out));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(the_examples_equal_their_vectors),
		cmocka_unit_test(libsodium_alone_opens_a_copy),
		cmocka_unit_test(a_copy_counts_only_unchanged_and_in_its_place),
		cmocka_unit_test(the_largest_copy_fits_and_opens_for_its_last_reader),
		cmocka_unit_test(a_pin_has_the_specified_layout),
		cmocka_unit_test(a_path_cannot_leave_the_folder),
		cmocka_unit_test(a_key_record_counts_only_for_its_device_and_folder)};

	return cmocka_run_group_tests(tests, set_up, nullptr);
}
