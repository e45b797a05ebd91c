/* SPDX-License-Identifier: MIT */
/* circuit_relay.h - the device in the middle of a circuit; for the loop's thread */
#ifndef CIRCUIT_RELAY_H
#define CIRCUIT_RELAY_H

#include "codec/circuit_wire.h"
#include "net/link.h"

#define CIRCUIT_RELAY_MAX 1024 /* circuits of all folders */
#define CIRCUIT_RELAY_PER_CALLER 64 /* a joiner gets one */
#define CIRCUIT_CALLS_BURST 256 /* CALLs of a session; the same limit applies to its TICKETs */
#define CIRCUIT_CALL_EVERY_MS 100
#define CIRCUIT_JOINER_CALLS_BURST 4
#define CIRCUIT_JOINER_CALL_EVERY_MS 1000
#define CIRCUIT_JOINER_BYTES 8192 /* from a joiner */
#define CIRCUIT_INVITER_BYTES (64u << 20) /* to a joiner, who needs the roster */
#define CIRCUIT_JOINER_MS 60000

struct circuit_relay_ops {
	void *arg; /* also of struct circuit_ops */
	enum role (*role)(void *arg, uint32_t folder, const struct device_id *who);
	/* Return true if the folder relays, and set *rate to its bytes per second, or to 0. */
	bool (*relays)(void *arg, uint32_t folder, uint64_t *rate);
};

struct circuit_relay;
struct conn;

/* Returns NULL if there is no memory. */
struct circuit_relay *circuit_relay_new(struct link *l, const struct circuit_relay_ops *ops);
void circuit_relay_free(struct circuit_relay *r); /* ends all circuits */

/* Send a message on a session.  A failure means that the session is ending, and is ignored. */
void circuit_relay_send(struct link *l, uint64_t session, const struct circuit_message *m);

/* Answer a CALL with two TICKETs or with a DECLINE. */
void circuit_relay_call(struct circuit_relay *r, struct conn *from,
			const struct circuit_message *m);

/* Take over the socket of a connection that has presented a ticket.  The caller ends c. */
void circuit_relay_claim(struct circuit_relay *r, struct conn *c,
			 const uint8_t ticket[CIRCUIT_TICKET_LEN]);

/* End the circuits of a session that has ended. */
void circuit_relay_forget(struct circuit_relay *r, uint64_t session);

/* Apply the current settings to all circuits. */
void circuit_relay_review(struct circuit_relay *r);

#endif
