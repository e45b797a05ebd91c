/* SPDX-License-Identifier: MIT */
/*
 * batching.h - a budget for batches of work that each cost a flush of the disk
 *
 * After a rest, BATCHING_CREDIT batches start at once, so a single save is never delayed.  Then one
 * starts every BATCHING_INTERVAL_MS, and the work that arrives meanwhile joins it.
 *
 * The caller supplies the time.  There is no locking.  A zeroed struct has its full credit.
 */
#ifndef PEERFS_BATCHING_H
#define PEERFS_BATCHING_H

#include "base/bytes.h"

#define BATCHING_CREDIT 8
#define BATCHING_INTERVAL_MS 250

struct batching {
	uint64_t full_ms; /* for ratelimit_take() */
};

/* Return the time from which the next batch may start. */
uint64_t batching_ready_usec(const struct batching *b);

/* Count a batch.  A batch that starts early, for example because it is full, leaves no debt. */
void batching_spend(struct batching *b, uint64_t now_usec);

/* Restore the full credit, because somebody waits for the work. */
void batching_refill(struct batching *b);

/* Note a change from another device.  has_work tells whether work has come since the last batch. */
void batching_remote_change(struct batching *b, bool has_work, uint64_t now_usec);

#endif
