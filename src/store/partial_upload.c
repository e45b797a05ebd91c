// SPDX-License-Identifier: MIT
/* partial_upload.c - see partial_upload.h */
#include "store/partial_upload.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "os/paths.h"
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define PATH_BYTES (PATHS_MAX + 128)

/* Write the path of a partial upload, or of their directory if checksum is NULL. */
static const char *path_of(const char *store, const struct hash *checksum, char ret[PATH_BYTES])
{
	char name[2 * sizeof(checksum->b) + 1] = "";

	if (checksum)
		ids_hex(BYTES_OF(checksum->b), name);
	(void)snprintf(ret, PATH_BYTES, "%s/" PARTIAL_UPLOAD_DIR "/%s", store, name);
	return ret;
}

static enum err lock(int fd, uint64_t *ret_size)
{
	struct stat st;

	if (flock(fd, LOCK_EX | LOCK_NB) < 0)
		return fail(errno == EWOULDBLOCK ? ERR_BUSY : fdio_errno(errno));
	if (fstat(fd, &st) < 0)
		return fail(fdio_errno(errno));
	if (!st.st_nlink) /* The request that had the lock has just removed it. */
		return fail(ERR_BUSY);
	*ret_size = (uint64_t)st.st_size;
	return ERR_OK;
}

enum err partial_upload_open(const char *store, const struct hash *checksum, int *ret_fd,
			     uint64_t *ret_size)
{
	char path[PATH_BYTES];

	if (mkdir(path_of(store, NULL, path), 0700) < 0 && errno != EEXIST)
		return fail(fdio_errno(errno));
	const int fd = open(path_of(store, checksum, path),
			    O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);

	if (fd < 0)
		return fail(fdio_errno(errno));
	const enum err e = lock(fd, ret_size);

	if (e)
		(void)close(fd);
	else
		*ret_fd = fd;
	return e;
}

void partial_upload_remove(const char *store, const struct hash *checksum)
{
	char path[PATH_BYTES];

	(void)unlink(path_of(store, checksum, path));
}

void partial_upload_expire(const char *store)
{
	char path[PATH_BYTES];
	DIR *dir = opendir(path_of(store, NULL, path));
	struct stat st;

	if (!dir)
		return;
	for (const struct dirent *entry; (entry = readdir(dir));) {
		if (fstatat(dirfd(dir), entry->d_name, &st, AT_SYMLINK_NOFOLLOW) < 0)
			continue;
		/* A date in the future means that the clock was set back. */
		if (S_ISREG(st.st_mode) &&
		    llabs(clock_wall_ms() / 1000 - st.st_mtime) >= PARTIAL_UPLOAD_SECONDS)
			(void)unlinkat(dirfd(dir), entry->d_name, 0);
	}
	(void)closedir(dir);
}
