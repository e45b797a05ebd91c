// SPDX-License-Identifier: MIT
/* cache_share.c - see cache_share.h */
#include "replica/retention/cache_share.h"

#define TOLERANCE 64 /* an error below this fraction of the free space is not corrected */
#define MOVED_MIN (UINT64_C(512) << 10)

uint64_t cache_share_counted(const struct cache_share *share)
{
	return share->evictable - MIN(share->evictable, share->second_copies);
}

uint64_t cache_share_reclaimable(const struct cache_share *share, uint64_t stored)
{
	const uint64_t unconfirmed = share->unconfirmed - MIN(share->unconfirmed, share->doubtful);

	return stored - MIN(stored, share->held + unconfirmed);
}

uint64_t cache_share_size(const struct cache_share *share, const struct cache_policy *policy,
			  uint64_t free_goal)
{
	const struct cache_disk *disk = &policy->disk;
	const uint64_t own = MIN(cache_share_counted(share), policy->usage.stored);
	const uint64_t otherwise_free = policy->usage.available + own + disk->others_evictable;
	const uint64_t left = MAX(otherwise_free / 2, free_goal) + otherwise_free / TOLERANCE;
	const uint64_t all = otherwise_free - MIN(otherwise_free, left);

	assert(disk->folders > 0);
	/* A folder may use what the others leave, and may always claim an equal part.  If that
	 * makes too much, another folder is above both amounts, and evicts. */
	const uint64_t allowed = MAX(all - MIN(all, disk->others_evictable), all / disk->folders);

	return MAX(policy->usage.stored - own + allowed, (uint64_t)1);
}

bool cache_share_needs_count(const struct cache_share *share, const struct cache_policy *policy)
{
	const uint64_t stored = policy->usage.stored, available = policy->usage.available;
	const uint64_t doubtful = MIN(share->doubtful, stored - MIN(stored, share->evictable));

	if (doubtful <= available / TOLERANCE)
		return false;
	return share->evictable + doubtful + policy->disk.others_stored > available / 4 * 3;
}

bool cache_share_has_moved(const struct cache_share *share, const struct cache_policy *policy)
{
	return share->moved > MAX(policy->usage.available / TOLERANCE, MOVED_MIN);
}
