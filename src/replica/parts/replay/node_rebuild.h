/* SPDX-License-Identifier: MIT */
/*
 * node_rebuild.h - rebuild the tree in slices, between steps
 *
 * The owner calls node_rebuild_begin() (node.h), and then these functions in this order.  Each call
 * takes a few milliseconds, and returns ERR_AGAIN if it must be repeated.  Steps, commits and
 * crashes may come between any two calls: the live tree does not change before the swap.
 *
 * ERR_STALE means that a step has made the new tree useless.  Every error but ERR_AGAIN ends the
 * rebuild.  The owner must then ask node_wants_rebuild() again.
 */
#ifndef NODE_REBUILD_H
#define NODE_REBUILD_H

#include "replica/parts/core/part.h"
#include "replica/parts/replay/node_tree.h"

/* After this many ERR_STALE in a row, the owner allows no steps during the next attempt. */
#define NODE_REBUILD_RESTARTS 3

/* Return false if the live tree is incomplete, inconsistent or read-only, so that programs must
 * wait. */
bool node_rebuild_may_interleave(const struct node *n);

/* Load the base and copy the history.  node_rebuild_feed() does this if it has not been done. */
enum err node_rebuild_prepare(struct node *n) MUST_USE;
/* Replay a payload of the journal.  Feed all of them in order, also those that steps append
 * meanwhile.  Entries that have been fed before are skipped. */
enum err node_rebuild_feed(struct node *n, uint64_t at, struct bytes payload,
			   const struct bundle_opener *opener) MUST_USE;
/* Apply the unpublished records that have been fed.  This is optional, and shortens the swap.  Call
 * it only after the payloads that the journal had when the rebuild began. */
enum err node_rebuild_catch_up(struct node *n) MUST_USE;
/* Make the new tree the live one, after the last payload.  It never returns ERR_AGAIN.  It fills in
 * actions, and writes nothing to the journal. */
enum err node_rebuild_swap(struct node *n, struct actions *a) MUST_USE;
/* Return the tree from before the swap, for queries, or NULL if its rows are being reused. */
struct view *node_rebuild_old_view(const struct node *n);
/* End a rebuild, before or after the swap.  Nothing happens if there is none. */
void node_rebuild_close(struct node *n);

extern const struct part node_rebuild_part;

#endif
