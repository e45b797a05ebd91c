/* SPDX-License-Identifier: MIT */
/*
 * node_lists.h - garbage collection on helpers, as both sides take part in it
 *
 * EV_COLLECT_HELPERS makes a helper begin a round now.  On a writer or admin, it asks the connected
 * helpers to do so.  transfer/prune.c has the design.
 */
#ifndef NODE_LISTS_H
#define NODE_LISTS_H

#include "replica/parts/core/part.h"
#include "replica/step/event.h"
#include "replica/transfer/prune.h"

struct node_lists_report { /* all zeros, except on a helper */
	bool busy; /* a round is due now or sweeps, or a connected member works on its list */
	bool needs_admin; /* a round cannot end, because one writer is the only source of lists */
	uint64_t rounds, freed_blocks, freed_bytes; /* since the start */
};
void node_lists_report(const struct node *n, struct node_lists_report *ret);
/* Tell why this helper's round still waits for a member. */
enum prune_wait node_lists_waits_for(const struct node *n, const struct device_id *member);

/* ---- for the other parts of the node ---- */

enum err node_lists_on_message(struct node *n, struct event *ev) MUST_USE; /* EV_BLOCK_LIST */
enum err node_lists_on_collect(struct node *n, struct event *ev) MUST_USE; /* EV_COLLECT_HELPERS */

extern const struct part node_lists_part;

#endif
