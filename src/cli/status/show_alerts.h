/* SPDX-License-Identifier: MIT */
/* show_alerts.h - print alerts about mass changes, and the outcome of "accept" and "reject" */
#ifndef SHOW_ALERTS_H
#define SHOW_ALERTS_H

#include "base/format.h"
#include <jansson.h>

/* Add a problem for each event in one entry of a folder's "alerts".  word names its device in a
 * command. */
void show_alerts_problem(json_t *problems, const json_t *alert, const json_t *folder,
			 const char *word);
/* The same for only the event that a plain "reject" undoes. */
void show_alerts_latest(json_t *problems, const json_t *alert, const json_t *folder,
			const char *word);

/* Return true if one of the problems is an event of the last three days. */
bool show_alerts_has_recent(const json_t *problems);

/* Mention such an event in a folder's "verdict_text". */
void show_alerts_extend_verdict(json_t *folder);

/* Return true if a problem is an event that "doctor" counts as a warning. */
bool show_alerts_fails_doctor(const json_t *problem);

/* Return the value of "reject --at" for an event, which needs no quotes. */
struct phrase show_alerts_time_word(const json_t *event);

/* Print the answer of the control method "decide". */
void show_alerts_accepted(const json_t *answer);
void show_alerts_rejected(const json_t *answer);

#endif
