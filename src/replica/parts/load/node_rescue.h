/* SPDX-License-Identifier: MIT */
/* node_rescue.h - save the unseen edits of a device that returns across a checkpoint */
#ifndef NODE_RESCUE_H
#define NODE_RESCUE_H

#include "replica/parts/core/part.h"

struct checkpoint;
struct rescue_entry;

struct rescue_status {
	bool is_read_only; /* until a checkpoint has been loaded */
	bool is_stalled; /* that load waits for a draft that cannot be sealed yet */
	uint64_t unwritten; /* saved edits that may still have to become conflict copies */
	uint64_t unchecked; /* those, and the edits whose missing blocks are still to be fetched */
	bool needs_write_access; /* the unwritten ones wait until this device may write */
};
void node_rescue_status(const struct node *n, struct rescue_status *ret);

/* ---- for the other parts of the node ---- */

uint64_t node_rescue_deadline(const struct node *n);
/* Return true once the journal has all that loading this checkpoint could lose. */
bool node_rescue_is_prepared(const struct node *n, const struct checkpoint *c);

/* Return true once the changes that may end an edit, or take its name, have arrived. */
bool node_rescue_has_caught_up(const struct node *n);

/* Write an entry into the tree, and add 1 to *copies if that took a file.  This device must have
 * write access, and the step must have NODE_RESCUE_ROOM bytes of journal space. */
#define NODE_RESCUE_ROOM (768u << 10) /* the records of the deepest path, and the state */
enum err node_rescue_write(struct node *n, const struct rescue_entry *entry,
			   uint64_t *copies) MUST_USE;
/* Log that count unless it is 0, and reset it. */
void node_rescue_report(struct node *n, uint64_t *copies);

extern const struct part node_rescue_part;

#endif
