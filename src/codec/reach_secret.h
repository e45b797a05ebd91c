/* SPDX-License-Identifier: MIT */
/*
 * reach_secret.h - the secrets with which peerfs-reach finds a device; see peerfs-wire(5)
 *
 * They are labelled hashes, so they reveal neither a device key nor an invitation.
 */
#ifndef PEERFS_REACH_SECRET_H
#define PEERFS_REACH_SECRET_H

#include "codec/reach_protocol.h"
#include "codec/seal.h"

/*
 * Derive the secret that only two devices know.  own_secret is from seal_x25519() for the device
 * own.  Returns ERR_MALFORMED if peer is no valid key.
 */
MUST_USE enum err reach_secret_of_pair(const struct device_id *own, const uint8_t own_secret[32],
				       const struct device_id *peer, uint8_t ret[REACH_SECRET_LEN]);

/* Derive the secret of an issuer and the holders of its invitation. */
void reach_secret_of_invitation(const uint8_t secret[KEY_LEN], uint8_t ret[REACH_SECRET_LEN]);

/* Mark the random secret of an invitation that must never be searched for in the DHT.  The issuer
 * and the holder both recognize the mark, also after a restart. */
void reach_secret_mark_local(uint8_t secret[KEY_LEN]);
bool reach_secret_is_local(const uint8_t secret[KEY_LEN]);

#endif
