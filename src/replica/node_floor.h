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
/* Return true while a truncation or a load is due or under way, until its tree is the live one.
 * Waiting for other members or for the retention time does not count. */
bool node_floor_is_busy(const struct node *n);
/* Import a page of history_pages.h in a step, and write it to the journal.  ERR_MALFORMED changes
 * nothing. */
enum err node_floor_add_history(struct node *n, struct bytes page) MUST_USE;

enum floor_history { FLOOR_HISTORY_IN_BASE, FLOOR_HISTORY_ALL, FLOOR_HISTORY_NONE };
/* Return which history of the live tree a rebuild must copy. */
enum floor_history node_floor_history(const struct node *n);

#endif
