// SPDX-License-Identifier: MIT
/* test_base64.c - base64url: known values, and that each byte string has exactly one text */
#include "codec/base64.h"
#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static bool decodes(const char *text, size_t room)
{
	uint8_t bytes[16];
	size_t len;

	return base64_decode(bytes_text(text), bytes, room, &len);
}

static void known_values_encode_and_decode(void **state)
{
	static const char *const pairs[][2] = {
		{"", ""}, {"f", "Zg"}, {"fo", "Zm8"}, {"foo", "Zm9v"}, {"\xfb\xff", "-_8"}};
	char text[8];
	uint8_t bytes[8];
	size_t len;

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(pairs); k++) {
		base64_encode(bytes_text(pairs[k][0]), text, sizeof(text));
		assert_string_equal(text, pairs[k][1]);
		assert_true(base64_decode(bytes_text(text), bytes, sizeof(bytes), &len));
		assert_true(bytes_equal((struct bytes){bytes, len}, bytes_text(pairs[k][0])));
	}
}

static void only_the_url_alphabet_is_accepted(void **state)
{
	static const char alphabet[] =
		"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";

	(void)state;
	for (int c = 1; c <= UINT8_MAX; c++) {
		const char text[] = {'A', 'A', 'A', (char)c, 0};

		assert_int_equal(decodes(text, 3), strchr(alphabet, c) != NULL);
	}
}

static void other_spellings_are_refused(void **state)
{
	(void)state;
	assert_false(decodes("Zg==", 16)); /* padding */
	assert_false(decodes("Zh", 16)); /* set bits after the last byte */
	assert_false(decodes("Zm9", 16));
	assert_false(decodes("Zm9vA", 16)); /* a digit that completes no byte */
}

static void too_little_room_is_refused(void **state)
{
	(void)state;
	assert_true(decodes("Zm9v", 3));
	assert_false(decodes("Zm9v", 2));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(known_values_encode_and_decode),
		cmocka_unit_test(only_the_url_alphabet_is_accepted),
		cmocka_unit_test(other_spellings_are_refused),
		cmocka_unit_test(too_little_room_is_refused),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
