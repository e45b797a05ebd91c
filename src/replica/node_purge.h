/* SPDX-License-Identifier: MIT */
/* node_purge.h - erase the history of files on every member */
#ifndef NODE_PURGE_H
#define NODE_PURGE_H

#include "replica/step/step.h"

struct node;
struct node_purge;
struct compact_entry;
struct checkpoint;

struct node_purge *node_purge_new(void); /* NULL: no memory */
void node_purge_free(struct node_purge *state); /* accepts NULL */
enum err node_purge_load(struct node *n) MUST_USE;
enum err node_purge_replay(struct node *n, const struct compact_entry *entry) MUST_USE;
bool node_purge_needs(struct node *n, const struct compact_entry *entry);
enum err node_purge_tick(struct node *n) MUST_USE;
size_t node_purge_room(const struct node *n);
enum err node_purge_end_step(struct node *n, const struct event *ev) MUST_USE;
uint64_t node_purge_deadline(const struct node *n);
enum err node_purge_on_event(struct node *n, struct event *ev) MUST_USE;
/* Return the PART_PURGE of this admin's next checkpoint.  It is empty if none is wanted. */
struct bytes node_purge_pending(struct node *n);
/* Call this when a checkpoint has become the base, also in a replay. */
enum err node_purge_adopted(struct node *n, const struct checkpoint *c) MUST_USE;
/* Return the number of the checkpoint up to which this device has completed all purges. */
uint64_t node_purge_erased(const struct node *n);
/* Return false while history_pages_export() would not leave out all that has been purged. */
bool node_purge_is_ready(const struct node *n);
/* Return the checkpoint up to which a purge needs the logs truncated, or 0. */
uint64_t node_purge_floor_wanted(const struct node *n);

#endif
