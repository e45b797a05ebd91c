/* SPDX-License-Identifier: MIT */
/* autostart.h - run the daemon from the systemd user unit peerfs.service */
#ifndef AUTOSTART_H
#define AUTOSTART_H

#include "cli/mounts/lingering.h"
#include "config/exits.h"
#include "os/paths.h"
#include <jansson.h>

/* Enable the unit for this device and start it.  It takes over from a running daemon.  On a
 * terminal, a keeper or helper is offered to run without a login. */
enum exits autostart_enable(const struct paths *p);

/* Do the same, with that question answered unless start is AUTOSTART_ASK. */
enum autostart_start { AUTOSTART_ASK, AUTOSTART_AT_LOGIN, AUTOSTART_LINGER };
enum exits autostart_enable_as(const struct paths *p, enum autostart_start start);

/* Disable the unit.  A running daemon moves out of it and keeps its mounts. */
enum exits autostart_disable(const struct paths *p);

struct autostart_state {
	bool has_manager; /* the user's service manager answers */
	bool on;
	bool taken; /* the unit starts another device of this user */
	bool failed; /* it is on, and systemd has given up on it */
	enum lingering lingering;
	char program[PATHS_MAX]; /* the daemon that the unit runs, or "" */
};

/* Ask systemd about the unit.  Prints nothing. */
void autostart_query(const struct paths *p, struct autostart_state *ret);

/* Return true if other devices rely on this one to be running.  folders is from "status". */
bool autostart_serves_others(const json_t *folders);

/* Print whether autostart is on. */
void autostart_show(const struct paths *p);

/* Start the unit if autostart is on.  Returns true if the daemon then runs.  Prints nothing. */
bool autostart_start_unit(const struct paths *p);

#endif
