// SPDX-License-Identifier: MIT
/* ignore.c - a pattern is cut at its slashes, and each part is left to fnmatch(3) */
#include "front/ignore.h"
#include "base/room.h"
#include <fnmatch.h>
#include <stdlib.h>

#define BOM "\xef\xbb\xbf"

struct pattern_line {
	struct bytes written;
	const char *parts, *end; /* each with a NUL behind it */
	uint32_t line;
	bool negated, dirs_only, anchored;
};
struct ignore {
	char *written, *cut; /* the text, twice */
	struct pattern_line *at;
	uint32_t count, room;
};

/* Without a carriage return, and the spaces at its end that have no backslash. */
static size_t trimmed(const char *line, size_t len)
{
	size_t kept = 0;

	len -= len && line[len - 1] == '\r';
	for (size_t k = 0; k < len; k++) {
		const bool escapes = line[k] == '\\' && k + 1 < len;
		k += escapes;
		kept = escapes || line[k] != ' ' ? k + 1 : kept;
	}
	return kept;
}

/* False: no memory. */
static bool add_line(struct ignore *l, size_t from, size_t len, uint32_t line)
{
	char *at = l->cut + from, *end = at + trimmed(at, len);
	struct pattern_line p = {
		.written = {(const uint8_t *)l->written + from, (size_t)(end - at)}, .line = line};

	if (at == end || *at == '#' || memchr(at, 0, p.written.len))
		return true;
	p.negated = *at == '!';
	at += p.negated;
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

struct ignore *ignore_parse(struct bytes text)
{
	struct ignore *l = calloc(1, sizeof(*l));
	size_t from =
		text.len >= strlen(BOM) && !memcmp(text.at, BOM, strlen(BOM)) ? strlen(BOM) : 0;

	if (!l)
		return NULL;
	l->written = malloc(text.len + 1);
	l->cut = malloc(text.len + 1);
	bool sound = l->written && l->cut;
	if (sound && text.len) {
		memcpy(l->written, text.at, text.len);
		memcpy(l->cut, text.at, text.len);
	}
	for (uint32_t line = 1; sound && from < text.len; line++) {
		const uint8_t *end = memchr(text.at + from, '\n', text.len - from);
		const size_t len = end ? (size_t)(end - text.at) - from : text.len - from;
		sound = add_line(l, from, len, line);
		from += len + 1;
	}
	if (sound)
		return l;
	ignore_free(l);
	return NULL;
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

static const char *behind(const char *part)
{
	return part + strlen(part) + 1;
}

/* Two stars alone stand for any number of names; at the end, for one at least.  Only the last such
 * part is ever tried again, with one name more. */
static bool parts_match(const struct pattern_line *p, const char *name, const char *end)
{
	const char *part = p->parts, *again = NULL, *skipped = NULL;

	while (name < end) {
		if (part < p->end && strspn(part, "*") >= 2 && !part[strspn(part, "*")]) {
			again = part = behind(part);
			skipped = name;
			if (part == p->end)
				return true;
		} else if (part < p->end && fnmatch(part, name, 0) == 0) {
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

/* For the path from first to last, both names. */
static const struct pattern_line *last_match(const struct ignore *l, const char *first,
					     const char *last, bool is_dir)
{
	for (uint32_t k = l ? l->count : 0; k-- > 0;) {
		const struct pattern_line *p = &l->at[k];
		if ((is_dir || !p->dirs_only) &&
		    parts_match(p, p->anchored ? first : last, behind(last)))
			return p;
	}
	return NULL;
}

bool ignore_match(struct ignore *const *lists, uint32_t count, struct bytes path, bool is_dir,
		  struct ignore_match *ret)
{
	const char *first = (const char *)path.at;

	*ret = (struct ignore_match){.line = 0};
	for (size_t at = 0; at < path.len;) {
		const char *name = first + at;
		const struct pattern_line *p = NULL;
		uint32_t k = count;

		at += strlen(name) + 1;
		while (!p && k)
			p = last_match(lists[--k], first, name, is_dir || at < path.len);
		*ret = p ? (struct ignore_match){k, p->line, p->written}
			 : (struct ignore_match){.line = 0};
		if (p && !p->negated)
			return true;
	}
	return false;
}
