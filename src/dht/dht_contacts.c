// SPDX-License-Identifier: MIT
/*
 * dht_contacts.c - see dht_contacts.h
 *
 * The saved form is MAGIC, followed by nodes in the compact form of BEP 5.
 */
#include "dht/dht_contacts.h"
#include "base/duration.h"

#define KEEP_MS (15 * MINUTE_MS)
#define MAGIC "peerfs dht nodes 1\n"
#define MAGIC_LEN (sizeof(MAGIC) - 1)

static_assert(MAGIC_LEN + (size_t)DHT_CONTACTS_MAX * KRPC_NODE_LEN <= DHT_SAVED_MAX,
	      "all are saved");

static struct contact *find_in_network(struct dht_contacts *contacts, struct endpoint endpoint)
{
	for (size_t i = 0; i < contacts->count; i++)
		if (endpoint_same_network(contacts->at[i].node.endpoint, endpoint))
			return &contacts->at[i];
	return NULL;
}

static struct contact *find_worst(struct dht_contacts *contacts)
{
	struct contact *worst = &contacts->at[0];

	for (size_t i = 1; i < contacts->count; i++) {
		struct contact *contact = &contacts->at[i];

		if (contact->state < worst->state ||
		    (contact->state == worst->state &&
		     contact->keep_until_ms < worst->keep_until_ms))
			worst = contact;
	}
	return worst;
}

static bool replaces(const struct contact *new, const struct contact *old, uint64_t now_ms)
{
	if (new->state != old->state)
		return new->state > old->state;
	if (endpoint_equal(new->node.endpoint, old->node.endpoint))
		return true;
	return now_ms >= old->keep_until_ms;
}

static void add(struct dht_contacts *contacts, const struct contact *new, uint64_t now_ms)
{
	struct contact *old = find_in_network(contacts, new->node.endpoint);

	if (!endpoint_may_be_node(new->node.endpoint))
		return;
	if (!old && contacts->count < DHT_CONTACTS_MAX) {
		contacts->at[contacts->count++] = *new;
		return;
	}
	if (!old)
		old = find_worst(contacts);
	if (replaces(new, old, now_ms))
		*old = *new;
}

void dht_contacts_add_rumor(struct dht_contacts *contacts, const struct krpc_node *node)
{
	add(contacts, &(struct contact){.node = *node, .state = CONTACT_RUMOR}, 0);
}

void dht_contacts_answered(struct dht_contacts *contacts, const struct krpc_node *node,
			   uint64_t now_ms)
{
	add(contacts, &(struct contact){*node, CONTACT_GOOD, now_ms + KEEP_MS}, now_ms);
}

void dht_contacts_failed(struct dht_contacts *contacts, struct endpoint endpoint)
{
	struct contact *contact = find_in_network(contacts, endpoint);

	if (contact && endpoint_equal(contact->node.endpoint, endpoint))
		contact->state =
			contact_has_answered(contact) ? CONTACT_FAILED : CONTACT_RUMOR_FAILED;
}

void dht_contacts_forgive(struct dht_contacts *contacts)
{
	for (size_t i = 0; i < contacts->count; i++) {
		struct contact *contact = &contacts->at[i];

		contact->state = contact_has_answered(contact) ? CONTACT_GOOD : CONTACT_RUMOR;
	}
}

size_t dht_contacts_count(const struct dht_contacts *contacts, enum contact_state state)
{
	size_t count = 0;

	for (size_t i = 0; i < contacts->count; i++)
		count += contacts->at[i].state == state;
	return count;
}

size_t dht_contacts_save(const struct dht_contacts *contacts, uint8_t saved[DHT_SAVED_MAX])
{
	size_t len = MAGIC_LEN;

	memcpy(saved, MAGIC, len);
	for (size_t i = 0; i < contacts->count; i++) {
		if (!contact_has_answered(&contacts->at[i]))
			continue;
		krpc_node_encode(&contacts->at[i].node, saved + len);
		len += KRPC_NODE_LEN;
	}
	return len;
}

enum err dht_contacts_load(struct dht_contacts *contacts, struct bytes saved)
{
	if (saved.len > DHT_SAVED_MAX || !bytes_prefix(saved, bytes_text(MAGIC)))
		return fail(ERR_MALFORMED);
	if ((saved.len - MAGIC_LEN) % KRPC_NODE_LEN != 0)
		return fail(ERR_MALFORMED);
	for (size_t at = MAGIC_LEN; at < saved.len; at += KRPC_NODE_LEN)
		add(contacts, &(struct contact){krpc_node_decode(saved.at + at), CONTACT_GOOD, 0},
		    0);
	return ERR_OK;
}
