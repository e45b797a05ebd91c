/* SPDX-License-Identifier: MIT */
/* exit_check.h - tell the replica which of the processes that have read files have exited */
#ifndef PEERFS_EXIT_CHECK_H
#define PEERFS_EXIT_CHECK_H

#include "fuse/mount_impl.h"

/* Check all processes that the replica believes to run.  Call it without the folder lock. */
void exit_check_all(struct mount *m);
/* Check the other processes of a program, before a request that may replace a file.  Call it
 * without the folder lock. */
void exit_check_siblings(struct mount *m, struct process_id saver);

#endif
