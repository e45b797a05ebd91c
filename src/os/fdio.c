// SPDX-License-Identifier: MIT
/*
 * fdio.c - the loops around read, write and fsync that everybody gets wrong once, in one place
 *
 * Any thread; no state.
 */
#include "os/fdio.h"
#include "base/cleanup.h"
#include "os/dirlist.h"
#include "os/dirsync.h"
#include "os/report.h"
#include <fcntl.h>
#include <linux/fiemap.h>
#include <linux/fs.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

enum err fdio_errno(int number)
{
	switch (number) {
	case ENOSPC:
	case EDQUOT:
	case EFBIG:
		return ERR_NOSPC;
	case ENOMEM:
		return ERR_NOMEM;
	case ENOENT:
		return ERR_NOENT;
	case EEXIST:
		return ERR_EXIST;
	default:
		return ERR_IO;
	}
}

enum err fdio_write(int fd, const struct iovec *parts, int count, uint64_t at)
{
	struct iovec v[FDIO_PARTS];
	int first = 0;

	assert(count <= FDIO_PARTS);
	for (int k = 0; k < count; k++)
		v[k] = parts[k];
	while (first < count) {
		ssize_t n = pwritev(fd, v + first, count - first, (off_t)at);
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return fail(fdio_errno(errno));
		at += (uint64_t)n;
		size_t left = (size_t)n;
		while (first < count && left >= v[first].iov_len)
			left -= v[first++].iov_len;
		if (first < count) {
			v[first].iov_base = (char *)v[first].iov_base + left;
			v[first].iov_len -= left;
		}
	}
	return ERR_OK;
}

/* The block layer reports a medium error as ENODATA, and file systems have their own numbers. */
static bool is_unreadable(int number)
{
	return number == EIO || number == ENODATA || number == EILSEQ || number == EBADMSG ||
	       number == EUCLEAN || number == EBADE;
}

/* Read up to len bytes.  A partial unit is the end of the file. */
static enum err read_units(int fd, void *to, size_t len, uint64_t at, size_t unit, size_t *got)
{
	size_t have = 0;

	while (have < len && have % unit == 0) {
		ssize_t n = pread(fd, (char *)to + have, len - have, (off_t)(at + have));
		if (n < 0 && errno == EINTR)
			continue;
		if (n < 0)
			return fail(is_unreadable(errno) ? ERR_DAMAGED : fdio_errno(errno));
		if (n == 0)
			break;
		have += (size_t)n;
	}
	*got = have;
	return ERR_OK;
}

enum err fdio_read_disk(int fd, void *to, size_t len, uint64_t at, size_t *got)
{
	const size_t skip = at % FDIO_PAGE;
	const size_t size = (skip + len + FDIO_PAGE - 1) / FDIO_PAGE * FDIO_PAGE;
	auto_free uint8_t *pages = aligned_alloc(FDIO_PAGE, size);
	char path[32];
	size_t have;

	if (!pages)
		return fail(ERR_NOMEM);
	/* Other threads may use fd, so its flags must not change. */
	(void)snprintf(path, sizeof(path), "/proc/self/fd/%d", fd);
	auto_fd direct = open(path, O_RDONLY | O_DIRECT | O_CLOEXEC);

	if (direct < 0)
		return is_unreadable(errno) ? fail(ERR_DAMAGED)
					    : read_units(fd, to, len, at, 1, got);
	const enum err e = read_units(direct, pages, size, at - skip, FDIO_PAGE, &have);

	if (e)
		return errno == EINVAL ? read_units(fd, to, len, at, 1, got) : e;
	*got = MIN(len, have - MIN(have, skip));
	memcpy(to, pages + skip, *got);
	return ERR_OK;
}

/* The page cache reads up to 2 MiB as a unit, and fails all of it for one bad sector. */
enum err fdio_read_some(int fd, void *to, size_t len, uint64_t at, size_t *got)
{
	const enum err e = read_units(fd, to, len, at, 1, got);

	return e == ERR_DAMAGED ? fdio_read_disk(fd, to, len, at, got) : e;
}

enum err fdio_read_padded(int fd, void *to, size_t len, uint64_t at, bool *has_gaps)
{
	size_t got;

	if (!read_units(fd, to, len, at, 1, &got) && got == len)
		return ERR_OK;
	memset(to, 0, len);
	for (size_t done = 0, part; done < len; done += part) {
		part = MIN(len - done, FDIO_PAGE - (size_t)((at + done) % FDIO_PAGE));
		const enum err e = fdio_read_disk(fd, (uint8_t *)to + done, part, at + done, &got);

		if (e && e != ERR_DAMAGED)
			return e;
		*has_gaps |= e || got < part;
	}
	return ERR_OK;
}

enum err fdio_read(int fd, void *to, size_t len, uint64_t at)
{
	size_t got;
	enum err e = fdio_read_some(fd, to, len, at, &got);

	if (e)
		return e;
	return got == len ? ERR_OK : fail(ERR_DAMAGED);
}

ssize_t fdio_send(int fd, const char *at, size_t len, int pass)
{
	union {
		struct cmsghdr head;
		char room[CMSG_SPACE(sizeof(int))];
	} control;
	struct iovec part = {.iov_base = (void *)(uintptr_t)at, .iov_len = len};
	struct msghdr m = {.msg_iov = &part, .msg_iovlen = 1};

	if (pass >= 0) {
		memset(&control, 0, sizeof(control));
		m.msg_control = control.room;
		m.msg_controllen = sizeof(control.room);
		struct cmsghdr *c = CMSG_FIRSTHDR(&m);

		c->cmsg_level = SOL_SOCKET;
		c->cmsg_type = SCM_RIGHTS;
		c->cmsg_len = CMSG_LEN(sizeof(int));
		memcpy(CMSG_DATA(c), &pass, sizeof(int));
	}
	return sendmsg(fd, &m, MSG_NOSIGNAL);
}

enum err fdio_size(int fd, uint64_t *ret)
{
	struct stat st;

	if (fstat(fd, &st) < 0)
		return fail(fdio_errno(errno));
	*ret = (uint64_t)st.st_size;
	return ERR_OK;
}

/* Return true if the whole range has blocks. */
static bool is_allocated(int fd, uint64_t at, uint64_t len)
{
	const uint64_t end = at + len;
	struct fiemap *map = malloc(sizeof(*map) + sizeof(map->fm_extents[0]));

	while (map && at < end) {
		*map = (struct fiemap){.fm_start = at, .fm_length = end - at, .fm_extent_count = 1};
		const struct fiemap_extent *extent = map->fm_extents;

		if (ioctl(fd, FS_IOC_FIEMAP, map) < 0 || !map->fm_mapped_extents ||
		    extent->fe_logical > at || extent->fe_logical + extent->fe_length <= at)
			break;
		at = extent->fe_logical + extent->fe_length;
	}
	free(map);
	return at >= end;
}

void fdio_overwrite_in_place(int fd)
{
	int flags = 0;

	if (ioctl(fd, FS_IOC_GETFLAGS, &flags) < 0 || flags & FS_NOCOW_FL)
		return;
	flags |= FS_NOCOW_FL;
	(void)ioctl(fd, FS_IOC_SETFLAGS, &flags); /* most file systems do not know the flag */
}

enum err fdio_ahead(int fd, uint64_t at, uint64_t len)
{
	struct statvfs sv;
	int r;

	do
		r = fallocate(fd, FALLOC_FL_KEEP_SIZE, (off_t)at, (off_t)len);
	while (r < 0 && errno == EINTR);
	if (r == 0)
		return ERR_OK;
	if (errno == ENOSPC || errno == EDQUOT) /* XFS refuses even a range that has its blocks */
		return is_allocated(fd, at, len) ? ERR_OK : fail(ERR_NOSPC);
	if (errno != EOPNOTSUPP)
		return fail(fdio_errno(errno));
	if (fstatvfs(fd, &sv) < 0)
		return fail(fdio_errno(errno));
	return sv.f_bavail >= len / sv.f_frsize + 1 ? ERR_OK : fail(ERR_NOSPC);
}

enum err fdio_sync(int fd, const char *what, atomic_bool *broken)
{
	if (atomic_load(broken))
		return fail(ERR_IO);
	if (fdatasync(fd) == 0)
		return ERR_OK;
	atomic_store(broken, true);
	report(REPORT_ERROR,
	       "cannot flush the %s to disk: %s. The store is now read-only. Check the disk, then "
	       "run: peerfs daemon restart",
	       what, strerror(errno));
	return fail(ERR_IO);
}

enum err fdio_sync_dir(int dirfd, const char *what, atomic_bool *broken)
{
	if (atomic_load(broken))
		return fail(ERR_IO);
	if (dirsync_fd(dirfd) == 0)
		return ERR_OK;
	atomic_store(broken, true);
	report(REPORT_ERROR,
	       "cannot flush a directory (%s) to disk: %s. The store is now read-only. Check the "
	       "disk, then run: peerfs daemon restart",
	       what, strerror(errno));
	return fail(ERR_IO);
}

enum err fdio_replace(int dirfd, const char *name, struct bytes content, unsigned mode)
{
	char temp[300];
	int n = snprintf(temp, sizeof(temp), "%s.new", name);

	if (n < 0 || (size_t)n >= sizeof(temp))
		return fail(ERR_NAMETOOLONG);
	return fdio_replace_via(dirfd, name, temp, content, mode);
}

enum err fdio_replace_via(int dirfd, const char *name, const char *temp, struct bytes content,
			  unsigned mode)
{
	auto_fd fd = openat(dirfd, temp, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW,
			    (mode_t)mode);
	if (fd < 0)
		return fail(fdio_errno(errno));
	/* const is cast away for struct iovec alone, which serves readv() too */
	struct iovec all = {.iov_base = (void *)(uintptr_t)content.at, .iov_len = content.len};
	enum err e = fdio_write(fd, &all, 1, 0);
	if (!e && fsync(fd) < 0) /* content before name: the name must never lead to less */
		e = fail(fdio_errno(errno));
	if (!e && renameat(dirfd, temp, dirfd, name) < 0)
		e = fail(fdio_errno(errno));
	if (e) {
		(void)unlinkat(dirfd, temp, 0);
		return e;
	}
	if (dirsync_fd(dirfd) < 0)
		return fail(fdio_errno(errno));
	return ERR_OK;
}

enum err fdio_slurp(int dirfd, const char *name, size_t limit, char **ret, size_t *len)
{
	auto_fd fd = openat(dirfd, name, O_RDONLY | O_CLOEXEC);
	uint64_t size;

	if (fd < 0)
		return fail(fdio_errno(errno));
	enum err e = fdio_size(fd, &size);
	if (e)
		return e;
	if (size > limit)
		return fail(ERR_TOOBIG);
	char *p = malloc((size_t)size + 1);
	if (!p)
		return fail(ERR_NOMEM);
	e = fdio_read_some(fd, p, (size_t)size, 0, len);
	if (e) {
		free(p);
		return e;
	}
	p[*len] = 0;
	*ret = p;
	return ERR_OK;
}

void fdio_number(char name[FDIO_NUMBER_LEN], uint32_t no)
{
	(void)snprintf(name, FDIO_NUMBER_LEN, "%08x", no);
}

static int compare_numbers(const void *a, const void *b)
{
	uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

	return (x > y) - (x < y);
}

static bool parse_number(const char *name, uint32_t *ret)
{
	char same[FDIO_NUMBER_LEN];
	unsigned long no = strtoul(name, NULL, 16);

	if (strlen(name) != FDIO_NUMBER_LEN - 1 || no > UINT32_MAX)
		return false;
	fdio_number(same, (uint32_t)no);
	*ret = (uint32_t)no;
	return strcmp(same, name) == 0;
}

enum err fdio_numbers(int dirfd, uint32_t **ret, size_t *count)
{
	uint32_t *all = NULL;
	size_t n = 0, room = 0;
	auto_dirlist list = dirlist_open(dirfd, ".");

	while (dirlist_next(&list)) {
		uint32_t no;
		if (!parse_number(list.name, &no))
			continue;
		if (n == room) {
			room = room ? room * 2 : 16;
			uint32_t *more = realloc(all, room * sizeof(*all));
			if (!more) {
				list.error = ENOMEM;
				break;
			}
			all = more;
		}
		all[n++] = no;
	}
	if (list.error) {
		free(all);
		return fail(fdio_errno(list.error));
	}
	if (n)
		qsort(all, n, sizeof(*all), compare_numbers);
	*ret = all;
	*count = n;
	return ERR_OK;
}
