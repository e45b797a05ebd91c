/* SPDX-License-Identifier: MIT */
/* multihash.h - BLAKE2b-256 of several independent messages at once */
#ifndef MULTIHASH_H
#define MULTIHASH_H

#include "base/ids.h"

#define MULTIHASH_MAX 16

/* A processor that supports a method also supports the earlier ones.  All give the same hashes. */
enum multihash_method {
	MULTIHASH_PORTABLE, /* libsodium hashes one message after another */
	MULTIHASH_FOUR_AVX2,
	MULTIHASH_FOUR_AVX512,
	MULTIHASH_EIGHT_AVX512,
};

/* Set ret[k] to hash_blake() of messages[k], or to hash_keyed() unless key is NULL.
 * count is at most MULTIHASH_MAX.  Any thread. */
void multihash_blake(const uint8_t *key, const struct bytes *messages, size_t count,
		     struct hash *ret);

/* ---- the parts of multihash_blake(), for tests ---- */

/* Return the last method that this processor supports. */
enum multihash_method multihash_supported(void);
/* Choose the fastest method up to supported, for messages with these lengths in bytes. */
enum multihash_method multihash_choose(enum multihash_method supported, size_t longest,
				       size_t total);
/* Do the same as multihash_blake(), with one method for all messages.  It must be supported. */
void multihash_blake_with(enum multihash_method method, const uint8_t *key,
			  const struct bytes *messages, size_t count, struct hash *ret);

#endif
