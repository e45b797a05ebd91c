/* SPDX-License-Identifier: MIT */
/* pathwalk.h - visit the entries below a directory of a mount, with their paths */
#ifndef PATHWALK_H
#define PATHWALK_H

#include "base/treewalk.h"
#include "fuse/ignore/trees.h"

struct pathwalk {
	struct trees *trees;
	bool only_private; /* walk the private tree, and not what both trees show */
	/* Called without the lock of the trees.  Any error except ERR_NOENT stops the walk. */
	enum err (*visit)(void *arg, const struct shown *entry);
	enum err (*leave)(void *arg, struct inode_id dir); /* may be NULL */
	void *arg;
	struct wr path; /* of the entry that is visited, as trees_path() writes it */
	struct treewalk stack;
};

/* Descend into the directory at w->path: before the walk, or from visit(). */
enum err pathwalk_enter(struct pathwalk *w, struct inode_id dir) MUST_USE;

/* Walk until the end or an error.  Another call continues with the next entry. */
enum err pathwalk_run(struct pathwalk *w) MUST_USE;

/* Free the memory.  The walk can then start again. */
void pathwalk_free(struct pathwalk *w);

#endif
