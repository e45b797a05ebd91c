/* SPDX-License-Identifier: MIT */
/*
 * checkouts.h - recognize the removals by which git updates a work tree
 *
 * To switch branches, merge, rebase or stash, git creates index.lock, unlinks each file that
 * changes, and writes the new one.  The repository has the old contents, so the removals of the
 * thread that holds the lock are no accident.  "git clean" takes no lock.
 *
 * Both functions need a current request.  Call them without the folder lock.
 */
#ifndef CHECKOUTS_H
#define CHECKOUTS_H

#include "fuse/mount_impl.h"

/* Take note of a successful operation in dir, which may have taken or released an index.lock. */
void checkouts_note(struct mount *m, struct inode_id dir, const struct event *ev);

/* Return true if the removal of a name by the calling thread is part of a checkout. */
bool checkouts_is_removing(struct mount *m, struct bytes name);

#endif
