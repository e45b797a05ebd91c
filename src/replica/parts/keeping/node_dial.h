/* SPDX-License-Identifier: MIT */
/*
 * node_dial.h - which members the daemon dials, and sessions on demand for missing contents
 *
 * In a small folder these functions only tell the daemon to dial everybody.
 */
#ifndef PEERFS_NODE_DIAL_H
#define PEERFS_NODE_DIAL_H

#include "replica/parts/core/part.h"
#include "replica/parts/keeping/neighbours.h"
#include "replica/transfer/fetch.h"

/* Read the members from the roster, and return ACT_KEEP for each whose address matters. */
void node_dial_all(struct node *n);

/*
 * Report that no connected member has a block.  Returns true if the waiter is a read that now waits
 * for a new session; the caller must not fail it then.
 */
bool node_dial_on_unreachable(struct node *n, struct waiter waiter);

/* Ask for a session with a member, for a minute. */
void node_dial_request(struct node *n, const struct device_id *device);

bool node_dial_has_waiting_read(const struct node *n);

extern const struct part node_dial_part;

#endif
