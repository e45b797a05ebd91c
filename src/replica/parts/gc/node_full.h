/* SPDX-License-Identifier: MIT */
/* node_full.h - apply the order of retention/disk_order.h to this folder and its helpers */
#ifndef PEERFS_NODE_FULL_H
#define PEERFS_NODE_FULL_H

#include "replica/parts/core/part.h"
#include "replica/retention/collect.h"
#include "replica/retention/disk_order.h"

/* Return true if a keeper on this device's disk has stopped for lack of space. */
bool node_full_is_short(const struct node *n);

/* In these functions, "last" is the result of the collector's latest round. */

/* Return what this folder needs of its disk, and what it could give. */
struct disk_need node_full_need(const struct node *n, const struct collect_result *last);

/* Return what this folder gives up on this device's disk. */
struct disk_order node_full_order(const struct node *n, const struct collect_result *last);

struct full_plan {
	enum hold_release release; /* that is due now */
	int64_t wait_ms; /* until the next warning period ends; 0 if none is running */
};
/* Begin or end the warning periods of this keeper and of the helpers, and say what is due. */
struct full_plan node_full_review(struct node *n, const struct collect_result *last);

/* Record that this keeper has dropped some of the versions that it has ended until now. */
void node_full_note_yield(struct node *n);

/* Return the time up to which this keeper leaves the versions that it has ended to the other
 * keepers, and does not download them.  Returns 0 if it keeps them all. */
int64_t node_full_yielded_ms(struct node *n);

#endif
