// SPDX-License-Identifier: MIT
/* location.c - the rules for the directory of a folder */
#include "cli/members/location.h"
#include "base/escape.h"
#include "base/text.h"
#include "codec/pairing.h"
#include <assert.h>
#include <stdio.h>

/* Login scripts, interpreters and desktops run the files in these directories of a home, as soon as
 * they exist.  Web servers publish public_html. */
#define RUN_BY_PROGRAMS                                                                            \
	"bin sbin go snap node_modules perl5 texmf r applications desktop public_html"
/* A desktop creates these, and programs then save the user's files there. */
#define STANDARD_DIRS "documents downloads music pictures templates videos"

bool location_is_valid_name(const char *name)
{
	char escaped[sizeof(((struct offer *)0)->place) * ESCAPE_CHAR_MAX];

	if (!name[0])
		return false;
	if (name[0] == '.') /* It could be "..", or configure a program, as ".ssh" does. */
		return false;
	if (strchr(name, '/')) /* It would not be directly in the parent. */
		return false;
	return escape_text(bytes_text(name), escaped, sizeof(escaped)) == strlen(name);
}

/* Return true if an entry of search_path is dir or is below it. */
static bool is_searched(const char *dir, const char *search_path)
{
	const size_t len = strlen(dir);

	for (const char *entry = search_path; entry; entry = strchr(entry, ':')) {
		entry += *entry == ':';
		if (strncmp(entry, dir, len) == 0 && strchr("/:", entry[len]))
			return true;
	}
	return false;
}

bool location_is_reserved(const char *dir, bool exists, const char *search_path)
{
	assert(dir[0] == '/');
	const struct bytes name = bytes_text(strrchr(dir, '/') + 1);

	if (text_is_one_of(name, RUN_BY_PROGRAMS))
		return true;
	if (exists && text_is_one_of(name, STANDARD_DIRS))
		return true;
	return is_searched(dir, search_path);
}

static bool is_quote(char c)
{
	return c == '\'' || c == '"';
}

/* Return true if a backslash before c escapes it, inside the given quote or outside any (0). */
static bool is_escapable(char c, char quote)
{
	if (c == '\0' || quote == '\'')
		return false;
	return strchr(quote ? "\"\\$`" : " '\"\\$`&;()[]!#", c) != NULL;
}

/* Remove the quotes and escapes from text.  Returns false if a quote is not closed. */
static bool unquote(char *text)
{
	const bool has_quotes = is_quote(text[strncmp(text, "~/", 2) == 0 ? 2 : 0]);
	char *to = text, quote = 0;

	for (const char *from = text; *from; from++) {
		if (*from == '\\' && is_escapable(from[1], quote))
			*to++ = *++from;
		else if (*from == quote)
			quote = 0;
		else if (has_quotes && !quote && is_quote(*from))
			quote = *from;
		else
			*to++ = *from;
	}
	*to = '\0';
	return !quote;
}

bool location_parse_typed(const char *typed, const char *home, char ret[PATHS_MAX])
{
	char path[2 * PATHS_MAX];

	if (snprintf(path, sizeof(path), "%s", typed) >= (int)sizeof(path) || !unquote(path))
		return false;
	if (path[0] != '~')
		return snprintf(ret, PATHS_MAX, "%s", path) < PATHS_MAX;
	/* Nobody wants a directory named "~", since "rm -r ~" is how they would remove it. */
	if (!home || (path[1] != '\0' && path[1] != '/'))
		return false;
	return snprintf(ret, PATHS_MAX, "%s%s", home, path + 1) < PATHS_MAX;
}
