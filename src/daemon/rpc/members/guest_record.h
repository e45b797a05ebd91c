/* SPDX-License-Identifier: MIT */
/* guest_record.h - find a request's share, and write its attributes.  The caller holds no lock. */
#ifndef PEERFS_GUEST_RECORD_H
#define PEERFS_GUEST_RECORD_H

#include "daemon/rpc/method.h"
#include "replica/guests.h"

constexpr size_t GUEST_RECORD_HASH_BYTES = 16; /* in a key */

/* Find the share that the parameter "id" names in the request's folder. */
enum exits guest_record_find(struct asked *a, struct guest_share *ret);

/* Set an attribute of the root, or remove it if value.at is NULL. */
enum err guest_record_put(struct host *h, const char *name, struct bytes value) MUST_USE;

/* Store a value under a key that has guests_prefix(), the value's hash, and a suffix or "". */
enum err guest_record_put_hashed(struct host *h, const struct guest_share *share, const char *kind,
				 struct bytes value, const char *suffix) MUST_USE;

/* Remove all such values of one kind. */
enum err guest_record_remove_hashed(struct host *h, const struct guest_share *share,
				    const char *kind) MUST_USE;

/* Make the changes durable, or describe their failure. */
enum exits guest_record_conclude(struct asked *a, enum err e);

#endif
