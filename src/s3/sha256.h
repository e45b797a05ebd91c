/* SPDX-License-Identifier: MIT */
/* sha256.h - SHA-256 and its HMAC, for signatures and the checksums of uploads */
#ifndef SHA256_H
#define SHA256_H

#include "base/bytes.h"

#define SHA256_SIZE 32
#define SHA256_HEX_SIZE (2 * SHA256_SIZE + 1)
#define SHA256_CONTENT_MD5_SIZE 25

/* Select the fastest implementation.  Call it before there are threads. */
void sha256_init(void);

void sha256_hex(struct bytes data, char ret[SHA256_HEX_SIZE]);

/* Write the value of the header Content-MD5.  Returns false without libgcrypt, or in FIPS mode. */
bool sha256_content_md5(struct bytes data, char ret[SHA256_CONTENT_MD5_SIZE]);

/* ret may be the memory of the key. */
void sha256_hmac(struct bytes key, struct bytes data, uint8_t ret[SHA256_SIZE]);

void sha256_to_hex(const uint8_t hash[SHA256_SIZE], char ret[SHA256_HEX_SIZE]);

#endif
