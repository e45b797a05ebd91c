// SPDX-License-Identifier: MIT
/*
 * mappings.c - save what programs have written to memory-mapped files in a mount
 *
 * syncfs(2) starts the writeback on FUSE but does not wait for it.  fsync(2) waits, so each mapped
 * file is looked up in /proc and synced.
 */
#include "cli/mounts/mappings.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include <ctype.h>
#include <fcntl.h>

/* Sync the file in a line of /proc/PID/maps, if it is a shared mapping on the given device. */
static void sync_mapping(char *line, const char *device)
{
	const char *rights = strchr(line, ' '), *found = strstr(line, device);
	char *path = strchr(line, '/');

	if (!rights || !found || !path || found > path || rights[4] != 's')
		return;
	path[strcspn(path, "\n")] = 0;
	auto_fd fd = open(path, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);

	if (fd >= 0)
		(void)fsync(fd);
}

static void sync_process(const char *process, const char *device)
{
	char path[300], *line = NULL;
	size_t size = 0;

	(void)snprintf(path, sizeof(path), "/proc/%s/maps", process);
	FILE *maps = fopen(path, "re");

	if (!maps)
		return;
	while (getline(&line, &size, maps) > 0)
		sync_mapping(line, device);
	free(line);
	(void)fclose(maps);
}

void mappings_flush(unsigned connection)
{
	auto_dirlist list = dirlist_open(AT_FDCWD, "/proc");
	char device[32];

	(void)snprintf(device, sizeof(device), " 00:%02x ", connection);
	while (dirlist_next(&list))
		if (isdigit((unsigned char)list.name[0]))
			sync_process(list.name, device);
}
