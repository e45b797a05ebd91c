// SPDX-License-Identifier: MIT
/* reach_secret.c - see reach_secret.h */
#include "codec/reach_secret.h"
#include "base/hash.h"
#include <sodium.h>

static const char pair_label[] = "peerfs reach pair";
static const char invitation_label[] = "peerfs reach invitation";
static const uint8_t local_mark[] = {'p', 'a', 'i', 'r'}; /* 224 random bits remain */

static_assert(REACH_SECRET_LEN == HASH_LEN, "a secret is a hash");

static void derive(const uint8_t key[KEY_LEN], struct bytes text, uint8_t ret[REACH_SECRET_LEN])
{
	struct hash h;

	hash_keyed(key, text, &h);
	memcpy(ret, h.b, sizeof(h.b));
	sodium_memzero(&h, sizeof(h));
}

enum err reach_secret_of_pair(const struct device_id *own, const uint8_t own_secret[32],
			      const struct device_id *peer, uint8_t ret[REACH_SECRET_LEN])
{
	const bool is_lower = memcmp(own->b, peer->b, sizeof(own->b)) < 0;
	uint8_t text[sizeof(pair_label) + 2 * sizeof(own->b)], peer_key[32], shared[32];

	if (crypto_sign_ed25519_pk_to_curve25519(peer_key, peer->b) != 0)
		return fail(ERR_MALFORMED);
	if (crypto_scalarmult_curve25519(shared, own_secret, peer_key) != 0)
		return fail(ERR_MALFORMED);
	memcpy(text, pair_label, sizeof(pair_label));
	memcpy(text + sizeof(pair_label), is_lower ? own->b : peer->b, sizeof(own->b));
	memcpy(text + sizeof(pair_label) + sizeof(own->b), is_lower ? peer->b : own->b,
	       sizeof(own->b));
	derive(shared, BYTES_OF(text), ret);
	sodium_memzero(shared, sizeof(shared));
	return ERR_OK;
}

void reach_secret_of_invitation(const uint8_t secret[KEY_LEN], uint8_t ret[REACH_SECRET_LEN])
{
	derive(secret, (struct bytes){(const uint8_t *)invitation_label, sizeof(invitation_label)},
	       ret);
}

void reach_secret_mark_local(uint8_t secret[KEY_LEN])
{
	memcpy(secret, local_mark, sizeof(local_mark));
}

bool reach_secret_is_local(const uint8_t secret[KEY_LEN])
{
	return sodium_memcmp(secret, local_mark, sizeof(local_mark)) == 0;
}
