// SPDX-License-Identifier: MIT
/*
 * builds.c - find the build directory that keeps a path on this device
 *
 * The verdict is taken when a directory is made, and route.c stores it as TREES_BUILD_KEY.  So it
 * survives changes to the project, and a shared directory of the same name that another device
 * makes.  Without the key, that would look like a shared directory with some ignored files.
 *
 * Nothing here waits for the network.  A .gitignore that is not on this device ignores nothing, so
 * the directory is shared.  The user's global rules for git are unknown, with the same result.
 */
#include "fuse/ignore/builds.h"
#include "base/cleanup.h"
#include "base/text.h"
#include "fuse/ignore/gitfiles.h"
#include "replica/special/builddir.h"
#include "replica/special/repo.h"
#include "replica/special/tooldir.h"

#define NO_INODE ((struct inode_id){0, 0})

static struct bytes name_at(struct bytes path, size_t at)
{
	assert(at < path.len);
	return bytes_text((const char *)path.at + at);
}

/* Return the entry of a directory, or NO_INODE.  The caller holds the lock. */
static struct inode_id child(struct trees *t, struct inode_id dir, struct bytes name,
			     enum inode_type type)
{
	struct shown s;

	if (inode_none(dir) || trees_lookup(t, dir, name, &s) || s.type != type)
		return NO_INODE;
	return s.id;
}

static bool has_entry(struct trees *t, struct inode_id dir, const char *name)
{
	return !inode_none(dir) && !trees_lookup(t, dir, bytes_text(name), &(struct shown){0});
}

/* ---- the work tree ---- */

/* The directories around a name of a path. */
struct site {
	struct inode_id parent, self; /* NO_INODE if they do not exist */
	struct inode_id top; /* of the innermost work tree above it, or NO_INODE */
	size_t top_end; /* of its path */
	bool has_inner_repository; /* the rest of the path is in one */
};

/* Walk a path, and describe the name at start.  The caller holds the lock. */
static struct site site_of(struct trees *t, struct bytes path, size_t start)
{
	struct inode_id dir = INODE_ROOT;
	struct site site = {0};

	for (size_t at = 0; at < path.len && !inode_none(dir); at += name_at(path, at).len + 1) {
		const struct inode_id next = child(t, dir, name_at(path, at), TYPE_DIR);

		if (has_entry(t, dir, REPO_DOT_GIT)) {
			site.has_inner_repository = at > start;
			if (site.has_inner_repository)
				break;
			site.top = dir;
			site.top_end = at;
		}
		if (at == start) {
			site.parent = dir;
			site.self = next;
		}
		dir = next;
	}
	return site;
}

/* Append a path that is as ignore_match() takes it, but with slashes. */
static void put_with_slashes(struct bytes path, struct wr *to)
{
	for (size_t k = 0; k + 1 < path.len; k++)
		wr_u8(to, path.at[k] ? path.at[k] : '/');
}

struct inode_id builds_git_dir_of(struct trees *t, struct inode_id top)
{
	struct gitfiles files = {.trees = t, .root = INODE_ROOT};
	auto_gitwork git = gitfiles_open(&files);
	auto_wr names = {}, path = {}, git_dir = {};

	/* Each new file in a build directory gets here, so the usual case needs no path. */
	trees_lock(t);
	const struct inode_id usual = child(t, top, bytes_text(REPO_DOT_GIT), TYPE_DIR);
	const bool is_named_by_file =
		inode_none(usual) && has_entry(t, top, REPO_DOT_GIT) && !trees_path(t, top, &names);

	trees_unlock(t);
	if (!is_named_by_file)
		return usual;
	put_with_slashes(wr_view(&names), &path);
	if (path.bad || !gitwork_find_git_dir(&git, wr_view(&path), &git_dir))
		return NO_INODE;
	const struct gitwork_entry dir = gitwork_find(&git, wr_view(&git_dir), "");

	return dir.type == GITWORK_DIR ? dir.id : NO_INODE;
}

struct inode_id builds_git_dir_for(struct trees *t, struct bytes path, size_t *work_tree_end)
{
	trees_lock(t);
	const struct site site = site_of(t, path, path.len);

	trees_unlock(t);
	*work_tree_end = site.top_end;
	return builds_git_dir_of(t, site.top);
}

/* ---- git's ignore rules ---- */

/* Return true if a rule of git names a directory, whose work tree is at top_end bytes of its path.
 * A rule for a directory above it does not count: that one is shared, and must arrive whole. */
static bool git_ignores(struct trees *t, struct bytes dir, size_t top_end)
{
	struct gitfiles files = {.trees = t, .root = INODE_ROOT, .fetches = true};
	auto_gitwork git = gitfiles_open(&files);
	struct ignore_match m = {};
	auto_wr path = {};

	put_with_slashes(dir, &path);
	if (path.bad)
		return false;
	const struct bytes top = {path.at, top_end ? top_end - 1 : 0};
	auto_gitwork_rules rules =
		gitwork_load_rules(&git, wr_view(&path), top, GITWORK_IGNORE_NAME);

	return gitwork_match(&rules, true, &m) &&
	       m.name_at + name_at(dir, m.name_at).len + 1 == dir.len;
}

/* ---- the facts ---- */

bool builds_is_marked(struct trees *t, struct inode_id dir)
{
	return !view_xattr(trees_view(t, dir), dir, bytes_text(TREES_BUILD_KEY),
			   &(struct bytes){0});
}

bool builds_is_within_marked(struct trees *t, struct inode_id dir)
{
	for (struct shown s; !inode_equal(dir, INODE_ROOT); dir = s.at) {
		if (builds_is_marked(t, dir))
			return true;
		if (view_find(trees_view(t, dir), dir, &s))
			return false;
	}
	return false;
}

/* The caller holds the lock. */
static enum builddir_state state_of(struct trees *t, struct inode_id dir)
{
	struct bytes mark;
	struct twins in;

	if (inode_none(dir))
		return BUILDDIR_NEW;
	if (trees_twins(t, dir, &in) || inode_none(in.private))
		return BUILDDIR_IS_SHARED;
	/* STORED(0.10.0): its marks have no value. */
	if (!view_xattr(trees_view(t, in.private), in.private, bytes_text(TREES_BUILD_KEY), &mark))
		return mark.len ? BUILDDIR_WAS_DECIDED : BUILDDIR_WAS_GUESSED;
	return inode_none(in.shared) ? BUILDDIR_IS_IGNORED : BUILDDIR_IS_SHARED;
}

struct inode_id builds_find_guessed(struct trees *t, struct bytes path, size_t *end)
{
	struct inode_id dir = INODE_ROOT;
	bool is_guessed = false;

	trees_lock(t);
	for (*end = 0; !is_guessed && *end < path.len && !inode_none(dir);) {
		const struct bytes name = name_at(path, *end);

		dir = child(t, dir, name, TYPE_DIR);
		is_guessed = state_of(t, dir) == BUILDDIR_WAS_GUESSED;
		*end += name.len + 1;
	}
	trees_unlock(t);
	return is_guessed ? dir : NO_INODE;
}

struct asked_dir {
	struct trees *trees;
	struct inode_id dir;
};

/* The caller holds the lock. */
static bool has_name(const void *asked_dir, const char *name)
{
	const struct asked_dir *asked = asked_dir;

	return has_entry(asked->trees, asked->dir, name);
}

/* Return true if the name at start is a local build directory, and describe it. */
static bool is_local(struct trees *t, struct bytes path, size_t start, enum builddir_name name,
		     struct build_dir *ret)
{
	const size_t end = start + name_at(path, start).len + 1;
	struct builddir_facts facts = {.name = name};

	trees_lock(t);
	const struct site site = site_of(t, path, start);
	/* Not even git may share something from inside an ignored directory. */
	const bool is_parent_ignored = !inode_none(site.parent) && trees_is_private(t, site.parent);

	facts.state = state_of(t, site.self);
	facts.has_build_file = builddir_has_build_file(name_at(path, start), has_name,
						       &(struct asked_dir){t, site.parent});
	trees_unlock(t);
	if (facts.state == BUILDDIR_IS_SHARED) /* No other fact matters, so read no file. */
		return builddir_decide(&facts) == BUILDDIR_LOCAL;
	const struct inode_id git_dir =
		is_parent_ignored ? NO_INODE : builds_git_dir_of(t, site.top);

	facts.is_in_work_tree = !inode_none(git_dir);
	if (builddir_decide(&facts) == BUILDDIR_NOT_IGNORED_BY_GIT)
		facts.is_ignored_by_git =
			git_ignores(t, (struct bytes){path.at, end}, site.top_end);
	*ret = (struct build_dir){.start = start,
				  .end = end,
				  .exists = facts.state != BUILDDIR_NEW,
				  .git_dir = site.has_inner_repository ? NO_INODE : git_dir,
				  .work_tree_end = site.top_end};
	return builddir_decide(&facts) == BUILDDIR_LOCAL;
}

bool builds_find(struct trees *t, struct bytes path, bool is_dir, size_t from,
		 struct build_dir *ret)
{
	for (size_t at = from, end; at < path.len; at = end) {
		const struct bytes name = name_at(path, at);

		end = at + name.len + 1;
		if (end == path.len && !is_dir)
			return false;
		if (repo_system_of(name) != REPO_NONE) /* A branch may have any name. */
			return false;
		const enum builddir_name kind = builddir_name_of(name);

		if (kind != BUILDDIR_NAME_NONE && is_local(t, path, at, kind, ret))
			return true;
	}
	return false;
}

static bool has_marker(void *asked_dir, const struct tooldir_marker *marker)
{
	return has_name(asked_dir, marker->name);
}

bool builds_has_marker(struct trees *t, struct inode_id dir, struct bytes name)
{
	trees_lock(t);
	const bool has =
		tooldir_find(has_marker, &(struct asked_dir){t, child(t, dir, name, TYPE_DIR)});

	trees_unlock(t);
	return has;
}
