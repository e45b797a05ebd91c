/* SPDX-License-Identifier: MIT */
/*
 * beacon.h - a datagram by which devices of one folder find each other on a link: peerfs-wire(5)
 *
 * Signed by its device and sealed under a key made of the folder's id.  Whoever does not know that
 * id sees a magic number and bytes that never repeat.  Questions and answers are of one length.
 */
#ifndef BEACON_H
#define BEACON_H

#include "codec/seal.h"

#define BEACON_VERSION 1
#define BEACON_LEN (4 + 1 + SEAL_NONCE + 1 + 2 + 32 + SIG_LEN + SEAL_TAG)

struct beacon {
	bool answer; /* else a question */
	uint16_t port; /* of TCP, at the address that it comes from; not 0 */
	struct device_id device;
};
/* b->device is by's.  nonce: fresh random bytes. */
void beacon_encode(uint8_t to[BEACON_LEN], const struct beacon *b, const struct folder_id *folder,
		   const struct sign_pair *by, const uint8_t nonce[SEAL_NONCE]);
/* ERR_MALFORMED: it is none; ERR_VERSION; ERR_NOENT: of another folder, which costs a hash and a
 * MAC; ERR_FORGED: of this one, but not by the device that it names. */
enum err beacon_decode(struct bytes from, const struct folder_id *folder,
		       struct beacon *ret) MUST_USE;

#endif
