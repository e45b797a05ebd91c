/* SPDX-License-Identifier: MIT */
/*
 * interim.h - the part of a promise that confirms files while others are still being downloaded
 *
 * A keeper with a backlog repeats its last promise, the *base*, and adds an interim part: "I also
 * have the files of this later vector, except those in these ranges".  Files are ordered by size
 * class and inode id.  A keeper downloads in that order, so a few ranges describe any backlog.
 *
 * The part is stored in extra entries of the promise's vector (peerfs-wire(5)).  STORED(0.4.0):
 * releases 0.2.0 to 0.4.0 take them for exclusions of files that do not exist, and so count only
 * the base.
 */
#ifndef PEERFS_INTERIM_H
#define PEERFS_INTERIM_H

#include "codec/ack.h"

#define INTERIM_CLASSES 4

struct interim_key { /* size class, then inode id; ordered by memcmp() */
	uint8_t b[1 + INODE_ID_LEN];
};

struct interim_range {
	struct interim_key first, end; /* end is not included */
};

struct interim {
	uint64_t previous; /* on a helper: ack_promise_tag() of the promise that it replaces */
	struct hash bundles; /* as in struct ack_promise */
	const struct vector *through;
	struct wr pending; /* of struct interim_range, ascending */
};

/* Return the class of a file whose largest version has this size. */
uint8_t interim_class(uint64_t size);
struct interim_key interim_key(uint8_t size_class, struct inode_id file);
bool interim_is_pending(const struct interim *part, const struct interim_key *file);

/* Append the entries of a part, each a struct where.  Returns ERR_FULL or ERR_NOMEM. */
enum err interim_encode(struct wr *entries, const struct interim *part) MUST_USE;

/* Decode the interim part of a promise.  The caller frees it with interim_fini().  Returns
 * ERR_NOENT if there is none, ERR_MALFORMED or ERR_NOMEM, and *ret is then zeroed. */
enum err interim_decode(const struct ack_promise *promise, struct interim *ret) MUST_USE;
void interim_fini(struct interim *part);

#endif
