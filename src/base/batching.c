// SPDX-License-Identifier: MIT
/* batching.c - a budget for batches of work: see batching.h */
#include "base/batching.h"
#include "base/ratelimit.h"

uint64_t batching_ready_usec(const struct batching *b)
{
	const uint64_t ahead_ms = (uint64_t)(BATCHING_CREDIT - 1) * BATCHING_INTERVAL_MS;

	return (b->full_ms - MIN(b->full_ms, ahead_ms)) * 1000;
}

void batching_spend(struct batching *b, uint64_t now_usec)
{
	(void)ratelimit_take(&b->full_ms, BATCHING_CREDIT, BATCHING_INTERVAL_MS, now_usec / 1000);
}

void batching_refill(struct batching *b)
{
	b->full_ms = 0;
}

void batching_remote_change(struct batching *b, bool has_work, uint64_t now_usec)
{
	/* The local program has not waited for this change.  Two busy devices would otherwise keep
	 * refilling each other's budgets. */
	if (has_work && now_usec < batching_ready_usec(b))
		return;
	/* Two programs may be answering each other, and a delay would only slow them down. */
	batching_refill(b);
}
