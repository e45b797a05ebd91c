/* SPDX-License-Identifier: MIT */
/* supervisor.h - the process that owns a directory's lock and socket, and keeps a worker running */
#ifndef SUPERVISOR_H
#define SUPERVISOR_H

#include "bucket/s3_why.h"
#include <stdint.h>
#include <sys/types.h>

struct supervisor {
	const char *dir;
	int lock_fd, listener, signal_fd, watch_fd;
	pid_t worker; /* or 0 */
	uint64_t started_at, restart_at, pause; /* microseconds */
};

/* Change to dir, lock it and listen.  ERR_BUSY: another process is serving it. */
MUST_USE enum err supervisor_open(struct supervisor *s, const char *dir, char why[S3_WHY_MAX]);

/* Serve until SIGTERM or SIGINT arrives, or the settings are removed.  Then the process must exit,
 * which releases the lock. */
void supervisor_run(struct supervisor *s);

#endif
