// SPDX-License-Identifier: MIT
/* dirlist.c - see dirlist.h */
#include "os/dirlist.h"
#include <errno.h>
#include <string.h>
#include <unistd.h>

struct dirlist dirlist_open(int at, const char *path)
{
	return dirlist_take(openat(at, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC));
}

struct dirlist dirlist_take(int fd)
{
	DIR *stream = fd < 0 ? NULL : fdopendir(fd);

	if (!stream && fd >= 0)
		(void)close(fd);
	return (struct dirlist){stream, stream ? fd : -1, stream ? 0 : errno, ""};
}

bool dirlist_next(struct dirlist *list)
{
	while (list->stream) {
		errno = 0;
		const struct dirent *entry = readdir(list->stream);

		if (!entry) {
			list->error = errno;
			break;
		}
		list->name = entry->d_name;
		if (strcmp(list->name, ".") != 0 && strcmp(list->name, "..") != 0)
			return true;
	}
	return false;
}

void dirlist_close(struct dirlist *list)
{
	if (list->stream)
		(void)closedir(list->stream);
}
