// SPDX-License-Identifier: MIT
/*
 * repository.c - see repository.h
 *
 * Only names are used.  Work trees and secrets may lie beside the files of a bare repository, so
 * only git's own names count there.
 */
#include "fuse/ignore/repository.h"
#include "fuse/ignore/pathwalk.h"
#include <fnmatch.h>

static const char *const own_dirs[] = {".git", ".hg", ".svn", ".jj", NULL};
static const char *const bare_entries[] = {
	"HEAD",        "annex", "branches", "config",  "description", "hooks",
	"index",       "info",  "lfs",      "logs",    "modules",     "objects",
	"packed-refs", "refs",  "reftable", "shallow", "worktrees",   NULL};
static const char *const gc_files[] = {"gc.pid", "packed-refs.new", NULL};

static bool is_among(const char *name, const char *const *names)
{
	while (*names && (**names != *name || strcmp(*names, name) != 0))
		names++;
	return *names != NULL;
}

static struct inode_id child(struct trees *t, struct inode_id dir, const char *name)
{
	struct shown s;

	if (inode_none(dir) || trees_lookup(t, dir, bytes_text(name), &s))
		return (struct inode_id){0, 0};
	return s.id;
}

static bool has(struct trees *t, struct inode_id dir, const char *name)
{
	return !inode_none(child(t, dir, name));
}

/* Return true if an entry of dir is part of a bare repository, which may still be incomplete. */
static bool is_in_bare(struct trees *t, struct inode_id dir, const char *dir_name,
		       const char *entry)
{
	if (!is_among(entry, bare_entries) || has(t, dir, ".git"))
		return false;
	const struct inode_id refs = child(t, dir, "refs");
	const bool is_refs = strcmp(entry, "refs") == 0;

	if ((is_refs || strcmp(entry, "objects") == 0) &&
	    (fnmatch("*.git", dir_name, 0) == 0 || has(t, refs, "heads")))
		return true;
	return !inode_none(refs) && has(t, dir, "HEAD") && has(t, dir, "objects");
}

bool repository_find(struct trees *t, struct bytes path, struct repository *ret)
{
	const char *names = (const char *)path.at;
	struct inode_id dir = INODE_ROOT;
	bool is_possible = false, found = false;

	for (size_t at = 0; at < path.len && !is_possible; at += strlen(names + at) + 1)
		is_possible = is_among(names + at, own_dirs) || is_among(names + at, bare_entries);
	if (!is_possible)
		return false;
	trees_lock(t);
	for (size_t at = 0, dir_at = 0; at < path.len; dir_at = at, at += strlen(names + at) + 1) {
		const char *dir_name = at ? names + dir_at : "";

		if (found) {
			found = !has(t, dir, ".git"); /* a work tree inside the repository */
		} else if (is_among(dir_name, own_dirs) ||
			   is_in_bare(t, dir, dir_name, names + at)) {
			*ret = (struct repository){.end = at};
			found = inode_none(dir) || !trees_twins(t, dir, &ret->dir);
		}
		dir = child(t, dir, names + at);
	}
	trees_unlock(t);
	return found;
}

struct search {
	struct pathwalk walk;
	struct ignore *const *lists;
	uint32_t count;
};

static enum err stop_at_split(void *arg, const struct shown *s)
{
	struct search *q = arg;
	const struct bytes path = wr_view(&q->walk.path);
	const char *name = (const char *)s->name;
	struct repository own;
	struct ignore_match m;

	if (fnmatch("*.lock", name, 0) == 0 || is_among(name, gc_files) ||
	    !repository_find(q->walk.trees, path, &own) ||
	    ignore_match_inside(q->lists, q->count, path, own.end, s->type == TYPE_DIR, &m))
		return ERR_OK;
	if (s->type == TYPE_DIR)
		return pathwalk_enter(&q->walk, s->id);
	return ignore_match(q->lists, q->count, path, false, &m) ? ERR_EXIST : ERR_OK;
}

bool repository_is_split(struct trees *t, const struct repository *repo, struct bytes path,
			 struct ignore *const *lists, uint32_t count)
{
	struct search q = {
		.walk = {.trees = t, .only_private = true, .visit = stop_at_split, .arg = &q},
		.lists = lists,
		.count = count};

	if (inode_none(repo->dir.private))
		return false;
	wr_raw(&q.walk.path, path.at, repo->end);
	const bool is_split = pathwalk_enter(&q.walk, repo->dir.private) || pathwalk_run(&q.walk);

	pathwalk_free(&q.walk);
	return is_split;
}
