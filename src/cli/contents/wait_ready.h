/* SPDX-License-Identifier: MIT */
/* wait_ready.h - peerfs wait --ready */
#ifndef PEERFS_WAIT_READY_H
#define PEERFS_WAIT_READY_H

#include "cli/client/waiting.h"

/* Wait until the folder that has an absolute path is ready, or all folders if path is NULL.  Errors
 * and a timeout are reported. */
enum exits wait_ready_run(const char *path, struct waiting_limit *limit);

#endif
