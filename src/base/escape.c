// SPDX-License-Identifier: MIT
/* escape.c - make untrusted text safe to show in a terminal or a log */
#include "base/escape.h"
#include "base/text.h"
#include <stdio.h>

static bool is_deceptive(uint32_t c)
{
	static const uint32_t ranges[][2] = {
		{0, 0x1f},        {0x7f, 0x9f},     {0xad, 0xad},
		{0x61c, 0x61c},   {0x200b, 0x200f}, {0x2028, 0x202e},
		{0x2060, 0x206f}, {0xfeff, 0xfeff}, {0xe0000, 0xe007f}};

	for (size_t k = 0; k < ARRAY_LEN(ranges); k++)
		if (c >= ranges[k][0] && c <= ranges[k][1])
			return true;
	return false;
}

size_t escape_next(struct bytes *text, char ret[ESCAPE_CHAR_MAX])
{
	uint32_t c = 0;
	const size_t len = text_next_char(*text, &c), taken = MAX(len, (size_t)1);

	if (!len) {
		(void)snprintf(ret, ESCAPE_CHAR_MAX, "\\x%02x", text->at[0]);
	} else if (is_deceptive(c)) {
		(void)snprintf(ret, ESCAPE_CHAR_MAX, c > 0xffff ? "\\U%08x" : "\\u%04x",
			       (unsigned)c);
	} else {
		memcpy(ret, text->at, len);
		ret[len] = '\0';
	}
	*text = (struct bytes){text->at + taken, text->len - taken};
	return strlen(ret);
}

/* Return the character that contains the byte at an offset, or 0. */
static uint32_t char_at(struct bytes text, size_t offset)
{
	uint32_t c = 0;

	for (size_t back = 0; offset < text.len && back < 4 && back <= offset; back++)
		if (text_next_char(text_after(text, offset - back), &c) > back)
			return c;
	return 0;
}

static bool can_be_joined(uint32_t c)
{
	return c >= 0x600 && !is_deceptive(c); /* Arabic is the first script with joiners */
}

size_t escape_next_in_name(struct bytes whole, struct bytes *rest, char ret[ESCAPE_CHAR_MAX])
{
	const size_t offset = whole.len - rest->len;
	uint32_t c = 0;
	const size_t len = text_next_char(*rest, &c);
	bool keeps = (c == 0x200c || c == 0x200d) && (can_be_joined(char_at(whole, offset - 1)) ||
						      can_be_joined(char_at(whole, offset + len)));

	/* The flag of a region is a black flag and up to six tag characters. */
	for (size_t i = 1; c >= 0xe0020 && c <= 0xe007f && i <= 6; i++) {
		c = char_at(whole, offset - 4 * i + 3);
		keeps = c == 0x1f3f4;
	}
	if (!len || !keeps)
		return escape_next(rest, ret);
	(void)snprintf(ret, ESCAPE_CHAR_MAX, "%.*s", (int)len, (const char *)rest->at);
	*rest = text_after(*rest, len);
	return len;
}

size_t escape_text(struct bytes text, char *ret, size_t size)
{
	size_t used = 0;

	while (text.len) {
		char safe[ESCAPE_CHAR_MAX];
		const size_t len = escape_next(&text, safe);

		if (used + len >= size)
			break;
		memcpy(ret + used, safe, len);
		used += len;
	}
	ret[used] = 0;
	return used;
}

/* ---- shell words ---- */

struct word {
	char *at;
	size_t size, len; /* len also counts what did not fit */
};

static void append(struct word *to, const char *text)
{
	const size_t len = strlen(text);

	if (to->len < to->size) {
		const size_t fits = MIN(len, to->size - to->len - 1);

		memcpy(to->at + to->len, text, fits);
		to->at[to->len + fits] = '\0';
	}
	to->len += len;
}

static bool needs_quotes(const char *word)
{
	static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
				    "0123456789/._-+,:@%=";

	for (const unsigned char *at = (const unsigned char *)word; *at; at++)
		if (*at < 0x80 && !strchr(plain, *at))
			return true;
	return !word[0];
}

static bool needs_escapes(struct bytes word)
{
	while (word.len) {
		char safe[ESCAPE_CHAR_MAX];

		if (escape_next(&word, safe) > 1 && safe[0] == '\\')
			return true;
	}
	return false;
}

/* Write the first character of *rest.  Within $'...', what cannot be shown is written as bytes. */
static void quote_next(struct word *to, struct bytes *rest, bool with_escapes)
{
	const uint8_t *start = rest->at;
	char safe[ESCAPE_CHAR_MAX];

	(void)escape_next(rest, safe);
	if (safe[0] == '\'') {
		append(to, with_escapes ? "\\'" : "'\\''");
	} else if (safe[0] == '\\' && with_escapes) {
		for (const uint8_t *at = start; at < rest->at; at++) {
			(void)snprintf(safe, sizeof(safe), "\\x%02x", *at);
			append(to, safe);
		}
	} else {
		append(to, safe);
	}
}

/* NOLINTNEXTLINE(readability-non-const-parameter): ret is written through a struct word */
size_t escape_shell(const char *word, char *ret, size_t size)
{
	struct word to = {.at = ret, .size = size};
	struct bytes rest = bytes_text(word);
	const bool with_escapes = needs_escapes(rest);
	const char *quote = with_escapes || needs_quotes(word) ? "'" : "";

	append(&to, with_escapes ? "$'" : quote);
	while (rest.len)
		quote_next(&to, &rest, with_escapes);
	append(&to, quote);
	return to.len;
}
