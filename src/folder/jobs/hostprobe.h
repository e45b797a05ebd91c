/* SPDX-License-Identifier: MIT */
/* hostprobe.h - find out whether the disk has lost contents */
#ifndef HOSTPROBE_H
#define HOSTPROBE_H

#include "folder/host.h"

/* Return true if the index lists a block that no pack contains, or that was found damaged.  This
 * scans the whole index.  Call it without the lock. */
bool hostprobe_has_lost_blocks(struct host *h);

#endif
