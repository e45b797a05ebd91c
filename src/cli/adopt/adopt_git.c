// SPDX-License-Identifier: MIT
/*
 * adopt_git.c - tell whether two git repositories may be merged file by file
 *
 * The state of a repository maps the path of each ref to its value, so it does not matter which
 * refs are packed.  The walk reaches "packed-refs" before "refs", so a loose ref wins, as in git.
 */
#include "cli/adopt/adopt_git.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "base/map.h"
#include "base/text.h"
#include "cli/adopt/adopt_file.h"
#include "cli/adopt/adopt_walk.h"
#include "codec/gitref.h"
#include "os/fdio.h"
#include "replica/special/repo.h"
#include <fcntl.h>

#define FILE_BYTES_MAX (256u << 20)
#define STATE_FILES                                                                                \
	"head merge_head cherry_pick_head revert_head bisect_start shallow" /* any case */
#define STATE_DIRS "refs reftable modules worktrees"

struct state {
	struct map *refs;
	unsigned depth_in_refs;
	bool failed;
};

/* The source of the directory points to its descriptor. */
static bool has(const struct repo_dir *dir, const char *path, enum repo_type type)
{
	const int *fd = dir->source;
	struct stat st;

	return fstatat(*fd, path, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
	       repo_type_matches(type, S_ISDIR(st.st_mode));
}

bool adopt_git_has_head(int dir)
{
	return repo_has_head((struct repo_dir){.has = has, .source = &dir});
}

static bool enter(void *arg, const struct adopt_entry *e)
{
	struct state *s = arg;
	const struct bytes name = bytes_text(e->name);

	if (s->depth_in_refs || text_is_one_of(name, "refs reftable"))
		s->depth_in_refs++;
	return s->depth_in_refs || !e->path[0] || text_is_one_of(name, STATE_DIRS) ||
	       !adopt_git_has_head(e->dir);
}

static void leave(void *arg, const struct adopt_entry *e)
{
	struct state *s = arg;

	(void)e;
	s->depth_in_refs -= s->depth_in_refs > 0;
}

static enum err add_packed(struct state *s, const struct adopt_entry *file, struct bytes text)
{
	struct gitref_oid oid;
	struct bytes name;
	enum err e;

	while (!(e = gitref_next_packed(&text, &name, &oid))) {
		auto_wr path = {0};

		wr_raw(&path, file->path, strlen(file->path) - strlen(file->name));
		wr_bytes(&path, name);
		if (path.bad || map_put(s->refs, wr_view(&path), bytes_text(oid.hex)))
			return ERR_NOMEM;
	}
	return e == ERR_NOENT ? ERR_OK : e;
}

static void add_file(void *arg, const struct adopt_entry *e)
{
	struct state *s = arg;
	const bool is_packed = !s->depth_in_refs && strcmp(e->name, "packed-refs") == 0;
	auto_free char *data = NULL;
	struct gitref_oid oid;
	size_t len;

	if (!is_packed && !s->depth_in_refs && !text_is_one_of(bytes_text(e->name), STATE_FILES))
		return;
	if (s->failed || !S_ISREG(e->st.st_mode) ||
	    fdio_slurp(e->dir, e->name, FILE_BYTES_MAX, &data, &len)) {
		s->failed = true;
		return;
	}
	const struct bytes text = {(const uint8_t *)data, len};
	const struct bytes value =
		s->depth_in_refs && gitref_parse_loose(text, &oid) ? bytes_text(oid.hex) : text;

	if (is_packed ? add_packed(s, e, text) : map_put(s->refs, bytes_text(e->path), value))
		s->failed = true;
}

static void note_failure(void *arg, const char *path, int error)
{
	(void)path, (void)error;
	((struct state *)arg)->failed = true;
}

/* Hash the state of the git directory with a name in dir.  Returns false on any error. */
static bool hash_state(int dir, const char *name, uint64_t *ret)
{
	auto_free char *path = adopt_walk_join(adopt_file_path(dir).text, name);
	struct state s = {.refs = path ? map_new() : NULL};

	if (!s.refs)
		return false;
	adopt_walk(path, &(struct adopt_visitor){&s, enter, leave, add_file, note_failure, NULL});
	*ret = 0;
	for (struct bytes key = {0}, value; map_next(s.refs, key, true, &key, &value);)
		*ret = hash_xxh(value, hash_xxh(key, *ret));
	map_free(s.refs);
	return !s.failed;
}

const char *adopt_git_find_dir(int dir)
{
	return repo_find_git_dir((struct repo_dir){.has = has, .source = &dir});
}

bool adopt_git_differs(int dir, int other_dir)
{
	const char *name = adopt_git_find_dir(dir);
	const char *other_name = name ? adopt_git_find_dir(other_dir) : NULL;
	uint64_t state, other_state;

	return other_name &&
	       (strcmp(name, other_name) != 0 || !hash_state(dir, name, &state) ||
		!hash_state(other_dir, other_name, &other_state) || state != other_state);
}
