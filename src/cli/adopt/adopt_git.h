/* SPDX-License-Identifier: MIT */
/* adopt_git.h - tell whether two git repositories may be merged file by file */
#ifndef ADOPT_GIT_H
#define ADOPT_GIT_H

/* Return true if two directories are work trees or bare repositories, and their refs or HEADs
 * differ or cannot be read.  Those of submodules and linked work trees count too. */
bool adopt_git_differs(int dir, int other_dir);

/* Return ".git" for a work tree, "." for a bare repository, and NULL for another directory. */
const char *adopt_git_find_dir(int dir);

/* Return true if a directory has a file named HEAD, as a git directory does. */
bool adopt_git_has_head(int dir);

#endif
