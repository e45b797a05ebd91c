/* SPDX-License-Identifier: MIT */
/*
 * node_helpers.h - helpers that are keepers, on both sides
 *
 * retention/helper_check.c and retention/helper_keeper.c have the design.
 */
#ifndef NODE_HELPERS_H
#define NODE_HELPERS_H

#include "replica/parts/core/part.h"
#include "replica/step/event.h"

enum err node_helpers_on_message(struct node *n, struct event *ev) MUST_USE; /* EV_KEEP_MESSAGE */

void node_helpers_touched(struct node *n, struct inode_id file); /* by a record */
void node_helpers_restart(struct node *n); /* the tree was rebuilt */
void node_helpers_met(struct node *n); /* a new member may have the missing blocks */
void node_helpers_lost_block(struct node *n); /* on this device */

/* Return true if this helper's promise covers all its bundles and excludes nothing. */
bool node_helpers_has_promise(const struct node *n);

extern const struct part node_helpers_part;

#endif
