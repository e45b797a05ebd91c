// SPDX-License-Identifier: MIT
/* disk_reserve.c - see disk_reserve.h */
#include "replica/retention/disk_reserve.h"
#include "base/bytes.h"
#include <assert.h>

#define KEEP_FREE_SHARE 20
#define KEEP_FREE_MAX (UINT64_C(2) << 30)
#define RESERVE_FACTOR 4

uint64_t disk_reserve_default_keep_free(uint64_t disk_bytes)
{
	return MIN(disk_bytes / KEEP_FREE_SHARE, KEEP_FREE_MAX);
}

uint64_t disk_reserve_size(uint64_t keep_free)
{
	return RESERVE_FACTOR * MIN(keep_free, KEEP_FREE_MAX);
}

uint64_t disk_reserve_limit_taken(uint64_t reserve, uint64_t room, uint64_t taken)
{
	return MIN(taken, reserve - MIN(reserve, room));
}

uint64_t disk_reserve_capacity(uint64_t reserve, uint64_t room, uint64_t taken)
{
	if (room >= reserve)
		return room - (reserve + 1) / 2;
	taken = disk_reserve_limit_taken(reserve, room, taken);
	return (room - MIN(room, taken)) / 2;
}

uint64_t disk_reserve_room_for(uint64_t reserve, uint64_t taken, uint64_t bytes)
{
	assert(taken <= UINT64_MAX / 4 && bytes <= UINT64_MAX / 4);
	return bytes + MIN(taken + bytes, (reserve + 1) / 2);
}

uint64_t disk_reserve_default_capacity(uint64_t free_bytes, uint64_t disk_bytes)
{
	const uint64_t keep_free = disk_reserve_default_keep_free(disk_bytes);
	const uint64_t room = free_bytes - MIN(free_bytes, keep_free);

	return disk_reserve_capacity(disk_reserve_size(keep_free), room, 0);
}
