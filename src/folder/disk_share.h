/* SPDX-License-Identifier: MIT */
/* disk_share.h - the folders of this daemon that share a disk: their caches, and their claims */
#ifndef PEERFS_DISK_SHARE_H
#define PEERFS_DISK_SHARE_H

#include "replica/step/event.h"
#include <sys/types.h>

struct disk_share_usage {
	dev_t disk; /* "space" of struct disk */
	uint64_t stored, evictable; /* bytes; both 0 if the folder evicts nothing */
	uint64_t available; /* on the disk */
	struct disk_claim claim;
};

struct disk_share { /* one folder; zeroed, except for the callback */
	void (*changed)(void *arg); /* its limit may have changed, so it should update soon */
	void *arg;
	/* Private: */
	struct disk_share *next;
	struct disk_share_usage usage;
	uint64_t others_evictable; /* at its last update */
	uint64_t told_available; /* when its measurement last woke the others */
	bool is_listed;
};

/* Return true if a folder's claim has changed so much that the others should learn of it. */
bool disk_share_is_news(const struct disk_claim *known, const struct disk_claim *claim);

/* Record a folder's usage, and return that of the others on its disk.  Call these functions without
 * any lock that a callback takes. */
struct cache_disk disk_share_update(struct disk_share *folder,
				    const struct disk_share_usage *usage);
/* Return true if a listed folder is the only one on its disk. */
bool disk_share_is_alone(const struct disk_share *folder);
/* Forget a folder, if it is known.  Its callback is not called afterwards. */
void disk_share_leave(struct disk_share *folder);

#endif
