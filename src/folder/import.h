/* SPDX-License-Identifier: MIT */
/*
 * import.h - give a replica the entries of a bucket's log (codec/bucket_format.h)
 *
 * The entries are untrusted.  Each is verified and judged as if a member had sent it.  One that the
 * replica has already costs a hash.  Call these functions without the folder lock.
 *
 * They add to *missing the number of entries that the replica still lacks afterwards: those that
 * are invalid, or need other entries or a key first.  Errors are those of the store, and
 * ERR_MALFORMED if the entries cannot be parsed.
 */
#ifndef IMPORT_H
#define IMPORT_H

#include "folder/host.h"

enum err import_roster(struct host *h, struct bytes entries, uint64_t *missing) MUST_USE;
enum err import_bundles(struct host *h, struct bytes entries, uint64_t *missing) MUST_USE;

/* Return the number of roster records and bundles that the replica holds. */
uint64_t import_progress(struct host *h);

#endif
