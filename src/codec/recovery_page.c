// SPDX-License-Identifier: MIT
/*
 * recovery_page.c - see recovery_page.h
 *
 * A typist leaves out headings and numbers, and a mail program wraps lines, so the layout cannot
 * say where a key begins.  Its checksum does.  The words of all lines that are not prose form one
 * sequence, and any RECOVERY_KEY_WORDS in a row that have the right checksum are a key.  A mistake
 * therefore costs only its own key.
 *
 * The words that are left over are flawed keys.  Headings serve only to separate and name those.
 */
#include "codec/recovery_page.h"
#include "base/hash.h"
#include "base/text.h"
#include "codec/words.h"
#include <stdlib.h>

#define SUMMED (HASH_LEN + 32)
#define WORDS_MAX ((size_t)2 * OFFERS_MAX * RECOVERY_KEY_WORDS)
#define CHANCE_WORDS 2 /* a line of prose may have this many words of the list */

struct word {
	struct bytes text;
	struct bytes folder; /* from a heading before this word */
	size_t line;
	uint8_t value;
	bool is_known;
};

struct sequence {
	struct word at[WORDS_MAX];
	size_t count;
};

void recovery_page_set_checksum(uint8_t key[RECOVERY_KEY_WORDS])
{
	struct hash h;

	hash_blake((struct bytes){key, SUMMED}, &h);
	memcpy(key + SUMMED, h.b, RECOVERY_KEY_WORDS - SUMMED);
}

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
		*ret = (struct word){.text = text};
		ret->is_known = words_find(text, &ret->value);
		return true;
	}
	return false;
}

struct bytes recovery_page_unknown_word(struct bytes line)
{
	struct bytes rest = before_comment(line);

	for (struct word w; next_word(&rest, &w);)
		if (!w.is_known)
			return w.text;
	return (struct bytes){0};
}

/* Return true if a line is not part of a key.  previous is the last line's number of key words. */
static bool is_prose(struct bytes line, size_t previous)
{
	size_t known = 0, unknown = 0;

	for (struct word w; next_word(&line, &w);) {
		known += w.is_known;
		unknown += !w.is_known;
	}
	if (known + unknown == 1 && previous == 1) /* a key with one word on each line */
		return false;
	return known <= CHANCE_WORDS && known < unknown;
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
			ret->at[ret->count++] = w;
			folder.len = 0;
		}
	}
	return ERR_OK;
}

/* ---- from words to keys ---- */

/* Return true if the first RECOVERY_KEY_WORDS of count words are a valid key. */
static bool starts_with_key(const struct word *words, size_t count)
{
	uint8_t key[RECOVERY_KEY_WORDS];
	bool is_valid = true;

	if (count < RECOVERY_KEY_WORDS)
		return false;
	for (size_t k = 0; k < SUMMED; k++)
		key[k] = words[k].value;
	recovery_page_set_checksum(key);
	for (size_t k = 0; k < RECOVERY_KEY_WORDS; k++)
		is_valid &= words[k].is_known && words[k].value == key[k];
	explicit_bzero(key, sizeof(key));
	return is_valid;
}

/* Copy as much of text as fits into a zeroed string. */
static void copy_text(struct bytes text, char *to, size_t size)
{
	if (text.len)
		memcpy(to, text.at, MIN(text.len, size - 1));
}

static enum recovery_flaw examine(const struct word *words, size_t count, struct recovery_key *key)
{
	for (size_t k = 0; k < count; k++) {
		if (words[k].is_known)
			continue;
		key->unknown_at = k + 1;
		copy_text(words[k].text, key->unknown, sizeof(key->unknown));
		return RECOVERY_UNKNOWN_WORD;
	}
	if (count != RECOVERY_KEY_WORDS)
		return RECOVERY_WRONG_LENGTH;
	if (!starts_with_key(words, count))
		return RECOVERY_WRONG_CHECKSUM;
	for (size_t k = 0; k < count; k++)
		key->bytes[k] = words[k].value;
	return RECOVERY_VALID;
}

static enum err add_key(struct recovery_page *page, const struct word *words, size_t count)
{
	assert(count > 0);
	if (page->count == OFFERS_MAX)
		return fail(ERR_FBIG);
	struct recovery_key *key = &page->keys[page->count++];

	key->line = words[0].line;
	key->words = count;
	copy_text(words[0].folder, key->folder, sizeof(key->folder));
	key->flaw = examine(words, count, key);
	return ERR_OK;
}

/* Return how many of the words that are left over belong to the first flawed key. */
static size_t flawed_length(const struct word *words, size_t count)
{
	size_t len = 1;

	while (len < count && !words[len].folder.len)
		len++;
	return len < RECOVERY_KEY_WORDS * 3 / 2 ? len : RECOVERY_KEY_WORDS;
}

/* Add the words between two valid keys.  A few words, such as the heading "family", are no key. */
static enum err add_flawed(struct recovery_page *page, const struct word *words, size_t count)
{
	while (count) {
		const size_t len = flawed_length(words, count);
		size_t known = 0;

		for (size_t k = 0; k < len; k++)
			known += words[k].is_known;
		const enum err e = known > CHANCE_WORDS ? add_key(page, words, len) : ERR_OK;

		if (e)
			return e;
		words += len;
		count -= len;
	}
	return ERR_OK;
}

static enum err find_keys(const struct sequence *s, struct recovery_page *page)
{
	size_t used = 0;

	for (size_t k = 0; k < s->count; k++) {
		if (k < used || !starts_with_key(s->at + k, s->count - k))
			continue;
		enum err e = add_flawed(page, s->at + used, k - used);

		if (!e)
			e = add_key(page, s->at + k, RECOVERY_KEY_WORDS);
		if (e)
			return e;
		used = k + RECOVERY_KEY_WORDS;
	}
	page->trailing_words = s->count - used;
	return add_flawed(page, s->at + used, s->count - used);
}

enum err recovery_page_parse(struct bytes text, struct recovery_page *ret)
{
	struct sequence *s = calloc(1, sizeof(*s));

	memset(ret, 0, sizeof(*ret));
	if (!s)
		return fail(ERR_NOMEM);
	enum err e = read_words(text, s);

	if (!e)
		e = find_keys(s, ret);
	explicit_bzero(s->at, s->count * sizeof(s->at[0]));
	free(s);
	return e;
}
