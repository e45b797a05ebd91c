/* SPDX-License-Identifier: MIT */
/* node_history_range.h - how far back the histories of the members go */
#ifndef NODE_HISTORY_RANGE_H
#define NODE_HISTORY_RANGE_H

#include "codec/checkpoint_format.h"

struct node;

/* Bring the fields history and stored of this device's report up to date.  The other fields must
 * still be those of the last report. */
void node_history_range_update(const struct node *n, struct checkpoint_report *report);

/* Return the time before which this device may lack history, or 0 if it has all.  known_ms is that
 * time as far as the owner knows it; a new index has lost that. */
int64_t node_history_range_own_start_ms(const struct node *n, int64_t known_ms);

/* Return true if a member's history may have something that ended before start_ms. */
bool node_history_range_is_before(struct history_range range, int64_t start_ms, int64_t now_ms);

#endif
