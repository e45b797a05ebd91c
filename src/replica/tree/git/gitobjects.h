/* SPDX-License-Identifier: MIT */
/* gitobjects.h - merge the object directories of a git repository */
#ifndef GITOBJECTS_H
#define GITOBJECTS_H

#include "replica/tree/git/gitscan.h"

#define GITOBJECTS_DIRS 257 /* objects/pack, and objects/00 to objects/ff */

/* Remove the redundant conflict copies in the directory with this number, and restore the objects
 * that one of g->writers may need. */
void gitobjects_merge(struct gitscan *g, uint32_t number);

/* Remove the conflict copies of the file with this name in dir, or of all files if name is NULL. */
void gitobjects_drop_copies(struct gitscan *g, struct inode_id dir, const char *name);

#endif
