/* SPDX-License-Identifier: MIT */
/* node_base.h - the checkpoint that the tree rests on, and the older ones that are kept */
#ifndef NODE_BASE_H
#define NODE_BASE_H

#include "replica/checkpoint/checkpoints.h"

struct node;

const struct checkpoint *node_base_get(const struct node *n); /* or NULL */
struct checkpoint_id node_base_id(const struct node *n); /* number 0 without a base */
/* Return true if a checkpoint has the list of the only purge since the base. */
bool node_base_precedes_purge(const struct node *n, const struct checkpoint *c);
/* Return true if another member may publish an edit of a version that ended within the base. */
bool node_base_awaits_editors(const struct node *n);

/* Make a checkpoint the base, without a journal entry.  is_load forces a rebuild.  NULL removes the
 * base.  date_ms becomes its date, unless it has been adopted before. */
enum err node_base_set(struct node *n, const struct checkpoint *c, int64_t date_ms,
		       bool is_load) MUST_USE;
/* The same with J_BASE, for a checkpoint whose cut this device has applied. */
enum err node_base_adopt(struct node *n, const struct checkpoint *x) MUST_USE;
enum err node_base_replay(struct node *n, struct bytes body) MUST_USE;
/* Return true if a compaction must keep a J_BASE with this body. */
bool node_base_needs(const struct node *n, struct bytes body);

/* Drop the former bases that are of no use, and the other checkpoints that is_wanted() rejects. */
enum err node_base_drop_unused(struct node *n,
			       bool (*is_wanted)(const struct node *n,
						 const struct checkpoint_id *id)) MUST_USE;

#endif
