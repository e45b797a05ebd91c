/* SPDX-License-Identifier: MIT */
/* metered_hook.h - the process that tells the daemon whether the connection is metered */
#ifndef PEERFS_METERED_HOOK_H
#define PEERFS_METERED_HOOK_H

#include "config/exits.h"
#include "os/paths.h"

/* Run "peerfs daemon hook metered".  It ends with the daemon or the system bus, and at once if
 * NetworkManager is not installed or another such process is running. */
enum exits metered_hook_run(const struct paths *p);

#endif
