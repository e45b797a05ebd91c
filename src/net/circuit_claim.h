/* SPDX-License-Identifier: MIT */
/* circuit_claim.h - turn a relay's ticket into a connection; for the loop's thread */
#ifndef CIRCUIT_CLAIM_H
#define CIRCUIT_CLAIM_H

#include "codec/circuit_wire.h"

#define CIRCUIT_CLAIMS_MAX 256 /* under way at once */
#define CIRCUIT_PUNCH_MS 2500 /* long enough for one repeated SYN */

struct circuit_claim;
struct conn;

/*
 * Present a ticket to the relay whose session has delivered it.  The resulting socket goes to
 * conn_adopt().  A failure is not reported, because the caller of a circuit tries again by itself.
 * *list holds the claims that are under way, and starts as NULL.
 */
void circuit_claim_start(struct circuit_claim **list, struct conn *relay,
			 const struct circuit_message *ticket);

void circuit_claim_cancel_all(struct circuit_claim **list);

#endif
