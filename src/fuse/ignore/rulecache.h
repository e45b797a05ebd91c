/* SPDX-License-Identifier: MIT */
/* rulecache.h - the format of the store's copy of the rule files below the top directory */
#ifndef RULECACHE_H
#define RULECACHE_H

#include "base/ids.h"
#include "base/rd.h"
#include "base/wr.h"

struct rulecache_entry {
	struct inode_id dir; /* for a conflict copy, its own id */
	struct inode_id inode; /* of the file; {0, 0} if the text is of no particular version */
	struct dot version;
	int64_t announce_until_ms; /* "status" names the file until this time; or 0 */
	struct bytes text; /* borrowed */
};

void rulecache_put(struct wr *to, const struct rulecache_entry *entry);

/* Append the checksum, after the last entry. */
void rulecache_seal(struct wr *to);

/* Return a cursor for the entries of a file.  A damaged file has none. */
struct rd rulecache_open(struct bytes file);

/* Decode the next entry.  Returns false at the end, or if the entry is invalid. */
bool rulecache_next(struct rd *r, struct rulecache_entry *ret);

#endif
