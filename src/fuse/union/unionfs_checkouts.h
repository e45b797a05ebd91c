/* SPDX-License-Identifier: MIT */
/*
 * unionfs_checkouts.h - recognize the changes by which git updates a work tree
 *
 * To switch branches, merge, rebase or stash, git creates index.lock, unlinks each file that
 * changes, and writes the new one.  The repository has the old contents, so the removals of the
 * thread that holds the lock are no accident.  "git clean" takes no lock.  The files that this
 * thread makes are tracked, although the index does not have them yet.
 *
 * The functions need a current request.  Call them without the folder lock.
 */
#ifndef UNIONFS_CHECKOUTS_H
#define UNIONFS_CHECKOUTS_H

#include "replica/step/event.h"

struct unionfs;

/* Take note of a successful operation in dir, which may have taken or released an index.lock. */
void unionfs_checkouts_note(struct unionfs *u, struct inode_id dir, const struct event *ev);

/* Return true if the calling thread holds an index.lock. */
bool unionfs_checkouts_is_running(struct unionfs *u);

/* Return true if the removal of a name by the calling thread is part of a checkout. */
bool unionfs_checkouts_is_removing(struct unionfs *u, struct bytes name);

#endif
