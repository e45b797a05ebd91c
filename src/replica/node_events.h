/* SPDX-License-Identifier: MIT */
/*
 * node_events.h - the event table, as node_step() uses it
 *
 * node_room() and node_drop_event() of node.h read the same table.
 */
#ifndef NODE_EVENTS_H
#define NODE_EVENTS_H

#include "replica/step/event.h"

struct node;

/* Return true if the table has a row for this kind. */
bool node_events_has_row(enum event_kind kind);

/* Return true if a step with this event may write to the journal. */
bool node_events_writes(const struct event *ev);

/* Call the event's handler and return its result.  A kind without a row fails with ERR_INVAL. */
enum err node_events_handle(struct node *n, struct event *ev) MUST_USE;

#endif
