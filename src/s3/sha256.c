// SPDX-License-Identifier: MIT
/* sha256.c - see sha256.h.  libgcrypt uses the processor's SHA instructions; libsodium does not. */
#include "s3/sha256.h"
#include <peerfs_options.h>
#include <sodium.h>

#if HAVE_GCRYPT
#include <gcrypt.h>

static bool use_gcrypt;

void sha256_init(void)
{
	use_gcrypt = gcry_check_version(NULL) && !gcry_control(GCRYCTL_INITIALIZATION_FINISHED, 0);
}

static void compute(struct bytes data, uint8_t ret[SHA256_SIZE])
{
	if (use_gcrypt)
		gcry_md_hash_buffer(GCRY_MD_SHA256, ret, data.at, data.len);
	else
		(void)crypto_hash_sha256(ret, data.at, data.len);
}

bool sha256_content_md5(struct bytes data, char ret[SHA256_CONTENT_MD5_SIZE])
{
	uint8_t hash[16];

	if (!use_gcrypt || gcry_md_test_algo(GCRY_MD_MD5))
		return false;
	gcry_md_hash_buffer(GCRY_MD_MD5, hash, data.len ? data.at : hash, data.len);
	return sodium_bin2base64(ret, SHA256_CONTENT_MD5_SIZE, hash, sizeof(hash),
				 sodium_base64_VARIANT_ORIGINAL);
}

#else

void sha256_init(void)
{
}

static void compute(struct bytes data, uint8_t ret[SHA256_SIZE])
{
	(void)crypto_hash_sha256(ret, data.at, data.len);
}

bool sha256_content_md5(struct bytes data, char ret[SHA256_CONTENT_MD5_SIZE])
{
	(void)data;
	ret[0] = 0;
	return false;
}

#endif

void sha256_hex(struct bytes data, char ret[SHA256_HEX_SIZE])
{
	uint8_t hash[SHA256_SIZE];

	compute(data.len ? data : bytes_text(""), hash);
	sha256_to_hex(hash, ret);
}

void sha256_hmac(struct bytes key, struct bytes data, uint8_t ret[SHA256_SIZE])
{
	crypto_auth_hmacsha256_state state;

	(void)crypto_auth_hmacsha256_init(&state, key.at, key.len);
	(void)crypto_auth_hmacsha256_update(&state, data.at, data.len);
	(void)crypto_auth_hmacsha256_final(&state, ret);
}

void sha256_to_hex(const uint8_t hash[SHA256_SIZE], char ret[SHA256_HEX_SIZE])
{
	(void)sodium_bin2hex(ret, SHA256_HEX_SIZE, hash, SHA256_SIZE);
}
