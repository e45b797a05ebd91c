/* SPDX-License-Identifier: MIT */
/* supervisor.h - the process of a companion that owns its lock and socket, and keeps a worker
 * running */
#ifndef SUPERVISOR_H
#define SUPERVISOR_H

#include "os/companion.h"
#include <stdint.h>
#include <sys/types.h>

#define SUPERVISOR_EXIT_RESTART 75 /* the exit status of a worker that wants to be replaced */

struct supervisor_program {
	const char *name;
	const char *socket; /* the name in the directory */
	int socket_type;
	const char *needed_file; /* the program ends when this is removed from the directory */
	/* Check or create the directory.  A failure writes a message for the user to why. */
	enum err (*prepare)(const char *dir, char why[COMPANION_WHY]);
	/* Serve the listening socket in the working directory, and exit.  dir is for messages. */
	void (*run_worker)(int listener, const char *dir);
};

struct supervisor {
	const struct supervisor_program *program;
	const char *dir;
	int lock_fd, listener, signal_fd, watch_fd;
	pid_t worker; /* or 0 */
	uint64_t started_at, restart_at, pause; /* microseconds */
};

/* Change to dir, lock it and listen.  ERR_BUSY: another process is serving it. */
MUST_USE enum err supervisor_open(struct supervisor *s, const struct supervisor_program *program,
				  const char *dir, char why[COMPANION_WHY]);

/* Serve until SIGTERM or SIGINT arrives, or the needed file is removed.  Then the process must
 * exit, which releases the lock. */
void supervisor_run(struct supervisor *s);

#endif
