/* SPDX-License-Identifier: MIT */
/*
 * aead.h - ChaCha20-Poly1305 (RFC 8439), from libgcrypt or libsodium
 *
 * Both libraries give the same bytes.  Any thread may call these functions.
 */
#ifndef AEAD_H
#define AEAD_H

#include "base/err.h"
#include "base/ids.h"

#define AEAD_NONCE 12
#define AEAD_LONG_NONCE 24
#define AEAD_TAG 16
#define AEAD_SPLIT_UNIT 512 /* eight cipher blocks, which the vector code processes at once */

/* The parameters of one message.  They include the key, so wipe them after use: see auto_aead. */
struct aead {
	uint8_t key[KEY_LEN], nonce[AEAD_NONCE];
	struct bytes ad; /* associated data, borrowed */
};
void aead_wipe(struct aead *a);
#define auto_aead __attribute__((cleanup(aead_wipe))) struct aead

/* Set the key and the nonce of a to those of XChaCha20-Poly1305, which has a longer nonce. */
void aead_set_xchacha(struct aead *a, const uint8_t key[KEY_LEN],
		      const uint8_t nonce[AEAD_LONG_NONCE]);

/* Write plain.len bytes of ciphertext and then the tag to out, which may be plain.at. */
void aead_encrypt(const struct aead *a, struct bytes plain, uint8_t *out);

/* Where a plaintext goes: the first head_len bytes to head, and the others to rest. */
struct aead_output {
	uint8_t *head;
	size_t head_len; /* a multiple of AEAD_SPLIT_UNIT, and at most the plaintext's length */
	uint8_t *rest;
};
/*
 * Decrypt a ciphertext that is followed by its tag, possibly in place.  Return false if the message
 * is not authentic.  The output is all zeros then.  No other thread may read it during the call.
 */
bool aead_decrypt(const struct aead *a, struct bytes sealed, struct aead_output out) MUST_USE;

/*
 * Choose the library for this process, before it starts threads.  The default is libsodium.  Return
 * true if libgcrypt is now in use, which requires that it was built in and passes a self-test.
 */
bool aead_use_gcrypt(bool wanted);

#endif
