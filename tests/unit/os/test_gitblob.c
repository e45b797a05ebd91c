// SPDX-License-Identifier: MIT
/* test_gitblob.c - the ids that "git hash-object" gives, with SHA-1 and with SHA-256 */
#include "os/gitblob.h"
#include "os/rand.h"
#include <setjmp.h>
#include <sodium.h>
#include <stdarg.h>
/* cmocka needs the headers above, and has its own fail(). */
#undef fail
#include <cmocka.h>

static struct bytes read_letters(void *remaining)
{
	static const uint8_t letters[] = "xxxxxxx";
	size_t *left = remaining;
	const size_t len = MIN(*left, sizeof(letters) - 1);

	*left -= len;
	return (struct bytes){letters, len};
}

static void ids_are_those_of_git(void **state)
{
	static const struct {
		size_t size;
		const char *id;
	} rows[] = {
		{0, "e69de29bb2d1d6434b8b29ae775ad8c2e48c5391"},
		{47, "719ddd7888a02660234770b651274214ff7df239"},
		{48, "3b3abca28de4b8ce6ea9dac5da512120ed7c5a0c"},
		{56, "355e203863c368f0404d7fc7ae4761122c117dd2"},
		{1000, "14c7dfdd4258dec5c0e9d2e919bd249bd674be1f"},
		{48, "8fc63468a87c9f8894b375f6ed954d63c39a84ea262a0e4189815ff45ca47152"},
	};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(rows); k++) {
		const size_t size = rows[k].size;
		uint8_t bytes[32];
		struct bytes id = {bytes, 0};

		assert_int_equal(sodium_hex2bin(bytes, sizeof(bytes), rows[k].id,
						strlen(rows[k].id), nullptr, &id.len, nullptr),
				 0);
		assert_true(gitblob_has_id(id, size, read_letters, &(size_t){size}));
		assert_false(gitblob_has_id(id, size, read_letters, &(size_t){size + 1}));
		bytes[id.len - 1] ^= 1;
		assert_false(gitblob_has_id(id, size, read_letters, &(size_t){size}));
	}
}

int main(void)
{
	const struct CMUnitTest tests[] = {cmocka_unit_test(ids_are_those_of_git)};

	rand_init();
	return cmocka_run_group_tests(tests, nullptr, nullptr);
}
