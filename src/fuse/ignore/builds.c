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
#include "fuse/ignore/rulefile.h"
#include "replica/special/builddir.h"
#include "replica/special/repo.h"
#include "replica/special/tooldir.h"
#include <limits.h>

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

/* Follow a path with slashes from a directory.  The caller holds the lock. */
static struct inode_id follow(struct trees *t, struct inode_id dir, const char *path)
{
	for (; *path && !inode_none(dir); path += strspn(path, "/")) {
		const struct bytes name = {(const uint8_t *)path, strcspn(path, "/")};
		struct shown s;

		if (bytes_equal(name, bytes_text("..")))
			dir = trees_find(t, dir, 0, &s) || s.kind == SHOWN_ROOT ? NO_INODE : s.at;
		else if (!bytes_equal(name, bytes_text(".")))
			dir = name.len <= NAME_BYTES_MAX ? child(t, dir, name, TYPE_DIR) : NO_INODE;
		path += name.len;
	}
	return dir;
}

/* Find the directory that the file .git of a submodule or a linked work tree names.  The caller
 * holds the lock. */
static struct inode_id follow_gitfile(struct trees *t, struct inode_id top, const char *target)
{
	if (target[0] != '/')
		return follow(t, top, target);
	/* It starts with the mount point of the device that wrote it, so try each ending. */
	for (const char *slash = target; slash; slash = strchr(slash + 1, '/')) {
		const struct inode_id dir = follow(t, INODE_ROOT, slash + 1);

		if (has_entry(t, dir, "HEAD"))
			return dir;
	}
	return NO_INODE;
}

struct inode_id builds_git_dir_of(struct trees *t, struct inode_id top)
{
	static const char prefix[] = "gitdir: ";
	char text[PATH_MAX] = "";
	uint32_t len = 0;

	trees_lock(t);
	struct inode_id dir = child(t, top, bytes_text(REPO_DOT_GIT), TYPE_DIR);
	const struct inode_id file = child(t, top, bytes_text(REPO_DOT_GIT), TYPE_FILE);

	trees_unlock(t);
	if (inode_none(file))
		return dir;
	if (rulefile_read_some(trees_host(t, file), file, (uint8_t *)text, sizeof(text) - 1, &len))
		return NO_INODE;
	if (!bytes_prefix(bytes_text(text), bytes_text(prefix)))
		return NO_INODE;
	text[strcspn(text, "\r\n")] = 0;
	trees_lock(t);
	dir = follow_gitfile(t, top, text + strlen(prefix));
	trees_unlock(t);
	return dir;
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

/* Append the rules of a file to an array of struct ignore_layer, which then owns them. */
static void add_layer(struct trees *t, struct inode_id dir, const char *name, size_t dir_len,
		      struct wr *layers)
{
	struct rulefile file = {0};

	if (inode_none(dir))
		return;
	trees_lock(t);
	const struct rulefile_version version = rulefile_find(t, dir, name);

	trees_unlock(t);
	if (!rulefile_exists(&version))
		return;
	(void)rulefile_update(&file, t, &version);
	wr_raw(layers, &(struct ignore_layer){file.list, dir_len}, sizeof(struct ignore_layer));
	if (!layers->bad)
		file.list = NULL;
	rulefile_fini(&file);
}

static struct inode_id subdirectory(struct trees *t, struct inode_id dir, struct bytes name)
{
	trees_lock(t);
	const struct inode_id id = child(t, dir, name, TYPE_DIR);

	trees_unlock(t);
	return id;
}

/* Return true if a rule of git names a directory, whose path starts at the top of the work tree.  A
 * rule for a directory above it does not count: that one is shared, and must arrive whole. */
static bool git_ignores(struct trees *t, struct inode_id top, struct inode_id git_dir,
			struct bytes path)
{
	struct inode_id dir = top;
	auto_wr array = {0};

	add_layer(t, subdirectory(t, git_dir, bytes_text("info")), "exclude", 0, &array);
	for (size_t at = 0; at < path.len; at += name_at(path, at).len + 1) {
		add_layer(t, dir, ".gitignore", at, &array);
		dir = subdirectory(t, dir, name_at(path, at));
	}
	const struct ignore_layers layers = {(const void *)array.at,
					     (uint32_t)(array.len / sizeof(*layers.at))};
	struct ignore_match m = {0};
	const bool ignores = !array.bad && ignore_match_after(layers, path, 0, true, &m) &&
			     m.name_at + name_at(path, m.name_at).len + 1 == path.len;

	for (uint32_t k = 0; k < layers.count; k++)
		ignore_free(layers.at[k].list);
	return ignores;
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
	const struct bytes relative = {path.at + site.top_end, end - site.top_end};

	facts.is_in_work_tree = !inode_none(git_dir);
	if (builddir_decide(&facts) == BUILDDIR_NOT_IGNORED_BY_GIT)
		facts.is_ignored_by_git = git_ignores(t, site.top, git_dir, relative);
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
