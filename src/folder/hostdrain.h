/* SPDX-License-Identifier: MIT */
/* hostdrain.h - wait until a store that has lost its name has sent the changes that it accepted */
#ifndef PEERFS_HOSTDRAIN_H
#define PEERFS_HOSTDRAIN_H

#include "folder/host.h"

#define HOSTDRAIN_USEC UINT64_C(10000000) /* the longest wait, for all folders together */

/*
 * If the store has been replaced, moved or deleted, wait until the connected members have its
 * changes and the reachable keepers have their contents.  Then list the files whose changes are
 * lost (store/dropped.h), and stop the folder for good.  The deadline is a value of clock_usec().
 * Call it without the lock, while the sessions still exist.
 */
void hostdrain_finish(struct host *h, uint64_t deadline_usec);

#endif
