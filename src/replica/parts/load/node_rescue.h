/* SPDX-License-Identifier: MIT */
/* node_rescue.h - save the unseen edits of a device that returns across a checkpoint */
#ifndef NODE_RESCUE_H
#define NODE_RESCUE_H

#include "replica/parts/core/part.h"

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

uint64_t node_rescue_deadline(const struct node *n);
/* Return true once the journal has all that loading this checkpoint could lose. */
bool node_rescue_is_prepared(const struct node *n, const struct checkpoint *c);

extern const struct part node_rescue_part;

#endif
