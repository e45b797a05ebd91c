// SPDX-License-Identifier: MIT
/* test_paper_wire.c - PAPER and a bucket's keys match their examples, and serve only their key */
#include "base/cleanup.h"
#include "codec/bucket_format.h"
#include "codec/paper_wire.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

static struct sign_pair key, other;
static uint8_t nonce[PAPER_WIRE_NONCE], seed[32];
static struct paper_wire_folders folders, got;

static int set_up(void **state)
{
	(void)state;
	memset(seed, 0x11, sizeof(seed));
	sign_pair_init(&key, seed);
	memset(seed, 0x33, sizeof(seed));
	sign_pair_init(&other, seed);
	memset(nonce, 0x22, sizeof(nonce));
	for (size_t k = 0; k < PAPER_WIRE_FOLDERS_MAX; k++)
		memset(folders.at[k].b, (int)(0x42 + k), HASH_LEN);
	return 0;
}

static void assert_example(const char *path, struct bytes made)
{
	char text[1024] = "", *at = text;
	FILE *f = fopen(path, "re");

	assert_non_null(f);
	assert_int_equal(fread(text, 1, sizeof(text) - 1, f), 3 * made.len);
	assert_int_equal(fclose(f), 0);
	for (size_t k = 0; k < made.len; k++)
		assert_int_equal(strtoul(at, &at, 16), made.at[k]);
}

static struct bytes body_of(const struct wr *w)
{
	assert_int_equal(w->at[0] << 8 | w->at[1], w->len - 2);
	return (struct bytes){w->at + 2, w->len - 2};
}

static bool is_accepted(struct bytes message, const struct device_id *by)
{
	struct paper_wire_request request;

	return !paper_wire_decode_request(message, &request) && paper_wire_names(&request, by) &&
	       paper_wire_proves(&request, by);
}

static void test_request(void **state)
{
	auto_wr w = {0};

	(void)state;
	paper_wire_encode_request(&w, &key, nonce);
	assert_example(VECTORS "/paper-request.hex", wr_view(&w));
	const struct bytes body = body_of(&w);

	assert_true(is_accepted(body, &key.pub));
	assert_false(is_accepted(body, &other.pub));
	for (size_t k = 0; k < body.len; k++) {
		assert_false(is_accepted((struct bytes){body.at, k}, &key.pub));
		w.at[2 + k] ^= 1;
		assert_false(is_accepted(body, &key.pub));
		w.at[2 + k] ^= 1;
	}
	wr_u8(&w, 0);
	assert_false(is_accepted((struct bytes){w.at + 2, w.len - 2}, &key.pub));
}

/* Every member of a folder knows the public key. */
static void test_the_public_key_proves_nothing(void **state)
{
	struct sign_pair claimed = other;
	struct paper_wire_request request;
	auto_wr w = {0};

	(void)state;
	claimed.pub = key.pub;
	paper_wire_encode_request(&w, &claimed, nonce);
	assert_int_equal(paper_wire_decode_request(body_of(&w), &request), ERR_OK);
	assert_true(paper_wire_names(&request, &key.pub));
	assert_false(paper_wire_proves(&request, &key.pub));
}

static void encode_answer(struct wr *w, size_t count)
{
	struct paper_wire_request request;

	memcpy(request.nonce, nonce, sizeof(nonce));
	folders.count = count;
	wr_reset(w);
	assert_int_equal(paper_wire_encode_answer(w, &request, &key.pub, &folders, seed), ERR_OK);
	assert_int_equal(paper_wire_decode_answer(body_of(w), &key, nonce, &got), ERR_OK);
	assert_int_equal(got.count, count);
	assert_memory_equal(got.at, folders.at, count * HASH_LEN);
}

static void test_answer(void **state)
{
	auto_wr w = {0};

	(void)state;
	encode_answer(&w, 2);
	assert_example(VECTORS "/paper-answer.hex", wr_view(&w));
	const struct bytes body = body_of(&w);

	assert_int_equal(paper_wire_decode_answer(body, &other, nonce, &got), ERR_FORGED);
	assert_int_equal(paper_wire_decode_answer(body, &key, seed, &got), ERR_FORGED);
	for (size_t k = 0; k < body.len; k++) {
		assert_true(
			paper_wire_decode_answer((struct bytes){body.at, k}, &key, nonce, &got));
		w.at[2 + k] ^= 1;
		assert_int_equal(paper_wire_decode_answer(body, &key, nonce, &got), ERR_FORGED);
		w.at[2 + k] ^= 1;
	}
	encode_answer(&w, PAPER_WIRE_FOLDERS_MAX);
	wr_raw(&w, seed, HASH_LEN);
	assert_int_equal(
		paper_wire_decode_answer((struct bytes){w.at + 2, w.len - 2}, &key, nonce, &got),
		ERR_MALFORMED);
}

static void test_bucket_keys(void **state)
{
	const struct device_id keys[] = {other.pub, {{0}}, key.pub};
	struct folder_id id;
	auto_wr w = {0};

	(void)state;
	bucket_format_encode_keys(&w, folders.at, &key.pub, 1);
	assert_example(VECTORS "/bucket-keys.hex", wr_view(&w));
	assert_int_equal(bucket_format_open_keys(wr_view(&w), &other, &id), ERR_FORGED);
	for (size_t k = 0; k < w.len; k++)
		assert_true(bucket_format_open_keys((struct bytes){w.at, k}, &key, &id));
	wr_reset(&w);
	bucket_format_encode_keys(&w, folders.at, keys, ARRAY_LEN(keys)); /* One is invalid. */
	assert_int_equal(w.len, BUCKET_FORMAT_HEAD + 2 * BUCKET_FORMAT_KEYS_ENTRY);
	assert_int_equal(bucket_format_open_keys(wr_view(&w), &key, &id), ERR_OK);
	assert_memory_equal(&id, folders.at, sizeof(id));
	w.at[4]++;
	assert_int_equal(bucket_format_open_keys(wr_view(&w), &key, &id), ERR_VERSION);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_request),
		cmocka_unit_test(test_the_public_key_proves_nothing),
		cmocka_unit_test(test_answer),
		cmocka_unit_test(test_bucket_keys),
	};

	return cmocka_run_group_tests(tests, set_up, NULL);
}
