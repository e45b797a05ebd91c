/* SPDX-License-Identifier: MIT */
/* node_floor_raise.h - raise the floor, by truncating the logs or by loading a checkpoint */
#ifndef NODE_FLOOR_RAISE_H
#define NODE_FLOOR_RAISE_H

#include "replica/step/step.h"

struct node;
struct compact_entry;

/*
 * Handle EV_TRUNCATE_LOGS: ask for a checkpoint, and truncate by the event's retention time as soon
 * as the members agree.  The errors of node_checkpoint_request() are returned, but the logs are
 * still truncated as far as the present checkpoints allow.
 */
enum err node_floor_raise_on_event(struct node *n, struct event *ev) MUST_USE;

/*
 * Replay J_FLOOR, J_LOADED or J_HISTORY.  Returns ERR_DAMAGED also if the rows are from before a
 * load that has ended.  The owner must then start with a new index.
 */
enum err node_floor_raise_replay(struct node *n, const struct compact_entry *entry) MUST_USE;
bool node_floor_raise_needs(struct node *n, const struct compact_entry *entry);
enum err node_floor_raise_tick(struct node *n) MUST_USE;
size_t node_floor_raise_room(const struct node *n);
enum err node_floor_raise_end_step(struct node *n, const struct event *ev) MUST_USE;
uint64_t node_floor_raise_deadline(const struct node *n);

#endif
