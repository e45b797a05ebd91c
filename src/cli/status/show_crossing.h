/* SPDX-License-Identifier: MIT */
/*
 * show_crossing.h - read the facts for crossing.c from a share, and put its decision into words
 *
 * A share is an entry of "guests" in peerfs-json(5), or the "as_guest" of a guest's own folder.
 */
#ifndef PEERFS_SHOW_CROSSING_H
#define PEERFS_SHOW_CROSSING_H

#include "cli/status/crossing.h"
#include <jansson.h>

enum crossing show_crossing_judge(const json_t *share);

/* Return true if it is known that no guest has joined. */
bool show_crossing_is_unused(const json_t *share);

/* Return the state of the exchange on the inviting computer, its report elsewhere, or NULL. */
const json_t *show_crossing_state(const json_t *share);

/* Set "crossing" in a share, and append "; no delay" or a similar phrase to a text.  Does nothing
 * for a share from the method "guests", which is not measured. */
void show_crossing_describe(json_t *share, json_t *text);

/* Return the entry of the list key that is the path of "why" or one of its parents, or NULL. */
const json_t *show_crossing_find_path(const json_t *share, const char *key);

/* Add the problem of a share that is CROSSING_AWAY or CROSSING_LATE.  whom ends the sentence "3
 * changes have not crossed". */
void show_crossing_report_delay(json_t *problems, const json_t *share, const char *whom);

/* Return true if a change that was made up to a time is under way in a folder of a status. */
bool show_crossing_is_under_way(const json_t *status, int64_t until_ms);

/* Warn of everything in a diagnosed status that has not crossed. */
void show_crossing_warn(const json_t *status);

#endif
