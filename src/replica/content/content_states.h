/* SPDX-License-Identifier: MIT */
/* content_states.h - check that open files and their drafts are in legal states */
#ifndef PEERFS_CONTENT_STATES_H
#define PEERFS_CONTENT_STATES_H

#include "replica/content/content.h"

/*
 * Check the rules of content_states.c between two steps, or after a replay or a hand-over.
 * is_starting is true until content_start() has run.  Return NULL, or a static text that begins
 * with the number of a broken rule.  The cost grows with the open files, so only tests call this.
 */
const char *content_states_check(struct content *c, bool is_starting);

#endif
