/* SPDX-License-Identifier: MIT */
/* node_stores.h - the states of the keepers' stores, and requests to check them */
#ifndef PEERFS_NODE_STORES_H
#define PEERFS_NODE_STORES_H

#include "base/duration.h"
#include "replica/oplog/spread.h"
#include "replica/parts/core/part.h"

#define NODE_STORES_ANSWER_USEC (20 * SECOND_USEC) /* the keeper's disk may have to spin up */

/* Return true if the caller should read from the store's disk.  If that works, it steps
 * EV_STORE_CHECKED.  Otherwise it stops the folder, and sends WIRE_STORE_STATE itself. */
bool node_stores_wants_check(const struct node *n);
bool node_stores_is_keeper(const struct node *n);
enum err node_stores_on_checked(struct node *n, struct event *ev) MUST_USE;

/* Return the last known state of a keeper's store.  The keeper may be this device. */
enum store_state node_stores_state(struct node *n, const struct device_id *keeper);

/* Return the session with a member, or NULL. */
const struct peer *node_stores_session(struct node *n, const struct device_id *device);
/* Return that session, or else one with a member in between; or NULL. */
const struct peer *node_stores_route(struct node *n, const struct device_id *device);

/* Ask a reachable keeper to check its store.  Returns false if no session leads to it. */
bool node_stores_ask(struct node *n, const struct device_id *keeper);

/* Handle WIRE_STORE_CHECK and WIRE_STORE_STATE.  The first returns true for a valid answer. */
bool node_stores_on_check(struct node *n, struct peer *from, const struct wire_about *m);
void node_stores_on_state(struct node *n, struct peer *from, const struct wire_about *m);

/* Update this device's state, and greet new peers.  Call it after the event's handler. */
void node_stores_end_step(struct node *n, const struct event *ev, bool is_full);

/* Tell the members that this device has taken over a keeper's store. */
void node_stores_set_gone(struct node *n, const struct device_id *keeper);

extern const struct part node_stores_part;

#endif
