/* SPDX-License-Identifier: MIT */
/*
 * bucket_keys.h - the object that tells each recovery key the ID of a bucket's folder
 *
 * All other objects need that ID, and the words of a paper hold only the ID of its first folder.
 * The functions block, and can fail with the errors of bucket/objects.h.
 */
#ifndef PEERFS_BUCKET_KEYS_H
#define PEERFS_BUCKET_KEYS_H

#include "bucket/objects.h"
#include "codec/seal.h"
#include "folder/host.h"

/*
 * Make the object match the folder's recovery keys.  Call it without the folder lock.
 *
 * *known is a hash of the keys that the object has, or zeros if they are unknown.  The call makes
 * no request if it matches, or if the folder has no recovery key.
 */
enum err bucket_keys_upload(struct host *h, struct objects *o, struct hash *known) MUST_USE;

/* Replace the contents of ret by the object of the folder in dir, which is "" or ends with a slash.
 * Returns ERR_NOENT if the object is missing or truncated. */
enum err bucket_keys_download(struct objects *o, const char *dir, struct wr *ret) MUST_USE;

/* Append each dir below the prefix that has such an object, with a terminating zero.  This lists
 * all objects, and misses a dir that is no valid part of an object's name. */
enum err bucket_keys_list_dirs(struct objects *o, struct wr *ret) MUST_USE;

#endif
