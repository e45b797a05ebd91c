// SPDX-License-Identifier: MIT
/* dirsync.c - make changes to directories survive a power cut */
#include "os/dirsync.h"
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

int dirsync_fd(int dir)
{
	return fsync(dir) == 0 || errno == EINVAL ? 0 : -1;
}

static int open_and_flush(int at, const char *path, int (*flush)(int fd))
{
	const int fd = openat(at, path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (fd < 0)
		return -1;
	const int result = flush(fd);
	const int error = errno;

	(void)close(fd);
	errno = error;
	return result;
}

int dirsync_path(const char *dir)
{
	return open_and_flush(AT_FDCWD, dir, dirsync_fd);
}

static int flush_parent(int at, const char *path)
{
	char *copy = strdup(path);
	const int result = copy ? open_and_flush(at, dirname(copy), dirsync_fd) : -1;
	const int error = errno;

	free(copy);
	/* A confined daemon may use its store, but not the directory above it. */
	if (result < 0 && error == EACCES)
		return open_and_flush(at, path, syncfs);
	errno = error;
	return result;
}

int dirsync_parent(const char *path)
{
	return flush_parent(AT_FDCWD, path);
}

int dirsync_mkdir(const char *path, mode_t mode)
{
	if (mkdir(path, mode) < 0)
		return -1;
	if (dirsync_parent(path) == 0)
		return 0;
	const int error = errno;

	(void)rmdir(path);
	errno = error;
	return -1;
}

int dirsync_unlink(int dir, const char *name)
{
	if (unlinkat(dir, name, 0) < 0)
		return errno == ENOENT ? 0 : -1;
	return flush_parent(dir, name);
}
