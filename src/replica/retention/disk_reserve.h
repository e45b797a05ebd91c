/* SPDX-License-Identifier: MIT */
/*
 * disk_reserve.h - the last free space of a disk, which no keeper may use up
 *
 * The reserve is the space just above keep_free.  A keeper takes only as much of it as it leaves.
 * A folder that cannot fit therefore stops with half of the reserve free, and the next folder may
 * take half of the rest.  The rule needs no forecast, and no knowledge of the other folders.
 * Small files get somewhat more, and the user's own requests all of it; see I6 and I7 in cache.c.
 *
 * All amounts are bytes.  "room" is the free space above keep_free, and "taken" is the part of the
 * reserve that the folder has used.  This module only calculates.
 */
#ifndef PEERFS_DISK_RESERVE_H
#define PEERFS_DISK_RESERVE_H

#include <stdint.h>

/* Return the default of keep_free: a twentieth of the disk, and at most 2 GiB. */
uint64_t disk_reserve_default_keep_free(uint64_t disk_bytes);

/* Return the size of the reserve: four times keep_free, and at most 8 GiB. */
uint64_t disk_reserve_size(uint64_t keep_free);

/* Limit a folder's claim to have taken space to the part of the reserve that is not free. */
uint64_t disk_reserve_limit_taken(uint64_t reserve, uint64_t room, uint64_t taken);

/* Return how much more a keeper can store before it stops. */
uint64_t disk_reserve_capacity(uint64_t reserve, uint64_t room, uint64_t taken);

/* Return the least room in which a keeper can store that many more bytes. */
uint64_t disk_reserve_room_for(uint64_t reserve, uint64_t taken, uint64_t bytes);

/* Return how much new full copies can store on a disk, with the default settings. */
uint64_t disk_reserve_default_capacity(uint64_t free_bytes, uint64_t disk_bytes);

#endif
