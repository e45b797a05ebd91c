/* SPDX-License-Identifier: MIT */
/* event_text.h - turn the daemon's messages into events, as peerfs-json(5) describes them */
#ifndef EVENT_TEXT_H
#define EVENT_TEXT_H

#include <jansson.h>

/* Return true if a condition, or its event, gives no notification: its problem is listed in mute,
 * or gets an event of its own from reminders.c. */
bool event_text_is_quiet(const json_t *condition, const char *mute);

/* Each of the following returns a new event, or NULL if there is nothing to report. */

/* Make an event that concerns no folder. */
json_t *event_text_plain(const char *type, const char *format, ...)
	__attribute__((format(printf, 2, 3)));

/* Describe a condition that has begun.  The values of known are all current conditions, which tell
 * whether a device's name is ambiguous. */
json_t *event_text_began(const json_t *condition, json_t *known);

json_t *event_text_ended(const json_t *condition);

/* Describe a problem of a diagnosis. */
json_t *event_text_problem(const char *folder, json_t *problem);

/* Describe a warning or an error from the daemon's log. */
json_t *event_text_logged(const json_t *logged);

#endif
