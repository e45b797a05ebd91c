// SPDX-License-Identifier: MIT
/* base64.c - see base64.h */
#include "codec/base64.h"
#include <sodium.h>

#define VARIANT sodium_base64_VARIANT_URLSAFE_NO_PADDING
#define ASCII_MAX 0x7f

void base64_encode(struct bytes from, char *text, size_t room)
{
	(void)sodium_bin2base64(text, room, from.at, from.len, VARIANT);
}

bool base64_decode(struct bytes text, uint8_t *to, size_t room, size_t *len)
{
	/* Where char is signed, libsodium 1.0.18 accepts bytes outside ASCII as digits. */
	for (size_t k = 0; k < text.len; k++)
		if (text.at[k] > ASCII_MAX)
			return false;
	return !sodium_base642bin(to, room, (const char *)text.at, text.len, NULL, len, NULL,
				  VARIANT);
}
