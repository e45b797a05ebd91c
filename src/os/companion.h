/* SPDX-License-Identifier: MIT */
/*
 * companion.h - start and stop a program that runs beside the daemon
 *
 * A companion serves one directory.  It is started as "PROGRAM -- DIR", and that command exits once
 * a background process is listening.  While that process runs, it holds a write lock (fcntl) on the
 * first byte of DIR/lock.
 *
 * These functions are for commands: the daemon runs no other program.  A function that fails writes
 * a message for the user to why.
 */
#ifndef PEERFS_COMPANION_H
#define PEERFS_COMPANION_H

#include "base/err.h"
#include <sys/types.h>

#define COMPANION_WHY 512
#define COMPANION_EXIT_RESTART 75 /* the exit status of a worker that wants to be replaced */

/* The supervisor of the companions (cli/companions/supervisor.h) listens on this socket, in this
 * subdirectory of the run directory.  The daemon sends it only the request below. */
#define COMPANION_SUPERVISOR_DIR "supervisor"
#define COMPANION_SUPERVISOR_SOCKET "wake.sock"
#define COMPANION_REQUEST_OFFERS 'o'

struct companion_place {
	const char *name; /* of the program, for messages */
	const char *dir;
	const char *socket; /* the name in dir */
	int socket_type;
};

/* In the background process, change to the directory, lock it and listen.  ERR_BUSY: another
 * process is serving it.  After a failure, the process must exit. */
MUST_USE enum err companion_listen(const struct companion_place *place, int *ret_lock,
				   int *ret_listener, char why[COMPANION_WHY]);

/* Only take the lock of an open directory, for a companion that has no socket there.  It lasts
 * until the process ends.  Returns false after a failure, or if another process has it. */
bool companion_lock(int dir);

/*
 * Take or release the lock under which a companion starts, and decides to end.  A process that
 * holds it and finds the companion running therefore knows that it listens, and will not end for
 * an earlier reason.
 */
void companion_hold_changes(int lock_fd, bool hold);

/* Start the program at path for dir unless it is running, and wait until it listens. */
MUST_USE enum err companion_start(const char *path, const char *dir, char why[COMPANION_WHY]);

/* End the companion of dir, and wait until it has gone.  It is no error if none is running.  name
 * is used in messages. */
MUST_USE enum err companion_stop(const char *name, const char *dir, char why[COMPANION_WHY]);

/* End the process of a pidfd in the same way.  Returns false and sets errno if it still runs. */
bool companion_end_process(int pid_fd);

bool companion_is_running(const char *dir);

/* Return the process ID, 0 if it is in another PID namespace, or -1 if it is not running. */
pid_t companion_process(const char *dir);

/* Connect a Unix socket to the one with that name in dir, whose path may be of any length.  The
 * daemon may call this.  Returns an errno value. */
int companion_connect(int fd, const char *dir, const char *name);

#endif
