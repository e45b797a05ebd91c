// SPDX-License-Identifier: MIT
/* door.c - see door.h */
#include "net/door.h"
#include "codec/wire.h"

enum door_verdict door_judge(enum door_peer peer, uint8_t type, size_t len)
{
	if (peer == DOOR_MEMBER)
		return DOOR_DECODE;
	switch ((enum wire_type)type) {
	case WIRE_JOIN:
	case WIRE_REFUSE: /* a stand-in's answer */
		return len <= DOOR_REQUEST_MAX ? DOOR_DECODE : DOOR_CLOSE;
	case WIRE_ROSTER:
		/* An introduction and a stand-in show a whole roster, and a former member shows its
		 * retirement.  The transport limits the bytes of joiners and introductions. */
		return DOOR_DECODE;
	case WIRE_NO:
	case WIRE_CANCEL:
	case WIRE_BLOCK_STATE:
	case WIRE_CLOCK:
	case WIRE_CARDS:
	case WIRE_CARD_DIGEST:
	case WIRE_CARD_INDEX:
	case WIRE_CHECKPOINT:
	case WIRE_PING:
	case WIRE_PONG:
		return DOOR_SKIP; /* Every release tolerates these. */
	case WIRE_VECTOR:
	case WIRE_BUNDLE:
	case WIRE_WANT:
	case WIRE_DATA:
	case WIRE_ACK:
	case WIRE_OFFER:
	case WIRE_DRAFT:
	case WIRE_LACK:
	case WIRE_NEED:
	case WIRE_HEADS:
	case WIRE_LIST_ASK:
	case WIRE_LIST:
	case WIRE_COLLECT:
	case WIRE_DELTA:
	case WIRE_PULL:
	case WIRE_CONTACTS:
	case WIRE_ACK_INDEX:
	case WIRE_FORWARD:
	case WIRE_FULL:
	case WIRE_KEEP_CHECK:
	case WIRE_KEEP_STATE:
	case WIRE_KEEP_PROMISE:
	case WIRE_HISTORY:
	case WIRE_HEADER_ASK:
	case WIRE_HEADERS:
	case WIRE_STORE_CHECK:
	case WIRE_STORE_STATE:
	case WIRE_HEARD:
	case WIRE_RECEIPT_ASK:
	case WIRE_RECEIPT:
	case WIRE_PATCH_ASK:
	case WIRE_PATCH:
		return DOOR_CLOSE; /* The peer acts as a member. */
	}
	return DOOR_SKIP; /* a circuit's message, or one of a later release */
}
