// SPDX-License-Identifier: MIT
/* writeback.c - limit the written contents that are not yet on the disk: see writeback.h */
#include "store/writeback.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <stdio.h>

#define LARGE_WRITE_MIN (32U << 10)

bool writeback_must_sync(uint64_t unsynced, size_t len)
{
	if (len < LARGE_WRITE_MIN)
		return unsynced >= 2 * WRITEBACK_UNSYNCED_MAX;
	return unsynced >= WRITEBACK_UNSYNCED_MAX;
}

static uint64_t window_start(uint64_t off)
{
	return off / WRITEBACK_WINDOW * WRITEBACK_WINDOW;
}

bool writeback_completes_window(uint64_t off, size_t len)
{
	return window_start(off) < window_start(off + len);
}

void writeback_start(int fd, uint64_t off, size_t len)
{
	const uint64_t start = window_start(off), end = window_start(off + len);

	/* Without a flag that waits, this takes no write error away from the next sync. */
	if (start < end)
		(void)sync_file_range(fd, (off_t)start, (off_t)(end - start),
				      SYNC_FILE_RANGE_WRITE);
}

/* Wait for the writes that have been started below an offset. */
static void wait_below(int fd, uint64_t end)
{
	char path[32];

	if (end == 0) /* A length of 0 would mean the whole file. */
		return;
	/* Each open file reports a write error once.  The next sync of fd must still get it. */
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	auto_fd reopened = open(path, O_RDONLY | O_CLOEXEC);

	if (reopened >= 0)
		(void)sync_file_range(reopened, 0, (off_t)end, SYNC_FILE_RANGE_WAIT_BEFORE);
}

void writeback_pace(int fd, uint64_t off, size_t len)
{
	if (!writeback_completes_window(off, len))
		return;
	writeback_start(fd, off, len);
	wait_below(fd, window_start(off + len) - WRITEBACK_WINDOW);
}
