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
#include <stdbool.h>

#define COMPANION_WHY 512
#define COMPANION_LOCK_FILE "lock"

/* Start the program at path for dir unless it is running, and wait until it listens. */
MUST_USE enum err companion_start(const char *path, const char *dir, char why[COMPANION_WHY]);

/* End the companion of dir, and wait until it has gone.  It is no error if none is running.  name
 * is used in messages. */
MUST_USE enum err companion_stop(const char *name, const char *dir, char why[COMPANION_WHY]);

bool companion_is_running(const char *dir);

/* Return a pidfd of the companion of dir, or -1. */
int companion_open(const char *dir);

/* Connect a Unix socket to the one with that name in dir, whose path may be of any length.  The
 * daemon may call this.  Returns an errno value. */
int companion_connect(int fd, const char *dir, const char *name);

#endif
