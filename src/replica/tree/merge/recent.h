/* SPDX-License-Identifier: MIT */
/* recent.h - which directories have changed recently, so that a search can skip the others */
#ifndef RECENT_H
#define RECENT_H

#include "base/ids.h"
#include "base/map.h"
#include "codec/record.h"

struct view;

#define RECENT_DIRS_MAX 16384 /* with more, tracking starts again */

/* Start tracking.  No change that the view has now is dated after latest_ms. */
void recent_start(struct view *v, int64_t latest_ms);
void recent_stop(struct view *v);
/* Note the directories that a record has changed.  Call it after its rows are stored. */
void recent_note(struct view *v, const struct record *r);
/* Return the directories that may have changes since a time, in or below them, as keys from
 * ids_key().  The caller frees the map.  NULL means that any directory may have some. */
struct map *recent_dirs(struct view *v, int64_t since_ms);

/* Append the table.  Returns false if changes are not tracked, or without memory. */
bool recent_encode(const struct view *v, struct wr *to);
/* Track changes with a table that was encoded for this very tree.  Returns false on failure. */
bool recent_decode(struct view *v, struct bytes from);

#endif
