// SPDX-License-Identifier: MIT
/* ignore.c - a pattern is cut at its slashes, and each part is left to fnmatch(3) */
#include "base/ignore.h"
#include "base/name_key.h"
#include "base/room.h"
#include "base/text.h"
#include <fnmatch.h>
#include <stdio.h>
#include <stdlib.h>

#define PART_MAX 256

struct pattern_line {
	struct bytes written;
	const char *parts, *end; /* each with a NUL behind it */
	uint32_t line;
	bool negated, dirs_only, anchored, rooted;
	bool any_case, any_depth, by_character; /* from Syncthing's prefixes */
};
struct ignore {
	char *written, *cut; /* the text, twice */
	struct pattern_line *at;
	uint32_t count, room;
	bool is_syncthing; /* a line has one of its prefixes, or is one of its comments */
	char problem[128];
};

/* Without the spaces at its end that have no backslash. */
static size_t trimmed(const char *line, size_t len)
{
	size_t kept = 0;

	for (size_t k = 0; k < len; k++) {
		const bool escapes = line[k] == '\\' && k + 1 < len;
		k += escapes;
		kept = escapes || line[k] != ' ' ? k + 1 : kept;
	}
	return kept;
}

static bool is_utf8(struct bytes text)
{
	uint32_t c = 0;

	for (size_t len = 0; text.len; text = text_after(text, len)) {
		len = text_next_char(text, &c);
		if (!len)
			return false;
	}
	return true;
}

static bool is_macos_icon(struct bytes pattern)
{
	const struct bytes icon = bytes_text("Icon\r");

	return pattern.len >= icon.len &&
	       bytes_equal(text_after(pattern, pattern.len - icon.len), icon);
}

static void note_problem(struct ignore *l, uint32_t line, const char *problem)
{
	if (problem && !l->problem[0])
		(void)snprintf(l->problem, sizeof(l->problem), "line %u %s", (unsigned)line,
			       problem);
}

/* Note a pattern that is unlikely to match what its author sees.  It still applies as in git. */
static void check_pattern(struct ignore *l, struct bytes pattern, uint32_t line)
{
	const struct bytes visible = text_trim(pattern);
	const size_t end = (size_t)(visible.at - pattern.at) + visible.len;
	const char *problem = NULL;

	if (!is_utf8(pattern))
		problem = "is not UTF-8";
	else if (visible.len && end < pattern.len && pattern.at[end - 1] != '\\' &&
		 !is_macos_icon(pattern))
		problem = "ends with a tab or an invisible character";
	else if (visible.len && visible.at > pattern.at && visible.at[0] != '#')
		problem = "starts with a blank, which is part of the pattern";
	note_problem(l, line, problem);
}

/* Take "!" and Syncthing's "(?i)" and "(?d)", in any order, and return the rest.  "(?d)" allows
 * Syncthing to delete the file, which peerfs never does. */
static char *take_prefixes(struct pattern_line *p, char *at)
{
	for (;;) {
		if (*at == '!' && !p->negated) {
			p->negated = true;
			at++;
		} else if (strncmp(at, "(?i)", 4) == 0 || strncmp(at, "(?d)", 4) == 0) {
			p->any_case |= at[2] == 'i';
			p->any_depth = true;
			at += 4;
		} else {
			return at;
		}
	}
}

/* Return which of Syncthing's syntax in a pattern has no effect here, or NULL. */
static const char *unsupported(const struct pattern_line *p, const char *pattern)
{
	if (strncmp(pattern, "(?", 2) == 0)
		return "has a prefix other than (?d) and (?i)";
	if (fnmatch("*{*,*}*", pattern, 0) == 0 && !strstr(pattern, "\\{"))
		return "has Syncthing's {a,b}; write one line for each name";
	if (fnmatch("*[!/*]\\*\\*[!/*]*", pattern, 0) == 0)
		return "has ** inside a name, where it matches no slash; write /**/";
	for (const char *c = pattern; p->any_case && *c; c++)
		if (*c & 0x80)
			return "has (?i), which works only for ASCII; write one line for each "
			       "spelling";
	return NULL;
}

/* Return true if a pattern seems to end with a comment.  "Invoice #12" and "Case #A/" do not. */
static bool has_comment(const char *pattern)
{
	if (fnmatch("*/", pattern, 0) == 0 && fnmatch("*[ \t]# *", pattern, 0) != 0)
		return false;
	return fnmatch("*/[ \t]#*", pattern, 0) == 0 || fnmatch("*[ \t][ \t]#*", pattern, 0) == 0 ||
	       fnmatch("*[ \t]#[!0-9*?[]*", pattern, 0) == 0 || strstr(pattern, " //");
}

/* Return true if a quotation mark starts a name of a pattern, and another one ends a name. */
static bool is_quoted(const char *pattern)
{
	bool is_open = false;

	for (const char *c = pattern; *c; c++) {
		const size_t len = text_quote((struct bytes){(const uint8_t *)c, strnlen(c, 4)});

		if (len && is_open && (!c[len] || c[len] == '/'))
			return true;
		is_open |= len && (c == pattern || c[-1] == '/');
	}
	return false;
}

/* Return true if a backslash in a pattern has nothing to escape, as in a path from Windows. */
static bool has_windows_separator(const char *pattern)
{
	for (const char *c = pattern; (c = strchr(c, '\\')); c += 2) {
		const uint8_t next = text_lower((uint8_t)c[1]);

		if (!next || (next >= 'a' && next <= 'z') || (next >= '0' && next <= '9'))
			return true;
	}
	return false;
}

/* Return true if a pattern has a name that no path has: ".", ".." or an empty one. */
static bool has_impossible_name(const char *pattern)
{
	const char *part = pattern + (*pattern == '/');

	do {
		const size_t len = strcspn(part, "/");

		if (len <= 2 && strspn(part, ".") == len)
			return true;
		part += len + (part[len] == '/');
	} while (*part);
	return false;
}

/* Return why a pattern in the style of a shell or of Windows misses what it names, or NULL. */
static const char *mistyped(const char *pattern)
{
	const char *start = pattern + (*pattern == '/');
	struct bytes visible = text_skip_blanks(bytes_text(pattern));

	if (text_take(&visible, '#')) /* An indented comment has no effect, as intended. */
		return nullptr;
	if (has_comment(pattern))
		return "has a comment, which needs a line of its own; write \\# in a name";
	if (is_quoted(pattern))
		return "has quotation marks, which count as part of the name; remove them";
	if (fnmatch("~/*", start, 0) == 0 || fnmatch("$HOME/*", start, 0) == 0 ||
	    fnmatch("${HOME}/*", start, 0) == 0)
		return "starts at the home directory; write the path from this file's directory";
	if (has_windows_separator(pattern))
		return "has a backslash as in Windows; write /";
	if (has_impossible_name(pattern))
		return "has ./, ../ or an empty name, which no path has; write /NAME";
	if (fnmatch("\\*.*[ \t,;]\\*.*", pattern, 0) == 0)
		return "has several patterns; write one on each line";
	return nullptr;
}

/* Note the lines of a file from Syncthing that have another meaning there. */
static void check_syncthing(struct ignore *l)
{
	for (uint32_t k = 0; l->is_syncthing && k < l->count; k++) {
		const struct pattern_line *p = &l->at[k], *last = &l->at[l->count - 1];

		if (p->negated && !last->negated &&
		    (k == 0 || (!last->anchored && fnmatch(last->parts, p->parts, 0) == 0)))
			note_problem(l, p->line,
				     "must follow the lines that it cancels, unlike in Syncthing");
		if (p->anchored && !p->any_depth && !p->rooted && strcmp(p->parts, "**") != 0)
			note_problem(l, p->line,
				     "matches only at the top, unlike in Syncthing; start it with "
				     "/ or **/");
	}
}

/* False: no memory. */
static bool add_line(struct ignore *l, size_t from, size_t len, uint32_t line)
{
	char *at = l->cut + from, *end = at + trimmed(at, len);
	struct pattern_line p = {
		.written = {(const uint8_t *)l->written + from, (size_t)(end - at)}, .line = line};

	*end = 0;
	if (strncmp(at, "#include ", 9) == 0 || fnmatch("#escape*=*", at, 0) == 0)
		note_problem(l, line, "is Syncthing's #include or #escape, which has no effect");
	const bool is_comment = strncmp(at, "//", 2) == 0;

	l->is_syncthing |= is_comment;
	if (at == end || *at == '#' || is_comment || memchr(at, 0, p.written.len))
		return true;
	check_pattern(l, p.written, line);
	at = take_prefixes(&p, at);
	note_problem(l, line, unsupported(&p, at));
	note_problem(l, line, mistyped(at));
	p.by_character = p.any_depth && strpbrk(at, "?[");
	l->is_syncthing |= p.any_depth && !p.by_character; /* adoption writes such lines */
	p.rooted = *at == '/';
	p.any_depth &= !p.rooted;
	p.dirs_only = at < end && end[-1] == '/';
	end -= p.dirs_only;
	*end = 0;
	p.anchored = strchr(at, '/') != NULL;
	p.parts = at + (*at == '/');
	p.end = end + 1;
	while ((at = strchr(at, '/')))
		*at++ = 0;
	struct pattern_line *more = room_for_one(l->at, l->count, &l->room, sizeof(*more));
	if (!more)
		return false;
	l->at = more;
	l->at[l->count++] = p;
	return true;
}

/* Like text_next_line(), but keep the carriage return with which macOS ends the name "Icon".
 * Ignore files have it as "Icon[\r]", or as "Icon\r" before the line end "\r\n". */
static bool next_line(struct bytes *rest, struct bytes *ret)
{
	struct bytes more;

	if (!text_next_line(rest, ret))
		return false;
	while (rest->len && ret->len &&
	       bytes_prefix((struct bytes){ret->at + ret->len - 1, rest->len + 2},
			    bytes_text("[\r]"))) {
		(void)text_next_line(rest, &more);
		ret->len += 1 + more.len;
	}
	if (rest->len && rest->at[0] == '\r' &&
	    is_macos_icon((struct bytes){ret->at, ret->len + 1})) {
		(void)text_next_line(rest, &more);
		ret->len++;
	}
	return true;
}

/* Decode the file into l->written and l->cut, and set *len.  False: no memory. */
static bool decode(struct ignore *l, struct bytes file, size_t *len)
{
	struct wr text = {0};
	const char *problem = text_decode(
		(struct bytes){file.at, MIN(file.len, (size_t)IGNORE_BYTES_MAX)}, &text);
	const bool sound = !text.bad;

	l->written = (char *)wr_take(&text, len);
	l->cut = sound ? malloc(*len + 1) : NULL;
	if (!l->cut)
		return false;
	memcpy(l->cut, l->written, *len);
	if (problem)
		(void)snprintf(l->problem, sizeof(l->problem), "%s", problem);
	if (file.len <= IGNORE_BYTES_MAX)
		return true;
	(void)snprintf(l->problem, sizeof(l->problem),
		       "it is too large, so only the first %d bytes count", IGNORE_BYTES_MAX);
	while (*len && l->written[*len - 1] != '\n' && l->written[*len - 1] != '\r')
		--*len;
	return true;
}

struct ignore *ignore_parse(struct bytes file)
{
	struct ignore *l = calloc(1, sizeof(*l));
	size_t len = 0;

	if (!l)
		return NULL;
	bool sound = decode(l, file, &len);
	const uint8_t *start = (const uint8_t *)l->written;
	struct bytes rest = {start, len}, text;

	for (uint32_t line = 1; sound && next_line(&rest, &text); line++)
		sound = add_line(l, (size_t)(text.at - start), text.len, line);
	check_syncthing(l);
	if (sound)
		return l;
	ignore_free(l);
	return NULL;
}

const char *ignore_problem(const struct ignore *l)
{
	return l ? l->problem : "";
}

void ignore_free(struct ignore *l)
{
	if (!l)
		return;
	free(l->written);
	free(l->cut);
	free(l->at);
	free(l);
}

bool ignore_is_empty(const struct ignore *l)
{
	return !l || !l->count;
}

bool ignore_pattern_at(const struct ignore *l, uint32_t index, struct bytes *ret)
{
	if (!l || index >= l->count)
		return false;
	*ret = l->at[index].written;
	return true;
}

uint32_t ignore_find_full_path(const struct ignore *l, const char *mount)
{
	const struct bytes top = bytes_text(mount);

	if (!top.len || !strchr(mount + 1, '/')) /* A folder on /data may have a "data" too. */
		return 0;
	for (uint32_t k = 0; l && k < l->count; k++) {
		const struct bytes pattern = l->at[k].written;

		if (pattern.len > top.len && bytes_prefix(pattern, top) &&
		    pattern.at[top.len] == '/')
			return l->at[k].line;
	}
	return 0;
}

/* Return true if the character at c has a meaning, or is reported, only in that place. */
static bool looks_like_syntax(const char *path, const char *c)
{
	if (c == path && strchr("!( #$~", *c))
		return true;
	if (c > path && c[-1] == ' ' && *c == '#')
		return true;
	return (c == path || c[-1] == '/') && text_quote(bytes_text(c));
}

void ignore_escape(struct wr *to, const char *path)
{
	const bool is_text = is_utf8(bytes_text(path));

	for (const uint8_t *c = (const uint8_t *)path; *c; c++) {
		if (strchr("\\*?[{", *c) || (*c == ' ' && !c[1]) ||
		    looks_like_syntax(path, (const char *)c))
			wr_u8(to, '\\');
		wr_u8(to, *c < ' ' || (*c >= 0x80 && !is_text) ? '?' : *c);
	}
}

static const char *behind(const char *part)
{
	return part + strlen(part) + 1;
}

/* Decode a name, with one number for each character and its combining accents.  Returns false if it
 * is too long. */
static bool characters(const char *text, uint32_t ret[PART_MAX])
{
	struct bytes rest = bytes_text(text);
	size_t count = 0;

	for (size_t len = 0; rest.len && count + 1 < PART_MAX;
	     rest = text_after(rest, len ? len : 1)) {
		uint32_t c = rest.at[0];

		len = text_next_char(rest, &c);
		if (count && c >= 0x300 && c <= 0x36f)
			c |= ret[--count] << 16;
		ret[count++] = c;
	}
	ret[count] = 0;
	return !rest.len;
}

/* Give each character one byte, because fnmatch() counts bytes.  Beyond ASCII, that is its rank
 * among the pattern's characters, which keeps equality and ranges.  Returns false if there are too
 * many. */
static bool reduce(const uint32_t *text, const uint32_t *pattern, char ret[PART_MAX])
{
	for (; *text; text++) {
		uint32_t byte = MIN(*text, 0x80u);

		for (const uint32_t *c = pattern; *text >= 0x80 && *c; c++)
			byte += *c < 0x80 || *c > *text ? 0u : *c == *text ? 1u : 2u;
		if (byte > UINT8_MAX)
			return false;
		*ret++ = (char)byte;
	}
	*ret = 0;
	return true;
}

static bool glob_matches(const struct pattern_line *p, const char *part, const char *name,
			 bool by_character)
{
	uint32_t pattern[PART_MAX], text[PART_MAX];
	char reduced[2][PART_MAX];

	if (by_character && characters(part, pattern) && characters(name, text) &&
	    reduce(pattern, pattern, reduced[0]) && reduce(text, pattern, reduced[1])) {
		part = reduced[0];
		name = reduced[1];
	}
	return fnmatch(part, name, p->any_case ? FNM_CASEFOLD : 0) == 0;
}

static bool is_ascii(const char *text)
{
	while (*text && !(*text & 0x80))
		text++;
	return !*text;
}

/* A part matches all that it does in git.  One with accents also matches a name that looks the
 * same, but is encoded differently. */
static bool part_matches(const struct pattern_line *p, const char *part, const char *name)
{
	char composed[2][3 * PART_MAX]; /* NFC makes a text at most three times as long. */

	if (glob_matches(p, part, name, p->by_character))
		return true;
	if (is_ascii(part) || is_ascii(name))
		return false;
	if (!is_utf8(bytes_text(part)) || !is_utf8(bytes_text(name)))
		return false;
	return name_key_compose(part, composed[0], sizeof(composed[0])) &&
	       name_key_compose(name, composed[1], sizeof(composed[1])) &&
	       glob_matches(p, composed[0], composed[1], strpbrk(part, "?[") != nullptr);
}

/* Return true if a line names something inside the directory dir; "" is the root. */
static bool names_inside(const struct pattern_line *p, const char *dir)
{
	for (const char *part = p->parts; behind(part) < p->end; part = behind(part))
		if (part[strspn(part, "*")] && part_matches(p, part, dir))
			return true;
	return !dir[0] && p->anchored && p->parts[0] != '*';
}

/* Two stars alone stand for any number of names; at the end, for one at least.  Only the last such
 * part is ever tried again, with one name more. */
static bool parts_match(const struct pattern_line *p, const char *name, const char *end)
{
	const char *part = p->parts, *again = p->any_depth ? part : NULL, *skipped = name;

	while (name < end) {
		if (part < p->end && strspn(part, "*") >= 2 && !part[strspn(part, "*")]) {
			again = part = behind(part);
			skipped = name;
			if (part == p->end)
				return true;
		} else if (part < p->end && part_matches(p, part, name)) {
			part = behind(part);
			name = behind(name);
		} else if (again) {
			part = again;
			name = skipped = behind(skipped);
		} else {
			return false;
		}
	}
	return part == p->end;
}

/* For the path from first to last, both names.  inside: for names_inside(), or NULL. */
static const struct pattern_line *last_match(const struct ignore *l, const char *first,
					     const char *last, bool is_dir, const char *inside)
{
	for (uint32_t k = l ? l->count : 0; k-- > 0;) {
		const struct pattern_line *p = &l->at[k];
		if ((is_dir || !p->dirs_only) && (!inside || names_inside(p, inside)) &&
		    parts_match(p, p->anchored ? first : last, behind(last)))
			return p;
	}
	return NULL;
}

struct query {
	struct bytes path;
	size_t skip;
	bool is_dir;
	const char *inside;
};

/* Find the line of one layer that decides for the name that starts at an offset of the path. */
static const struct pattern_line *match_in_layer(const struct ignore_layer *layer,
						 const struct query *q, size_t name_at, bool is_dir)
{
	const char *path = (const char *)q->path.at;

	if (name_at < layer->dir_len)
		return NULL;
	/* For a list in the directory itself, that directory is the root. */
	const char *inside = q->inside && layer->dir_len >= q->skip ? "" : q->inside;

	return last_match(layer->list, path + layer->dir_len, path + name_at, is_dir, inside);
}

static bool match(struct ignore_layers layers, struct query q, struct ignore_match *ret)
{
	*ret = (struct ignore_match){.line = 0};
	for (size_t at = q.skip; at < q.path.len;) {
		const size_t name_at = at;
		const struct pattern_line *p = NULL;
		uint32_t k = layers.count;

		at += strlen((const char *)q.path.at + at) + 1;
		while (!p && k)
			p = match_in_layer(&layers.at[--k], &q, name_at,
					   q.is_dir || at < q.path.len);
		*ret = p ? (struct ignore_match){.layer = k, .line = p->line, .pattern = p->written}
			 : (struct ignore_match){.line = 0};
		ret->name_at = name_at;
		if (p && !p->negated)
			return true;
	}
	return false;
}

bool ignore_match_after(struct ignore_layers layers, struct bytes path, size_t skip, bool is_dir,
			struct ignore_match *ret)
{
	return match(layers, (struct query){path, skip, is_dir, NULL}, ret);
}

bool ignore_match_inside(struct ignore_layers layers, struct bytes path, size_t skip, bool is_dir,
			 struct ignore_match *ret)
{
	const char *dir = "";

	for (size_t at = 0; at < skip; at += strlen(dir) + 1)
		dir = (const char *)path.at + at;
	return match(layers, (struct query){path, skip, is_dir, dir}, ret);
}

bool ignore_match(struct ignore *list, struct bytes path, bool is_dir, struct ignore_match *ret)
{
	const struct ignore_layer layer = {list, 0};

	return ignore_match_after((struct ignore_layers){&layer, 1}, path, 0, is_dir, ret);
}

/* Return true if the parts of a line before rest match a directory.  If there is no rest, they may
 * also match a directory above it. */
static bool leads_to(const struct pattern_line *p, const char *rest, struct bytes dir)
{
	const char *first = (const char *)dir.at, *end = first + dir.len;
	struct pattern_line head = *p;

	head.end = rest;
	head.any_depth |= !p->anchored;
	for (const char *name = first; name < end; name = behind(name))
		if ((rest == p->end || behind(name) == end) &&
		    parts_match(&head, first, behind(name)))
			return true;
	return false;
}

/* Return true if a line can match a path below one directory, but not below the other. */
static bool matches_only_below(const struct pattern_line *p, struct bytes dir, struct bytes other)
{
	for (const char *rest = p->parts;; rest = behind(rest)) {
		if (leads_to(p, rest, dir) && !leads_to(p, rest, other))
			return true;
		if (rest >= p->end)
			return false;
	}
}

bool ignore_survives_move(const struct ignore *list, struct bytes from, struct bytes to)
{
	for (uint32_t k = 0; list && k < list->count; k++) {
		const struct pattern_line *p = &list->at[k];

		if (p->negated ? matches_only_below(p, to, from) : matches_only_below(p, from, to))
			return false;
	}
	return true;
}
