/* SPDX-License-Identifier: MIT */
/*
 * treewalk.h - depth-first walk of a directory tree, independent of where the tree is stored
 *
 * The walker keeps a stack of directories.  For each one it holds the caller's state, which it
 * copies and does not interpret, and the name of the last entry visited.  A callback visits one
 * entry at a time and continues after that name.  The callback therefore needs no iterator and no
 * lock between two calls, and the tree may change during the walk.
 *
 * The walk does not recurse, and only treewalk_init() allocates.
 */
#ifndef TREEWALK_H
#define TREEWALK_H

#include "base/bytes.h"
#include "base/err.h"

struct treewalk { /* the fields are private */
	struct treewalk_name *names;
	char *dirs;
	size_t dir_size, depth, depth_max;
};

/* In both callbacks, dir is the state of the current directory, and may be changed. */
struct treewalk_visitor {
	void *arg;
	/* Visit the entry after treewalk_position(), and call treewalk_advance() with its name.  To
	 * descend into it, then call treewalk_enter().  Return ERR_NOENT if no entry is left.  Any
	 * other error ends the walk. */
	enum err (*next)(void *arg, struct treewalk *walk, void *dir);
	/* Finish a directory after its last entry.  Any error ends the walk.  May be NULL. */
	enum err (*leave)(void *arg, void *dir);
};

/* Prepare a walk of at most depth_max levels, including the root.  dir_size is the size of the
 * caller's state for one directory.  After ERR_NOMEM there is nothing to free. */
enum err treewalk_init(struct treewalk *walk, size_t dir_size, size_t depth_max) MUST_USE;
void treewalk_free(struct treewalk *walk);

/* Make a directory the current one, with a copy of dir as its state.  The first one is the root.
 * Return false, and change nothing, at the depth limit. */
bool treewalk_enter(struct treewalk *walk, const void *dir);

/* Walk until the root has been left or a callback fails, and return the callback's error.  After an
 * error, leave() is not called for the directories that remain on the stack. */
enum err treewalk_run(struct treewalk *walk, const struct treewalk_visitor *visitor) MUST_USE;

/* Return the name of the last entry visited in the current directory; at first it is empty.  A NUL
 * follows the bytes.  They are valid until the position in that directory changes. */
struct bytes treewalk_position(const struct treewalk *walk);

/* Set the position in the current directory to a copy of name (at most NAME_BYTES_MAX bytes). */
void treewalk_advance(struct treewalk *walk, struct bytes name);

#endif
