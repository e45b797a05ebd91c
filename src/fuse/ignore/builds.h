/* SPDX-License-Identifier: MIT */
/*
 * builds.h - find the build directory that keeps a path on this device
 *
 * This module gathers the facts for replica/special/builddir.h.  Call it without the lock of the
 * trees.  Paths are as ignore_match() takes them, and need not exist.
 */
#ifndef BUILDS_H
#define BUILDS_H

#include "fuse/ignore/trees.h"

#define BUILDS_RULE "build directories in a git work tree"
#define BUILDS_MARK "1" /* the value of TREES_BUILD_KEY */

struct build_dir {
	size_t start, end; /* its name is between these offsets of the path */
	bool exists;
	/* The repository that may track the path.  It is {0, 0} if there is none, or if the path
	 * is in another repository that lies in the build directory. */
	struct inode_id git_dir;
	size_t work_tree_end; /* the top of that work tree is at this many bytes of the path */
};

/* Find the first local build directory of a path whose name starts at or after an offset.  With
 * is_dir, that may be the last name. */
bool builds_find(struct trees *t, struct bytes path, bool is_dir, size_t from,
		 struct build_dir *ret);

/* Return true if a private directory was made as a local build directory.  The caller holds the
 * lock of the trees. */
bool builds_is_marked(struct trees *t, struct inode_id dir);

/* Return true if that holds for a private directory, or for one above it. */
bool builds_is_within_marked(struct trees *t, struct inode_id dir);

/* Return the git directory of the innermost work tree above a path, or {0, 0}.  The top of that
 * work tree is at *work_tree_end bytes of the path. */
struct inode_id builds_git_dir_for(struct trees *t, struct bytes path, size_t *work_tree_end);

/* STORED(0.10.0): find the first directory of a path that has that release's mark.  Returns its id
 * and sets *end to the length of its path, or returns {0, 0}. */
struct inode_id builds_find_guessed(struct trees *t, struct bytes path, size_t *end);

/* Return the git directory of a work tree, or {0, 0} if it is not in the folder. */
struct inode_id builds_git_dir_of(struct trees *t, struct inode_id top);

/* Return true if an entry is a directory with a tool's marker, such as CACHEDIR.TAG. */
bool builds_has_marker(struct trees *t, struct inode_id dir, struct bytes name);

#endif
