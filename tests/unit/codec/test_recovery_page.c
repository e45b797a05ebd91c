// SPDX-License-Identifier: MIT
/* test_recovery_page.c - in every layout, a slip is corrected, and worse spares the other keys */
#include "base/rng.h"
#include "codec/recovery_page.h"
#include "codec/words.h"
#include <setjmp.h>
#include <stdarg.h>
/* cmocka needs the headers above. */
#include <cmocka.h>

#define KEYS 3
#define SLIP_SEEDS 100

static const struct layout {
	const char *heading, *line_end, *folder;
	size_t per_line;
} layouts[] = {
	{"# Recovery key sheet-1a2b of the peerfs folder \"docs\"\n", "\n 2 ", "docs", 8},
	{"# Recovery key sheet-1a2b of the\npeerfs folder \"family\"\n", "\r\n", "family", 4},
	{"Anna's key for \xe2\x80\x9cmusic\xe2\x80\x9d\n", "\nPage 1 of 2\n", "music", 34},
	{"My photos\n", "\n> ", "", 8},
	{"", "\n", "", 1},
	{"", " ", "", RECOVERY_LONG_WORDS},
};

static const struct mistake {
	const char *typed; /* instead of one word */
	enum recovery_flaw flaw;
	size_t words;
} mistakes[] = {
	{"", RECOVERY_VALID, 67},
	{"zebra", RECOVERY_VALID, 68},
	{"xylophone", RECOVERY_VALID, 68},
	{"zebra zebra", RECOVERY_WRONG_LENGTH, 69},
	{"xylophone zebra", RECOVERY_UNKNOWN_WORD, 69},
};

static struct recovery_page page;

static struct recovery_words make_words(size_t count, uint8_t start)
{
	struct recovery_words w;
	struct folder_id folder;
	uint8_t random[32];

	for (size_t k = 0; k < 32; k++) {
		folder.b[k] = (uint8_t)(start + 2 * k);
		random[k] = (uint8_t)(start + 64 + 2 * k);
	}
	recovery_words_init(&w, count, random);
	recovery_words_set_folder(&w, &folder);
	return w;
}

static void make_key(size_t number, uint8_t ret[RECOVERY_LONG_WORDS])
{
	const struct recovery_words w = make_words(RECOVERY_LONG_WORDS, (uint8_t)number);

	memcpy(ret, w.at, w.count);
}

/* Parse a page of count keys, on which the word at one position is replaced. */
static enum err parse(const struct layout *l, size_t count, size_t position, const char *typed)
{
	uint8_t key[RECOVERY_LONG_WORDS];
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
	uint8_t key[RECOVERY_LONG_WORDS];

	make_key(number, key);
	assert_int_equal(page.keys[number].flaw, RECOVERY_VALID);
	assert_memory_equal(page.keys[number].words.at, key, sizeof(key));
}

static void try_mistake(const struct layout *l, const struct mistake *m, size_t position)
{
	const size_t flawed = position / RECOVERY_LONG_WORDS;

	assert_int_equal(parse(l, KEYS, position, m->typed), ERR_OK);
	assert_int_equal(page.count, KEYS);
	assert_int_equal(page.keys[flawed].flaw, m->flaw);
	assert_int_equal(page.keys[flawed].typed, m->words);
	assert_string_equal(page.keys[flawed].folder, l->folder);
	if (m->flaw == RECOVERY_UNKNOWN_WORD) {
		assert_int_equal(page.keys[flawed].unknown_at, position % RECOVERY_LONG_WORDS + 1);
		assert_string_equal(page.keys[flawed].mistake, "xylophone");
	}
	for (size_t k = m->flaw ? 1 : 0; k < KEYS; k++)
		expect_valid((flawed + k) % KEYS);
}

static void test_one_mistake(void **state)
{
	static const size_t positions[] = {1, 66, 100, 137, 202};

	(void)state;
	for (size_t l = 0; l < ARRAY_LEN(layouts); l++)
		for (size_t m = 0; m < ARRAY_LEN(mistakes); m++)
			try_mistake(&layouts[l], &mistakes[m],
				    positions[(l + m) % ARRAY_LEN(positions)]);
}

static void test_headings_with_words_of_the_list(void **state)
{
	static const char *const headings[] = {"family\n", "Office laptop:\n",
					       "Key: ", "Recovery sheet docs\n"};

	(void)state;
	for (size_t k = 0; k < ARRAY_LEN(headings); k++) {
		assert_int_equal(parse(&(struct layout){headings[k], "\n", "", 8}, 2, SIZE_MAX, ""),
				 ERR_OK);
		assert_int_equal(page.count, 2);
		expect_valid(0);
		expect_valid(1);
		if (k < 2) { /* A slip after a short heading is corrected too. */
			assert_int_equal(
				parse(&(struct layout){headings[k], "\n", "", 8}, 1, 40, ""),
				ERR_OK);
			expect_valid(0);
		}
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

/* ---- slips ---- */

struct copy {
	size_t count;
	uint8_t at[RECOVERY_LONG_WORDS + 2];
};

static void slip(struct copy *c, enum recovery_slip_kind kind, size_t at, uint8_t change)
{
	const uint8_t word = c->at[at];

	if (kind == SLIP_MISSING)
		memmove(c->at + at, c->at + at + 1, --c->count - at);
	if (kind == SLIP_EXTRA)
		memmove(c->at + at + 1, c->at + at, c->count++ - at);
	if (kind == SLIP_EXTRA || kind == SLIP_WRONG)
		c->at[at] = word ^ change;
	if (kind == SLIP_SWAPPED) {
		c->at[at] = c->at[at + 1];
		c->at[at + 1] = word;
	}
}

static struct copy copy_of(const struct recovery_words *w)
{
	struct copy c = {.count = w->count};

	memcpy(c.at, w->at, w->count);
	return c;
}

/* Write each word whole, as its first three letters, or with a wrong ending. */
static void parse_copy(const struct copy *c, struct rng *rng)
{
	struct wr text = {0};

	for (size_t k = 0; k < c->count; k++) {
		const uint64_t style = rng_below(rng, 3);
		const char *word = words_at(c->at[k]);

		wr_raw(&text, word, style ? WORDS_DISTINCT : strlen(word));
		wr_bytes(&text, bytes_text(style == 2 ? "xx" : ""));
		wr_u8(&text, k % 8 == 7 ? '\n' : ' ');
	}
	assert_int_equal(recovery_page_parse(wr_view(&text), &page), ERR_OK);
	assert_int_equal(page.count, 1);
	wr_fini(&text);
}

static void test_any_slip_is_corrected(void **state)
{
	(void)state;
	for (uint64_t seed = 0; seed < SLIP_SEEDS; seed++) {
		const enum recovery_slip_kind kind = (enum recovery_slip_kind)(1 + seed % 4);
		const size_t count = seed % 20 < 4 ? RECOVERY_LONG_WORDS : RECOVERY_SHORT_WORDS;
		const struct recovery_words w = make_words(count, (uint8_t)seed);
		const size_t positions = count + (kind == SLIP_EXTRA) - (kind == SLIP_SWAPPED);
		struct copy c = copy_of(&w);
		struct rng rng;

		rng_init_number(&rng, seed);
		const size_t at = seed < 8 ? positions - 1 : rng_below(&rng, positions);

		slip(&c, kind, at, (uint8_t)(1 + rng_below(&rng, 255)));
		parse_copy(&c, &rng);
		assert_int_equal(page.keys->flaw, RECOVERY_VALID);
		assert_memory_equal(&page.keys->words.at, w.at, sizeof(w.at));
		assert_int_equal(page.trailing_words, 0);
		assert_int_equal(page.keys->slip.kind, kind);
		assert_int_equal(page.keys->slip.at, at);
	}
}

static void test_two_slips_give_no_key(void **state)
{
	(void)state;
	for (uint64_t seed = 0; seed < SLIP_SEEDS / 4; seed++) {
		const struct recovery_words w = make_words(RECOVERY_SHORT_WORDS, (uint8_t)seed);
		struct copy c = copy_of(&w);
		struct rng rng;

		rng_init_number(&rng, seed);
		slip(&c, SLIP_WRONG, rng_below(&rng, 8), 1);
		slip(&c, (enum recovery_slip_kind)(1 + seed % 4), 10 + rng_below(&rng, 5), 1);
		parse_copy(&c, &rng);
		assert_int_not_equal(page.keys->flaw, RECOVERY_VALID);
	}
}

/* These two keys differ in two words.  The copy has one word of each. */
static void test_no_guess_between_two_keys(void **state)
{
	static const uint8_t keys[2][RECOVERY_SHORT_WORDS] = {
		{123, 214, 2,  2,  40, 41, 42, 43, 44, 45, 46, 47,
		 48,  49,  50, 51, 52, 53, 54, 55, 76, 7,  42, 32},
		{158, 246, 2,  2,  40, 41, 42, 43, 44, 45, 46, 47,
		 48,  49,  50, 51, 52, 53, 54, 55, 76, 7,  42, 32}};
	int typed[RECOVERY_SHORT_WORDS];
	struct recovery_words w;
	struct rng rng;

	(void)state;
	for (size_t number = 0; number < 2; number++) {
		for (size_t k = 0; k < RECOVERY_SHORT_WORDS; k++)
			typed[k] = keys[number][k];
		assert_true(recovery_words_read(typed, RECOVERY_SHORT_WORDS, &w));
	}
	struct copy c = copy_of(&w);

	c.at[0] = keys[0][0];
	rng_init_number(&rng, 1);
	parse_copy(&c, &rng);
	assert_int_equal(page.keys->flaw, RECOVERY_WRONG_CHECKSUM);
}

/* ---- the two forms ---- */

static void test_first_folder(void **state)
{
	const struct recovery_words long_key = make_words(RECOVERY_LONG_WORDS, 7);
	const struct recovery_words short_key = make_words(RECOVERY_SHORT_WORDS, 7);
	struct folder_id folder;

	(void)state;
	assert_false(recovery_words_folder(&short_key, &folder));
	assert_true(recovery_words_folder(&long_key, &folder));
	assert_true(recovery_words_is_first(&long_key, &folder));
	assert_true(recovery_words_is_first(&short_key, &folder));
	folder.b[31] ^= 1;
	assert_false(recovery_words_is_first(&long_key, &folder));
	assert_false(recovery_words_is_first(&short_key, &folder));
}

/* The example of peerfs-wire(5).  If this changes, printed papers stop working. */
static void test_short_key_example(void **state)
{
	static const char text[] = "admiral airport album almond anchor antler apple apron\n"
				   "arctic artist atlas autumn avenue balloon bamboo barrel\n"
				   "sausage camera yellow carrot prairie boulder wombat octopus\n";
	static const uint8_t expected_seed[32] = {0x6e, 0x6a, 0x63, 0x60, 0xd0, 0xc4, 0x0,  0xe3,
						  0x65, 0xa1, 0x1f, 0x50, 0xc4, 0xd8, 0xf3, 0xa1,
						  0x8b, 0x67, 0x8e, 0xf,  0x8b, 0x76, 0x72, 0xeb,
						  0x20, 0xbb, 0x58, 0x3,  0x8a, 0x1e, 0xf6, 0x9};
	struct sign_pair pair, expected;
	struct folder_id folder;

	(void)state;
	memset(folder.b, 0x42, sizeof(folder.b));
	assert_int_equal(recovery_page_parse(bytes_text(text), &page), ERR_OK);
	assert_int_equal(page.keys->flaw, RECOVERY_VALID);
	assert_int_equal(page.keys->slip.kind, SLIP_NONE);
	assert_true(recovery_words_is_first(&page.keys->words, &folder));
	recovery_words_pair(&page.keys->words, &pair);
	sign_pair_init(&expected, expected_seed);
	assert_true(device_equal(&pair.pub, &expected.pub));
}

int main(void)
{
	const struct CMUnitTest tests[] = {
		cmocka_unit_test(test_one_mistake),
		cmocka_unit_test(test_headings_with_words_of_the_list),
		cmocka_unit_test(test_limits),
		cmocka_unit_test(test_any_slip_is_corrected),
		cmocka_unit_test(test_two_slips_give_no_key),
		cmocka_unit_test(test_no_guess_between_two_keys),
		cmocka_unit_test(test_first_folder),
		cmocka_unit_test(test_short_key_example),
	};

	return cmocka_run_group_tests(tests, NULL, NULL);
}
