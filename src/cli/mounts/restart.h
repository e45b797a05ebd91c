/* SPDX-License-Identifier: MIT */
/* restart.h - replace the running daemon by the installed program */
#ifndef PEERFS_RESTART_H
#define PEERFS_RESTART_H

#include "config/exits.h"
#include "os/paths.h"

/*
 * Restart the daemon and its companions, and mount the folders that only the new daemon can open.
 * Prints its errors.  Returns EXIT_PARTLY if the new daemon runs but a mount was lost.
 */
enum exits restart_daemon(const struct paths *p);

#endif
