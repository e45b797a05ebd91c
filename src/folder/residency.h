/* SPDX-License-Identifier: MIT */
/* residency.h - how much of a file, or of all files below a directory, is on this device */
#ifndef RESIDENCY_H
#define RESIDENCY_H

#include "folder/host.h"

/*
 * Add up the sizes and the local bytes at or below inode.  Call it without the lock, which it takes
 * for one entry at a time.  With state_only it stops as soon as the state is known to be "partial".
 * The errors are those of host_residency() and tour().
 */
enum err residency_of(struct host *h, struct inode_id inode, bool state_only,
		      struct host_residency *ret) MUST_USE;

/* Return "local", "partial" or "remote". */
const char *residency_state(struct host_residency r);

#endif
