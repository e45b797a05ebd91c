// SPDX-License-Identifier: MIT
/* test_recovery_page.c - in every layout, a mistake names its key and spares the others */
#include "codec/recovery_page.h"
#include "codec/words.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define KEYS 3

static const struct layout {
	const char *heading, *line_end, *folder;
	size_t per_line;
} layouts[] = {
	{"# Recovery key sheet-1a2b of the peerfs folder \"docs\"\n", "\n 2 ", "docs", 8},
	{"# Recovery key sheet-1a2b of the\npeerfs folder \"family\"\n", "\r\n", "family", 4},
	{"Anna's key for \xe2\x80\x9cmusic\xe2\x80\x9d\n", "\nPage 1 of 2\n", "music", 34},
	{"My photos\n", "\n> ", "", 8},
	{"", "\n", "", 1},
	{"", " ", "", RECOVERY_KEY_WORDS},
};

static const struct mistake {
	const char *typed; /* instead of one word */
	enum recovery_flaw flaw;
	size_t words;
} mistakes[] = {
	{"", RECOVERY_WRONG_LENGTH, 67},
	{"zebra zebra", RECOVERY_WRONG_LENGTH, 69},
	{"zebra", RECOVERY_WRONG_CHECKSUM, 68},
	{"zebar", RECOVERY_UNKNOWN_WORD, 68},
};

static struct recovery_page page;

static void make_key(size_t number, uint8_t ret[RECOVERY_KEY_WORDS])
{
	for (size_t k = 0; k < RECOVERY_KEY_WORDS; k++)
		ret[k] = (uint8_t)(number + 2 * k);
	recovery_page_set_checksum(ret);
}

/* Parse a page of count keys, on which the word at one position is replaced. */
static enum err parse(const struct layout *l, size_t count, size_t position, const char *typed)
{
	uint8_t key[RECOVERY_KEY_WORDS];
	struct wr text = {0};

	for (size_t number = 0; number < count; number++) {
		make_key(number, key);
		wr_bytes(&text, bytes_text(l->heading));
		for (size_t k = 0; k < sizeof(key); k++) {
			const bool is_wrong = number * sizeof(key) + k == position;

			if (k)
				wr_bytes(&text, bytes_text(k % l->per_line ? " " : l->line_end));
			wr_bytes(&text, bytes_text(is_wrong ? typed : words_at(key[k])));
		}
		wr_u8(&text, '\n');
	}
	const enum err e = recovery_page_parse(wr_view(&text), &page);

	wr_fini(&text);
	return e;
}

static void expect_valid(size_t number)
{
	uint8_t key[RECOVERY_KEY_WORDS];

	make_key(number, key);
	assert_int_equal(page.keys[number].flaw, RECOVERY_VALID);
	assert_memory_equal(page.keys[number].bytes, key, sizeof(key));
}

static void try_mistake(const struct layout *l, const struct mistake *m, size_t position)
{
	const size_t flawed = position / RECOVERY_KEY_WORDS;

	assert_int_equal(parse(l, KEYS, position, m->typed), ERR_OK);
	assert_int_equal(page.count, KEYS);
	assert_int_equal(page.keys[flawed].flaw, m->flaw);
	assert_int_equal(page.keys[flawed].words, m->words);
	assert_string_equal(page.keys[flawed].folder, l->folder);
	if (m->flaw == RECOVERY_UNKNOWN_WORD) {
		assert_int_equal(page.keys[flawed].unknown_at, position % RECOVERY_KEY_WORDS + 1);
		assert_string_equal(page.keys[flawed].unknown, m->typed);
	}
	for (size_t k = 1; k < KEYS; k++)
		expect_valid((flawed + k) % KEYS);
}

static void test_one_mistake(void **state)
{
	static const size_t positions[] = {1, 30, 67, 68, 100, 135, 136, 170, 203};

	(void)state;
	for (size_t l = 0; l < ARRAY_LEN(layouts); l++)
		for (size_t m = 0; m < ARRAY_LEN(mistakes); m++)
			for (size_t k = 0; k < ARRAY_LEN(positions); k++)
				try_mistake(&layouts[l], &mistakes[m], positions[k]);
}

static void test_headings_with_words_of_the_list(void **state)
{
	static const char *const headings[] = {"family\n", "Office laptop:\n", "Key: "};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(headings); k++) {
		assert_int_equal(parse(&(struct layout){headings[k], "\n", "", 8}, 2, SIZE_MAX, ""),
				 ERR_OK);
		assert_int_equal(page.count, 2);
		expect_valid(0);
		expect_valid(1);
	}
}

static void test_limits(void **state)
{
	(void)state;
	assert_int_equal(parse(layouts, 0, SIZE_MAX, ""), ERR_OK);
	assert_int_equal(page.count, 0);
	assert_int_equal(parse(layouts, OFFERS_MAX, SIZE_MAX, ""), ERR_OK);
	expect_valid(OFFERS_MAX - 1);
	assert_int_equal(parse(layouts, OFFERS_MAX + 1, SIZE_MAX, ""), ERR_FBIG);
	assert_int_equal(parse(layouts, 2 * OFFERS_MAX + 1, SIZE_MAX, ""), ERR_FBIG);
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_one_mistake),
		cmocka_unit_test(test_headings_with_words_of_the_list),
		cmocka_unit_test(test_limits),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
