// SPDX-License-Identifier: MIT
/* test_sigv4.c - signatures for the example key of AWS, hashes and percent-encoding */
#include "s3/sha256.h"
#include "s3/sigv4.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define EMPTY_HASH "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"

static void test_listing_example(void **state)
{
	static const char expected[] =
		"host: examplebucket.s3.amazonaws.com\0"
		"x-amz-content-sha256: " EMPTY_HASH "\0"
		"x-amz-date: 20130524T000000Z\0"
		"Authorization: AWS4-HMAC-SHA256 "
		"Credential=EXAMPLE/20130524/us-east-1/s3/aws4_request, "
		"SignedHeaders=host;x-amz-content-sha256;x-amz-date, "
		"Signature=34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7";
	const struct s3_settings keys = {.access_key = "EXAMPLE",
					 .secret_key = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"};
	struct wr out = {0};

	(void)state;
	sigv4_sign(&(struct sigv4_request){"GET", "examplebucket.s3.amazonaws.com", "/",
					   "max-keys=2&prefix=J", EMPTY_HASH, "us-east-1",
					   1369353600, NULL},
		   &keys, &out);
	assert_int_equal(out.len, sizeof(expected));
	assert_memory_equal(out.at, expected, sizeof(expected));
	wr_fini(&out);
}

static void test_both_implementations_of_the_hash(void **state)
{
	char hex[SHA256_HEX_SIZE];

	(void)state;
	for (int i = 0; i < 2; i++, sha256_init()) {
		sha256_hex((struct bytes){0}, hex);
		assert_string_equal(hex, EMPTY_HASH);
		sha256_hex(bytes_text("abc"), hex);
		assert_string_equal(
			hex, "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad");
	}
}

static void test_encoding(void **state)
{
	struct wr out = {0};

	(void)state;
	sigv4_encode(&out, BYTES_OF("aZ9-._~/ +*\xc3\xa9"), true);
	sigv4_encode(&out, bytes_text("/="), false);
	wr_u8(&out, 0);
	assert_string_equal((const char *)out.at, "aZ9-._~/%20%2B%2A%C3%A9%00%2F%3D");
	wr_fini(&out);
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(test_listing_example),
					   cmocka_unit_test(test_both_implementations_of_the_hash),
					   cmocka_unit_test(test_encoding)};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
