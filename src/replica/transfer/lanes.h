/* SPDX-License-Identifier: MIT */
/*
 * lanes.h - share a link among queues, so that the first is preferred and none starves
 *
 * Two thirds of the work go to the first lane that has any.  The rest goes to all lanes in turn.
 */
#ifndef PEERFS_LANES_H
#define PEERFS_LANES_H

#include <stdint.h>

#define LANES 6 /* retention/backlog.c assigns files to them */

struct lanes { /* zeroed at first */
	int64_t credit; /* for the turns */
	uint32_t next; /* the lane whose turn it is */
	bool takes_turns; /* in this pass */
};

/* Begin a pass over the lanes, and return the first one.  The others follow cyclically. */
uint32_t lanes_begin(struct lanes *lanes);

/* Account for work that a lane got in this pass. */
void lanes_charge(struct lanes *lanes, uint32_t lane, uint32_t cost);

#endif
