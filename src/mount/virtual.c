// SPDX-License-Identifier: MIT
/* virtual.c - the virtual directories in the root of a mount */
#include "mount/virtual.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <sys/stat.h>

void virtual_look_up(const char *dir)
{
	const int flags = O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
	auto_fd root = open(dir, flags);
	auto_fd top = root < 0 ? -1 : openat(root, VIRTUAL_TOP, flags);
	struct stat st;

	if (top >= 0)
		(void)fstatat(top, VIRTUAL_AT, &st, AT_SYMLINK_NOFOLLOW);
}
