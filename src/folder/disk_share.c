// SPDX-License-Identifier: MIT
/* disk_share.c - see disk_share.h */
#include "folder/disk_share.h"
#include <pthread.h>

#define TOLERANCE 64 /* a change below this fraction of the free space wakes no other folder */

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static struct disk_share *folders;

static struct cache_disk add_up_others(const struct disk_share *folder)
{
	struct cache_disk sum = {.folders = 1};

	for (const struct disk_share *other = folders; other; other = other->next) {
		if (other == folder || other->usage.disk != folder->usage.disk)
			continue;
		sum.folders += other->usage.evictable > 0;
		sum.others_stored += other->usage.stored;
		sum.others_evictable += other->usage.evictable;
	}
	return sum;
}

static uint64_t distance(uint64_t a, uint64_t b)
{
	return a > b ? a - b : b - a;
}

static bool is_outdated(const struct disk_share *folder, uint64_t available)
{
	const uint64_t change =
		distance(add_up_others(folder).others_evictable, folder->others_evictable) +
		distance(available, folder->usage.available);

	return folder->usage.stored && change > available / TOLERANCE;
}

struct cache_disk disk_share_update(struct disk_share *folder, const struct disk_share_usage *usage)
{
	(void)pthread_mutex_lock(&mutex);
	if (!folder->is_listed) {
		folder->next = folders;
		folders = folder;
		folder->is_listed = true;
	}
	folder->usage = *usage;
	const struct cache_disk sum = add_up_others(folder);

	folder->others_evictable = sum.others_evictable;
	for (const struct disk_share *other = folders; other; other = other->next)
		if (other->usage.disk == usage->disk && is_outdated(other, usage->available))
			other->changed(other->arg);
	(void)pthread_mutex_unlock(&mutex);
	return sum;
}

void disk_share_leave(struct disk_share *folder)
{
	struct disk_share **at = &folders;

	(void)pthread_mutex_lock(&mutex);
	while (*at && *at != folder)
		at = &(*at)->next;
	if (*at)
		*at = folder->next;
	folder->is_listed = false;
	(void)pthread_mutex_unlock(&mutex);
}
