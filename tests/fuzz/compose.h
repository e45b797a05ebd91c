/* SPDX-License-Identifier: MIT */
/*
 * compose.h - turn a few bytes of fuzz input into a well-formed session message
 *
 * Random bytes rarely contain a valid signature, or the id of a member, a log or a block.  This
 * module takes such values from the replica under test and from the messages that it has sent.
 */
#ifndef COMPOSE_H
#define COMPOSE_H

#include "replica/node.h"

#define COMPOSE_DEVICES 4
#define COMPOSE_TYPES 64 /* more than any enum wire_type */

/* The first byte of a message's input, modulo COMPOSE_KINDS.  The corpora depend on this order. */
enum compose_kind {
	COMPOSE_ECHO,
	COMPOSE_NAMES,
	COMPOSE_DATA,
	COMPOSE_VECTOR,
	COMPOSE_DELTA,
	COMPOSE_PULL,
	COMPOSE_CONTACTS,
	COMPOSE_ACK,
	COMPOSE_ACK_INDEX,
	COMPOSE_HEADS,
	COMPOSE_STATEMENT,
	COMPOSE_CARDS,
	COMPOSE_CARD_SUMMARY,
	COMPOSE_CLOCK,
	COMPOSE_LIST_ASK,
	COMPOSE_LIST,
	COMPOSE_COLLECT,
	COMPOSE_KEEP_CHECK,
	COMPOSE_KEEP_STATE,
	COMPOSE_KEEP_PROMISE,
	COMPOSE_KINDS
};

struct composer { /* The caller sets the first four fields, and zeroes the rest. */
	struct rd *in;
	struct node *node; /* no other thread may use it */
	const struct sign_pair *devices[COMPOSE_DEVICES]; /* that messages name, or are signed by */
	struct bytes block; /* a sealed block that the senders have; it may be empty */
	struct wr heard[COMPOSE_TYPES]; /* the replica's last message of each type */
	struct hash named; /* the last block that it has named */
};

/* Note a message that the replica has sent, and return its type.  It must be well-formed. */
uint8_t compose_hear(struct composer *c, struct bytes message);

/* Append a message of this sender to the empty *ret, which may stay empty. */
void compose_message(struct composer *c, const struct sign_pair *sender, struct wr *ret);

void compose_fini(struct composer *c);

#endif
