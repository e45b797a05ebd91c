/* SPDX-License-Identifier: MIT */
/* bucket_supervisor.h - the process that looks after the companions while the daemon runs */
#ifndef BUCKET_SUPERVISOR_H
#define BUCKET_SUPERVISOR_H

#include "os/paths.h"

/* The process ID of a daemon that is about to start.  The supervisor follows that process. */
#define BUCKET_SUPERVISOR_DAEMON "PEERFS_STARTING_PID"

/* Be that process.  Returns when the daemon has exited, when no companion is needed any more, or
 * at once if the device already has a supervisor. */
void bucket_supervisor_run(const struct paths *p);

#endif
