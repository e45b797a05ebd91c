/* SPDX-License-Identifier: MIT */
/*
 * plain_journal.h - the checksums of plain files in the journal, and their recovery
 *
 * Each write to a plain file is followed by an entry with its checksum.  A recovery ends the
 * journal at the first entry whose bytes have not reached the disk.
 *
 * Overwriting bytes of such a range would make its checksum wrong.  The writer therefore announces
 * the next checksum of the whole range, then writes, and then repeats the range's entry with that
 * checksum.  A recovery accepts an entry if one of these holds:
 *
 * R1  the range has the entry's checksum
 * R2  it has a checksum from a later entry, so the disk has even newer bytes
 * R3  the daemon died in an overwrite of the range, and the machine has kept its page cache
 */
#ifndef PEERFS_PLAIN_JOURNAL_H
#define PEERFS_PLAIN_JOURNAL_H

#include "base/map.h"
#include "base/wr.h"
#include "store/files.h"
#include "store/plaindir.h"

#define PLAIN_JOURNAL_BYTES 49 /* of an encoded entry */

/* If len is 0, the file is at least off long, and a sum other than 0 is an announcement for the
 * range that ends at off. */
struct plain_entry {
	struct plain_id id;
	uint64_t off;
	uint32_t len;
	uint64_t sum;
};

void plain_journal_encode(const struct plain_entry *entry, struct wr *to);

struct plain_recovery {
	struct files *files;
	bool has_rebooted;
	bool is_read_only;
	struct map *later; /* private; starts as NULL */
};

/* Prepare a replay from a journal offset on.  Call plain_journal_end() even if this fails. */
enum err plain_journal_begin(struct plain_recovery *r, uint64_t from) MUST_USE;
void plain_journal_end(struct plain_recovery *r);

/* Look at a frame before it is replayed.  Returns ERR_NODATA if the journal must end before it. */
enum err plain_journal_replay(const struct plain_recovery *r, uint64_t at,
			      struct bytes payload) MUST_USE;

#endif
