/* SPDX-License-Identifier: MIT */
/* node_rescue.h - save the unseen edits of a device that returns across a checkpoint */
#ifndef NODE_RESCUE_H
#define NODE_RESCUE_H

#include "replica/step/step.h"

struct node;
struct node_rescue;
struct compact_entry;
struct checkpoint;

struct rescue_status {
	bool is_read_only; /* until a checkpoint has been loaded */
	bool is_stalled; /* that load waits for a draft that cannot be sealed yet */
	uint64_t unwritten; /* saved edits that may still have to become conflict copies */
	uint64_t unchecked; /* those, and the edits whose missing blocks are still to be fetched */
	bool needs_write_access; /* the unwritten ones wait until this device may write */
};
void node_rescue_status(const struct node *n, struct rescue_status *ret);

/* ---- for the other parts of the node ---- */

struct node_rescue *node_rescue_new(void); /* NULL: no memory */
void node_rescue_free(struct node_rescue *state); /* accepts NULL */
enum err node_rescue_load(struct node *n) MUST_USE;
enum err node_rescue_replay(struct node *n, const struct compact_entry *entry) MUST_USE;
bool node_rescue_needs(struct node *n, const struct compact_entry *entry);
enum err node_rescue_tick(struct node *n) MUST_USE;
size_t node_rescue_room(const struct node *n);
enum err node_rescue_end_step(struct node *n, const struct event *ev) MUST_USE;
uint64_t node_rescue_deadline(const struct node *n);
/* Return true once the journal has all that loading this checkpoint could lose. */
bool node_rescue_is_prepared(const struct node *n, const struct checkpoint *c);

#endif
