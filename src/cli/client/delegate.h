/* SPDX-License-Identifier: MIT */
/*
 * delegate.h - let the supervisor start the processes that run beside the daemon
 *
 * A process that a command starts ends with that command's login session.  The supervisor
 * (cli/companions/supervisor.h) is in the daemon's unit, so its children live as long as that.
 */
#ifndef PEERFS_DELEGATE_H
#define PEERFS_DELEGATE_H

#include "os/companion.h"
#include "os/paths.h"

#define DELEGATE_SOCKET COMPANION_SUPERVISOR_SOCKET

/* Each value is the byte of its request.  A process that is not needed ends by itself. */
enum delegate_job {
	DELEGATE_POKES = 'p', /* peerfs-poke for each mount */
	DELEGATE_METERED = 'm', /* "peerfs daemon hook metered", and so on */
	DELEGATE_DISKS = 'd',
	DELEGATE_OFFERS = COMPANION_REQUEST_OFFERS,
};

/* Return the supervisor's directory.  The result is valid until the next call. */
const char *delegate_directory(const struct paths *p);

/* Send a request to the supervisor, and wait for its end or for the time limit.  Returns false if
 * no supervisor is listening. */
bool delegate_ask(const struct paths *p, char request, unsigned seconds);

/* Return true if the supervisor runs another program file than this command. */
bool delegate_is_other_program(const struct paths *p);

/* Have the supervisor start a job.  Returns false if there is no supervisor that can. */
bool delegate_try(const struct paths *p, enum delegate_job job);

/* Start a job from this process.  Any other value is ignored. */
void delegate_start_here(const struct paths *p, enum delegate_job job);

/* Have the supervisor start a job, or else start it from this process. */
void delegate_start(const struct paths *p, enum delegate_job job);

/* In a hook that has just started, note whether the daemon runs in a systemd unit. */
void delegate_note_daemon(const struct paths *p);

/* Return true if the daemon has moved into a unit since then.  The hook must then end, to make way
 * for the unit's own, which outlasts a logout. */
bool delegate_is_replaced(const struct paths *p);

#endif
