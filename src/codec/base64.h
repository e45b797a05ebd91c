/* SPDX-License-Identifier: MIT */
/*
 * base64.h - base64url without padding (RFC 4648, section 5), on libsodium
 *
 * The decoder is strict: it accepts only text that the encoder can produce.
 */
#ifndef BASE64_H
#define BASE64_H

#include "base/bytes.h"

/* Write the text and a NUL.  The caller must provide enough room; too little aborts. */
void base64_encode(struct bytes from, char *text, size_t room);

/*
 * Decode text into to, and store the number of bytes in *len.  Returns false for a character
 * outside the alphabet, an impossible length, set bits after the last byte, or too little room.
 */
bool base64_decode(struct bytes text, uint8_t *to, size_t room, size_t *len);

#endif
