// SPDX-License-Identifier: MIT
/* test_names.c - names of conflict copies: where they are split, dated and shortened */
#include "replica/tree/names.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
/* cmocka wants the above first */
#include <cmocka.h>

static void expect_name(const char *name, uint64_t ms, const char *want)
{
	uint8_t buf[NAME_BYTES_MAX + 1];
	size_t len = names_conflict(bytes_text(name), ms << 16, "dev", buf);

	buf[len] = 0;
	assert_string_equal((const char *)buf, want);
}

static void test_names_are_split_at_the_last_dot(void **state)
{
	(void)state;
	expect_name("report.odt", 0, "report (conflict dev 1970-01-01 000000).odt");
	expect_name("a.tar.gz", 0, "a.tar (conflict dev 1970-01-01 000000).gz");
	expect_name("plain", 0, "plain (conflict dev 1970-01-01 000000)");
	expect_name(".profile", 0, ".profile (conflict dev 1970-01-01 000000)");
	expect_name("v. 2", 0, "v. 2 (conflict dev 1970-01-01 000000)");
	expect_name("end.", 0, "end (conflict dev 1970-01-01 000000).");
}

static void test_names_are_dated_in_utc(void **state)
{
	(void)state;
	expect_name("f", UINT64_C(951782399) * 1000, "f (conflict dev 2000-02-28 235959)");
	expect_name("f", UINT64_C(951782400) * 1000, "f (conflict dev 2000-02-29 000000)");
	expect_name("f", UINT64_C(1795010636) * 1000, "f (conflict dev 2026-11-18 140356)");
	expect_name("f", UINT64_C(4107542400) * 1000, "f (conflict dev 2100-03-01 000000)");
	expect_name("f", UINT64_C(946684799) * 1000, "f (conflict dev 1999-12-31 235959)");
	expect_name("f", UINT64_C(946684800) * 1000 + 999, "f (conflict dev 2000-01-01 000000)");
}

/* However long the name, the result fits, keeps its extension and cuts no character in two. */
static void test_names_are_shortened_in_their_stem(void **state)
{
	(void)state;
	uint8_t name[NAME_BYTES_MAX], buf[NAME_BYTES_MAX + 1], more[NAME_BYTES_MAX + 1];

	for (size_t both = 2; both < 2 * (NAME_BYTES_MAX + 1u); both++) {
		const size_t len = both / 2;
		memset(name, 'x', sizeof(name));
		for (size_t k = both % 2; k + 1 < len; k += 2) /* at even and at odd places */
			memcpy(name + k, "\xc3\xa4", 2);
		if (len > 8)
			memcpy(name + len - 5, "z.txt", 5);
		if (len > 8 && name[len - 6] == 0xc3) /* half a character */
			name[len - 6] = 'x';
		size_t got = names_conflict((struct bytes){name, len}, 0, "dev", buf);
		assert_true(got <= NAME_BYTES_MAX && name_ok((struct bytes){buf, got}));
		assert_true(len <= 8 || memcmp(buf + got - 4, ".txt", 4) == 0);
		const uint8_t *blank = memchr(buf, ' ', got);
		assert_true(blank && (blank == buf || blank[-1] != 0xc3));
		for (uint32_t try = 0; try < 70; try++) {
			size_t n = names_further((struct bytes){buf, got}, (struct inode_id){1, 2},
						 try, more);
			assert_true(n <= NAME_BYTES_MAX && name_ok((struct bytes){more, n}));
		}
	}
	memset(name, '.', sizeof(name)); /* an extension as long as the name can be */
	size_t got = names_conflict(BYTES_OF(name), 0, "a/b", buf);
	assert_true(got <= NAME_BYTES_MAX && name_ok((struct bytes){buf, got}));
}

/* The stem is as long as it can be: up to the last character that goes in whole.  Bytes that are no
 * UTF-8 are cut anywhere. */
static void test_names_keep_what_fits(void **state)
{
	static const char *const chars[] = {"x", "\xc3\xa4", "\xe2\x82\xac", "\xf0\x9d\x84\x9e",
					    "\x80"};
	const size_t added = strlen(" (conflict dev 1970-01-01 000000)");
	char name[NAME_BYTES_MAX + 1];
	uint8_t buf[NAME_BYTES_MAX];

	(void)state;
	for (size_t c = 0; c < ARRAY_LEN(chars); c++) {
		const size_t wide = strlen(chars[c]);
		for (size_t from = 1; from <= wide; from++) {
			size_t len = from, want = NAME_BYTES_MAX - added;
			memset(name, 'x', from);
			for (; len + wide <= NAME_BYTES_MAX; len += wide)
				memcpy(name + len, chars[c], wide);
			want = from + (want - from) / wide * wide;
			const size_t got =
				names_conflict((struct bytes){(uint8_t *)name, len}, 0, "dev", buf);
			assert_int_equal(got, want + added);
			assert_memory_equal(buf, name, want);
		}
	}
	/* An extension stays while one byte of the stem does. */
	for (size_t ext = NAME_BYTES_MAX - added - 2; ext < NAME_BYTES_MAX - added + 2; ext++) {
		const bool fits = 1 + ext + added <= NAME_BYTES_MAX;
		memset(name, 'x', sizeof(name));
		name[2] = '.';
		const struct bytes whole = {(uint8_t *)name, 2 + ext};
		assert_int_equal(names_conflict(whole, 0, "dev", buf), NAME_BYTES_MAX);
		assert_int_equal(buf[NAME_BYTES_MAX - 1], fits ? 'x' : ')');
	}
}

#define ALL "797490cec3a621383bbb3879da83e20f2cc75042608c5e689a6ebf1948b89ff6"

/* All members come to the same names, of whatever version: these do not change. */
static void test_names_are_the_same_for_ever(void **state)
{
	static const struct {
		uint32_t try;
		const char *want;
	} tries[] = {{0, "f 7974.c"}, {1, "f 79749.c"}, {60, "f " ALL ".c"}, {61, "f " ALL "61.c"}};
	const struct inode_id id = {0x0102030405060708, 0x1112131415161718};
	uint8_t buf[NAME_BYTES_MAX + 1];

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(tries); k++) {
		buf[names_further(bytes_text("f.c"), id, tries[k].try, buf)] = 0;
		assert_string_equal((const char *)buf, tries[k].want);
	}
}

/* Each further try is another name, without end. */
static void test_names_never_run_out(void **state)
{
	(void)state;
	uint8_t last[NAME_BYTES_MAX + 1], buf[NAME_BYTES_MAX + 1];
	size_t last_len = 0;

	for (uint32_t try = 0; try < 200; try++) {
		size_t len = names_further(bytes_text("f.c"), (struct inode_id){1, 2}, try, buf);
		assert_true(try == 0 || len != last_len || memcmp(buf, last, len) != 0);
		memcpy(last, buf, len);
		last_len = len;
	}
}

/* What happens to stand behind a name in memory has no say. */
static void expect_original(const char *name, const char *want)
{
	static const char *const behind[] = {"", ")", "0)", " abcd", ".c", "x", "(conflict "};
	uint8_t buf[NAME_BYTES_MAX];
	char text[2 * NAME_BYTES_MAX];

	for (size_t k = 0; k < ARRAY_LEN(behind); k++) {
		size_t len = 77;
		snprintf(text, sizeof(text), "%s%s", name, behind[k]);
		bool is = names_original((struct bytes){(uint8_t *)text, strlen(name)}, buf, &len);
		assert_int_equal(is, want != NULL);
		if (want)
			assert_true(bytes_equal((struct bytes){buf, len}, bytes_text(want)));
		else
			assert_int_equal(len, 77);
	}
}

/* A name that was cut is the name of a copy from its date on, and not before. */
static void test_names_cut_short(void **state)
{
	static const char whole[] = "f (conflict a)v 1999-12-29 195959) abcd.c";
	const size_t dated = strlen("f (conflict a)v 1999-12-29 195959)");
	uint8_t buf[NAME_BYTES_MAX];

	(void)state;
	for (size_t len = 0; len < sizeof(whole); len++) {
		size_t got;
		bool is = names_original((struct bytes){(const uint8_t *)whole, len}, buf, &got);
		/* " abc" is nothing that was added. */
		assert_int_equal(is, len == dated || len >= dated + 5);
		assert_true(!is || got == 1 + (len > dated + 5 ? len - dated - 5 : 0));
	}
}

/* A copy's name tells what it is a copy of; what only looks a little like one tells nothing. */
static void test_names_tell_the_original(void **state)
{
	(void)state;
	static const char *const names[] = {
		"report.odt", "a.tar.gz", "plain",   ".profile",
		"v. 2",       "end.",     "a (b).c", "x (conflict x).y"};
	uint8_t copy[NAME_BYTES_MAX], more[NAME_BYTES_MAX], back[NAME_BYTES_MAX];
	size_t len;

	for (size_t k = 0; k < ARRAY_LEN(names); k++) {
		const char *devices[] = {"dev", "my (old) box", "a)b 2026-01-01 000000"};
		for (size_t d = 0; d < ARRAY_LEN(devices); d++) {
			const struct bytes c = {copy,
						names_conflict(bytes_text(names[k]),
							       (UINT64_C(1795010636000) << 16) + k,
							       devices[d], copy)};
			assert_true(names_original(c, back, &len));
			assert_true(bytes_equal((struct bytes){back, len}, bytes_text(names[k])));
			for (uint32_t try = 0; try < 3; try++) {
				const struct bytes m = {
					more, names_further(c, (struct inode_id){1, k}, try, more)};
				assert_true(names_original(m, back, &len));
				assert_true(bytes_equal((struct bytes){back, len},
							bytes_text(names[k])));
			}
		}
	}
	expect_original("f (conflict dev 10000-01-01 000000)", "f");
	expect_original("f (conflict a 2026-01-01 000000) (conflict b 2026-01-01 000000).c",
			"f (conflict a 2026-01-01 000000).c");
	expect_original("", NULL);
	expect_original("f", NULL);
	expect_original(" (conflict dev 2026-01-01 000000)", NULL);
	expect_original("f (conflict dev 2026-01-01 00000)", NULL);
	expect_original("f (conflict dev 2026-01-01 000000", NULL);
	expect_original("f (conflict dev 026-01-01 000000)", NULL);
	expect_original("f (conflict dev 2026-1-01 000000)", NULL);
	expect_original("f (conflict dev 2026-01-01 000000) and more", NULL);
	expect_original("f (conflict dev 2026-01-01 000000) abc.d", NULL);
	expect_original("f (conflict dev 2026-01-01 000000).a b", NULL);
	expect_original("f (conflict ", NULL);
	expect_original("f (conflict )", NULL);
	expect_original("f (conflict  2026-01-01 000000)", "f"); /* of a device without a name */
	expect_original("f (conflict 02026-01-01 000000)", NULL);
	expect_original("f (conflict dev2026-01-01 000000)", NULL);
	expect_original("f (conflict a dev2026-01-01 000000)", NULL);
	expect_original("f (conflict dev 2026-01-0a 000000)", NULL);
	expect_original("f (conflict dev 2026-01--1 000000)", NULL);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_names_are_split_at_the_last_dot),
		cmocka_unit_test(test_names_are_dated_in_utc),
		cmocka_unit_test(test_names_are_shortened_in_their_stem),
		cmocka_unit_test(test_names_tell_the_original),
		cmocka_unit_test(test_names_never_run_out),
		cmocka_unit_test(test_names_keep_what_fits),
		cmocka_unit_test(test_names_are_the_same_for_ever),
		cmocka_unit_test(test_names_cut_short),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
