/* SPDX-License-Identifier: MIT */
/*
 * unpublished.h - sum up the writes and records of this device that are in no bundle yet
 *
 * "Open" means open for writing, with writes that are not a version yet.  The records about such a
 * file wait for that version, so they count with the file.  An open file without a name gets no
 * version, so its records wait until it is closed.
 */
#ifndef UNPUBLISHED_H
#define UNPUBLISHED_H

#include "replica/content/content.h"

struct unpublished {
	uint32_t closed_files, open_files;
	struct inode_id first_open; /* one of the open files, if there is any */
	uint64_t oldest_usec; /* the first write that can become a version now, or UINT64_MAX */
};

/* Sum up the files.  A temporary file that no other device has heard of is left out. */
struct unpublished unpublished_sum(struct content *c);

/* Return the latest modification time of a draft, or 0.  Times after now_ms do not count, because a
 * program has set them. */
int64_t unpublished_last_write_ms(struct content *c, int64_t now_ms);

bool unpublished_is_open(struct content *c, struct inode_id inode);

/* Return true if there is a record that is not about an open file. */
bool unpublished_has_records(struct content *c);

/* Return true if there is a record up to a clock, except those about open files without a name. */
bool unpublished_has_records_until(struct content *c, uint64_t clock);

#endif
