// SPDX-License-Identifier: MIT
/* text.c - the decoder for every text file that a user writes */
#include "base/text.h"

#define BYTE_ORDER_MARK 0xfeffu
#define REPLACEMENT 0xfffdu

/* ---- characters ---- */

size_t text_next_char(struct bytes text, uint32_t *ret)
{
	static const uint32_t minimum[] = {0, 0, 0x80, 0x800, 0x10000};
	const uint8_t first = text.at[0];
	const size_t len = first < 0x80   ? 1
			   : first < 0xc0 ? 0
			   : first < 0xe0 ? 2
			   : first < 0xf0 ? 3
					  : 4;

	if (len > text.len || first > 0xf4)
		return 0;
	*ret = len > 1 ? first & (0x7fu >> len) : first;
	for (size_t k = 1; k < len; k++) {
		if ((text.at[k] & 0xc0) != 0x80)
			return 0;
		*ret = *ret << 6 | (text.at[k] & 0x3fu);
	}
	return *ret < minimum[len] || *ret > 0x10ffff || (*ret & ~0x7ffu) == 0xd800 ? 0 : len;
}

static size_t match_char(struct bytes text, const uint32_t ranges[][2], size_t count)
{
	uint32_t c = 0;
	const size_t len = text.len ? text_next_char(text, &c) : 0;

	for (size_t k = 0; len && k < count; k++)
		if (c >= ranges[k][0] && c <= ranges[k][1])
			return len;
	return 0;
}

size_t text_blank(struct bytes text)
{
	static const uint32_t blanks[][2] = {{'\t', '\r'},     {' ', ' '},       {0xa0, 0xa0},
					     {0x2000, 0x200b}, {0x2028, 0x2029}, {0x202f, 0x202f},
					     {0x205f, 0x2060}, {0x3000, 0x3000}, {0xfeff, 0xfeff}};

	return match_char(text, blanks, ARRAY_LEN(blanks));
}

size_t text_dash(struct bytes text)
{
	static const uint32_t dashes[][2] = {
		{'-', '-'}, {0x2010, 0x2015}, {0x2212, 0x2212}, {0xff0d, 0xff0d}};

	return match_char(text, dashes, ARRAY_LEN(dashes));
}

size_t text_quote(struct bytes text)
{
	static const uint32_t quotes[][2] = {
		{'"', '"'}, {'\'', '\''}, {0xab, 0xab}, {0xbb, 0xbb}, {0x2018, 0x201f}};

	return match_char(text, quotes, ARRAY_LEN(quotes));
}

/* ---- words and lines ---- */

struct bytes text_skip_blanks(struct bytes text)
{
	for (size_t len = text_blank(text); len; len = text_blank(text))
		text = text_after(text, len);
	return text;
}

struct bytes text_trim(struct bytes text)
{
	size_t end = 0;

	text = text_skip_blanks(text);
	for (size_t k = 0; k < text.len;) {
		const size_t blank = text_blank(text_after(text, k));

		k += blank ? blank : 1;
		if (!blank)
			end = k;
	}
	return (struct bytes){text.at, end};
}

struct bytes text_take_word(struct bytes *text)
{
	struct bytes word = {text->at, 0};

	while (word.len < text->len && text_lower(word.at[word.len]) >= 'a' &&
	       text_lower(word.at[word.len]) <= 'z')
		word.len++;
	*text = text_after(*text, word.len);
	return word;
}

bool text_is_one_of(struct bytes text, const char *words)
{
	while (*words) {
		const size_t len = strcspn(words, " ");
		size_t same = 0;

		while (same < MIN(len, text.len) &&
		       text_lower(text.at[same]) == (uint8_t)words[same])
			same++;
		if (same == len && len == text.len)
			return true;
		words += words[len] ? len + 1 : len;
	}
	return false;
}

bool text_take_one_of(struct bytes *text, const char *words)
{
	struct bytes after = text_skip_blanks(*text);

	if (!text_is_one_of(text_take_word(&after), words))
		return false;
	*text = text_skip_blanks(after);
	return true;
}

bool text_next_line(struct bytes *rest, struct bytes *ret)
{
	size_t len = 0;

	if (!rest->len)
		return false;
	while (len < rest->len && rest->at[len] != '\n' && rest->at[len] != '\r')
		len++;
	*ret = (struct bytes){rest->at, len};
	*rest = text_after(*rest, len);
	(void)text_take(rest, '\r');
	(void)text_take(rest, '\n');
	return true;
}

/* ---- encodings ---- */

static uint32_t get_unit(const uint8_t *at, struct text_encoding encoding)
{
	uint32_t unit = 0;

	for (unsigned k = 0; k < encoding.unit_size; k++)
		unit = unit << 8 | at[encoding.big_endian ? k : encoding.unit_size - 1 - k];
	return unit;
}

static void put_unit(struct wr *out, uint32_t unit, struct text_encoding encoding)
{
	for (unsigned k = 0; k < encoding.unit_size; k++)
		wr_u8(out, (uint8_t)(unit >>
				     8 * (encoding.big_endian ? encoding.unit_size - 1 - k : k)));
}

static void put_utf8(struct wr *out, uint32_t c)
{
	static const uint8_t lead[] = {0, 0xc0, 0xe0, 0xf0};
	unsigned more = (unsigned)(c >= 0x80) + (c >= 0x800) + (c >= 0x10000);

	wr_u8(out, (uint8_t)(lead[more] | c >> 6 * more));
	while (more--)
		wr_u8(out, (uint8_t)(0x80 | (c >> 6 * more & 0x3f)));
}

static bool is_ascii_text(uint32_t c)
{
	return (c >= ' ' && c < 0x7f) || (c >= '\t' && c <= '\r');
}

static bool is_mostly_ascii(struct bytes file, struct text_encoding encoding)
{
	size_t ascii = 0;

	for (size_t k = 0; k + encoding.unit_size <= file.len; k += encoding.unit_size)
		ascii += is_ascii_text(get_unit(file.at + k, encoding));
	return ascii > file.len / encoding.unit_size * 3 / 4;
}

struct text_encoding text_detect(struct bytes file)
{
	/* UTF-32 comes first, because its little-endian mark starts with that of UTF-16. */
	static const struct text_encoding wide[] = {{4, false, true},  {4, true, true},
						    {2, false, true},  {2, true, true},
						    {2, false, false}, {2, true, false}};

	if (bytes_prefix(file, bytes_text("\xef\xbb\xbf")))
		return (struct text_encoding){.unit_size = 1, .has_mark = true};
	for (size_t k = 0; k < ARRAY_LEN(wide); k++) {
		if (file.len < wide[k].unit_size)
			continue;
		if (wide[k].has_mark ? get_unit(file.at, wide[k]) == BYTE_ORDER_MARK
				     : is_mostly_ascii(file, wide[k]))
			return wide[k];
	}
	return (struct text_encoding){.unit_size = 1};
}

/* Remove the first character from *rest, which holds at least one unit.  Returns false if it is
 * invalid. */
static bool take_wide_char(struct bytes *rest, struct text_encoding encoding, uint32_t *ret)
{
	*ret = get_unit(rest->at, encoding);
	*rest = text_after(*rest, encoding.unit_size);
	if ((*ret & ~0x7ffu) != 0xd800)
		return *ret <= 0x10ffff;
	if (encoding.unit_size != 2 || *ret >= 0xdc00 || rest->len < 2)
		return false;
	const uint32_t low = get_unit(rest->at, encoding);

	if ((low & ~0x3ffu) != 0xdc00)
		return false;
	*rest = text_after(*rest, 2);
	*ret = 0x10000 + ((*ret & 0x3ff) << 10 | (low & 0x3ff));
	return true;
}

/* Return true if the rest of a UTF-16 file is lines of ASCII, as after "echo x >>file".  Decoded as
 * UTF-16, they would be valid but meaningless characters. */
static bool is_appended_ascii(struct bytes rest)
{
	if (!rest.len || rest.at[rest.len - 1] != '\n')
		return false;
	for (size_t k = 0; k < rest.len; k++)
		if (!is_ascii_text(rest.at[k]))
			return false;
	return true;
}

static const char *decode_wide(struct bytes rest, struct text_encoding encoding, struct wr *out)
{
	const char *problem = NULL;
	uint32_t c = '\n';

	while (rest.len >= encoding.unit_size) {
		if (c == '\n' && is_appended_ascii(rest)) {
			wr_bytes(out, rest);
			return "it starts in UTF-16 or UTF-32 and continues in ASCII";
		}
		if (!take_wide_char(&rest, encoding, &c)) {
			problem = "it has invalid UTF-16 or UTF-32 characters";
			c = REPLACEMENT;
		}
		put_utf8(out, c);
	}
	return rest.len ? "it is UTF-16 or UTF-32 and ends in the middle of a character" : problem;
}

const char *text_decode(struct bytes file, struct wr *out)
{
	const struct text_encoding encoding = text_detect(file);
	const size_t start = out->len;
	const char *problem = NULL;

	/* Two bytes of UTF-16 become at most three.  The extra byte is for the caller's NUL. */
	if (!wr_span(out, file.len + file.len / 2 + 1))
		return NULL;
	out->len = start;
	if (encoding.has_mark)
		file = text_after(file, encoding.unit_size == 1 ? 3 : encoding.unit_size);
	if (encoding.unit_size == 1)
		wr_bytes(out, file);
	else
		problem = decode_wide(file, encoding, out);
	if (!problem && memchr(out->at + start, 0, out->len - start))
		return "it contains NUL bytes, so it is binary or mixes encodings";
	return problem;
}

bool text_encode(struct bytes text, struct text_encoding encoding, struct wr *out)
{
	if (encoding.unit_size == 1) {
		if (encoding.has_mark)
			put_utf8(out, BYTE_ORDER_MARK);
		wr_bytes(out, text);
		return true;
	}
	if (encoding.has_mark)
		put_unit(out, BYTE_ORDER_MARK, encoding);
	while (text.len) {
		uint32_t c = 0;
		const size_t len = text_next_char(text, &c);

		if (!len)
			return false;
		text = text_after(text, len);
		if (encoding.unit_size == 2 && c > 0xffff) {
			put_unit(out, 0xd800 | (c - 0x10000) >> 10, encoding);
			c = 0xdc00 | (c & 0x3ff);
		}
		put_unit(out, c, encoding);
	}
	return true;
}
