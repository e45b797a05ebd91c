/* SPDX-License-Identifier: MIT */
/*
 * rendezvous.h - the records, probes and keys that two devices derive from their pair secret
 *
 * FORMATS in peerfs-reach(8) specifies the bytes.
 */
#ifndef RENDEZVOUS_H
#define RENDEZVOUS_H

#include "codec/aead.h"
#include "reach/reach_address.h"

#define RENDEZVOUS_PLAIN_LEN 96
#define RENDEZVOUS_RECORD_LEN (AEAD_LONG_NONCE + RENDEZVOUS_PLAIN_LEN + AEAD_TAG)
#define RENDEZVOUS_PROBE_LEN 17
#define RENDEZVOUS_TAG_LEN 4

/* Where a device can be reached.  Any address may be unset. */
struct rendezvous_place {
	struct reach_address ipv4; /* outside the NAT; the port is 0 if that is symmetric */
	struct reach_address ipv6;
	struct reach_address mapped; /* the daemon's TCP port */
};

struct rendezvous_record {
	uint64_t nonce; /* new for each call, and never 0 */
	uint64_t seen; /* the reader's nonce, once the writer's router is open for it; or 0 */
	int64_t written_ms; /* by the writer's wall clock */
	struct rendezvous_place place;
};

/* The keys for one direction and one day. */
struct rendezvous_mailbox {
	struct hash seed; /* of the Ed25519 key in the DHT */
	struct hash sealing_key;
};

/* The values for one pair of nonces. */
struct rendezvous_keys {
	uint8_t own_probe[RENDEZVOUS_PROBE_LEN];
	uint8_t peer_probe[RENDEZVOUS_PROBE_LEN];
	uint8_t tag[RENDEZVOUS_TAG_LEN]; /* the start of every connection ID of the tunnel */
	struct hash tunnel_key;
};

/* Derive the mailbox that the leader writes, or the other one.  day counts from 1970, in UTC. */
struct rendezvous_mailbox rendezvous_mailbox(const uint8_t secret[REACH_SECRET_LEN],
					     bool is_from_leader, int64_t day);

/* Encrypt a record.  salt must be random. */
void rendezvous_seal(const struct rendezvous_mailbox *mailbox,
		     const struct rendezvous_record *record, const uint8_t salt[AEAD_LONG_NONCE],
		     uint8_t ret[RENDEZVOUS_RECORD_LEN]);

/* Decrypt a record.  Addresses that are not public are unset in *ret, so that a peer cannot aim
 * probes at a local network.  Returns ERR_FORGED, ERR_VERSION or ERR_MALFORMED on failure. */
MUST_USE enum err rendezvous_open(const struct rendezvous_mailbox *mailbox, struct bytes sealed,
				  struct rendezvous_record *ret);

struct rendezvous_keys rendezvous_keys(const uint8_t secret[REACH_SECRET_LEN], bool is_leader,
				       uint64_t own_nonce, uint64_t peer_nonce);

/* Return true if a datagram is the peer's probe. */
bool rendezvous_is_probe(const struct rendezvous_keys *keys, struct bytes datagram);

/* Return true if a datagram is a QUIC packet whose destination has the tag of these keys. */
bool rendezvous_is_for_tunnel(const struct rendezvous_keys *keys, struct bytes datagram);

#endif
