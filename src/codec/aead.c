// SPDX-License-Identifier: MIT
/*
 * aead.c - ChaCha20-Poly1305 for blocks and sessions
 *
 * libgcrypt computes the cipher and the authenticator in one pass, and is more than twice as fast
 * as libsodium on x86-64.  It is optional.  libsodium handles every message for which libgcrypt
 * cannot be set up: in FIPS mode, which forbids this cipher, or without memory for a handle.
 *
 * Each message has its own libgcrypt handle, so threads share no state here, and no key stays in
 * memory after a call.
 *
 * I1  Unauthenticated plaintext never outlives a call.  libgcrypt writes the plaintext before it
 *     checks the tag, so the output is cleared after a failure.
 */
#include "codec/aead.h"
#include <peerfs_options.h>
#include <sodium.h>
#if HAVE_GCRYPT
#include <gcrypt.h>
#endif

#define CHACHA_BLOCK 64

static_assert(crypto_aead_chacha20poly1305_IETF_ABYTES == AEAD_TAG, "tag length");
static_assert(crypto_aead_chacha20poly1305_IETF_NPUBBYTES == AEAD_NONCE, "nonce length");
static_assert(AEAD_SPLIT_UNIT % CHACHA_BLOCK == 0, "the key stream continues at a block boundary");

void aead_wipe(struct aead *a)
{
	sodium_memzero(a, sizeof(*a));
}

/* The first 16 bytes of the nonce select a subkey, and the other 8 follow four zero bytes. */
void aead_set_xchacha(struct aead *a, const uint8_t key[KEY_LEN],
		      const uint8_t nonce[AEAD_LONG_NONCE])
{
	crypto_core_hchacha20(a->key, nonce, key, NULL);
	memset(a->nonce, 0, 4);
	memcpy(a->nonce + 4, nonce + crypto_core_hchacha20_INPUTBYTES, AEAD_NONCE - 4);
}

/* ---- libsodium ---- */

static void encrypt_with_sodium(const struct aead *a, struct bytes plain, uint8_t *out)
{
	crypto_aead_chacha20poly1305_ietf_encrypt(out, NULL, plain.at, plain.len, a->ad.at,
						  a->ad.len, NULL, a->nonce, a->key);
}

/* Decrypt a part of a message.  Block 0 of the key stream is the key of the authenticator. */
static void apply_key_stream(const struct aead *a, const uint8_t *message, size_t offset,
			     size_t len, uint8_t *out)
{
	if (len)
		crypto_stream_chacha20_ietf_xor_ic(out, message + offset, len, a->nonce,
						   (uint32_t)(1 + offset / CHACHA_BLOCK), a->key);
}

static bool decrypt_with_sodium(const struct aead *a, struct bytes text, struct aead_output out)
{
	/* Without an output buffer, this only checks the tag. */
	if (crypto_aead_chacha20poly1305_ietf_decrypt_detached(NULL, NULL, text.at, text.len,
							       text.at + text.len, a->ad.at,
							       a->ad.len, a->nonce, a->key))
		return false;
	apply_key_stream(a, text.at, 0, out.head_len, out.head);
	apply_key_stream(a, text.at, out.head_len, text.len - out.head_len, out.rest);
	return true;
}

/* ---- libgcrypt ---- */

#if HAVE_GCRYPT

static bool use_gcrypt;

/* Return a handle that is ready for the text of the message, or NULL. */
static gcry_cipher_hd_t open_handle(const struct aead *a)
{
	gcry_cipher_hd_t handle;

	if (!use_gcrypt ||
	    gcry_cipher_open(&handle, GCRY_CIPHER_CHACHA20, GCRY_CIPHER_MODE_POLY1305, 0))
		return NULL;
	if (gcry_cipher_setkey(handle, a->key, KEY_LEN) ||
	    gcry_cipher_setiv(handle, a->nonce, AEAD_NONCE) ||
	    (a->ad.len && gcry_cipher_authenticate(handle, a->ad.at, a->ad.len))) {
		gcry_cipher_close(handle);
		return NULL;
	}
	return handle;
}

static void encrypt_message(const struct aead *a, struct bytes plain, uint8_t *out)
{
	gcry_cipher_hd_t handle = open_handle(a);

	if (!handle) {
		encrypt_with_sodium(a, plain, out);
		return;
	}
	const bool failed =
		(plain.len && gcry_cipher_encrypt(handle, out, plain.len, plain.at, plain.len)) ||
		gcry_cipher_gettag(handle, out + plain.len, AEAD_TAG);

	assert(!failed); /* only wrong arguments cause that */
	gcry_cipher_close(handle);
}

static bool decrypt_part(gcry_cipher_hd_t handle, const uint8_t *text, size_t len, uint8_t *out)
{
	return !len || !gcry_cipher_decrypt(handle, out, len, text, len);
}

static bool decrypt_message(const struct aead *a, struct bytes text, struct aead_output out)
{
	gcry_cipher_hd_t handle = open_handle(a);

	if (!handle)
		return decrypt_with_sodium(a, text, out);
	const bool authentic =
		decrypt_part(handle, text.at, out.head_len, out.head) &&
		decrypt_part(handle, text.at + out.head_len, text.len - out.head_len, out.rest) &&
		!gcry_cipher_checktag(handle, text.at + text.len, AEAD_TAG);

	gcry_cipher_close(handle);
	return authentic;
}

/* This also runs libgcrypt's own test of the cipher, which it starts once and without a lock. */
static bool gcrypt_matches_sodium(void)
{
	const uint8_t plain[2 * AEAD_SPLIT_UNIT + CHACHA_BLOCK + 1] = {1};
	const struct aead a = {.key = {2}, .nonce = {3}, .ad = {plain, 5}};
	uint8_t expected[sizeof(plain) + AEAD_TAG], actual[sizeof(expected)];
	gcry_cipher_hd_t handle = open_handle(&a);

	if (!handle)
		return false;
	gcry_cipher_close(handle);
	encrypt_with_sodium(&a, BYTES_OF(plain), expected);
	encrypt_message(&a, BYTES_OF(plain), actual);
	return memcmp(expected, actual, sizeof(expected)) == 0;
}

bool aead_use_gcrypt(bool wanted)
{
	use_gcrypt = wanted && gcry_check_version(NULL) &&
		     !gcry_control(GCRYCTL_INITIALIZATION_FINISHED, 0);
	use_gcrypt = use_gcrypt && gcrypt_matches_sodium();
	return use_gcrypt;
}

#else

#define encrypt_message encrypt_with_sodium
#define decrypt_message decrypt_with_sodium

bool aead_use_gcrypt(bool wanted)
{
	(void)wanted;
	return false;
}

#endif

void aead_encrypt(const struct aead *a, struct bytes plain, uint8_t *out)
{
	encrypt_message(a, plain, out);
}

bool aead_decrypt(const struct aead *a, struct bytes sealed, struct aead_output out)
{
	if (sealed.len < AEAD_TAG)
		return false;
	const struct bytes text = {sealed.at, sealed.len - AEAD_TAG};

	assert(out.head_len <= text.len && out.head_len % AEAD_SPLIT_UNIT == 0);
	if (decrypt_message(a, text, out))
		return true;
	if (out.head_len) /* I1 */
		sodium_memzero(out.head, out.head_len);
	if (text.len > out.head_len)
		sodium_memzero(out.rest, text.len - out.head_len);
	return false;
}
