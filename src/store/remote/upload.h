/* SPDX-License-Identifier: MIT */
/* upload.h - turn one local pack into an object */
#ifndef UPLOAD_H
#define UPLOAD_H

#include "store/remote/remote.h"

#define UPLOAD_SALT_LEN 32

/*
 * Upload a pack other than the last, and make it remote.  This takes two requests, and memory for
 * the whole pack.  An attempt with the same salt reuses the object's name.  Damaged blocks are
 * reported to the replica and left out.  ERR_AGAIN: the index does not know the pack yet.
 */
enum err upload_pack(struct remote *r, uint32_t no, const uint8_t salt[UPLOAD_SALT_LEN]) MUST_USE;

/* Copy the live blocks of a local pack to new packs, and remove it.  ERR_AGAIN: as above. */
enum err upload_split(struct remote *r, uint32_t no) MUST_USE;

#endif
