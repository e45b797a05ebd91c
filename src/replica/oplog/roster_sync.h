/* SPDX-License-Identifier: MIT */
/*
 * roster_sync.h - send roster records to the connected members that lack them
 *
 * The state of each session is the struct peer_roster in its struct peer.
 */
#ifndef PEERFS_ROSTER_SYNC_H
#define PEERFS_ROSTER_SYNC_H

#include "replica/oplog/spread.h"

/* A peer gets this many answers, or whole rosters, at once, and then one per interval. */
#define ROSTER_SYNC_BURST 3
#define ROSTER_SYNC_INTERVAL_USEC (UINT64_C(5) * 1000 * 1000)
/* With more sessions than this, records of others are passed on only after a delay. */
#define ROSTER_SYNC_EAGER_SESSIONS 4
#define ROSTER_SYNC_PUSH_USEC (UINT64_C(300) * 1000)
/* Digests that differ for less time are put down to records in flight. */
#define ROSTER_SYNC_ASK_USEC (UINT64_C(1000) * 1000)
/* An inviter reads only 4096 bytes from a joiner, including the JOIN. */
#define ROSTER_SYNC_JOINER_BYTES 3072

struct roster_sync {
	struct roster *roster;
	struct spread *spread;
};

/* Send the new records to every member except from, which may be NULL. */
enum err roster_sync_push(const struct roster_sync *y, struct step *s,
			  const struct peer *from) MUST_USE;

/* Send an inviter the newest records that this device has written, as many as a joiner may send. */
enum err roster_sync_send_own(const struct roster_sync *y, struct step *s, const struct peer *to,
			      const struct device_id *self) MUST_USE;

/* Send the whole roster to an inviter that has admitted this device. */
enum err roster_sync_send_all(const struct roster_sync *y, struct step *s,
			      struct peer *to) MUST_USE;

/* Handle the digest of a member's roster.  Call this for every vector that the member sends. */
enum err roster_sync_on_digest(const struct roster_sync *y, struct step *s, struct peer *from,
			       const struct hash *digest) MUST_USE;

/* Answer a WIRE_HEADS message.  Returns ERR_MALFORMED unless it is valid and from a member. */
enum err roster_sync_on_heads(const struct roster_sync *y, struct step *s, uint64_t session,
			      struct bytes message) MUST_USE;

/* Note that a peer has sent records.  The roster had before records until then. */
void roster_sync_on_records(const struct roster_sync *y, struct peer *from, uint32_t before);

/* Send what was delayed and is now due.  Call this at the end of a step. */
enum err roster_sync_pump(const struct roster_sync *y, struct step *s) MUST_USE;

/* Return when roster_sync_pump() has work, or UINT64_MAX. */
uint64_t roster_sync_deadline(const struct roster_sync *y);

#endif
