/* SPDX-License-Identifier: MIT */
/* last_days.h - the oracle for holds, in the worlds of deaths.h */
#ifndef LAST_DAYS_H
#define LAST_DAYS_H

#include "world.h"

/* Report that a user is about to replace a document in the root directory. */
void last_days_replaces(struct simnode *n, const char *name);
/* Judge what a step has deleted.  A dead device counts as living for notice_usec. */
void last_days_step(struct simnode *n, uint64_t notice_usec);

#endif
