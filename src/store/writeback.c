// SPDX-License-Identifier: MIT
/* writeback.c - limit the written contents that are not yet on the disk: see writeback.h */
#include "store/writeback.h"
#include <fcntl.h>

#define LARGE_WRITE_MIN (32U << 10)
#define WINDOW_BYTES (UINT64_C(4) << 20)

bool writeback_must_sync(uint64_t unsynced, size_t len)
{
	if (len < LARGE_WRITE_MIN)
		return unsynced >= 2 * WRITEBACK_UNSYNCED_MAX;
	return unsynced >= WRITEBACK_UNSYNCED_MAX;
}

void writeback_start(int fd, uint64_t off, size_t len)
{
	const uint64_t start = off / WINDOW_BYTES * WINDOW_BYTES;
	const uint64_t end = (off + len) / WINDOW_BYTES * WINDOW_BYTES;

	/* Without a flag that waits, this takes no write error away from the next sync. */
	if (start < end)
		(void)sync_file_range(fd, (off_t)start, (off_t)(end - start),
				      SYNC_FILE_RANGE_WRITE);
}
