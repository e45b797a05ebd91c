/* SPDX-License-Identifier: MIT */
/*
 * node_helpers.h - helpers that are keepers, on both sides
 *
 * retention/helper_check.c and retention/helper_keeper.c have the design.
 */
#ifndef NODE_HELPERS_H
#define NODE_HELPERS_H

#include "replica/step/event.h"

struct node;
struct node_helpers;

bool node_helpers_init(struct node *n); /* false: no memory */
void node_helpers_free(struct node_helpers *h); /* accepts NULL */

enum err node_helpers_on_message(struct node *n, struct event *ev) MUST_USE; /* EV_KEEP_MESSAGE */

void node_helpers_touched(struct node *n, struct inode_id file); /* by a record */
void node_helpers_restart(struct node *n); /* the tree was rebuilt */
void node_helpers_met(struct node *n); /* a new member may have the missing blocks */
void node_helpers_lost_block(struct node *n); /* on this device */

enum err node_helpers_end_step(struct node *n) MUST_USE;
enum err node_helpers_tick(struct node *n) MUST_USE; /* It writes no journal entry. */
uint64_t node_helpers_deadline(const struct node *n);

/* Return true if this helper's promise covers all its bundles and excludes nothing. */
bool node_helpers_has_promise(const struct node *n);

#endif
