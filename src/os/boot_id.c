// SPDX-License-Identifier: MIT
/* boot_id.c - see boot_id.h */
#include "os/boot_id.h"
#include "base/hash.h"
#include "os/fdio.h"
#include "os/report.h"
#include <fcntl.h>

#define BOOT_ID "/proc/sys/kernel/random/boot_id"

uint64_t boot_id_get(void)
{
	uint8_t text[64];
	size_t len = 0;
	auto_fd fd = openat(AT_FDCWD, BOOT_ID, O_RDONLY | O_CLOEXEC);

	if (fd < 0 || fdio_read_some(fd, text, sizeof(text), 0, &len))
		report(REPORT_DEBUG, "%s cannot be read", BOOT_ID);
	return hash_xxh((struct bytes){text, len}, 0) | 1;
}
