/* SPDX-License-Identifier: MIT */
/* offer_exchange.h - review the offers after each change, and tell the connected devices */
#ifndef PEERFS_OFFER_EXCHANGE_H
#define PEERFS_OFFER_EXCHANGE_H

#include "daemon/folders.h"

/* Call this when the folders are open, and before the loop runs.  Returns ERR_NOMEM. */
enum err offer_exchange_start(struct daemon *d) MUST_USE;

/* End the thread and all waits.  Call it before the control socket and the folders close. */
void offer_exchange_stop(void);

/* Save and free the state, after the loop has ended. */
void offer_exchange_free(void);

/* Ask for a review.  Any thread may call it. */
void offer_exchange_wake(void);

/* Wait until the number of reviews differs from a known one, the time is up or the daemon stops.
 * Returns that number, which is never 0. */
uint64_t offer_exchange_await(uint64_t known_reviews, uint64_t timeout_ms);

#endif
