/* SPDX-License-Identifier: MIT */
/* journal_salvage.h - read the entries of a damaged journal that still verify */
#ifndef JOURNAL_SALVAGE_H
#define JOURNAL_SALVAGE_H

#include "codec/store.h"

#define SALVAGE_END (UINT64_C(1) << 62) /* is after every entry */

struct salvage { /* what a walk has found; all positions are journal offsets */
	uint64_t gap_start, gap_end; /* the range that has all missing entries; both 0 if none */
	uint64_t end; /* of the last valid frame */
	uint64_t horizon; /* for node_compact_set_horizon() */
	uint32_t roster_records;
	bool is_corrupt; /* a checksum has failed, so this is more than a copy of a running store */
	bool is_unreadable; /* the disk cannot read a part of the newest file */
	bool has_folder;
	struct folder_id folder;
};

/* Receive an entry whose body is at offset at.  Entries ascend and do not overlap. */
typedef enum err salvage_visitor(void *arg, uint64_t at, uint8_t kind, struct bytes body);

/* Visit the entries of the journal in a directory, until the visitor fails.  Damage is no error. */
enum err journal_salvage_walk(const char *dir, salvage_visitor *visit, void *arg,
			      struct salvage *ret) MUST_USE;
/* Write those entries as a valid journal into the empty directory to. */
enum err journal_salvage_copy(const char *dir, const char *to, struct salvage *ret) MUST_USE;

#endif
