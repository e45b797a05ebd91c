/* SPDX-License-Identifier: MIT */
/*
 * alert_events.h - mass changes and accidents as one list of events, with their directories
 *
 * An *event* is what the user is told about once, and can undo with one command.  Every accident is
 * an event, and so is every undecided mass change.  A mass change that was raised during an
 * accident is the same event, and keeps its time.  The events of one device do not overlap.
 */
#ifndef ALERT_EVENTS_H
#define ALERT_EVENTS_H

#include "replica/tree/view/alerts.h"

#define ALERT_EVENTS_PATH_MAX 512

/*
 * Step through the events of a device, newest first, with *cursor UINT64_MAX at first.  Each is an
 * alert with one change, and its since_ms identifies it.  Accidents that are dated before cutoff_ms
 * are left out.  Returns ERR_NOENT at the end, or ERR_NOMEM, ERR_IO, ERR_DAMAGED.
 */
enum err alert_events_next(struct view *v, const struct device_id *d, int64_t cutoff_ms,
			   uint64_t *cursor, struct alert *ret) MUST_USE;

struct alert_description {
	/* The directory in which most of the event happened, even if it was removed.  It is "" for
	 * the root, and after a failure. */
	char directory[ALERT_EVENTS_PATH_MAX];
	bool only_deletes; /* it is an accident that has deleted or trashed files, and rewritten
			      none */
	uint64_t removed; /* the files that it has trashed, or deleted without replacing them */
};

/* Describe an event.  This reads its entries. */
void alert_events_describe(struct view *v, const struct alert *event,
			   struct alert_description *ret);

#endif
