/* SPDX-License-Identifier: MIT */
/* check_daemon.h - check the configuration, the daemon and autostart */
#ifndef CHECK_DAEMON_H
#define CHECK_DAEMON_H

#include "cli/doctor/check.h"

/* Check that the configuration file is valid. */
void check_daemon_setup(struct check *c);

/* Check that the daemon answers, and has the version of this command. */
void check_daemon_running(struct check *c);

/* Name the protections that the running daemon lacks. */
void check_daemon_sandbox(struct check *c);

/* Check that systemd starts the daemon. */
void check_daemon_autostart(struct check *c);

#endif
