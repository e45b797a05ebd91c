/* SPDX-License-Identifier: MIT */
/*
 * promise_gate.h - hold back a keeper's promise until its blocks and bundles are in the bucket
 *
 * A promise that begins to wait gets a ticket.  The daemon reads the ticket, uploads everything
 * that it has stored, and returns the ticket in its policy.  A newer promise does not replace the
 * waiting one, or a busy folder would never get any.
 */
#ifndef PROMISE_GATE_H
#define PROMISE_GATE_H

#include "codec/ack.h"
#include "replica/step/event.h"

struct promise_gate { /* zeroed: there is no bucket */
	struct bucket_policy bucket;
	struct ack_promise waiting, newest; /* owned; without a vector: none */
	uint64_t ticket; /* of the waiting promise, or of the last one */
};

/* Keep a copy of a promise, and return true, if it must wait. */
bool promise_gate_hold(struct promise_gate *g, const struct ack_promise *p);

/* Take the promise that need not wait any longer, if there is one.  The caller owns its vector. */
bool promise_gate_pass(struct promise_gate *g, struct ack_promise *ret);

/* Forget the promises that are waiting. */
void promise_gate_clear(struct promise_gate *g);

#endif
