/* SPDX-License-Identifier: MIT */
/* gitblob.h - compute the id that git gives to the contents of a file */
#ifndef PEERFS_GITBLOB_H
#define PEERFS_GITBLOB_H

#include "base/bytes.h"

/* Return the next part of the contents, or no bytes at their end or after an error. */
typedef struct bytes gitblob_read(void *arg);

/* Return true if read() gives exactly size bytes, and git would store them under this id.  The
 * length of the id chooses between SHA-1 and SHA-256.  rand_init() must have run. */
bool gitblob_has_id(struct bytes id, uint64_t size, gitblob_read *read, void *arg);

#endif
