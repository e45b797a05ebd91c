// SPDX-License-Identifier: MIT
/* repository.c - keep the ignore rules from splitting a repository's own directory */
#include "fuse/ignore/repository.h"
#include "base/cleanup.h"
#include "fuse/ignore/pathwalk.h"
#include "replica/special/repo.h"
#include "replica/special/toolfile.h"

static struct inode_id child(struct trees *t, struct inode_id dir, const char *name)
{
	struct shown s;

	if (inode_none(dir) || trees_lookup(t, dir, bytes_text(name), &s))
		return (struct inode_id){0, 0};
	return s.id;
}

static bool has(const struct repo_dir *dir, const char *path, enum repo_type type)
{
	struct shown s = {.id = dir->id};

	if (inode_none(dir->id))
		return false;
	do {
		const struct bytes name = {(const uint8_t *)path, strcspn(path, "/")};

		if (trees_lookup(dir->source, s.id, name, &s))
			return false;
		path += name.len;
	} while (*path++ == '/');
	return repo_type_matches(type, s.type == TYPE_DIR);
}

static bool is_repository_name(struct bytes name)
{
	return repo_system_of(name) != REPO_NONE || repo_is_git_entry(name);
}

bool repository_find(struct trees *t, struct bytes path, struct repository *ret)
{
	const char *names = (const char *)path.at;
	struct inode_id dir = INODE_ROOT;
	bool is_possible = false, found = false;

	for (size_t at = 0; at < path.len && !is_possible; at += strlen(names + at) + 1)
		is_possible = is_repository_name(bytes_text(names + at));
	if (!is_possible)
		return false;
	trees_lock(t);
	for (size_t at = 0, dir_at = 0; at < path.len; dir_at = at, at += strlen(names + at) + 1) {
		const char *dir_name = at ? names + dir_at : "";
		const struct repo_dir here = {has, t, dir};

		if (found) {
			found = !repo_is_work_tree(here); /* a work tree inside the repository */
		} else if (repo_owns_entry(here, bytes_text(dir_name), bytes_text(names + at))) {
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
	struct ignore_layers layers;
};

static enum err stop_at_split(void *arg, const struct shown *s)
{
	struct search *q = arg;
	const struct bytes path = wr_view(&q->walk.path);
	const struct bytes name = {s->name, s->name_len};
	struct repository own;
	struct ignore_match m;

	if (toolfile_is(name, TOOLFILE_GIT_LOCK | TOOLFILE_GIT_GC_LOCK) ||
	    !repository_find(q->walk.trees, path, &own) ||
	    ignore_match_inside(q->layers, path, own.end, s->type == TYPE_DIR, &m))
		return ERR_OK;
	if (s->type == TYPE_DIR)
		return pathwalk_enter(&q->walk, s->id);
	return ignore_match_after(q->layers, path, 0, false, &m) ? ERR_EXIST : ERR_OK;
}

bool repository_is_split(struct trees *t, const struct repository *repo, struct bytes path,
			 struct ignore_layers layers)
{
	struct search q = {
		.walk = {.trees = t, .only_private = true, .visit = stop_at_split, .arg = &q}};
	auto_wr outer = {0};

	if (inode_none(repo->dir.private))
		return false;
	/* The other layers are in directories of this one path. */
	for (uint32_t k = 0; k < layers.count; k++)
		if (layers.at[k].dir_len <= repo->end)
			wr_raw(&outer, &layers.at[k], sizeof(layers.at[k]));
	if (outer.bad)
		return true;
	q.layers = (struct ignore_layers){(const void *)outer.at,
					  (uint32_t)(outer.len / sizeof(*layers.at))};
	wr_raw(&q.walk.path, path.at, repo->end);
	const bool is_split = pathwalk_enter(&q.walk, repo->dir.private) || pathwalk_run(&q.walk);

	pathwalk_free(&q.walk);
	return is_split;
}
