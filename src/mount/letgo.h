/* SPDX-License-Identifier: MIT */
/* letgo.h - a daemon that was killed, and still holds what the next one needs */
#ifndef LETGO_H
#define LETGO_H

#include "os/paths.h"
#include <stdbool.h>

#define LETGO_MOUNTS_MAX 64 /* told in the lock file */
#define LETGO_MS 10000 /* that it may take to end once nothing holds it */

/*
 * If this device's daemon is dead but has not ended (mount/abandon.c says why that happens): end
 * what it waits for, and wait until it has.  A daemon that lives is left alone.  ERR_OK: there is
 * none, it lives, or it has gone; ERR_PERM, ERR_BUSY: why not, and what to do, in text.
 */
enum err letgo(const struct paths *p, char *text, size_t len) MUST_USE;
/* Return the process id of this device's daemon, even if it is not listening, or 0. */
long letgo_process(const struct paths *p);
/* Whether the last one had mounts that a service manager holds for the one that it starts next. */
bool letgo_is_held(const struct paths *p);
/* Write our process and the connections of its mounts into the lock file, for that. */
void letgo_sign(int lock_fd, const unsigned *connections, size_t count, bool held);

#endif
