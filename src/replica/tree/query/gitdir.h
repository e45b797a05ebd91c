/* SPDX-License-Identifier: MIT */
/* gitdir.h - recognize git directories and their parts by names alone */
#ifndef GITDIR_H
#define GITDIR_H

#include "replica/tree/shown.h"

struct view;
struct ids;

#define GITDIR_DEPTH_MAX 32 /* levels below a git directory that count as part of it */

enum gitdir_area {
	GITDIR_TOP, /* a file directly in the git directory, or in that of a linked worktree */
	GITDIR_REFS,
	GITDIR_LOGS,
	GITDIR_OBJECTS,
	GITDIR_REFTABLE,
	GITDIR_OTHER, /* info, hooks, the state of a rebase, ... */
};

struct gitdir_place {
	struct inode_id repo; /* the git directory; for a linked worktree, the common one */
	enum gitdir_area area;
};

/* Return true if the shown directory dir is a git directory: a .git, a bare repository or that of a
 * submodule. */
bool gitdir_is_repo(struct view *v, struct inode_id dir);

/*
 * Return true if the files in the shown directory dir belong to a git directory, and say to which.
 * The files of a work tree do not, even if the work tree is inside a bare repository.
 */
bool gitdir_locate(struct view *v, struct inode_id dir, struct gitdir_place *ret);

/* Find the git directory that is or contains dir, which may be an incomplete one named ".git".
 * Return false if there is none. */
bool gitdir_enclosing(struct view *v, struct inode_id dir, struct inode_id *ret);

/* Return true if dir is at or below lfs or annex/objects of a git directory. */
bool gitdir_in_large_store(struct view *v, struct inode_id dir);

/* Add every git directory to *ret.  This walks over all directories.  ERR_NOMEM, ERR_IO. */
enum err gitdir_list(struct view *v, struct ids *ret) MUST_USE;

#endif
