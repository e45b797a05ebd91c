/* SPDX-License-Identifier: MIT */
/* sha1.h - SHA-1 (RFC 3174), which names a mailbox.  No security depends on it. */
#ifndef SHA1_H
#define SHA1_H

#include "base/bytes.h"

#define SHA1_LEN 20
#define SHA1_INPUT_MAX 55 /* what fits in one block */

void sha1_short(struct bytes input, uint8_t digest[SHA1_LEN]);

#endif
