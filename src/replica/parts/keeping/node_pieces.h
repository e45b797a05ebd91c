/* SPDX-License-Identifier: MIT */
/* node_pieces.h - block requests and arrivals */
#ifndef NODE_PIECES_H
#define NODE_PIECES_H

#include "replica/parts/core/part.h"
#include "replica/transfer/fetch.h"
#include "replica/transfer/outlook.h"

struct node_counts;
struct peer;

void node_pieces_up(struct node *n, const struct peer *p); /* a member: it may be asked */
enum err node_pieces_named(struct node *n, struct peer *from, const struct event *ev) MUST_USE;
enum err node_pieces_came(struct node *n, struct event *ev) MUST_USE; /* EV_PIECE */
enum err node_pieces_streamed(struct node *n, struct event *ev) MUST_USE; /* EV_STREAMED */
enum err node_pieces_wrong(struct node *n, struct event *ev) MUST_USE;
enum err node_pieces_on_patch(struct node *n, struct event *ev) MUST_USE; /* EV_PATCH */
enum err node_pieces_sealed(struct node *n, const struct event *ev) MUST_USE; /* behind EV_SEALED */
/* Note that a session has received more bytes, and is in the middle of a message.  This only
 * postpones deadlines, so it needs no step.  now is on the clock of events. */
void node_pieces_note_progress(struct node *n, uint64_t peer, uint64_t bytes, uint64_t now);
struct outlook node_pieces_outlook(const struct node *n, uint64_t peer);
/* Return true if a session's device has the key of an epoch.  Nothing that depends on the plaintext
 * of a block, such as a patch or its success, may reach any other. */
bool node_pieces_shares_key(struct node *n, uint64_t peer, uint32_t epoch);
/* Charge a session for plaintext that is decrypted to make a patch for it.  Returns false if that
 * exceeds its limit, and the whole block must be sent.  Like the last one, this needs no step. */
bool node_pieces_charge_patch(struct node *n, uint64_t peer, uint32_t plain_bytes);
/* Pass the result of a request to its waiter.  This is for struct fetch_hooks. */
void node_pieces_settled(void *arg, struct step *s, struct waiter w, const struct hash *name,
			 enum err err);
/* Fill in pieces and piece_bytes. */
void node_pieces_count(const struct node *n, struct node_counts *ret);

extern const struct part node_pieces_part;
extern const struct part node_pieces_supply_part;

#endif
