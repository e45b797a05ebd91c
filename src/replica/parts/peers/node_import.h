/* SPDX-License-Identifier: MIT */
/*
 * node_import.h - roster records and bundles that come from storage instead of a session
 *
 * They arrive as EV_ROSTER and EV_BUNDLE with the peer NODE_IMPORT_PEER, and are checked like those
 * of a member.  So does a checkpoint, as EV_CHECKPOINT.  The queries here tell which of them the
 * replica holds.
 */
#ifndef NODE_IMPORT_H
#define NODE_IMPORT_H

#include "codec/checkpoint_format.h"

#define NODE_IMPORT_PEER UINT64_MAX /* no session has this number */

struct node;

bool node_import_has_record(const struct node *n, const struct hash *record);

/* Return true if the journal or the base has this bundle, also if it is not applied or its log has
 * forked. */
bool node_import_has_bundle(const struct node *n, const struct bundle_head *head,
			    const struct hash *hash);

/* Return true if the base has a bundle of this number in some branch of the log. */
bool node_import_may_have_bundle(const struct node *n, const struct bundle_head *head);

/* Return the number of roster records and bundles that the replica holds, with those in the base.
 */
uint64_t node_import_count(const struct node *n);
/* Return the number of the newest checkpoint that the journal has or can derive, or 0.  One that is
 * still being loaded does not count. */
uint64_t node_import_base(const struct node *n);
/* Return true if an admin of this folder has signed the head of a checkpoint. */
bool node_import_trusts(const struct node *n, struct bytes raw, const struct checkpoint_head *head);

/* Handle EV_HISTORY from NODE_IMPORT_PEER.  Its body is the number of a floor and the body of a
 * J_HISTORY entry.  Returns ERR_AGAIN until that checkpoint is loaded, and ERR_MALFORMED.  Sets
 * *start_ms only if the entry states when the history begins. */
enum err node_import_history(struct node *n, struct bytes body, int64_t *start_ms) MUST_USE;

/* ---- for copying the journal ---- */

struct bytes node_import_floor_head(const struct node *n); /* empty if there is no floor */
/* Return true if a J_PART entry, with its body at this offset, belongs to the floor. */
bool node_import_is_floor_part(const struct node *n, struct bytes body, uint64_t at);

#endif
