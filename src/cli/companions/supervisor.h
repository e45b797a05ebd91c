/* SPDX-License-Identifier: MIT */
/*
 * supervisor.h - the process that runs the companions for as long as the daemon runs
 *
 * The daemon runs no other program (I9), and a program that a command starts ends with that
 * command's login session.  So the command or unit that starts a daemon also starts a supervisor,
 * and all other commands only wake it.  It also starts peerfs-poke and the hooks for them
 * (cli/client/delegate.h).
 *
 * The functions print their failures as warnings.  They take companions_lock() themselves, except
 * for supervisor_wake_locked().
 */
#ifndef PEERFS_SUPERVISOR_H
#define PEERFS_SUPERVISOR_H

#include "os/paths.h"

/* Start the supervisor of a daemon that the caller has just started, or is about to become, and
 * wait for the companions.  The supervisor of the previous daemon ends with its companions. */
void supervisor_start(const struct paths *p);

/* Have the companions started or stopped as the settings say, and wait for that. */
void supervisor_wake(const struct paths *p);
void supervisor_wake_locked(const struct paths *p);

/* Replace the supervisor and the companions by the installed programs, and start peerfs-poke.
 * Returns false if that leaves a supervisor outside the unit. */
bool supervisor_restart(const struct paths *p);

/* Return true if the supervisor runs in the daemon's control group.  It may not after its own
 * crash, because a command has started it then. */
bool supervisor_is_in_unit(const struct paths *p);

/* Stop the supervisor and the companions, unless a daemon is running. */
void supervisor_stop(const struct paths *p);

/* Continue the unfinished work of commands on a folder's bucket.  Returns true if some is left. */
typedef bool supervisor_chore(const char *folder, const char *dir);

/* Be the supervisor.  Returns when the daemon has exited, or at once if there is another one. */
void supervisor_run(const struct paths *p, supervisor_chore *chore);

#endif
