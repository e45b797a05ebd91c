/* SPDX-License-Identifier: MIT */
/* notifier.h - notifications through notify-send or another program, one for each burst of events
 */
#ifndef NOTIFIER_H
#define NOTIFIER_H

#include "config/exits.h"
#include "os/paths.h"
#include <jansson.h>
#include <stdint.h>

#define NOTIFIER_TYPES 8

struct notifier {
	char program[PATHS_MAX];
	json_t *events[NOTIFIER_TYPES]; /* lists of the burst's first events; or NULL */
	uint64_t dropped[NOTIFIER_TYPES]; /* the events after those */
	uint64_t total;
	uint64_t first_ms, last_ms, sent_ms; /* monotonic */
	int child_fd; /* readable when the program has ended; -1: it is not running */
	pid_t child;
	bool is_desktop; /* the program is notify-send */
	bool has_failed; /* since the last result of notifier_take_outcome() */
};

enum notifier_outcome { NOTIFIER_BUSY, NOTIFIER_DELIVERED, NOTIFIER_FAILED };

/* Find the program, or notify-send if it is NULL.  Errors are reported. */
enum exits notifier_init(struct notifier *n, const char *program);

/* Add an event to the burst, if it is of a type that deserves a notification. */
void notifier_add(struct notifier *n, const json_t *event);

/* Send the notification if it is due; this never waits.  expects_more prolongs the burst.  Returns
 * the milliseconds until the next call is due, or -1.  Call it also after notifier_add() and when
 * child_fd is readable. */
int notifier_work(struct notifier *n, bool expects_more);

/* Return what has become of the events that were added since the last result other than busy. */
enum notifier_outcome notifier_take_outcome(struct notifier *n);

void notifier_fini(struct notifier *n);

#endif
