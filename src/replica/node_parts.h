/* SPDX-License-Identifier: MIT */
/* node_parts.h - call the same hook of each module that works with checkpoints */
#ifndef NODE_PARTS_H
#define NODE_PARTS_H

#include "replica/step/step.h"

struct compact_entry;
struct node;

bool node_parts_init(struct node *n); /* returns false without memory */
void node_parts_fini(struct node *n);
enum err node_parts_load(struct node *n) MUST_USE;
/* Return true if a journal entry of this kind belongs to one of the modules. */
bool node_parts_has(enum journal_kind kind);
enum err node_parts_replay(struct node *n, const struct compact_entry *entry) MUST_USE;
/* Return true if a compaction must keep such an entry. */
bool node_parts_needs(struct node *n, const struct compact_entry *entry);
enum err node_parts_tick(struct node *n) MUST_USE;
size_t node_parts_room(const struct node *n); /* the journal space that a tick needs */
enum err node_parts_end_step(struct node *n, const struct event *ev) MUST_USE;
uint64_t node_parts_deadline(const struct node *n);

#endif
