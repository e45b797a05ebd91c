/* SPDX-License-Identifier: MIT */
/*
 * dht_mailbox.h - one mailbox: its holders, its item, and the queries that it needs next
 *
 * A look-up finds the holders, which are the nodes closest to the mailbox.  After that, a poll is
 * one query, and a write is one query for each holder.
 *
 * Invariants:
 *
 *   I1  A watched mailbox accepts only a signed item with a higher sequence number.
 *   I2  A writer signs each sequence number once, and only after a look-up has shown the stored
 *       ones.  A renewal gets a new number, because some nodes refuse an equal one.
 *   I3  One write sends a bounded number of queries, whatever the holders answer.
 */
#ifndef DHT_MAILBOX_H
#define DHT_MAILBOX_H

#include "dht/lookup.h"

#define DHT_MAILBOX_HOLDERS_MIN 4 /* with fewer, a mailbox is looked up again */

struct holder {
	struct krpc_node node;
	unsigned failures; /* consecutive */
	bool is_poll_due;

	struct krpc_token token;
	uint64_t token_expires_ms;
	bool has_item;
	unsigned tries; /* queries sent to store the item */
	uint64_t retry_ms;
};

enum mailbox_kind { MAILBOX_CLOSED, MAILBOX_WATCHED, MAILBOX_WRITTEN };

struct dht_mailbox {
	enum mailbox_kind kind;
	struct sign_pair keys; /* a watched mailbox has only the public key */
	struct dht_id target;
	struct bep44_item item;

	size_t holder_count;
	struct holder holders[LOOKUP_WIDTH];
	uint64_t located_ms;
	unsigned lookups; /* since the last reason for a fresh start */
	uint64_t next_lookup_ms;

	/* MAILBOX_WATCHED */
	void *tag;
	uint32_t interval_ms;
	uint64_t polled_ms;
	size_t next_holder;

	/* MAILBOX_WRITTEN */
	bool is_signed;
	int64_t next_seq;
	unsigned conflicts;
	uint64_t signed_ms;
	bool is_renewal; /* the last write is only being repeated */
};

/* A look-up of a later kind starts first. */
enum lookup_urgency {
	LOOKUP_UPKEEP,
	LOOKUP_FOR_FAST_POLL,
	LOOKUP_FOR_WRITE, /* the other side can do nothing before it has the value */
};

/* When a mailbox needs a look-up. */
struct lookup_need {
	uint64_t due_ms; /* or DHT_NEVER */
	enum lookup_urgency urgency;
};

void dht_mailbox_set_interval(struct dht_mailbox *mailbox, uint32_t interval_ms);
void dht_mailbox_write(struct dht_mailbox *mailbox, struct bytes value, int64_t min_seq);

/* End the backoff of look-ups. */
void dht_mailbox_hurry(struct dht_mailbox *mailbox);

/* Also forget failures and tokens, because they belong to another network. */
void dht_mailbox_retry(struct dht_mailbox *mailbox);

bool dht_mailbox_is_active(const struct dht_mailbox *mailbox);

struct lookup_need dht_mailbox_lookup_need(const struct dht_mailbox *mailbox, uint64_t now_ms);

/* Take the results of a look-up that has ended.  Return their number. */
size_t dht_mailbox_located(struct dht_mailbox *mailbox, const struct lookup *lookup,
			   uint64_t now_ms);

/* Send the writes and polls that are due.  Return when to call again. */
uint64_t dht_mailbox_run(struct dht_mailbox *mailbox, struct queries *queries, uint64_t now_ms);

/* Take the reply to one of the mailbox's queries, or NULL for a timeout. */
void dht_mailbox_reply(struct dht_mailbox *mailbox, const struct query *query,
		       const struct krpc_reply *reply, uint64_t now_ms);

/* Take an item from any node.  Return true if a watched mailbox now has another value. */
bool dht_mailbox_take_item(struct dht_mailbox *mailbox, const struct bep44_item *item);

#endif
