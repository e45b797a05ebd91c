/* SPDX-License-Identifier: MIT */
/* exchange_file.h - keep the base of a share in a file, and shorten that when it has doubled */
#ifndef PEERFS_EXCHANGE_FILE_H
#define PEERFS_EXCHANGE_FILE_H

#include "exchange/exchange_base.h"

struct exchange_log {
	int dir; /* borrowed */
	int fd; /* -1 until the base is loaded */
	uint64_t size, compact_size;
	size_t durable_notes;
	uint64_t compacted_removals; /* those of the base when the file was last shortened */
};

/* Load the base, or create its file. */
enum err exchange_file_load(struct exchange_log *log, struct exchange_base *base) MUST_USE;

/* Append the unsaved records, and make new notes durable.  A pair that a power cut loses only costs
 * a comparison.  After a failure, the records stay unsaved. */
enum err exchange_file_save(struct exchange_log *log, struct exchange_base *base) MUST_USE;

/* Shorten the file if it has the path of a removed pair, which the user may be purging.  This does
 * nothing while there are unsaved records. */
void exchange_file_drop_removed(struct exchange_log *log, const struct exchange_base *base);

#endif
