/* SPDX-License-Identifier: MIT */
/*
 * cache_share.h - the default limit of the cache: half of the space that would otherwise be free
 *
 * The limit applies to the evictable contents of all folders on a disk.  Only the collector can
 * count those, which takes a walk of the tree.  Between its rounds they are estimated, and contents
 * count as not evictable in doubt.  This module only calculates.
 */
#ifndef PEERFS_CACHE_SHARE_H
#define PEERFS_CACHE_SHARE_H

#include "replica/step/event.h"

struct cache_share { /* bytes; zeroed at first */
	uint64_t evictable; /* by the default limit */
	uint64_t second_copies; /* the part of that which must stay because the folder is safe */
	uint64_t held; /* these stay even on a full disk */
	uint64_t unconfirmed; /* these become evictable with a keeper's promise */
	uint64_t doubtful; /* so many more may be evictable by now */
	uint64_t moved; /* stored, freed or recounted since the last EV_POLICY */
};

/* Return the bytes that count against the limit. */
uint64_t cache_share_counted(const struct cache_share *share);

/* Return how much of the stored bytes a full disk could evict.  In doubt it is more. */
uint64_t cache_share_reclaimable(const struct cache_share *share, uint64_t stored);

/* Return the cache_size that has the effect of the limit at present, and that leaves at least
 * free_goal bytes free (disk_order.h). */
uint64_t cache_share_size(const struct cache_share *share, const struct cache_policy *policy,
			  uint64_t free_goal);

/* Return true if the estimate may be hiding an excess, so that the collector should count. */
bool cache_share_needs_count(const struct cache_share *share, const struct cache_policy *policy);

/* Return true if the disk should be measured again, and the other folders on it told. */
bool cache_share_has_moved(const struct cache_share *share, const struct cache_policy *policy);

#endif
