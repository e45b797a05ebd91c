// SPDX-License-Identifier: MIT
/* disk_share.c - see disk_share.h */
#include "folder/disk_share.h"
#include "replica/retention/disk_order.h"
#include <pthread.h>

#define TOLERANCE 64 /* a change below this fraction of the free space wakes no other folder */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct disk_share *folders;

static bool is_neighbour(const struct disk_share *folder, const struct disk_share *other)
{
	return other != folder && other->usage.disk == folder->usage.disk;
}

static struct cache_disk add_up_others(const struct disk_share *folder)
{
	struct cache_disk sum = {.folders = 1};

	for (const struct disk_share *other = folders; other; other = other->next) {
		if (!is_neighbour(folder, other))
			continue;
		sum.folders += other->usage.evictable > 0;
		sum.others_stored += other->usage.stored;
		sum.others_evictable += other->usage.evictable;
		disk_order_add(&sum.others, &other->usage.claim);
	}
	return sum;
}

static uint64_t distance(uint64_t a, uint64_t b)
{
	return a > b ? a - b : b - a;
}

/* "moved" is a change of the free space that another folder has seen.  The measurements themselves
 * are not compared: under a quota they can differ for good. */
static bool is_outdated(const struct disk_share *folder, uint64_t moved)
{
	const uint64_t change =
		distance(add_up_others(folder).others_evictable, folder->others_evictable) + moved;

	return folder->usage.stored && change > folder->usage.available / TOLERANCE;
}

/* The shortfall itself changes with each write to the disk, so only its existence counts. */
bool disk_share_is_news(const struct disk_claim *known, const struct disk_claim *claim)
{
	if (claim->lacks != known->lacks || claim->held != known->held)
		return true;
	if ((claim->cached > 0) != (known->cached > 0))
		return true;
	if ((claim->for_all.any > 0) != (known->for_all.any > 0))
		return true;
	return (claim->for_all.supplied > 0) != (known->for_all.supplied > 0);
}

static void wake_others(const struct disk_share *folder)
{
	for (const struct disk_share *other = folders; other; other = other->next)
		if (is_neighbour(folder, other))
			other->changed(other->arg);
}

struct cache_disk disk_share_update(struct disk_share *folder, const struct disk_share_usage *usage)
{
	(void)pthread_mutex_lock(&mutex);
	const bool has_arrived = !folder->is_listed || folder->usage.disk != usage->disk;

	if (folder->is_listed && has_arrived)
		wake_others(folder); /* on its former disk */
	if (!folder->is_listed) {
		folder->next = folders;
		folders = folder;
		folder->is_listed = true;
	}
	const bool is_news = disk_share_is_news(&folder->usage.claim, &usage->claim);

	folder->usage = *usage;
	if (is_news || has_arrived)
		wake_others(folder);
	const struct cache_disk sum = add_up_others(folder);

	const uint64_t moved = distance(usage->available, folder->told_available);
	const bool has_moved = moved > usage->available / TOLERANCE;

	folder->others_evictable = sum.others_evictable;
	if (has_moved)
		folder->told_available = usage->available;
	for (const struct disk_share *other = folders; other; other = other->next)
		if (is_neighbour(folder, other) && is_outdated(other, has_moved ? moved : 0))
			other->changed(other->arg);
	(void)pthread_mutex_unlock(&mutex);
	return sum;
}

bool disk_share_is_alone(const struct disk_share *folder)
{
	bool is_alone = true;

	(void)pthread_mutex_lock(&mutex);
	for (const struct disk_share *other = folders; other; other = other->next)
		is_alone &= !is_neighbour(folder, other);
	(void)pthread_mutex_unlock(&mutex);
	return is_alone;
}

void disk_share_leave(struct disk_share *folder)
{
	struct disk_share **at = &folders;

	(void)pthread_mutex_lock(&mutex);
	while (*at && *at != folder)
		at = &(*at)->next;
	if (*at)
		*at = folder->next;
	if (folder->is_listed)
		wake_others(folder);
	folder->is_listed = false;
	folder->usage.claim = (struct disk_claim){0};
	(void)pthread_mutex_unlock(&mutex);
}
