/* SPDX-License-Identifier: MIT */
/* exchange_process.h - the process that serves all shares of this computer */
#ifndef PEERFS_EXCHANGE_PROCESS_H
#define PEERFS_EXCHANGE_PROCESS_H

#include "config/exits.h"
#include "os/paths.h"

/* Be "peerfs daemon hook exchange".  Returns when the daemon or the last share has gone, or at once
 * if another process is running. */
enum exits exchange_process_run(const struct paths *p);

#endif
