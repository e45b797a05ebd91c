/* SPDX-License-Identifier: MIT */
/*
 * gossip.h - the bodies of the messages that announce and request bundles and acknowledgements
 *
 * They are DELTA, PULL, CONTACTS and ACK_INDEX of peerfs-wire(5).  Each is a flags byte
 * and a list of entries of one size.  Decoded entries are borrowed from the message.
 */
#ifndef PEERFS_GOSSIP_H
#define PEERFS_GOSSIP_H

#include "base/vector.h"

#define GOSSIP_DELTA_ENTRY 24 /* incarnation, sequence number, hash prefix */
#define GOSSIP_DELTA_MAX (2 * VECTOR_MAX) /* every entry is removed, and as many are added */
#define GOSSIP_CONTACTS_MAX 256
#define GOSSIP_BUCKETS_MAX 64
#define GOSSIP_ACKS_MAX 1024

enum gossip_flags {
	GOSSIP_DELTA_ROSTER = 1, /* DELTA: the roster hash comes before the entries */
	GOSSIP_CONTACTS_PUSH = 1, /* CONTACTS: push the bundles of all other authors at once */
	GOSSIP_CONTACTS_GONE = 2, /* CONTACTS: the listed sessions have ended */
	GOSSIP_CONTACTS_FORWARDS = 4 /* CONTACTS: the sender forwards its contacts' blocks */
};

/* The flags byte of an ACK_INDEX. */
enum gossip_index { GOSSIP_INDEX_SUMS, GOSSIP_INDEX_HAVE, GOSSIP_INDEX_WANT };

struct gossip {
	uint8_t flags;
	struct hash roster; /* with GOSSIP_DELTA_ROSTER */
	struct bytes entries;
};

/* Return the number that stands for a device in these messages. */
static inline uint64_t gossip_id(const struct device_id *device)
{
	return bytes_get_u64(device->b);
}

/* Each of these decodes the rest of r.  They return ERR_MALFORMED if the body is invalid. */
enum err gossip_decode_delta(struct rd *r, struct gossip *ret) MUST_USE;
enum err gossip_decode_contacts(struct rd *r, struct gossip *ret) MUST_USE;
enum err gossip_decode_index(struct rd *r, struct gossip *ret) MUST_USE;

/* Append a body. */
void gossip_encode(struct wr *w, const struct gossip *g, bool is_delta);

#endif
