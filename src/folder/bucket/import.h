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
#include <stdatomic.h>

struct import_floor { /* the newest checkpoint at which a log begins; a zeroed struct has none */
	uint64_t number;
	struct wr head;
};

enum err import_roster(struct host *h, struct bytes entries, uint64_t *missing) MUST_USE;
enum err import_bundles(struct host *h, struct bytes entries, uint64_t *missing) MUST_USE;

/*
 * A checkpoint is imported in this order: import_find_floor() for all entries, import_parts() for
 * all entries, import_load(), and import_history() for all entries.  The bundles follow.
 */

/* Replace *floor if the entries have a newer one that the replica trusts and does not have.
 * Every floor that is newer than the replica's base counts as missing. */
enum err import_find_floor(struct host *h, struct bytes entries, struct import_floor *floor,
			   uint64_t *missing) MUST_USE;
enum err import_parts(struct host *h, struct bytes entries,
		      const struct import_floor *floor) MUST_USE;
/* Let the replica drop the checkpoint if it is incomplete, because its parts would survive a purge.
 * import_load() does this too.  Call it if the import fails before that. */
enum err import_end_parts(struct host *h) MUST_USE;
/* Wait until the replica has made the checkpoint its base.  Returns ERR_NODATA if it will not,
 * and ERR_CLOSED once *stop is set.  stop may be NULL. */
enum err import_load(struct host *h, const struct import_floor *floor,
		     const atomic_bool *stop) MUST_USE;
/* Pages of a floor that is newer than the replica's base are ignored. */
enum err import_history(struct host *h, struct bytes entries, uint64_t *missing) MUST_USE;

/* Return the number of roster records and bundles that the replica holds. */
uint64_t import_progress(struct host *h);
uint64_t import_base(struct host *h); /* node_import_base() */

#endif
