/* SPDX-License-Identifier: MIT */
/*
 * reach_program.h - start and stop peerfs-reach as device.dht says
 *
 * The program shares its lock and its supervisor with peerfs-s3 (bucket_programs.h).  The caller of
 * these functions holds that lock.
 */
#ifndef PEERFS_REACH_PROGRAM_H
#define PEERFS_REACH_PROGRAM_H

#include "codec/reach_protocol.h"
#include "os/companion.h"
#include "os/paths.h"

bool reach_program_is_installed(void);
bool reach_program_is_running(const struct paths *p);

/* Return true if device.dht is on.  While the configuration is invalid, nothing changes. */
bool reach_program_is_wanted(const struct paths *p);

/* Start the program unless it is running.  Returns ERR_NOENT if it is not installed. */
MUST_USE enum err reach_program_start(const struct paths *p, char why[COMPANION_WHY]);

/* Wait a few seconds at most until a running daemon has connected to the program. */
void reach_program_await_daemon(void);

/* Stop the program if it is running.  A failure is printed as a warning. */
void reach_program_stop(const struct paths *p);

/* Return a pidfd of the program, or -1. */
int reach_program_open(const struct paths *p);

#endif
