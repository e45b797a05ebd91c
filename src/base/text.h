/* SPDX-License-Identifier: MIT */
/*
 * text.h - the decoder for every text file that a user writes
 *
 * Editors, shells and mail programs differ in encoding and line ends, and text that is copied from
 * a web page brings its own blanks, dashes and quotation marks.
 */
#ifndef TEXT_H
#define TEXT_H

#include "base/wr.h"

struct text_encoding {
	unsigned unit_size; /* 1 for UTF-8 or raw bytes, 2 for UTF-16, 4 for UTF-32 */
	bool big_endian;
	bool has_mark; /* the file starts with a byte order mark */
};

/* Recognize the encoding of a file.  UTF-16 is also recognized without a byte order mark. */
struct text_encoding text_detect(struct bytes file);

/*
 * Append the text of a file to out, as UTF-8 without a byte order mark.  Line ends are kept.  A
 * file that is not UTF-16 or UTF-32 is copied byte by byte, because file names need not be UTF-8.
 *
 * Returns NULL, or the reason why the file is not text.  In that case out has what could be
 * decoded.  The caller checks out->bad.  The decoder allocates at most once, so a caller can erase
 * a secret by clearing out.
 */
const char *text_decode(struct bytes file, struct wr *out);

/* Append text to out in an encoding.  Returns false if that needs UTF-8 and text is not. */
bool text_encode(struct bytes text, struct text_encoding encoding, struct wr *out);

/* Remove the first line and its end (LF, CR LF or CR) from *rest.  The result in *ret has no line
 * end.  Returns false if *rest is empty. */
bool text_next_line(struct bytes *rest, struct bytes *ret);

/* Return the length of the blank that text starts with, or 0.  Blanks are ASCII white space, line
 * ends, and Unicode spaces such as the no-break and the zero-width space. */
size_t text_blank(struct bytes text);

/* Return the length of the hyphen, dash or minus sign that text starts with, or 0. */
size_t text_dash(struct bytes text);

/* Return the length of the straight or typographic quotation mark that text starts with, or 0. */
size_t text_quote(struct bytes text);

/* Remove the blanks at the start of text. */
struct bytes text_skip_blanks(struct bytes text);

/* Remove the blanks at both ends of text. */
struct bytes text_trim(struct bytes text);

/* Remove the ASCII letters at the start of *text, and return them. */
struct bytes text_take_word(struct bytes *text);

/* Return true if text is one of the words, which are in lower case and separated by spaces.  The
 * case of ASCII letters in text is ignored. */
bool text_is_one_of(struct bytes text, const char *words);

/* If *text starts with one of the words, remove it and the blanks around it, and return true. */
bool text_take_one_of(struct bytes *text, const char *words);

/* Remove the first count bytes of text. */
static inline struct bytes text_after(struct bytes text, size_t count)
{
	assert(count <= text.len);
	return count ? (struct bytes){text.at + count, text.len - count} : text;
}

/* Remove the first byte of *text if it is c.  Returns whether it was. */
static inline bool text_take(struct bytes *text, char c)
{
	if (!text->len || text->at[0] != (uint8_t)c)
		return false;
	*text = text_after(*text, 1);
	return true;
}

static inline bool text_starts_with_digit(struct bytes text)
{
	return text.len && text.at[0] >= '0' && text.at[0] <= '9';
}

static inline uint8_t text_lower(uint8_t c)
{
	return c >= 'A' && c <= 'Z' ? (uint8_t)(c - 'A' + 'a') : c;
}

/* Decode the first character of text, which must not be empty.  Returns its length, or 0 if it is
 * not UTF-8 (RFC 3629). */
size_t text_next_char(struct bytes text, uint32_t *ret);

#endif
