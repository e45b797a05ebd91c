/* SPDX-License-Identifier: MIT */
/*
 * empty_ranges.h - ranges of keys in which the index is known to have no row
 *
 * A deleted row leaves a mark in memory until the next commit, and a search has to step over each
 * mark.  A search that has passed many marks records their range here, and later searches jump over
 * it.  The cost of a search therefore does not depend on when the index thread commits.
 *
 * This is a cache: without memory, it forgets ranges.  A range excludes both of its ends.
 */
#ifndef PEERFS_EMPTY_RANGES_H
#define PEERFS_EMPTY_RANGES_H

#include "base/map.h"

struct empty_ranges { /* zeroed: there are none */
	struct map *by_end; /* the value is the start */
};

/* Record that no row lies between two keys.  The caller has followed empty_ranges_find() to its
 * end, so end is not inside a range. */
void empty_ranges_add(struct empty_ranges *ranges, struct bytes start, struct bytes end);

/* Find the range that contains a key or starts at it.  *ret_end is borrowed until the next change.
 * Returns false if there is none. */
bool empty_ranges_find(const struct empty_ranges *ranges, struct bytes key, struct bytes *ret_end);

/* Record that a key has a row.  Call it for every row that is written. */
void empty_ranges_split(struct empty_ranges *ranges, struct bytes key);

void empty_ranges_clear(struct empty_ranges *ranges);

#endif
