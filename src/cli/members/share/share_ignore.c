// SPDX-License-Identifier: MIT
/*
 * share_ignore.c - make the ignore rules of a directory apply in a folder of its own
 *
 * A pattern with a slash is matched against the directory's path one name at a time.  Whatever
 * remains of it is a pattern for the new folder.  Two asterisks match any number of names, so one
 * pattern can leave several.
 */
#include "cli/members/share/share_ignore.h"
#include "base/cleanup.h"
#include "base/ignore.h"
#include <stdlib.h>

static bool is_any_depth(const char *part)
{
	return part[0] == '*' && part[1] == '*' && (part[2] == '/' || part[2] == '\0');
}

/* Return the rest of a path or pattern after its first name. */
static const char *after_part(const char *text)
{
	text += strcspn(text, "/");
	return text + (*text == '/');
}

/* Return true if the first part of a pattern matches the first name of a path. */
static bool matches_name(const char *pattern, const char *path, bool any_case, struct wr *lines)
{
	auto_wr rule = {0}, name = {0};
	struct ignore_match unused;

	wr_bytes(&rule, bytes_text(any_case ? "(?i)/" : "/"));
	wr_raw(&rule, pattern, strcspn(pattern, "/"));
	wr_u8(&rule, '/');
	wr_raw(&name, path, strcspn(path, "/"));
	wr_u8(&name, 0);
	struct ignore *list = rule.bad || name.bad ? NULL : ignore_parse(wr_view(&rule));
	const bool matches = list && ignore_match(list, wr_view(&name), true, &unused);

	lines->bad |= !list;
	ignore_free(list);
	return matches;
}

/* Let a pattern consume the first name of path.  is_at has a flag for each offset in the pattern at
 * which matching can continue. */
static void advance(const char *pattern, bool *is_at, const char *path, bool any_case,
		    struct wr *lines)
{
	bool has_arrived = false; /* at the next part, by matching this one */

	for (const char *part = pattern; *part; part = after_part(part)) {
		const bool was_here = is_at[part - pattern];

		is_at[part - pattern] = has_arrived || (was_here && is_any_depth(part));
		if (was_here && is_any_depth(part))
			is_at[after_part(part) - pattern] = true;
		has_arrived = was_here && !is_any_depth(part) &&
			      matches_name(part, path, any_case, lines);
	}
}

static void put_line(struct wr *lines, struct bytes prefix, const char *start, const char *pattern)
{
	wr_bytes(lines, prefix);
	wr_bytes(lines, bytes_text(start));
	wr_bytes(lines, bytes_text(pattern));
	wr_u8(lines, '\n');
}

/* Return the length of "!" and of Syncthing's flags at the start of a line. */
static size_t prefix_length(const char *line)
{
	bool is_negated = false;

	for (const char *at = line;;) {
		if (*at == '!' && !is_negated) {
			is_negated = true;
			at++;
		} else if (strncmp(at, "(?i)", 4) == 0 || strncmp(at, "(?d)", 4) == 0) {
			at += 4;
		} else {
			return (size_t)(at - line);
		}
	}
}

static void rebase_line(const char *line, const char *dir, struct wr *lines)
{
	const struct bytes prefix = {(const uint8_t *)line, prefix_length(line)};
	const char *written = line + prefix.len, *slash = strchr(written, '/');
	const bool any_case = memchr(line, 'i', prefix.len) != NULL;

	if (!dir[0] || !slash || !slash[1]) { /* A single name matches at any depth. */
		put_line(lines, prefix, "", written);
		return;
	}
	/* So does a path with one of Syncthing's flags, unless it starts with a slash. */
	const bool floats = memchr(line, '(', prefix.len) && slash != written;
	auto_wr text = {0};

	wr_bytes(&text, bytes_text(floats ? "**/" : ""));
	wr_bytes(&text, bytes_text(written + (slash == written)));
	wr_u8(&text, 0);
	const char *pattern = (const char *)text.at;
	bool *is_at = text.bad ? NULL : calloc(text.len, sizeof(*is_at));

	if (!is_at) {
		lines->bad = true;
		return;
	}
	is_at[0] = true;
	for (const char *path = dir; *path; path = after_part(path))
		advance(pattern, is_at, path, any_case, lines);
	for (const char *part = pattern; *part; part = after_part(part))
		if (is_at[part - pattern])
			put_line(lines, prefix, "/", part);
	free(is_at);
}

void share_ignore_rebase(struct bytes file, const char *dir, struct wr *lines)
{
	struct ignore *list = ignore_parse(file);
	struct bytes written;

	lines->bad |= !list;
	for (uint32_t k = 0; list && ignore_pattern_at(list, k, &written); k++) {
		char *line = strndup((const char *)written.at, written.len);

		lines->bad |= !line;
		if (line)
			rebase_line(line, dir, lines);
		free(line);
	}
	ignore_free(list);
}
