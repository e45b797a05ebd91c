// SPDX-License-Identifier: MIT
/* cpace.c - see cpace.h */
#include "codec/cpace.h"
#include <sodium.h>

#define BLOCK 128 /* of SHA-512 */
#define DSI "CPaceRistretto255"

static void put(crypto_hash_sha512_state *s, struct bytes part) /* prepend_len() */
{
	const uint8_t len = (uint8_t)part.len;

	assert(part.len <= CPACE_PART_MAX);
	crypto_hash_sha512_update(s, &len, 1);
	if (part.len)
		crypto_hash_sha512_update(s, part.at, part.len);
}

enum err cpace_init(struct cpace *c, bool initiator, const struct cpace_inputs *in,
		    const uint8_t random[32])
{
	static const uint8_t zeros[BLOCK];
	const size_t used = 1 + strlen(DSI) + 1 + in->prs.len + 1;
	uint8_t hash[crypto_hash_sha512_BYTES], generator[CPACE_POINT];
	crypto_hash_sha512_state s;

	crypto_hash_sha512_init(&s);
	put(&s, bytes_text(DSI));
	put(&s, in->prs);
	put(&s, (struct bytes){zeros, BLOCK - MIN(used, (size_t)BLOCK)});
	put(&s, in->ci);
	put(&s, in->sid);
	crypto_hash_sha512_final(&s, hash);
	(void)crypto_core_ristretto255_from_hash(generator, hash); /* always 0 */
	c->initiator = initiator;
	memcpy(c->scalar, random, sizeof(c->scalar));
	c->scalar[31] &= 0x0f; /* 252 bits: below the group's order */
	const int failed = crypto_scalarmult_ristretto255(c->share, c->scalar, generator);
	sodium_memzero(hash, sizeof(hash));
	sodium_memzero(generator, sizeof(generator));
	return failed ? fail(ERR_INVAL) : ERR_OK;
}

enum err cpace_finish(const struct cpace *c, const struct cpace_inputs *in,
		      const uint8_t theirs[CPACE_POINT], uint8_t isk[CPACE_ISK])
{
	uint8_t k[CPACE_POINT];
	crypto_hash_sha512_state s;

	if (crypto_scalarmult_ristretto255(k, c->scalar, theirs))
		return fail(ERR_FORGED);
	crypto_hash_sha512_init(&s);
	put(&s, bytes_text(DSI "_ISK"));
	put(&s, in->sid);
	put(&s, BYTES_OF(k));
	put(&s, (struct bytes){c->initiator ? c->share : theirs, CPACE_POINT});
	put(&s, in->ad_initiator);
	put(&s, (struct bytes){c->initiator ? theirs : c->share, CPACE_POINT});
	put(&s, in->ad_responder);
	crypto_hash_sha512_final(&s, isk);
	sodium_memzero(k, sizeof(k));
	return ERR_OK;
}
