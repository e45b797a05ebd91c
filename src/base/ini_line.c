// SPDX-License-Identifier: MIT
/*
 * ini_line.c - split lines of INI files; the only user of inih
 *
 * inih tells comments, pairs and errors apart, and finds the key.  As distributions build it, it
 * truncates lines at 200 bytes and section names at 49, ends a quoted value at a semicolon, and
 * takes an indented key for a continuation.  So it gets one shortened line at a time, and values
 * and section names are taken from the original.
 */
#include "base/ini_line.h"
#include "base/text.h"
#include <ini.h>

#define SHORT_MAX (INI_MAX_LINE - 3) /* inih reserves space for CR, LF and NUL */

struct parse {
	struct bytes line;
	size_t offsets[SHORT_MAX]; /* in line, of each byte of the shortened line */
	struct ini_line result;
};

/* Copy the start of the line, with one space for each run of blanks. */
static void shorten(struct parse *p, char ret[SHORT_MAX + 1])
{
	struct bytes rest = p->line;
	size_t len = 0;

	for (; rest.len && len < SHORT_MAX; len++) {
		const bool is_blank = text_blank(rest) > 0;

		p->offsets[len] = p->line.len - rest.len;
		if (is_blank)
			ret[len] = ' ';
		else /* inih would stop at a NUL, and skip a byte order mark */
			ret[len] = (char)(rest.at[0] && rest.at[0] < 0x80 ? rest.at[0] : '?');
		rest = is_blank ? text_skip_blanks(rest) : text_after(rest, 1);
	}
	ret[len] = 0;
}

static int on_pair(void *arg, const char *section, const char *key, const char *value)
{
	struct parse *p = arg;

	(void)section;
	if (!value) /* some builds of inih accept a key alone */
		return 0;
	const size_t key_len = p->offsets[strlen(key)];
	const struct bytes rest = text_skip_blanks(text_after(p->line, key_len));

	p->result = (struct ini_line){.kind = INI_LINE_PAIR,
				      .key = {p->line.at, key_len},
				      .separator = rest.at[0],
				      .rest = text_after(rest, 1)};
	return 1;
}

struct ini_line ini_line_parse(struct bytes line)
{
	struct parse p = {.line = text_skip_blanks(line), .result.kind = INI_LINE_COMMENT};
	char shortened[SHORT_MAX + 1];

	if (p.line.len && p.line.at[0] == '[')
		return (struct ini_line){.kind = INI_LINE_HEADER, .rest = p.line};
	shorten(&p, shortened);
	if (ini_parse_string(shortened, on_pair, &p) != 0)
		p.result.kind = INI_LINE_INVALID;
	explicit_bzero(shortened, sizeof(shortened)); /* the value may be a secret key */
	return p.result;
}
