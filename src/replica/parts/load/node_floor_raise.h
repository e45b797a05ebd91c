/* SPDX-License-Identifier: MIT */
/* node_floor_raise.h - raise the floor, by truncating the logs or by loading a checkpoint */
#ifndef NODE_FLOOR_RAISE_H
#define NODE_FLOOR_RAISE_H

#include "replica/parts/core/part.h"

/*
 * Handle EV_TRUNCATE_LOGS: ask for a checkpoint, and truncate by the event's retention time as soon
 * as the members agree.  The errors of node_checkpoint_request() are returned, but the logs are
 * still truncated as far as the present checkpoints allow.
 */
enum err node_floor_raise_on_event(struct node *n, struct event *ev) MUST_USE;

uint64_t node_floor_raise_deadline(const struct node *n);

extern const struct part node_floor_raise_part;

#endif
