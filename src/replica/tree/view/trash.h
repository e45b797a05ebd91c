/* SPDX-License-Identifier: MIT */
/*
 * trash.h - locate directories in the trash, and walk through its entries
 *
 * These functions read only rows, so they also work while a record is applied, and they keep merged
 * directories apart.  Failures are in v->bad.
 */
#ifndef TRASH_H
#define TRASH_H

#include "replica/special/trash_path.h"
#include "replica/tree/merge/dirs.h"

/* Return false if the folder certainly has no trash. */
bool trash_may_exist(struct view *v);
/* Locate a directory.  If it is an entry or is below one, set *entry unless that is NULL. */
enum trash_level trash_locate(struct view *v, struct inode_id dir, struct inode_id *entry);

/* A depth-first walk that owns no memory, so it can be dropped at any time. */
struct trash_walk {
	struct inode_id top, dir;
	struct walk rows;
};
void trash_walk_begin(struct trash_walk *w, struct inode_id top);
/* Read the next name.  For a directory, only ret->type and ret->i are set. */
bool trash_walk_next(struct view *v, struct trash_walk *w, struct place_row *ret);
/* Descend into the directory that was just read. */
void trash_walk_enter(struct trash_walk *w, struct inode_id dir);

#endif
