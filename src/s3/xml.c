// SPDX-License-Identifier: MIT
/* xml.c - see xml.h */
#include "s3/xml.h"
#include "base/text.h"

struct reader {
	struct bytes rest;
	const char *root;
	xml_visit *visit;
	void *arg;
	struct bytes open[XML_DEPTH_MAX];
	unsigned depth;
	bool root_has_ended;
	struct wr text; /* in storage of XML_TEXT_MAX bytes, which it never outgrows */
};

static bool take(struct bytes *text, const char *prefix)
{
	if (!bytes_prefix(*text, bytes_text(prefix)))
		return false;
	*text = text_after(*text, strlen(prefix));
	return true;
}

/* Remove everything up to and including end, and store the part before end in *ret. */
static bool take_through(struct bytes *text, const char *end, struct bytes *ret)
{
	const uint8_t *found = text->len ? memmem(text->at, text->len, end, strlen(end)) : NULL;

	if (!found)
		return false;
	*ret = (struct bytes){text->at, (size_t)(found - text->at)};
	*text = text_after(*text, ret->len + strlen(end));
	return true;
}

static bool append(struct reader *r, struct bytes text)
{
	if (!r->depth)
		return !text_trim(text).len;
	if (text.len > XML_TEXT_MAX - r->text.len)
		return false;
	wr_bytes(&r->text, text);
	return true;
}

static bool append_character(struct reader *r, uint32_t c)
{
	static const uint8_t first_bits[] = {0, 0x00, 0xc0, 0xe0, 0xf0};
	const size_t len = c < 0x80 ? 1 : c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;
	uint8_t utf8[4];

	for (size_t i = len - 1; i > 0; i--, c >>= 6)
		utf8[i] = (uint8_t)(0x80 | (c & 0x3f));
	utf8[0] = (uint8_t)(first_bits[len] | c);
	return append(r, (struct bytes){utf8, len});
}

/* Read a character or entity reference, after its &. */
static bool read_reference(struct reader *r)
{
	static const char *const entities[] = {"amp", "lt", "gt", "quot", "apos"};
	static const char digits[] = "0123456789abcdef";
	struct bytes name;
	uint32_t c = 0;

	if (!take_through(&r->rest, ";", &name))
		return false;
	for (size_t i = 0; i < ARRAY_LEN(entities); i++)
		if (xml_is(name, entities[i]))
			return append_character(r, (uint8_t) "&<>\"'"[i]);
	if (!text_take(&name, '#'))
		return false;
	const uint32_t base = text_take(&name, 'x') ? 16 : 10;

	for (size_t i = 0; i < name.len; i++) {
		const char *digit = memchr(digits, text_lower(name.at[i]), base);

		if (!digit || (c = c * base + (uint32_t)(digit - digits)) > 0x10ffff)
			return false;
	}
	return name.len && append_character(r, c);
}

static bool is_one_of(uint8_t c, const char *set)
{
	return c && strchr(set, c);
}

static struct bytes take_until_one_of(struct bytes *text, const char *set)
{
	struct bytes part = {text->at, 0};

	while (part.len < text->len && !is_one_of(text->at[part.len], set))
		part.len++;
	*text = text_after(*text, part.len);
	return part;
}

/* Remove a tag's name, and return it without its namespace prefix. */
static struct bytes take_name(struct bytes *text)
{
	struct bytes name = take_until_one_of(text, " \t\r\n/<>"), prefix;

	(void)take_through(&name, ":", &prefix);
	return name;
}

static bool end_element(struct reader *r)
{
	r->depth--;
	const struct xml_element element = {r->depth, r->open[r->depth],
					    r->depth ? r->open[r->depth - 1] : (struct bytes){0},
					    wr_view(&r->text)};

	r->root_has_ended = !r->depth;
	r->text.len = 0;
	return r->visit(r->arg, &element);
}

static bool read_start_tag(struct reader *r)
{
	const struct bytes name = take_name(&r->rest);
	struct bytes value;

	if (!name.len || name.at[0] == '!' || r->depth == XML_DEPTH_MAX || r->root_has_ended ||
	    (!r->depth && !xml_is(name, r->root)))
		return false;
	r->open[r->depth++] = name;
	r->text.len = 0;
	for (;;) {
		(void)take_until_one_of(&r->rest, "\"'/<>");
		if (take(&r->rest, ">"))
			return true;
		if (take(&r->rest, "/>"))
			return end_element(r);
		const char *quote = take(&r->rest, "\"") ? "\"" : take(&r->rest, "'") ? "'" : NULL;

		if (!quote || !take_through(&r->rest, quote, &value))
			return false;
	}
}

static bool read_end_tag(struct reader *r)
{
	const struct bytes name = take_name(&r->rest);

	r->rest = text_skip_blanks(r->rest);
	return take(&r->rest, ">") && r->depth && bytes_equal(name, r->open[r->depth - 1]) &&
	       end_element(r);
}

static bool read_next(struct reader *r)
{
	struct bytes inside;

	if (take(&r->rest, "<?"))
		return take_through(&r->rest, "?>", &inside);
	if (take(&r->rest, "<!--"))
		return take_through(&r->rest, "-->", &inside);
	if (take(&r->rest, "<![CDATA["))
		return take_through(&r->rest, "]]>", &inside) && append(r, inside);
	if (take(&r->rest, "</"))
		return read_end_tag(r);
	if (take(&r->rest, "<"))
		return read_start_tag(r);
	if (take(&r->rest, "&"))
		return read_reference(r);
	return append(r, take_until_one_of(&r->rest, "<&"));
}

bool xml_read(struct bytes document, const char *root, xml_visit *visit, void *arg)
{
	uint8_t storage[XML_TEXT_MAX];
	struct reader r = {.rest = document,
			   .root = root,
			   .visit = visit,
			   .arg = arg,
			   .text = wr_start_in(storage, sizeof(storage))};

	(void)take(&r.rest, "\xef\xbb\xbf");
	while (r.rest.len)
		if (!read_next(&r))
			return false;
	return r.root_has_ended;
}
