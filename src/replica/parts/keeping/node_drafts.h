/* SPDX-License-Identifier: MIT */
/* node_drafts.h - send a large file to the keepers while it is written */
#ifndef PEERFS_NODE_DRAFTS_H
#define PEERFS_NODE_DRAFTS_H

#include "replica/parts/core/part.h"

struct peer;

/* Offer the chunks of an EV_SEALED that early_sealed() has accepted. */
enum err node_drafts_sealed(struct node *n, const struct event *ev) MUST_USE;

/* Handle a WIRE_DRAFT from a member. */
enum err node_drafts_offered(struct node *n, const struct peer *from,
			     const struct event *ev) MUST_USE;

/* Note that a block has been stored.  Call it before fetch_arrived(). */
enum err node_drafts_stored(struct node *n, const struct hash *block) MUST_USE;

extern const struct part node_drafts_part;

#endif
