// SPDX-License-Identifier: MIT
/* gitdir.c - find git directories and their parts in the tree; special/repo.h defines them */
#include "replica/tree/query/gitdir.h"
#include "replica/special/repo.h"
#include "replica/tree/merge/place.h"
#include "replica/tree/rows.h"

static const struct {
	const char *name;
	enum gitdir_area area;
} areas[] = {
	{"refs", GITDIR_REFS},          {"logs", GITDIR_LOGS},       {"objects", GITDIR_OBJECTS},
	{"info", GITDIR_OTHER},         {"hooks", GITDIR_OTHER},     {"rebase-merge", GITDIR_OTHER},
	{"rebase-apply", GITDIR_OTHER}, {"sequencer", GITDIR_OTHER}, {"rr-cache", GITDIR_OTHER},
	{"reftable", GITDIR_REFTABLE},  {"worktrees", GITDIR_OTHER},
};

static bool has(const struct repo_dir *dir, const char *name, enum repo_type type)
{
	auto_showing s = {0};

	return !place_lookup(dir->source, dir->id, bytes_text(name), &s) &&
	       repo_type_matches(type, s.s.type == TYPE_DIR);
}

static bool is_repo(struct view *v, struct inode_id dir)
{
	return repo_is_mergeable((struct repo_dir){has, v, dir});
}

bool gitdir_is_repo(struct view *v, struct inode_id dir)
{
	v->bad = ERR_OK;
	return is_repo(v, dir);
}

static bool area_of(const struct shown *dir, enum gitdir_area *ret)
{
	for (size_t k = 0; k < ARRAY_LEN(areas); k++) {
		if (bytes_equal((struct bytes){dir->name, dir->name_len},
				bytes_text(areas[k].name))) {
			*ret = areas[k].area;
			return true;
		}
	}
	return false;
}

bool gitdir_locate(struct view *v, struct inode_id dir, struct gitdir_place *ret)
{
	/* The last three directories on the way up; path[0] is the highest. */
	struct shown path[3] = {0};
	auto_showing s = {0};
	enum gitdir_area area = GITDIR_TOP;
	uint32_t depth = 0;

	v->bad = ERR_OK;
	for (; !is_repo(v, dir); dir = s.s.at, depth++) {
		if (depth == GITDIR_DEPTH_MAX || place_find(v, dir, &s) || s.s.kind != SHOWN_DIR)
			return false;
		memmove(path + 1, path, 2 * sizeof(path[0]));
		path[0] = s.s;
	}
	if (depth > 0 && !area_of(&path[0], &area))
		return false;
	if (depth > 1 &&
	    bytes_equal((struct bytes){path[0].name, path[0].name_len}, bytes_text("worktrees"))) {
		area = depth == 2 ? GITDIR_TOP : GITDIR_OTHER;
		(void)area_of(&path[2], &area);
	}
	if (place_find(v, dir, &s))
		return false;
	*ret = (struct gitdir_place){s.s.id, area};
	return true;
}

/*
 * Every new file asks this, and the walk to the root is expensive.  So the view remembers the last
 * directory for which the answer is no whatever files exist, until dirs_forget_cache().
 */
bool gitdir_enclosing(struct view *v, struct inode_id dir, struct inode_id *ret)
{
	auto_showing s = {0};
	struct gitdir_place place;
	bool depends_on_files = false;

	v->bad = ERR_OK;
	if (v->has_outside_git && inode_equal(v->outside_git, dir))
		return false;
	for (*ret = dir; !place_find(v, *ret, &s); *ret = s.s.at) {
		if (repo_system_of(stands_shown_name(&s)) == REPO_GIT)
			return true;
		if (repo_has_git_subdirs((struct repo_dir){has, v, *ret})) {
			if (is_repo(v, *ret)) /* it may contain a work tree */
				return gitdir_locate(v, dir, &place);
			depends_on_files = true;
		}
		if (s.s.kind == SHOWN_ROOT) {
			v->outside_git = dir;
			v->has_outside_git = !depends_on_files && !v->bad;
			break;
		}
	}
	return false;
}

bool gitdir_in_large_store(struct view *v, struct inode_id dir)
{
	auto_showing s = {0};
	bool in_objects = false;

	v->bad = ERR_OK;
	for (; !place_find(v, dir, &s) && s.s.kind == SHOWN_DIR; dir = s.s.at) {
		const struct bytes name = stands_shown_name(&s);

		if (repo_system_of(name) == REPO_GIT)
			break;
		if ((bytes_equal(name, bytes_text("lfs")) ||
		     (in_objects && bytes_equal(name, bytes_text("annex")))) &&
		    is_repo(v, s.s.at))
			return true;
		in_objects = bytes_equal(name, bytes_text("objects"));
	}
	return false;
}

enum err gitdir_list(struct view *v, struct ids *ret)
{
	struct walk w = {.prefix = rows_key(TABLE_CHILD)};
	struct inode_id parent;
	struct bytes name;
	struct rd r;

	v->bad = ERR_OK;
	while (rows_each(v, &w, NULL))
		if (rows_key_place(&w.at, 1, &parent, &name, &r) &&
		    bytes_equal(name, bytes_text("refs")) && is_repo(v, parent))
			rows_ids_push(v, ret, parent);
	return v->bad;
}
