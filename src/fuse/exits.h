/* SPDX-License-Identifier: MIT */
/* exits.h - tell the replica which of the processes that have read files have exited */
#ifndef PEERFS_EXITS_H
#define PEERFS_EXITS_H

#include "fuse/mount_impl.h"

/* Check all processes that the replica believes to run.  Call it without the folder lock. */
void exits_check_all(struct mount *m);
/* Check the other processes of a program, before a request that may replace a file.  Call it
 * without the folder lock. */
void exits_check_siblings(struct mount *m, struct process_id saver);

#endif
