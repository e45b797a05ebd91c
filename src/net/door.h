/* SPDX-License-Identifier: MIT */
/*
 * door.h - decide which messages a peer may send before it is a member
 *
 * Anybody who has ever seen an invitation can complete a handshake, and a revoked device still has
 * old folder keys.  The decision therefore uses only a message's type and length, and precedes all
 * decoding, signature checks and decompression.
 *
 * The owner key is a member, so a recovery needs no exception.  A revoked device that asks for an
 * ordinary session is sent its notice, and none of its messages is handled.
 */
#ifndef PEERFS_DOOR_H
#define PEERFS_DOOR_H

#include "base/bytes.h"

#define DOOR_REQUEST_MAX 4096 /* bytes of an outsider's JOIN or REFUSE */

enum door_peer {
	DOOR_MEMBER, /* or the device that this one has asked for admission or recovery */
	DOOR_OUTSIDER, /* a joiner, an introduction, an unverified stand-in, or a revoked device */
};

enum door_verdict {
	DOOR_DECODE,
	DOOR_SKIP, /* ignore the message, and keep the session */
	DOOR_CLOSE,
};

/* Decide what to do with a message of len bytes that starts with the byte type. */
enum door_verdict door_judge(enum door_peer peer, uint8_t type, size_t len);

#endif
