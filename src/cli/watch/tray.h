/* SPDX-License-Identifier: MIT */
/* tray.h - run peerfs-tray, tell it what to show, and carry out its menu's actions */
#ifndef TRAY_H
#define TRAY_H

#include <jansson.h>
#include <stdint.h>
#include <sys/types.h>

struct tray { /* at first, fd is -1 and the rest is zeroed; times are monotonic */
	int fd; /* the program's input and output; -1: it is not running */
	pid_t child;
	bool is_enabled;
	json_t *wanted, *shown; /* lines, or NULL */
	bool repeats; /* write the wanted line even if it is shown */
	uint64_t tick_ms; /* when the tick may return */
};

/* Start or end the program, if the setting has changed.  It starts only if it is installed, and a
 * session bus exists.  Returns true if it has started. */
bool tray_enable(struct tray *t, bool is_enabled);

/* Set what to show: an assessed status, or NULL if the daemon does not answer. */
void tray_update(struct tray *t, const json_t *status);

/* Report that the daemon has answered, which keeps the tick for a few more seconds. */
void tray_renew(struct tray *t);

/* Return true if the program is running, and the latest verdict has this state. */
bool tray_has_state(const struct tray *t, const char *state);

/* Write the next line if it is due, and read the actions.  This never waits.  Returns the
 * milliseconds until the next call, or -1.  Call it also when fd is readable. */
int tray_work(struct tray *t);

void tray_fini(struct tray *t);

#endif
