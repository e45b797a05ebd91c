// SPDX-License-Identifier: MIT
/*
 * name_search.c - search the names below a directory, in slices
 *
 * The daemon keeps no index and no state: a slice continues after the path at which the previous
 * one ended.  Unlike folder/tour.h, the walk reads no attributes.
 */
#include "daemon/rpc/contents/name_search.h"
#include "base/name_key.h"
#include "base/treewalk.h"
#include "os/clock.h"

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
	struct inode_id folded_dir; /* whose path is in parents */
	uint64_t examined, until_usec;
};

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
	name_key_fold(name, &s->name);
	if (!inode_equal(s->folded_dir, dir->id))
		name_key_fold((struct bytes){(const uint8_t *)path, dir->path_len}, &s->parents);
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
	name_key_fold(bytes_text(search->words), &s.words);
	host_lock(h);
	seek(node_view(host_node(h)), &walk, (struct directory){dir, 0}, search->position);
	e = treewalk_run(&walk, &(struct treewalk_visitor){.arg = &s, .next = examine_next});
	host_unlock(h);
	treewalk_free(&walk);
	wr_fini(&s.words);
	wr_fini(&s.name);
	wr_fini(&s.parents);
	return e;
}
