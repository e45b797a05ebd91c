// SPDX-License-Identifier: MIT
/* folder_place.c - choose the name and the directory of a folder: see folder_place.h */
#include "cli/members/folder_place.h"
#include "base/escape.h"
#include "base/text.h"
#include "cli/adopt/adopt_aside.h"
#include "cli/client/locate.h"
#include <assert.h>
#include <errno.h>
#include <stdio.h>
#include <sys/stat.h>

#define NUMBER_MAX 200 /* at the end of a name; a computer has fewer folders */

/* Login scripts, interpreters and desktops run the files in these directories of a home, as soon as
 * they exist.  Web servers publish public_html. */
#define RUN_BY_PROGRAMS                                                                            \
	"bin sbin go snap node_modules perl5 texmf r applications desktop public_html"
/* A desktop creates these, and programs then save the user's files there. */
#define STANDARD_DIRS "documents downloads music pictures templates videos"

bool folder_place_is_valid_name(const char *name)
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

/* I2.  The facts are those of another person's folder. */
static bool is_reserved(const struct place_facts *f, const char *dir, enum place_state state)
{
	const struct bytes name = bytes_text(strrchr(dir, '/') + 1);

	if (f->is_unattended && state == PLACE_ABSENT) /* The user has set the parent aside. */
		return false;
	if (text_is_one_of(name, RUN_BY_PROGRAMS))
		return true;
	if (state == PLACE_EMPTY && !f->is_known && text_is_one_of(name, STANDARD_DIRS))
		return true;
	return is_searched(dir, f->search_path);
}

static bool is_foreign(const struct place_facts *f)
{
	if (f->is_own || f->typed)
		return false;
	return f->is_unattended || audience_is_person(f->audience); /* A script is not protected. */
}

/* Put the path of a name in the parent into ret, and say what is there. */
static enum place_state look(const struct place_facts *f, const char *name, char ret[PATHS_MAX])
{
	if (snprintf(ret, PATHS_MAX, "%s/%s", f->parent, name) >= PATHS_MAX)
		return PLACE_UNUSABLE;
	return f->inspect(f, ret);
}

static enum place_reason choose_source(const struct place_facts *f)
{
	char dir[PATHS_MAX];

	if (f->typed)
		return folder_place_is_valid_name(f->typed) ? PLACE_AS_TYPED : PLACE_AS_NAMED;
	if (!f->sent || !folder_place_is_valid_name(f->sent)) /* I1 */
		return PLACE_AS_NAMED;
	if (is_foreign(f)) /* I2 */
		return PLACE_AS_NAMED;
	if (f->is_unattended) /* On a NAS, scripts look for a new folder under its name. */
		return look(f, f->sent, dir) == PLACE_EMPTY ? PLACE_AS_SENT : PLACE_AS_NAMED;
	if (f->audience == AUDIENCE_SCRIPT && !f->is_by_code) /* The script knows only the name. */
		return PLACE_AS_NAMED;
	return PLACE_AS_SENT;
}

enum place_reason folder_place_choose(const struct place_facts *f, char ret[PATHS_MAX])
{
	const enum place_reason source = choose_source(f);
	const char *name = conf_folder_name_ok(f->name) ? f->name : "folder";
	char dir[PATHS_MAX];

	if (source != PLACE_AS_NAMED)
		name = source == PLACE_AS_TYPED ? f->typed : f->sent;
	const enum place_state state = look(f, name, dir);
	const bool is_free = state == PLACE_HAS_FILES ? f->can_merge : state != PLACE_UNUSABLE;

	if (is_free && !(is_foreign(f) && is_reserved(f, dir, state))) {
		memcpy(ret, dir, sizeof(dir));
		return source;
	}
	if (f->is_unattended) /* The folder's name gets the number too, so that the two agree. */
		return PLACE_NONE;
	return folder_place_find_beside(f, dir, ret) ? PLACE_BESIDE : PLACE_NONE;
}

bool folder_place_find_beside(const struct place_facts *f, const char *other, char ret[PATHS_MAX])
{
	for (int n = 2; n <= NUMBER_MAX; n++)
		if (snprintf(ret, PATHS_MAX, "%s-%d", other, n) < PATHS_MAX &&
		    f->inspect(f, ret) <= PLACE_EMPTY)
			return true;
	return false;
}

void folder_place_without_number(const char *dir, char ret[PATHS_MAX])
{
	const char *dash = strrchr(dir, '-');

	assert(dash);
	(void)snprintf(ret, PATHS_MAX, "%.*s", (int)(dash - dir), dir);
}

bool folder_place_find_name(const char *name, bool (*is_free)(void *arg, const char *name),
			    void *arg, char ret[CONF_FOLDER_NAME_MAX + 1])
{
	(void)snprintf(ret, CONF_FOLDER_NAME_MAX + 1, "%.*s", CONF_FOLDER_NAME_MAX, name);
	for (int n = 2; n <= NUMBER_MAX; n++) {
		if (is_free(arg, ret))
			return true;
		(void)snprintf(ret, CONF_FOLDER_NAME_MAX + 1, "%.*s-%d", CONF_FOLDER_NAME_MAX - 11,
			       name, n);
	}
	return false;
}

const struct offer *folder_place_match(const struct offers *offers, const char *typed)
{
	const struct offer *by_place = NULL, *by_name = NULL;
	size_t places = 0, names = 0;
	struct invitation i;

	for (const struct offer *o = offers->at; typed[0] && o < offers->at + offers->count; o++) {
		if (strcmp(o->place, typed) == 0 && !places++)
			by_place = o;
		if (!invitation_parse(o->invitation, &i) && strcmp(i.folder_name, typed) == 0 &&
		    !names++)
			by_name = o;
	}
	explicit_bzero(&i, sizeof(i));
	if (places == 1)
		return by_place;
	return names == 1 ? by_name : NULL;
}

enum place_state folder_place_inspect(const struct place_facts *f, const char *dir)
{
	struct located other;
	struct stat st;

	if (locate_by_path(dir, &other) && strcmp(other.name, f->name) != 0)
		return PLACE_UNUSABLE;
	if (lstat(dir, &st) < 0)
		return errno == ENOENT ? PLACE_ABSENT : PLACE_UNUSABLE;
	if (!S_ISDIR(st.st_mode))
		return PLACE_UNUSABLE;
	const enum adopt_occupant occupant = adopt_aside_inspect(dir);

	if (occupant == ADOPT_DIR_HAS_FILES)
		return PLACE_HAS_FILES;
	return occupant == ADOPT_DIR_VACANT ? PLACE_EMPTY : PLACE_UNUSABLE;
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

bool folder_place_parse_typed(const char *typed, const char *home, char ret[PATHS_MAX])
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
