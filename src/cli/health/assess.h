/* SPDX-License-Identifier: MIT */
/* assess.h - complete the daemon's status with what only the command knows */
#ifndef ASSESS_H
#define ASSESS_H

#include <jansson.h>

/* Add the problems, verdict, adoptions and other members to each folder in an answer of "status",
 * and "ready" to the folders and the answer.  peers is the answer of "peers". */
void assess_status(json_t *status, const json_t *peers);

/* Do the same without deleting old records of adoptions, and return a new list of all folders, open
 * or not.  For an answer of "metrics", which has the members, peers is NULL. */
json_t *assess_unattended(json_t *status, const json_t *peers);

#endif
