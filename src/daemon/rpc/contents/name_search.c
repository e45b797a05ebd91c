// SPDX-License-Identifier: MIT
/*
 * name_search.c - search the names below a directory, in slices
 *
 * The daemon keeps no index and no state: a slice continues after the path at which the previous
 * one ended.  Unlike folder/tour.h, the walk reads no attributes.
 */
#include "daemon/rpc/contents/name_search.h"
#include "base/name_key.h"
#include "base/text.h"
#include "base/treewalk.h"
#include "os/clock.h"
#include <iconv.h>
#include <locale.h>
#include <pthread.h>

#define SLICE_USEC 200000
#define YIELD_NAMES 256

struct directory {
	struct inode_id id;
	size_t path_len; /* with the slash that follows */
};

struct slice {
	struct host *host;
	struct name_search *search;
	struct wr words, name, parents; /* all folded */
	struct wr scratch;
	struct inode_id folded_dir; /* whose path is in parents */
	uint64_t examined, until_usec;
};

/* The Latin letters that have no decomposition, such as "ł" and "ø", lie in this range. */
constexpr uint32_t LATIN_FIRST = 0xc0;
constexpr uint32_t LATIN_END = 0x250;

static char spellings[LATIN_END - LATIN_FIRST][4]; /* in ASCII letters, or "" */
static pthread_once_t spellings_once = PTHREAD_ONCE_INIT;

static void learn_spelling(iconv_t converter, uint32_t c)
{
	char letter[] = {(char)(0xc0 | c >> 6), (char)(0x80 | (c & 0x3f))};
	char ascii[sizeof(spellings[0])] = "", *in = letter, *out = ascii;
	size_t in_left = sizeof(letter), out_left = sizeof(ascii) - 1;

	if (iconv(converter, &in, &in_left, &out, &out_left) == (size_t)-1)
		return;
	if (!ascii[strspn(ascii, "abcdefghijklmnopqrstuvwxyz")])
		memcpy(spellings[c - LATIN_FIRST], ascii, sizeof(ascii));
}

/* The C library transliterates by the locale, and the locale "C" knows only a few letters. */
static void learn_spellings(void)
{
	const locale_t unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0);
	const locale_t before = uselocale(unicode);
	iconv_t converter = iconv_open("ASCII//TRANSLIT", "UTF-8");

	if ((intptr_t)converter != -1) {
		for (uint32_t c = LATIN_FIRST; c < LATIN_END; c++)
			learn_spelling(converter, c);
		(void)iconv_close(converter);
	}
	(void)uselocale(before);
	if (unicode)
		freelocale(unicode);
}

/* Call name_key_fold(), and then spell the remaining Latin letters in ASCII. */
static void fold(struct slice *s, struct bytes text, struct wr *ret)
{
	name_key_fold(text, &s->scratch);
	wr_reset(ret);
	ret->bad |= s->scratch.bad;
	for (struct bytes rest = wr_view(&s->scratch); rest.len;) {
		uint32_t c = 0;
		const size_t len = rest.at[0] < 0x80 ? 1 : MAX(text_next_char(rest, &c), (size_t)1);

		if (c >= LATIN_FIRST && c < LATIN_END && spellings[c - LATIN_FIRST][0])
			wr_bytes(ret, bytes_text(spellings[c - LATIN_FIRST]));
		else
			wr_raw(ret, rest.at, len);
		rest = text_after(rest, len);
	}
}

static bool matches(const struct slice *s)
{
	for (const char *word = (const char *)s->words.at; *word; word += strspn(word, " /")) {
		const size_t len = strcspn(word, " /");

		if (!memmem(s->name.at, s->name.len, word, len) &&
		    !memmem(s->parents.at, s->parents.len, word, len))
			return false;
		word += len;
	}
	return true;
}

static enum err examine_next(void *slice, struct treewalk *walk, void *directory)
{
	const struct directory *dir = directory;
	struct slice *s = slice;
	char *path = s->search->position;
	struct shown entry;
	const enum err e =
		view_next(node_view(host_node(s->host)), dir->id, treewalk_position(walk), &entry);

	if (e)
		return e == ERR_NOTDIR ? ERR_NOENT : e; /* it was removed meanwhile */
	const struct bytes name = {entry.name, entry.name_len};
	const size_t end = dir->path_len + name.len;

	treewalk_advance(walk, name);
	if (end >= PATHS_ENTRY_MAX || (s->search->hides_dots && name.at[0] == '.'))
		return ERR_OK;
	if (dir->path_len)
		path[dir->path_len - 1] = '/';
	memcpy(path + dir->path_len, name.at, name.len);
	path[end] = 0;
	if (entry.type == TYPE_DIR)
		(void)treewalk_enter(walk, &(struct directory){entry.id, end + 1});
	fold(s, name, &s->name);
	if (!inode_equal(s->folded_dir, dir->id))
		fold(s, (struct bytes){(const uint8_t *)path, dir->path_len}, &s->parents);
	s->folded_dir = dir->id;
	if (s->name.bad || s->parents.bad || s->words.bad)
		return fail(ERR_NOMEM);
	if (matches(s) && !s->search->found(s->search->arg, &entry, path))
		return ERR_AGAIN;
	if (++s->examined % YIELD_NAMES)
		return ERR_OK;
	host_yield(s->host);
	return clock_usec() < s->until_usec ? ERR_OK : ERR_AGAIN;
}

/* Enter the directories of a position, as far as they still exist. */
static void seek(struct view *v, struct treewalk *walk, struct directory dir, const char *position)
{
	struct shown entry;

	while (treewalk_enter(walk, &dir) && dir.path_len < strlen(position)) {
		const char *rest = position + dir.path_len;
		const struct bytes name = {(const uint8_t *)rest,
					   MIN(strcspn(rest, "/"), (size_t)NAME_BYTES_MAX)};

		treewalk_advance(walk, name);
		if (!name.len || view_lookup(v, dir.id, name, &entry) || entry.type != TYPE_DIR)
			return;
		dir = (struct directory){entry.id, dir.path_len + name.len + 1};
	}
}

enum err name_search_run(struct host *h, struct inode_id dir, struct name_search *search)
{
	struct slice s = {.host = h, .search = search, .until_usec = clock_usec() + SLICE_USEC};
	struct treewalk walk;
	enum err e = treewalk_init(&walk, sizeof(struct directory), PATHS_ENTRY_MAX / 2 + 1);

	if (e)
		return e;
	(void)pthread_once(&spellings_once, learn_spellings);
	fold(&s, bytes_text(search->words), &s.words);
	host_lock(h);
	seek(node_view(host_node(h)), &walk, (struct directory){dir, 0}, search->position);
	e = treewalk_run(&walk, &(struct treewalk_visitor){.arg = &s, .next = examine_next});
	host_unlock(h);
	treewalk_free(&walk);
	wr_fini(&s.words);
	wr_fini(&s.name);
	wr_fini(&s.parents);
	wr_fini(&s.scratch);
	return e;
}
