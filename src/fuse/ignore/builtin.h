/* SPDX-License-Identifier: MIT */
/* builtin.h - names that stay on their device whatever the ignore rules say */
#ifndef BUILTIN_H
#define BUILTIN_H

#include "fuse/ignore/trees.h"

/*
 * Return a static description of the built-in rule that keeps a file of this name in dir on this
 * device, or NULL if there is none.  The file need not exist.  Call it without the lock of the
 * trees.
 */
const char *builtin_rule(struct trees *t, struct inode_id dir, struct bytes name);

/*
 * Return a static description of the built-in rule that keeps a path on this device, with all that
 * is below it, or NULL.  The path is as ignore_match() takes it, and need not exist.  Call it
 * without the lock of the trees.
 */
const char *builtin_tree_rule(struct trees *t, struct bytes path, bool is_dir);

#endif
