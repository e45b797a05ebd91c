/* SPDX-License-Identifier: MIT */
/* seal_impl.h - the cryptographic primitives behind seal.h */
#ifndef SEAL_IMPL_H
#define SEAL_IMPL_H

#include "codec/aead.h"
#include "codec/seal.h"

#define SEAL_BOUND 16 /* header bytes before the nonce */
#define AD_LEN (SEAL_BOUND + HASH_LEN)

struct seal_suite {
	uint8_t id; /* in the header of every block */
	/* Append the ciphertext and the tag to the header that block starts with. */
	void (*encrypt)(const uint8_t *key, const uint8_t ad[AD_LEN], struct bytes body,
			uint8_t *block);
	bool (*decrypt)(const uint8_t *key, const uint8_t ad[AD_LEN], struct bytes block,
			const struct aead_output *out);
	void (*sign)(const struct sign_pair *p, struct bytes of, uint8_t sig[SIG_LEN]);
	bool (*verify)(const struct device_id *by, struct bytes of, const uint8_t sig[SIG_LEN]);
	bool (*box)(uint8_t *to, const struct device_id *who, struct bytes msg,
		    const uint8_t seed[32]);
	enum err (*unbox)(const struct sign_pair *mine, struct bytes box, uint8_t *out);
};

extern const struct seal_suite seal_real_suite;

/* Return seal_real_suite.  The definition is weak, so that tests can link a faster suite
 * (tests/lib/fake_suite.c).  The installed programs contain no other. */
const struct seal_suite *seal_suite(void);

#endif
