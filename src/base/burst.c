// SPDX-License-Identifier: MIT
/* burst.c - decide when a stage should wait for more work: see burst.h */
#include "base/burst.h"

void burst_arrive(struct burst *b, uint64_t now_usec)
{
	if (now_usec >= b->arrived_usec + BURST_QUIET_USEC)
		b->backlog = 0;
	b->arrived_usec = now_usec;
}

void burst_queued(struct burst *b, uint32_t items)
{
	if (b->backlog == BURST_BACKLOG)
		return; /* a stage that waits for batches is often idle */
	b->backlog = items ? b->backlog + MIN(items, BURST_BACKLOG - b->backlog) : 0;
}

uint64_t burst_deadline(const struct burst *b, uint64_t limit_usec)
{
	if (b->backlog < BURST_BACKLOG)
		return 0;
	return MIN(b->arrived_usec + BURST_QUIET_USEC, limit_usec);
}
