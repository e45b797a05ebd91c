/* SPDX-License-Identifier: MIT */
/* exchange_process.h - the process that serves all shares of this computer */
#ifndef PEERFS_EXCHANGE_PROCESS_H
#define PEERFS_EXCHANGE_PROCESS_H

#include "exchange/exchange_daemon.h"
#include "os/paths.h"

/* Serve the shares, and the commands that connect to the listener.  Returns when the daemon or the
 * last share has gone. */
void exchange_process_run(const struct paths *paths, int listener, struct exchange_daemon daemon);

#endif
