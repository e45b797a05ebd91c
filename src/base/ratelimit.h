/* SPDX-License-Identifier: MIT */
/*
 * ratelimit.h - rate limits by the generic cell rate algorithm (GCRA, ITU-T I.371)
 *
 * The state of a limit is one time on the monotonic clock.  Each use moves that time forward by its
 * cost, which is the amount divided by the rate.  The time starts at 0, and may lag behind the
 * clock only by a bounded amount, so an idle user saves up at most one burst.
 *
 * The three interfaces differ in what happens to a use that exceeds the limit:
 *
 *	ratelimit_take()	refuses it
 *	ratelimit_charge()	counts it, and returns how long to pause
 *	struct ratelimit	counts it, and allows no other until it is paid for
 *
 * The caller supplies the time.  There is no locking.
 */
#ifndef RATELIMIT_H
#define RATELIMIT_H

#include "base/bytes.h"

/* Take a token from a bucket that holds burst tokens and gains one every interval_ms.  *full_ms is
 * the time at which the bucket is full again.  Return false, and change nothing, if it is empty. */
bool ratelimit_take(uint64_t *full_ms, uint32_t burst, uint32_t interval_ms, uint64_t now_ms);

/* Take amount tokens from a bucket that holds burst tokens and gains rate (not 0) each second.  The
 * bucket may go into debt.  Return the microseconds until the debt is paid, or 0. */
uint64_t ratelimit_charge(uint64_t *full_usec, uint32_t amount, uint32_t burst, uint64_t rate,
			  uint64_t now_usec);

/* ---- bandwidth limits ---- */

#define RATELIMIT_BURST_USEC 20000 /* unused bandwidth is saved up for this long */

/* Peers on the local network and all other peers have separate limits. */
enum ratelimit_class { RATELIMIT_LAN, RATELIMIT_WAN, RATELIMIT_CLASSES };

/* A zeroed struct has no limit. */
struct ratelimit {
	uint64_t rate; /* bytes per second; 0: unlimited */
	uint64_t ready_usec; /* the next transfer may start at this time */
};

/* Set the rate.  A change of rate cancels any debt. */
void ratelimit_set(struct ratelimit *limit, uint64_t rate);

/* Return whether a transfer, of any size, may start now. */
static inline bool ratelimit_allows(const struct ratelimit *limit, uint64_t now_usec)
{
	return limit->ready_usec <= now_usec;
}

/* Count a transfer. */
void ratelimit_spend(struct ratelimit *limit, uint32_t bytes, uint64_t now_usec);

/* Take back bytes that were counted, and then did not have to be transferred. */
void ratelimit_refund(struct ratelimit *limit, uint32_t bytes);

#endif
