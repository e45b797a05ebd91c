/* SPDX-License-Identifier: MIT */
/* show_alerts.h - print alerts about mass changes, and the outcome of "accept" and "reject" */
#ifndef SHOW_ALERTS_H
#define SHOW_ALERTS_H

#include <jansson.h>

/* Add a problem for one entry of a folder's "alerts".  word names its device in a command. */
void show_alerts_problem(json_t *problems, const json_t *alert, const json_t *folder,
			 const char *word);

/* Print the answer of the control method "decide". */
void show_alerts_accepted(const json_t *answer);
void show_alerts_rejected(const json_t *answer);

#endif
