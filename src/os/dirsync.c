// SPDX-License-Identifier: MIT
/* dirsync.c - make changes to directories survive a power cut */
#include "os/dirsync.h"
#include "base/cleanup.h"
#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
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
	auto_free char *copy = strdup(path);

	if (!copy)
		return -1;
	if (open_and_flush(at, dirname(copy), dirsync_fd) == 0)
		return 0;
	/* A confined daemon may use its store, but not the directory above it. */
	return errno == EACCES ? open_and_flush(at, path, syncfs) : -1;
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
