// SPDX-License-Identifier: MIT
/*
 * recovery_page.c - see recovery_page.h
 *
 * A typist leaves out headings and numbers, and a mail program wraps lines, so the layout cannot
 * say where a key begins.  Its checksum does.  The words of all lines that are not prose form one
 * sequence, and any words in a row that have the right length and checksum are a key.  A mistake
 * therefore costs only its own key.
 *
 * The words that are left over are keys with a slip, which is corrected, or else flawed keys.
 * Headings serve only to separate and name those.
 *
 * STORED(0.10.0): the page of every release is read, whatever its headings are.
 *
 * I1  The work is bounded: each search adds a key to the page, and a page has at most OFFERS_MAX.
 */
#include "codec/recovery_page.h"
#include "base/text.h"
#include "codec/words.h"
#include <stdlib.h>

#define WORDS_MAX ((size_t)2 * OFFERS_MAX * RECOVERY_LONG_WORDS)
#define CHANCE_WORDS 2 /* a line of prose may have this many words of the list */
#define CHANCE_STARTS 8 /* and some prose has this many that only begin like one */

struct word {
	struct bytes text;
	struct bytes folder; /* from a heading before this word */
	size_t line;
	int value; /* or RECOVERY_NO_WORD */
	bool is_exact; /* It is spelled as on the list. */
};

struct sequence {
	struct word at[WORDS_MAX];
	int values[WORDS_MAX]; /* of those words */
	size_t count;
};

struct run { /* a part of the sequence */
	const struct word *at;
	const int *values;
	size_t count;
};

/* ---- from lines to words ---- */

static struct bytes before_comment(struct bytes line)
{
	const uint8_t *mark = line.len ? memchr(line.at, '#', line.len) : NULL;

	return mark ? (struct bytes){line.at, (size_t)(mark - line.at)} : line;
}

/* Remove the next word from *rest, and skip line numbers.  Returns false at the end. */
static bool next_word(struct bytes *rest, struct word *ret)
{
	while (rest->len) {
		struct bytes text = words_next(rest);

		while (text_starts_with_digit(text))
			text = text_after(text, 1);
		while (text.len && text_starts_with_digit(text_after(text, text.len - 1)))
			text.len--;
		if (!text.len)
			continue;
		uint8_t value;
		const bool is_known = words_find_by_start(text, &value);

		*ret = (struct word){.text = text, .value = is_known ? value : RECOVERY_NO_WORD};
		ret->is_exact = is_known && words_find(text, &value);
		return true;
	}
	return false;
}

size_t recovery_page_count_unknown(struct bytes line, struct bytes *ret_last)
{
	struct bytes rest = before_comment(line);
	size_t count = 0;

	for (struct word w; next_word(&rest, &w);) {
		if (w.value != RECOVERY_NO_WORD)
			continue;
		*ret_last = w.text;
		count++;
	}
	return count;
}

/* Return true if a line is not part of a key.  previous is the last line's number of key words. */
static bool is_prose(struct bytes line, size_t previous)
{
	size_t all = 0, known = 0, exact = 0;

	for (struct word w; next_word(&line, &w); all++) {
		known += w.value != RECOVERY_NO_WORD;
		exact += w.is_exact;
	}
	if (all == 1 && previous == 1) /* a key with one word on each line */
		return false;
	/* Many English words begin like one of the list, so a few of those prove nothing. */
	if (4 * known >= 3 * all)
		return false;
	return exact <= CHANCE_WORDS && 2 * exact < all;
}

/* Return the word in the last pair of quotation marks, or an empty text. */
static struct bytes quoted_name(struct bytes text)
{
	struct bytes name = {0};
	const uint8_t *start = NULL;

	while (text.len) {
		const size_t quote = text_quote(text);

		if (quote && start)
			name = (struct bytes){start, (size_t)(text.at - start)};
		if (quote)
			start = text.at + quote;
		else if (text_blank(text))
			start = NULL;
		text = text_after(text, quote ? quote : 1);
	}
	return name;
}

static enum err read_words(struct bytes text, struct sequence *ret)
{
	struct bytes line, folder = {0};
	size_t previous = 0;

	for (size_t number = 1; text_next_line(&text, &line); number++) {
		struct bytes rest = before_comment(line);

		if (is_prose(rest, previous))
			rest.len = 0;
		const struct bytes name = quoted_name(text_after(line, rest.len));

		folder = name.len ? name : folder;
		previous = 0;
		for (struct word w; next_word(&rest, &w); previous++) {
			if (ret->count == WORDS_MAX)
				return fail(ERR_FBIG);
			w.line = number;
			w.folder = folder;
			ret->values[ret->count] = w.value;
			ret->at[ret->count++] = w;
			folder.len = 0;
		}
	}
	return ERR_OK;
}

/* ---- from words to keys ---- */

static struct run run_after(struct run run, size_t count)
{
	assert(count <= run.count);
	return (struct run){run.at + count, run.values + count, run.count - count};
}

static struct run run_of_first(struct run run, size_t count)
{
	assert(count <= run.count);
	return (struct run){run.at, run.values, count};
}

/* Copy as much of text as fits into a zeroed string. */
static void copy_text(struct bytes text, char *to, size_t size)
{
	if (text.len)
		memcpy(to, text.at, MIN(text.len, size - 1));
}

/* Append a key that stands for all words of a run.  Returns NULL if the page is full. */
static struct recovery_key *add_key(struct recovery_page *page, struct run run)
{
	assert(run.count > 0);
	if (page->count == OFFERS_MAX)
		return NULL;
	struct recovery_key *key = &page->keys[page->count++];

	key->line = run.at[0].line;
	key->typed = run.count;
	copy_text(run.at[0].folder, key->folder, sizeof(key->folder));
	return key;
}

static void note_slip(struct recovery_key *key, struct run run, struct recovery_slip slip)
{
	key->slip = slip;
	if (slip.kind == SLIP_WRONG || slip.kind == SLIP_EXTRA)
		copy_text(run.at[slip.at].text, key->mistake, sizeof(key->mistake));
}

static enum recovery_flaw examine(struct run run, struct recovery_key *key)
{
	for (size_t k = 0; k < run.count; k++) {
		if (run.values[k] != RECOVERY_NO_WORD)
			continue;
		key->unknown_at = k + 1;
		copy_text(run.at[k].text, key->mistake, sizeof(key->mistake));
		return RECOVERY_UNKNOWN_WORD;
	}
	if (run.count == RECOVERY_LONG_WORDS || run.count == RECOVERY_SHORT_WORDS)
		return RECOVERY_WRONG_CHECKSUM;
	return RECOVERY_WRONG_LENGTH;
}

/* Return true if a run starts with a key that has one slip, and no other key fits.  More words may
 * follow it. */
static bool search_start(struct run run, struct recovery_search *search)
{
	static const size_t lengths[] = {RECOVERY_LONG_WORDS,      RECOVERY_LONG_WORDS + 1,
					 RECOVERY_LONG_WORDS - 1,  RECOVERY_SHORT_WORDS,
					 RECOVERY_SHORT_WORDS + 1, RECOVERY_SHORT_WORDS - 1};

	*search = (struct recovery_search){.is_found = false};
	/* A slip near the end fits several lengths.  That of the whole run describes it best. */
	recovery_words_search(run.values, run.count, search);
	for (size_t k = 0; k < ARRAY_LEN(lengths); k++)
		if (lengths[k] < run.count)
			recovery_words_search(run.values, lengths[k], search);
	return search->is_found && !search->is_ambiguous;
}

/* Return the length of a heading such as "family", which has only words of the list; or 0. */
static size_t heading_length(struct run run)
{
	for (size_t k = 1; k <= CHANCE_WORDS && k < run.count; k++)
		if (run.at[k].line != run.at[0].line)
			return k;
	return 0;
}

/* Correct the key at the start of a run.  Returns the number of words that it takes, or 0. */
static size_t correct(struct run run, struct recovery_key *key)
{
	struct recovery_search search;
	bool is_corrected = search_start(run, &search);
	const size_t heading = search.is_found ? 0 : heading_length(run);

	if (heading)
		is_corrected = search_start(run_after(run, heading), &search);
	if (is_corrected) {
		key->words = search.words;
		key->typed = search.typed;
		note_slip(key, run_after(run, heading), search.slip);
	}
	explicit_bzero(&search, sizeof(search));
	return is_corrected ? heading + key->typed : 0;
}

/* Return the words before the next heading with a folder's name. */
static struct run first_section(struct run run)
{
	size_t len = 1;

	while (len < run.count && !run.at[len].folder.len)
		len++;
	return run_of_first(run, len);
}

/* Return the words of a section that belong to its first key, if that is flawed. */
static struct run first_flawed(struct run section)
{
	if (section.count < RECOVERY_LONG_WORDS * 3 / 2)
		return section;
	return run_of_first(section, RECOVERY_LONG_WORDS);
}

static bool may_be_key(struct run run)
{
	size_t known = 0, exact = 0;

	for (size_t k = 0; k < run.count; k++) {
		known += run.values[k] != RECOVERY_NO_WORD;
		exact += run.at[k].is_exact;
	}
	return exact > CHANCE_WORDS || known > CHANCE_STARTS;
}

/* Add the words between two valid keys.  A few words, such as the heading "family", are no key. */
static enum err add_leftovers(struct recovery_page *page, struct run run)
{
	page->trailing_words = run.count;
	while (run.count) {
		const struct run section = first_section(run), flawed = first_flawed(section);

		if (!may_be_key(flawed)) {
			run = run_after(run, flawed.count);
			continue;
		}
		struct recovery_key *key = add_key(page, flawed); /* I1 */

		if (!key)
			return fail(ERR_FBIG);
		const size_t corrected = correct(section, key);

		run = run_after(run, corrected ? corrected : flawed.count);
		if (corrected)
			page->trailing_words = run.count;
		else
			key->flaw = examine(flawed, key);
	}
	return ERR_OK;
}

/* An extra word before or after the only key leaves that key valid, but is a slip all the same. */
static void note_outer_word(struct recovery_page *page, struct run all)
{
	struct recovery_key *key = page->keys;
	struct recovery_words unused;

	if (page->count != 1 || key->flaw || key->slip.kind != SLIP_NONE)
		return;
	if (all.count != key->typed + 1)
		return;
	const bool is_last = recovery_words_read(all.values, all.count, &unused);

	explicit_bzero(&unused, sizeof(unused));
	note_slip(key, all, (struct recovery_slip){SLIP_EXTRA, is_last ? key->typed : 0});
	key->typed++;
	page->trailing_words = 0;
}

static enum err find_keys(struct run rest, struct recovery_page *page, struct recovery_words *found)
{
	size_t start = 0;

	while (start < rest.count) {
		if (!recovery_words_read(rest.values + start, rest.count - start, found)) {
			start++;
			continue;
		}
		const enum err e = add_leftovers(page, run_of_first(rest, start));

		if (e)
			return e;
		rest = run_after(rest, start);
		struct recovery_key *key = add_key(page, run_of_first(rest, found->count));

		if (!key)
			return fail(ERR_FBIG);
		key->words = *found;
		rest = run_after(rest, found->count);
		start = 0;
	}
	return add_leftovers(page, rest);
}

enum err recovery_page_parse(struct bytes text, struct recovery_page *ret)
{
	struct sequence *s = calloc(1, sizeof(*s));

	memset(ret, 0, sizeof(*ret));
	if (!s)
		return fail(ERR_NOMEM);
	enum err e = read_words(text, s);
	const struct run all = {s->at, s->values, s->count};
	struct recovery_words scratch;

	if (!e)
		e = find_keys(all, ret, &scratch);
	if (!e)
		note_outer_word(ret, all);
	explicit_bzero(&scratch, sizeof(scratch));
	explicit_bzero(s->at, s->count * sizeof(s->at[0]));
	explicit_bzero(s->values, s->count * sizeof(s->values[0]));
	free(s);
	return e;
}
