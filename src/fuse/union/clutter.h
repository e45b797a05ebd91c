/* SPDX-License-Identifier: MIT */
/*
 * clutter.h - ignored files that a file manager leaves behind, such as .DS_Store
 *
 * They hold view settings and thumbnails, and are made again when needed.  So they are no reason to
 * keep a directory that its user wants to delete.
 */
#ifndef CLUTTER_H
#define CLUTTER_H

#include "fuse/union/unionfs.h"

/* Return true if all ignored entries below a shared directory are clutter.  Call it without any
 * lock. */
bool clutter_is_all(struct unionfs *u, struct inode_id dir);

/* Remove the clutter below a shared directory.  Returns ERR_NOTEMPTY, and removes nothing, if
 * another ignored entry is there.  Call it from a control thread, without any lock. */
enum err clutter_remove(struct unionfs *u, struct inode_id dir) MUST_USE;

#endif
