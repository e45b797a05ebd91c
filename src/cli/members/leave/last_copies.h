/* SPDX-License-Identifier: MIT */
/* last_copies.h - follow the daemon's check for last copies, before "leave" and "retire" */
#ifndef LAST_COPIES_H
#define LAST_COPIES_H

#include "cli/term/progress.h"
#include "config/exits.h"
#include <jansson.h>

/* Return this command's "ticket".  The daemon reuses receipts among the requests that have it. */
json_int_t last_copies_ticket(void);

/* Show the progress in an answer.  Returns true if the request must be repeated. */
bool last_copies_is_pending(const json_t *answer, struct progress *bar);

/*
 * Fetch what only a connected device has.  folder may be NULL.  *ret_began is set if the retirement
 * must check the device even if it disconnects.  That request reports the failures of the check.
 */
enum exits last_copies_fetch(const char *device, const char *folder, bool *ret_began);

/* Fetch the same data in one folder.  Returns true if the device has answered meanwhile. */
bool last_copies_hear(const char *device, const char *folder);

#endif
