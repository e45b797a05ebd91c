/* SPDX-License-Identifier: MIT */
/* folders_stop.h - end a folder's mount, and send its last changes */
#ifndef PEERFS_FOLDERS_STOP_H
#define PEERFS_FOLDERS_STOP_H

#include "daemon/folders.h"

/* Prepare a folder for the end of the daemon.  drained_usec is the deadline of hostdrain_finish().
 * The rest takes at most five seconds. */
void folders_stop(struct daemon *d, struct folder *f, uint64_t drained_usec);

#endif
