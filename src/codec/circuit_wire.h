/* SPDX-License-Identifier: MIT */
/*
 * circuit_wire.h - the formats with which a relay connects two devices: CIRCUITS in peerfs-wire(5)
 *
 * Three messages travel in sessions with the relay.  They concern only the transport, so
 * wire_decode() does not know them.  The claim and its answer start a circuit's own TCP
 * connections.
 */
#ifndef CIRCUIT_WIRE_H
#define CIRCUIT_WIRE_H

#include "base/err.h"
#include "base/ids.h"

#define CIRCUIT_TICKET_LEN 32
#define CIRCUIT_CLAIM_LEN (2 + 4 + CIRCUIT_TICKET_LEN) /* with its length field */
#define CIRCUIT_READY_LEN 20
#define CIRCUIT_DELAY_MAX_MS 1000

/* These share their numbers with enum wire_type. */
enum circuit_type {
	CIRCUIT_CALL = 36, /* to a relay: connect me with this device */
	CIRCUIT_TICKET = 37, /* from a relay, to both devices */
	CIRCUIT_DECLINE = 38, /* from a relay, to the caller */
};

enum circuit_kind {
	CIRCUIT_SESSION, /* the relay copies a session between members */
	CIRCUIT_PUNCH, /* the relay only tells two members each other's address */
	CIRCUIT_JOIN, /* the relay copies a limited session from a joiner to an admin */
};

enum circuit_reason {
	CIRCUIT_GRANTED, /* never sent */
	CIRCUIT_ABSENT, /* the device has no session with the relay */
	CIRCUIT_UNANSWERED, /* it did not claim its ticket in time */
	CIRCUIT_FORBIDDEN, /* the roles do not allow this kind of circuit */
	CIRCUIT_DISABLED, /* relaying is turned off */
	CIRCUIT_BUSY, /* a limit was reached */
	CIRCUIT_UNSUPPORTED, /* a device lacks FEATURES_REQUIRED */
	CIRCUIT_ASK_ME, /* to a CALL for any admin: the relay is one, so no circuit is needed */
};

struct circuit_message {
	enum circuit_type type;
	enum circuit_kind kind;
	struct device_id device; /* at the other end of the circuit */
	enum circuit_reason reason; /* DECLINE */
	bool is_caller; /* TICKET: the receiver has sent the CALL */
	uint16_t port; /* TICKET: where the relay listens */
	uint8_t ticket[CIRCUIT_TICKET_LEN]; /* TICKET */
};

/* The relay's answer to a claim.  All fields are zero except for CIRCUIT_PUNCH. */
struct circuit_ready {
	uint8_t address[16]; /* of the other device: IPv6, or IPv4 mapped to it */
	uint16_t port;
	uint16_t delay_ms; /* to wait before connecting */
};

static inline bool circuit_wire_is_type(uint8_t type)
{
	return type >= CIRCUIT_CALL && type <= CIRCUIT_DECLINE;
}

/* Decode a whole message.  Returns ERR_MALFORMED if it is invalid or has another type. */
enum err circuit_wire_decode(struct bytes from, struct circuit_message *ret) MUST_USE;
void circuit_wire_encode(struct wr *w, const struct circuit_message *m);

/* Write the first bytes of a connection to a relay. */
void circuit_wire_put_claim(const uint8_t ticket[CIRCUIT_TICKET_LEN],
			    uint8_t ret[CIRCUIT_CLAIM_LEN]);
/* Return the ticket in a connection's first message, without its length field, or NULL. */
const uint8_t *circuit_wire_get_claim(struct bytes message);

void circuit_wire_put_ready(const struct circuit_ready *ready, uint8_t ret[CIRCUIT_READY_LEN]);
/* Returns ERR_MALFORMED if the delay is too long. */
enum err circuit_wire_get_ready(const uint8_t from[CIRCUIT_READY_LEN],
				struct circuit_ready *ret) MUST_USE;

#endif
