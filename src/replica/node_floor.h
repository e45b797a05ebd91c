/* SPDX-License-Identifier: MIT */
/* node_floor.h - where the journal begins: truncating the logs, and loading a checkpoint */
#ifndef NODE_FLOOR_H
#define NODE_FLOOR_H

#include "replica/step/step.h"

struct node;
struct node_floor;
struct compact_entry;
struct checkpoint;

struct node_floor *node_floor_new(void); /* NULL: no memory */
void node_floor_free(struct node_floor *state); /* accepts NULL */
enum err node_floor_load(struct node *n) MUST_USE;
enum err node_floor_replay(struct node *n, const struct compact_entry *entry) MUST_USE;
bool node_floor_needs(struct node *n, const struct compact_entry *entry);
enum err node_floor_tick(struct node *n) MUST_USE;
size_t node_floor_room(const struct node *n);
enum err node_floor_end_step(struct node *n, const struct event *ev) MUST_USE;
uint64_t node_floor_deadline(const struct node *n);
/* Return the number of the checkpoint from which a new index starts, or 0. */
uint64_t node_floor_number(const struct node *n);
/* Call this when a rebuilt tree has become the live one. */
enum err node_floor_rebuilt(struct node *n) MUST_USE;
enum err node_floor_on_event(struct node *n, struct event *ev) MUST_USE; /* EV_TRUNCATE_LOGS */

#endif
