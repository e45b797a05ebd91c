/* SPDX-License-Identifier: MIT */
/* desktop.h - desktop notifications, and the commands that a click starts */
#ifndef DESKTOP_H
#define DESKTOP_H

#include <sys/types.h>

/*
 * Start a child that shows a notification with the notify-send at `program`.  The child exits as
 * soon as the outcome is known, with 0 if the notification was delivered.  Returns -1 and sets
 * errno on failure.  The caller must have no other threads.  Unless stays is set, the desktop may
 * let the notification expire.
 */
pid_t desktop_notify(const char *program, const char *summary, const char *body, bool stays);

/* Run a command of peerfs in the background, or open the page if command is NULL.  The caller must
 * have no other threads. */
void desktop_run(const char *command);

#endif
