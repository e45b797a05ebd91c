/* SPDX-License-Identifier: MIT */
/* repository.h - keep the ignore rules from splitting a repository's own directory */
#ifndef REPOSITORY_H
#define REPOSITORY_H

#include "base/ignore.h"
#include "fuse/ignore/trees.h"

struct repository {
	size_t end; /* the length of the directory's own path */
	struct twins dir;
};

/* Return true if a path is inside .git, .hg, .svn, .jj or a bare repository.  The path is as
 * trees_path() writes it, and need not exist.  Call both functions without the lock of the trees.
 */
bool repository_find(struct trees *t, struct bytes path, struct repository *ret);

/* Return true if the repository that was found for path has an ignored file that a rule matches
 * without naming the repository.  Lock files do not count.  On error, the result is true. */
bool repository_is_split(struct trees *t, const struct repository *repo, struct bytes path,
			 struct ignore_layers layers);

#endif
