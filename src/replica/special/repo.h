/* SPDX-License-Identifier: MIT */
/*
 * repo.h - recognize repositories and their objects
 *
 * Only names are used, so no answer waits for the network.  Like git, this module takes a directory
 * with HEAD, objects and refs for a git directory, whatever its name: see gitrepository-layout(5).
 * Three callers need another answer:
 *
 *	the merge	must not take a symbolic link for a directory: repo_is_mergeable()
 *	ignore rules	decide while a repository is being created: repo_owns_entry()
 *	alerts		decide while it is being removed: repo_may_be_git_dir()
 */
#ifndef PEERFS_REPO_H
#define PEERFS_REPO_H

#include "base/ids.h"

#define REPO_DOT_GIT ".git"

/* ---- names ---- */

enum repo_system { REPO_NONE, REPO_GIT, REPO_MERCURIAL, REPO_SUBVERSION, REPO_JUJUTSU };

/* Return the system that keeps its data under this name in a work tree, as git does in ".git". */
enum repo_system repo_system_of(struct bytes name);

/* Return true for such a name if peerfs cannot merge that system, and resolves it as a whole. */
bool repo_is_opaque(struct bytes name);

/* Return true for a name that git uses at the top of a git directory. */
bool repo_is_git_entry(struct bytes name);

/* Return true for a loose object or a pack's essential files, but not for temporary files.  This
 * answer is frozen. */
bool repo_is_object(struct bytes name);

/* Return true for an object or a table of refs, which "git gc" removes.  This answer is frozen. */
bool repo_is_collectable(struct bytes name);

/* Return true if a name contains a hash, as those of packs, objects and LFS or annex files do. */
bool repo_name_has_hash(struct bytes name);

/* ---- directories ---- */

enum repo_type { REPO_ANY_TYPE, REPO_DIRECTORY, REPO_NON_DIRECTORY };

/* A directory in any kind of tree, or on a disk. */
struct repo_dir {
	/* Return true if a path below the directory exists and has the type.  Only
	 * repo_find_git_dir() and repo_owns_entry() ask for a path with a slash. */
	bool (*has)(const struct repo_dir *dir, const char *path, enum repo_type type);
	void *source; /* these two fields are for has() */
	struct inode_id id;
};

/* Return true if an entry has the type that has() was asked for. */
bool repo_type_matches(enum repo_type type, bool is_directory);

/* Return true if a directory has HEAD.  That suffices if the caller has other signs of git. */
bool repo_has_head(struct repo_dir dir);

/* Return true if a directory has the subdirectories of a git directory.  This answer is frozen. */
bool repo_has_git_subdirs(struct repo_dir dir);

/* Return true for a git directory that the merge repairs.  This answer is frozen. */
bool repo_is_mergeable(struct repo_dir dir);

/* Return true for a git directory with this name, even if it is half removed. */
bool repo_may_be_git_dir(struct repo_dir dir, struct bytes name);

/* Return true for the top of a git work tree.  In a linked one or a submodule, .git is a file. */
bool repo_is_work_tree(struct repo_dir dir);

/* Return the path of the git directory: ".git" in a work tree, "." in a bare repository, or NULL.
 */
const char *repo_find_git_dir(struct repo_dir dir);

/* Return true if an entry of the directory with this name is a repository's own data.  The entry
 * need not exist, and the repository may still be incomplete. */
bool repo_owns_entry(struct repo_dir dir, struct bytes name, struct bytes entry);

#endif
