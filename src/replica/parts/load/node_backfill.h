/* SPDX-License-Identifier: MIT */
/* node_backfill.h - fetch the retained history after loading a checkpoint */
#ifndef NODE_BACKFILL_H
#define NODE_BACKFILL_H

#include "replica/parts/core/part.h"

struct checkpoint;

struct backfill_status {
	bool is_incomplete; /* a checkpoint was loaded, and its history has not arrived yet */
	bool is_fetching; /* otherwise it waits for a member that has the history */
	bool has_own; /* it has a history from before the checkpoint, and only looks for more */
	bool is_partial; /* versions from before start_ms would not have expired yet */
	bool awaits_members; /* the collector waits until all have acknowledged the checkpoint */
	struct device_id source; /* while fetching */
	uint64_t bytes; /* that have arrived; the total is unknown */
	int64_t start_ms; /* older history may be missing on this device; 0: none is */
};
void node_backfill_status(const struct node *n, struct backfill_status *ret);

/* ---- for the other parts of the node ---- */

uint64_t node_backfill_deadline(const struct node *n);
enum err node_backfill_on_message(struct node *n, struct event *ev) MUST_USE;
/* Call this in the step that adopts a checkpoint in order to load it.  A replay must not.
 * keeps_own says that the device had applied the checkpoint's bundles, and keeps their history. */
enum err node_backfill_begin(struct node *n, bool keeps_own) MUST_USE;
/* Write the start of this device's history to the journal, after the pages that have it. */
enum err node_backfill_state_start(struct node *n) MUST_USE;
/* Call this when the pages from a bucket have completed the history from this time on. */
enum err node_backfill_imported(struct node *n, int64_t start_ms) MUST_USE;

extern const struct part node_backfill_part;

#endif
