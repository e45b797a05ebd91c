/* SPDX-License-Identifier: MIT */
/*
 * disk_order.h - what yields on a full disk, for all of its folders
 *
 * A folder "waits" if this device keeps it, has stopped for lack of space, and lacks files that can
 * still arrive.  Each folder describes itself in a struct disk_claim, and gets the sum of the
 * others' claims.  The order is:
 *
 * 1. A keeper leaves room for the others (disk_reserve.h).
 * 2. Caches shrink, if that completes a waiting folder.  Nothing else yields then.  The target is
 *    an amount of free space, so an outdated claim is not served twice.
 * 3. A keeper drops the history that it has ended itself, on receipts, if that covers a tenth of a
 *    waiting folder's shortfall, or fetches a file of its own folder.  It also does so whenever a
 *    write or keep_free needs the space.
 * 4. A keeper thins its history early, if that completes a waiting folder (early_thinning.h).
 * 5. A keeper's expired holds go, after a warning, if that completes a waiting folder or fetches a
 *    file of the hold's own folder.
 * 6. Freed space goes first to the stopped folder that lacks least.
 *
 * I1  No version is lost unless a folder waits, and an author of its missing files is reachable.
 *     The same holds for the shrinking of caches.
 * I2  Unexpired history that another device has ended yields only if thinning would delete it
 * within a week.  A keeper cannot tell deleted films from the work of ransomware, and whoever
 * destroys files can also fill the disk.
 *
 * This module only calculates.
 */
#ifndef PEERFS_DISK_ORDER_H
#define PEERFS_DISK_ORDER_H

#include "replica/step/event.h"

enum disk_yield { /* of holds; each includes those before it */
		  YIELD_NOTHING,
		  YIELD_HOLDS_LATER, /* the warning period runs, but no author is reachable */
		  YIELD_HOLDS /* expired ones, after that period */
};

struct disk_need { /* of the folder that decides */
	struct disk_claim claim;
	struct disk_shortfall for_file; /* to get its smallest missing file */
	uint64_t available; /* on the disk */
	uint64_t evictable; /* its cache, even if claim.cached does not promise that */
	uint64_t freeing; /* its space that is on its way back to the file system */
	bool may_thin; /* it is kept here, and not in a bucket */
	uint64_t deficit; /* by which a keeper's disk is below keep_free and the waiting writes */
	uint64_t history; /* that this keeper has ended itself */
};

struct disk_order {
	uint64_t free_goal; /* its cache shrinks until so much of the disk is free; or 0 */
	uint64_t wanted; /* the bytes of its own history that the folder tries to drop; or 0 */
	uint64_t thins; /* the bytes that thinning early must free to be of use; or 0 */
	enum disk_yield yield;
	uint64_t leaves; /* free bytes that it leaves to a folder that goes first */
	bool goes_first; /* before all waiting folders: see cache_start_over() */
};

/* Add the claim of one folder to a sum, which is zeroed at first. */
void disk_order_add(struct disk_claim *sum, const struct disk_claim *folder);

/* Decide what a folder gives up, for itself or for the other folders on its disk. */
struct disk_order disk_order_decide(const struct disk_need *own, const struct disk_claim *others);

#endif
