/* SPDX-License-Identifier: MIT */
/*
 * node_trust.h - the reasons not to trust the tree
 *
 * Each part names the doubts that stop its work in waits_for of its struct part.  For a new state
 * in which the tree is incomplete, add a doubt here, and review every waits_for.  A job with
 * other needs than its part, or without a part, declares a set named *_WAITS_FOR.  Call
 * node_settled() only to learn whether a rebuild will follow.
 *
 * DOUBT_UNSETTLED applies whenever DOUBT_LOADING does.  The collector and eviction must not wait
 * for DOUBT_BEHIND or DOUBT_LOAD_UNSAVED, because a load may need the space that they free.
 */
#ifndef NODE_TRUST_H
#define NODE_TRUST_H

#include "replica/parts/core/part.h"

enum doubt {
	DOUBT_STARTING = 1 << 0, /* EV_START has not come, or this device is not admitted yet */
	DOUBT_UNSETTLED = 1 << 1, /* a rebuild is due or under way */
	DOUBT_DRAFTS_UNCUT = 1 << 2, /* the drafts of the previous run are not committed yet */
	DOUBT_OWN_HIDDEN = 1 << 3, /* the tree may lack unpublished records of this device */
	DOUBT_LOG_PARTIAL = 1 << 4, /* the journal may have branches that the log does not know */
	DOUBT_LOADING = 1 << 5, /* the tree has yet to be built from the base */
	DOUBT_BEHIND = 1 << 6, /* the same, or the members have a checkpoint that will replace it */
	DOUBT_FLOOR_MOVING = 1 << 7, /* a truncation or a load has not ended */
	DOUBT_LOAD_UNSAVED = 1 << 8, /* the tree is a loaded one, and the journal does not say so */
	DOUBT_PURGE_UNSAVED = 1 << 9, /* an export of the history would include purged rows */
	DOUBT_HISTORY_DROPPED = 1 << 10, /* all history is being dropped after a missed purge */
	DOUBT_HISTORY_MISSING = 1 << 11, /* retained versions may be unknown after a load */
};

/* Return true if any doubt of a set applies now. */
bool node_trust_doubts(const struct node *n, unsigned doubts);

/* Return true if a part must wait before it relies on the tree. */
static inline bool node_trust_waits(const struct node *n, const struct part *part)
{
	return node_trust_doubts(n, part->waits_for);
}

#endif
