/* SPDX-License-Identifier: MIT */
/* s3_client.h - the implementation of objects.h that sends its calls to peerfs-s3 */
#ifndef S3_CLIENT_H
#define S3_CLIENT_H

#include "bucket/objects.h"

/* Further calls wait for one of these to end, within their timeouts. */
#define S3_CLIENT_PARALLEL_MAX 32

/*
 * Return the objects that peerfs-s3 serves on dir/socket, or NULL if there is no memory.  Neither
 * dir nor the program has to exist yet.  While the program is not running, each call fails at once
 * with ERR_UNREACHABLE.
 */
struct objects *s3_client_new(const char *dir);

#endif
