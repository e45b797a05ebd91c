// SPDX-License-Identifier: MIT
/* conf_line.c - the syntax of one line of peerfs.conf */
#include "config/conf_line.h"
#include "base/ini_line.h"
#include "base/text.h"
#include <stdio.h>

static bool is_comment_or_empty(struct bytes text)
{
	text = text_skip_blanks(text);
	return !text.len || text.at[0] == ';' || text.at[0] == '#';
}

static bool is_ascii_blank(uint8_t c)
{
	return c == ' ' || (c >= '\t' && c <= '\r');
}

/* Return the text up to the first ; or # that follows a blank. */
static struct bytes unquoted_value(struct bytes text)
{
	for (size_t k = 0; k < text.len; k++) {
		const size_t next = k + text_blank(text_after(text, k));

		if (next > k && next < text.len && (text.at[next] == ';' || text.at[next] == '#'))
			return text_trim((struct bytes){text.at, k});
	}
	return text_trim(text);
}

static struct bytes literal_value(struct bytes text)
{
	for (size_t k = 1; k < text.len; k++)
		if (text.at[k] == ';' && is_ascii_blank(text.at[k - 1]))
			text.len = k;
	while (text.len && is_ascii_blank(text.at[text.len - 1]))
		text.len--;
	while (text.len && is_ascii_blank(text.at[0]))
		text = text_after(text, 1);
	return text;
}

/* Return true if the quoted text has \" or \\ at offset k.  Only double quotes have escapes. */
static bool has_escape(struct bytes quoted, size_t k)
{
	return quoted.at[0] == '"' && quoted.at[k] == '\\' && k + 1 < quoted.len &&
	       (quoted.at[k + 1] == '"' || quoted.at[k + 1] == '\\');
}

/* Return the length of the quoted value that text starts with.  The result is 0 if there is none,
 * or if anything except a comment follows it. */
static size_t quoted_length(struct bytes text)
{
	const size_t open = text_quote(text);

	for (size_t k = open; open && k < text.len; k += has_escape(text, k) ? 2 : 1) {
		const size_t close = text_quote(text_after(text, k));
		const bool ends = close && is_comment_or_empty(text_after(text, k + close));

		/* Typographic marks come in pairs that differ by language, and one is also the
		 * apostrophe. */
		if (open > 1 && close > 1 && ends)
			return k + close;
		if (open == 1 && text.at[k] == text.at[0])
			return ends ? k + 1 : 0;
	}
	return 0;
}

static void parse_value(struct bytes text, struct conf_line *line)
{
	const struct bytes start = text_skip_blanks(text);
	const size_t quoted = quoted_length(start);

	line->is_quoted = quoted > 0;
	line->value = quoted ? (struct bytes){start.at, quoted} : unquoted_value(text);
	if (!line->value.len)
		line->value.at = text.at;
	line->literal = literal_value(text);
}

static struct conf_line parse_header(struct bytes text)
{
	struct conf_line line = {.kind = CONF_LINE_INVALID, .starts_section = true};
	const uint8_t *close = memchr(text.at, ']', text.len);

	if (!close) {
		line.problem = "the section header has no closing ]";
		return line;
	}
	const size_t len = (size_t)(close - text.at);

	if (!is_comment_or_empty(text_after(text, len + 1))) {
		line.problem = "unexpected text after the section header";
		return line;
	}
	const struct bytes inside = text_trim((struct bytes){text.at + 1, len - 1});

	line.kind = CONF_LINE_SECTION;
	line.name.at = inside.at;
	while (line.name.len < inside.len && !text_blank(text_after(inside, line.name.len)))
		line.name.len++;
	line.value = text_after(inside, line.name.len);
	/* After one space, Unicode blanks are part of the name, because a folder's name may have
	 * any character that is not ASCII. */
	if (text_take(&line.value, ' ')) {
		line.value.len = (size_t)(close - line.value.at);
		line.value = literal_value(line.value);
	} else {
		line.value = text_skip_blanks(line.value);
	}
	line.is_quoted = line.value.len && line.value.at[0] == '"' &&
			 quoted_length(line.value) == line.value.len;
	return line;
}

struct conf_line conf_line_parse(struct bytes text)
{
	const struct ini_line ini = ini_line_parse(text);

	if (ini.kind == INI_LINE_COMMENT)
		return (struct conf_line){.kind = CONF_LINE_COMMENT};
	if (ini.kind == INI_LINE_HEADER)
		return parse_header(ini.rest);
	if (ini.separator != '=')
		return (struct conf_line){.kind = CONF_LINE_INVALID,
					  .problem =
						  "expected KEY = VALUE, a [section] or a comment"};
	struct conf_line line = {.kind = CONF_LINE_KEY, .name = ini.key};

	parse_value(ini.rest, &line);
	return line;
}

bool conf_line_value(const struct conf_line *line, char *ret, size_t size)
{
	const struct bytes value = line->value;
	size_t len = 0;

	for (size_t k = line->is_quoted ? text_quote(value) : 0; k < value.len; k++) {
		if (line->is_quoted && text_quote(text_after(value, k)) == value.len - k)
			break;
		if (line->is_quoted && has_escape(value, k))
			k++;
		if (len + 1 == size) {
			ret[len] = 0;
			return false;
		}
		ret[len++] = (char)value.at[k];
	}
	ret[len] = 0;
	return true;
}

void conf_line_section(const struct conf_line *line, char *ret, size_t size)
{
	const int len = snprintf(ret, size, "%.*s%s", (int)line->name.len,
				 (const char *)line->name.at, line->value.len ? " " : "");

	for (size_t k = 0; k < line->name.len && k < size; k++)
		ret[k] = (char)text_lower((uint8_t)ret[k]);
	if (len > 0 && (size_t)len < size)
		(void)conf_line_value(line, ret + len, size - (size_t)len);
}

void conf_line_quote(const char *value, struct wr *out)
{
	wr_u8(out, '"');
	for (; *value; value++) {
		if (*value == '"' || *value == '\\')
			wr_u8(out, '\\');
		wr_u8(out, (uint8_t)*value);
	}
	wr_u8(out, '"');
}
