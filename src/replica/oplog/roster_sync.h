/* SPDX-License-Identifier: MIT */
/*
 * roster_sync.h - send roster records to the connected members that lack them
 *
 * The state of each session is the struct peer_roster in its struct peer.
 */
#ifndef PEERFS_ROSTER_SYNC_H
#define PEERFS_ROSTER_SYNC_H

#include "replica/oplog/spread.h"

/* A peer gets the whole roster this many times at once, and then once per interval. */
#define ROSTER_SYNC_BURST 3
#define ROSTER_SYNC_INTERVAL_USEC (UINT64_C(5) * 1000 * 1000)

struct roster_sync {
	struct roster *roster;
	struct spread *spread;
};

/* Send the new records to every member except from, which may be NULL. */
enum err roster_sync_push(const struct roster_sync *y, struct step *s,
			  const struct peer *from) MUST_USE;

/* Handle the digest of a member's roster.  Call this for every vector that the member sends. */
enum err roster_sync_on_digest(const struct roster_sync *y, struct step *s, struct peer *from,
			       const struct hash *digest) MUST_USE;

/* Send what the rate limit has delayed.  Call this at the end of a step. */
enum err roster_sync_pump(const struct roster_sync *y, struct step *s) MUST_USE;

/* Return when roster_sync_pump() has work, or UINT64_MAX. */
uint64_t roster_sync_deadline(const struct roster_sync *y);

#endif
