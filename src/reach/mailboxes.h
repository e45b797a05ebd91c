/* SPDX-License-Identifier: MIT */
/*
 * mailboxes.h - the mailboxes that this device shares with one other, as the days pass
 *
 * Each direction has a new mailbox every day, so DHT nodes cannot follow a pair for longer.  A
 * device reads today's.  Within MAILBOXES_SKEW_MS of midnight it writes those of both days, so two
 * clocks may differ by that much.
 *
 * Only the device whose clock is behind can prove that the two dates differ, by a record in
 * tomorrow's mailbox.  One in yesterday's may just be old.  That device therefore tells the other,
 * by writing its own mailbox for tomorrow too early.
 */
#ifndef MAILBOXES_H
#define MAILBOXES_H

#include "base/duration.h"
#include "base/rng.h"
#include "dht/dht.h"
#include "reach/rendezvous.h"

#define MAILBOXES_SKEW_MS HOUR_MS

struct mailboxes;

/* One mailbox.  Its address is the tag of dht_watch(). */
struct mailbox_slot {
	struct mailboxes *owner;
	struct dht_mailbox *handle; /* or NULL */
	int64_t day;
};

struct mailboxes {
	struct dht *dht;
	uint8_t secret[REACH_SECRET_LEN];
	bool is_leader;
	struct mailbox_slot inbox;
	uint32_t interval_ms; /* of the inbox */
	struct mailbox_slot tomorrow; /* the peer's, while its clock is being checked */
	struct mailbox_slot notice; /* our own for tomorrow, while the peer is ahead */
	struct mailbox_slot outboxes[2]; /* for even and odd days */
	struct rendezvous_record published; /* its nonce is 0 if there is none */
	struct rendezvous_record unread; /* its nonce is 0 if there is none */
	bool is_peer_ahead; /* The peer has written tomorrow's mailbox far too early. */
	bool is_peer_behind; /* It has written today's far too early. */
};

/* The struct must not move until mailboxes_fini(). */
void mailboxes_init(struct mailboxes *m, struct dht *dht, const struct reach_find *find);
void mailboxes_fini(struct mailboxes *m);

/* Open and close mailboxes for the current day, and poll the peer's at an interval, or not if that
 * is 0.  Return the milliseconds until the next call is due. */
int64_t mailboxes_run(struct mailboxes *m, uint32_t interval_ms, struct rng *rng, int64_t wall_ms);

/* Store a record, and keep it stored.  Its written_ms is ignored. */
void mailboxes_publish(struct mailboxes *m, const struct rendezvous_record *record, struct rng *rng,
		       int64_t wall_ms);
/* Return true if a node has confirmed that record. */
bool mailboxes_is_stored(const struct mailboxes *m);
/* Stop storing the record again. */
void mailboxes_withdraw(struct mailboxes *m);

/* Watch the peer's mailbox for tomorrow, or stop that.  Call it whenever mailboxes_run() is due. */
void mailboxes_check_clock(struct mailboxes *m, bool is_wanted, struct rng *rng, int64_t wall_ms);
/* Return true if the peer's records prove that the two devices have different dates. */
bool mailboxes_has_wrong_clock(const struct mailboxes *m);

/* Take the value that the DHT has found in a slot. */
void mailboxes_deliver(struct mailbox_slot *slot, struct bytes value, int64_t wall_ms);

/* Return true, once, for the peer's latest record. */
bool mailboxes_read(struct mailboxes *m, struct rendezvous_record *ret);

#endif
