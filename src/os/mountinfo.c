// SPDX-License-Identifier: MIT
/* mountinfo.c - see mountinfo.h */
#include "os/mountinfo.h"
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* Blanks and the like are written as \ooo. */
static void unescape(char *s)
{
	char *to = s;

	while (*s) {
		if (s[0] == '\\' && s[1] >= '0' && s[1] <= '3' && s[2] && s[3]) {
			*to++ = (char)((s[1] & 3) << 6 | (s[2] & 7) << 3 | (s[3] & 7));
			s += 4;
		} else {
			*to++ = *s++;
		}
	}
	*to = 0;
}

static bool parse(char *line, struct mountinfo *ret)
{
	char *save, *word = strtok_r(line, " ", &save), *numbers = NULL;
	bool last = false;

	*ret = (struct mountinfo){.on = NULL};
	for (int k = 0; word; k++, word = strtok_r(NULL, " ", &save)) {
		if (k == 0)
			ret->id = (unsigned)strtoul(word, NULL, 10);
		else if (k == 2)
			numbers = word;
		else if (k == 4)
			ret->on = word;
		else if (k == 5)
			ret->options = word;
		else if (last)
			break;
		ret->propagates |= k > 5 && (strstr(word, "shared:") || strstr(word, "master:"));
		last = k > 5 && strcmp(word, "-") == 0;
	}
	char *minor = numbers ? strchr(numbers, ':') : NULL;
	if (!word || !minor || !ret->on)
		return false;
	char *source = strtok_r(NULL, " ", &save);
	const bool named = source && strncmp(source, "peerfs:", strlen("peerfs:")) == 0;
	const char *options = strtok_r(NULL, " ", &save);
	const char *owner = options ? strstr(options, "user_id=") : NULL;
	ret->owner = owner ? (unsigned)strtoul(owner + strlen("user_id="), NULL, 10) : 0;
	ret->allows_others = options && strstr(options, ",allow_other");
	ret->ours = strcmp(word, "fuse.peerfs") == 0 || (named && strcmp(word, "fuse.sshfs") == 0);
	ret->number = strncmp(numbers, "0:", 2) == 0 ? (unsigned)strtoul(minor + 1, NULL, 10) : 0;
	unescape(ret->on);
	if (source)
		unescape(source);
	ret->type = word;
	ret->source = source ? source : "";
	return true;
}

void mountinfo_each(void (*show)(void *arg, const struct mountinfo *l), void *arg)
{
	mountinfo_each_in(MOUNTINFO_PATH, show, arg);
}

void mountinfo_each_in(const char *file, void (*show)(void *arg, const struct mountinfo *l),
		       void *arg)
{
	FILE *f = fopen(file, "re");
	char *line = NULL;
	size_t room = 0;
	struct mountinfo l;

	while (f && getline(&line, &room, f) > 0)
		if (parse(line, &l))
			show(arg, &l);
	free(line);
	if (f)
		(void)fclose(f);
}

struct search {
	const char *dir;
	bool found;
	struct mountinfo top;
};

static void match(void *arg, const struct mountinfo *l)
{
	struct search *s = arg;

	if (strcmp(l->on, s->dir) != 0)
		return;
	s->found = true;
	s->top = *l;
	s->top.on = s->top.options = NULL;
	s->top.type = s->top.source = NULL;
}

bool mountinfo_find(const char *dir, struct mountinfo *ret)
{
	struct search s = {.dir = dir};

	mountinfo_each(match, &s);
	*ret = s.top;
	return s.found;
}

struct container {
	char *path;
	size_t len; /* of the longest mount point that is a prefix of path */
};

static void match_prefix(void *arg, const struct mountinfo *l)
{
	struct container *c = arg;
	const size_t len = strlen(l->on);

	if (len > c->len && strncmp(c->path, l->on, len) == 0 &&
	    (c->path[len] == '/' || !c->path[len]))
		c->len = len;
}

void mountinfo_containing(const char *path, char *ret, size_t size)
{
	struct container c = {realpath(path, NULL), strlen("/")};

	if (c.path)
		mountinfo_each(match_prefix, &c);
	(void)snprintf(ret, size, "%.*s", (int)c.len, c.path ? c.path : "");
	free(c.path);
}
