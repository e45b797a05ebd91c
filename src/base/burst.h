/* SPDX-License-Identifier: MIT */
/*
 * burst.h - decide when a stage should wait for more work, to process it in one batch
 *
 * A short interval between two changes does not prove a burst: a program may be waiting for each
 * change to reach another device before it makes the next one.  Waiting would only slow it down.
 * A burst therefore begins when BURST_BACKLOG items in a row had to queue behind earlier work.  It
 * ends when no item has arrived for BURST_QUIET_USEC, which bounds the delay of its last item.
 *
 * The caller supplies the time.  There is no locking.  A zeroed struct is not in a burst.
 */
#ifndef BURST_H
#define BURST_H

#include "base/bytes.h"

#define BURST_BACKLOG 16
#define BURST_QUIET_USEC 2000

struct burst {
	uint64_t arrived_usec; /* of the last item */
	uint32_t backlog; /* items that queued in a row, up to BURST_BACKLOG */
};

/* Note that an item has arrived. */
void burst_arrive(struct burst *b, uint64_t now_usec);

/* Note how many items had to queue behind earlier work.  Pass 0 if an item found the stage idle. */
void burst_queued(struct burst *b, uint32_t items);

/* Return the time until which to wait for more items, at most limit_usec, or 0 outside a burst. */
uint64_t burst_deadline(const struct burst *b, uint64_t limit_usec);

#endif
