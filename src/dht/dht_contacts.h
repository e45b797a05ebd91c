/* SPDX-License-Identifier: MIT */
/*
 * dht_contacts.h - the remembered nodes, from which look-ups start
 *
 * A client needs no routing table, only some nodes that are alive.  A node is removed only to make
 * room for a better one, so a time without a network loses none.  A zeroed struct is empty.
 */
#ifndef DHT_CONTACTS_H
#define DHT_CONTACTS_H

#include "dht/krpc.h"

#define DHT_CONTACTS_MAX 64

/* From the least to the most useful. */
enum contact_state {
	CONTACT_RUMOR_FAILED, /* it has never answered, although it was asked */
	CONTACT_FAILED, /* it has answered, but not the last query */
	CONTACT_RUMOR, /* a bootstrap node named it */
	CONTACT_GOOD, /* it answered the last query, possibly in an earlier run */
};

struct contact {
	struct krpc_node node;
	enum contact_state state;
	uint64_t keep_until_ms; /* a good contact is not replaced before this time */
};

struct dht_contacts {
	size_t count;
	struct contact at[DHT_CONTACTS_MAX];
};

void dht_contacts_add_rumor(struct dht_contacts *contacts, const struct krpc_node *node);
void dht_contacts_answered(struct dht_contacts *contacts, const struct krpc_node *node,
			   uint64_t now_ms);
void dht_contacts_failed(struct dht_contacts *contacts, struct endpoint endpoint);

/* Forget all failures, because they may have been our network's. */
void dht_contacts_forgive(struct dht_contacts *contacts);

size_t dht_contacts_count(const struct dht_contacts *contacts, enum contact_state state);

/* Return true if a contact has answered at some time, so it really is a node. */
static inline bool contact_has_answered(const struct contact *contact)
{
	return contact->state == CONTACT_GOOD || contact->state == CONTACT_FAILED;
}

/* See dht_save() and dht_load(). */
size_t dht_contacts_save(const struct dht_contacts *contacts, uint8_t saved[DHT_SAVED_MAX]);
enum err dht_contacts_load(struct dht_contacts *contacts, struct bytes saved) MUST_USE;

#endif
