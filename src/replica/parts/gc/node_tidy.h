/* SPDX-License-Identifier: MIT */
/* node_tidy.h - what may be forgotten, and who must have heard of it */
#ifndef NODE_TIDY_H
#define NODE_TIDY_H

#include "replica/parts/core/part.h"

#define TIDY_USEC (30u * 1000 * 1000) /* from a change to the look at what it removed */

/* Return what this device may acknowledge, or NULL without memory.  The caller owns it. */
struct vector *node_tidy_acked(struct node *n);
/* Return true if all that this device has still to publish has seen a vector.  An edit can lower
 * the acknowledged vector for a while, but what the device could acknowledge before stays true. */
bool node_tidy_has_seen(struct node *n, const struct vector *seen);
enum err node_tidy_ack(struct node *n, struct event *ev) MUST_USE; /* EV_ACK */
/* Return when tombstones are next looked at, or UINT64_MAX. */
uint64_t node_tidy_due(const struct node *n);
/* Look at the tombstones in the next tick. */
void node_tidy_hurry(struct node *n);
/* Keep all tombstones, or stop doing so and look at those that were kept. */
void node_tidy_hold(struct node *n, bool holds);
/* Return true if an open file held back the last result of node_tidy_acked(). */
bool node_tidy_withholds(const struct node *n);

extern const struct part node_tidy_part;

#endif
