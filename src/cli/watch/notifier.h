/* SPDX-License-Identifier: MIT */
/* notifier.h - desktop notifications through notify-send, one for each burst of events */
#ifndef NOTIFIER_H
#define NOTIFIER_H

#include "base/wr.h"
#include "config/exits.h"
#include "os/paths.h"
#include <jansson.h>

#define NOTIFIER_TYPES 6

struct notifier {
	char program[PATHS_MAX];
	uint64_t counts[NOTIFIER_TYPES], total; /* events of the burst */
	struct wr body; /* the lines of its first events, escaped */
	uint64_t first_ms, last_ms, sent_ms; /* monotonic */
	int child_fd; /* readable when notify-send has ended; -1: it is not running */
	pid_t child;
};

/* Find notify-send.  Errors are reported. */
enum exits notifier_init(struct notifier *n);

/* Add an event to the burst, if it is of a type that deserves a notification. */
void notifier_add(struct notifier *n, const json_t *event);

/* Send the notification if it is due; this never waits.  Returns the milliseconds until the next
 * call is due, or -1.  Call it also after notifier_add() and when child_fd is readable. */
int notifier_work(struct notifier *n);

void notifier_fini(struct notifier *n);

#endif
