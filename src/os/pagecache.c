// SPDX-License-Identifier: MIT
/*
 * pagecache.c - see pagecache.h
 *
 * When a write to the disk fails, Linux reports that once, keeps the pages cached, and marks them
 * clean.  The next process reads them, and its flush succeeds without writing.  Dropping the pages
 * would lose accepted writes.  Writing all of them again would fill holes, and need space on a full
 * disk.  So the cache is compared with the disk, and only the pages that differ are written.
 *
 * The kernel may also drop those clean pages.  A read then succeeds, and returns zeros or the old
 * contents of the disk.  The error is recorded for the whole file, and is returned by fsync(2) or
 * by a sync_file_range(2) that waits.  See "Handling errors during writeback" in the kernel's
 * Documentation/filesystems/vfs.rst.  It is lost if the file is removed first.
 */
#include "os/pagecache.h"
#include "os/fdio.h"
#include "os/report.h"
#include <fcntl.h>
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/vfs.h>

#define WINDOW ((size_t)2 << 20) /* a large folio, which can only be dropped as a whole */

struct window {
	int fd;
	uint64_t at;
	size_t len;
	bool is_stale[WINDOW / FDIO_PAGE]; /* the disk lacks this page */
	uint8_t cached[WINDOW], stored[WINDOW];
};

/* Compare a part of the window.  Returns ERR_NODATA if the disk lacks some of its bytes, and
 * ERR_DAMAGED if they are unreadable and not cached. */
static enum err compare(struct window *w, size_t off, size_t len)
{
	assert(off + len <= WINDOW);
	size_t got = 0;
	enum err e = fdio_read(w->fd, w->cached + off, len, w->at + off);

	if (e)
		return e;
	e = fdio_read_disk(w->fd, w->stored, len, w->at + off, &got);
	if (e == ERR_NOMEM)
		return e;
	if (e || got < len) /* Only the cache can supply these bytes. */
		return ERR_NODATA;
	return memcmp(w->cached + off, w->stored, len) == 0 ? ERR_OK : ERR_NODATA;
}

static enum err find_stale(struct window *w)
{
	for (size_t off = 0; off < w->len; off += FDIO_PAGE) {
		const enum err e = compare(w, off, MIN(FDIO_PAGE, w->len - off));

		if (e && e != ERR_NODATA && e != ERR_DAMAGED)
			return e;
		w->is_stale[off / FDIO_PAGE] = e == ERR_NODATA;
	}
	return ERR_OK;
}

static enum err write_and_drop(struct window *w, atomic_bool *broken)
{
	for (size_t off = 0; off < w->len; off += FDIO_PAGE) {
		const struct iovec page = {w->cached + off, MIN(FDIO_PAGE, w->len - off)};
		const enum err e = w->is_stale[off / FDIO_PAGE]
					   ? fdio_write(w->fd, &page, 1, w->at + off)
					   : ERR_OK;

		if (e)
			return e;
	}
	const enum err e = fdio_sync(w->fd, "recovered data", broken);

	if (!e)
		(void)posix_fadvise(w->fd, (off_t)w->at, WINDOW, POSIX_FADV_DONTNEED);
	return e;
}

/* The first write shows that the disk works, before the cache is dropped.  The second uses new
 * pages: with the old ones, a file system may leave the blocks marked as unwritten. */
static enum err repair(struct window *w, atomic_bool *broken)
{
	enum err e = find_stale(w);

	for (int pass = 0; pass < 2 && !e; pass++)
		e = write_and_drop(w, broken);
	return e;
}

enum err pagecache_redo(int fd, uint64_t from, uint64_t to, atomic_bool *broken)
{
	uint64_t size;
	enum err e = fdio_size(fd, &size);
	struct window *w = e ? NULL : malloc(sizeof(*w));

	if (!w)
		return e ? e : fail(ERR_NOMEM);
	/* This also consumes an old error, which would otherwise fail the next flush. */
	(void)sync_file_range(fd, 0, 0, SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER);
	w->fd = fd;
	for (; from < MIN(to, size) && !e; from = w->at + WINDOW) {
		w->at = from - from % WINDOW;
		w->len = (size_t)MIN(size - w->at, (uint64_t)WINDOW);
		e = compare(w, from % WINDOW, (size_t)(MIN(to, w->at + w->len) - from));
		if (e == ERR_NODATA || e == ERR_DAMAGED)
			e = repair(w, broken);
	}
	free(w);
	return e;
}

/* ---- errors of the write-back ---- */

constexpr uint32_t TYPE_FUSE = 0x65735546; /* <linux/magic.h> has it only from Linux 5.17 on */
/* A 32-bit kernel ignores a range beyond 16 TiB. */
constexpr off_t UNUSED_OFFSET = INT64_C(1) << 43;

bool pagecache_shows_errors(int fd)
{
	struct statfs fs;

	if (fstatfs(fd, &fs) < 0)
		return false;
	const uint32_t type = (uint32_t)fs.f_type;

	/* These pass writes on to another file system.  Only a flush asks that for its errors. */
	if (type == ECRYPTFS_SUPER_MAGIC || type == OVERLAYFS_SUPER_MAGIC || type == TYPE_FUSE)
		return false;
	return sync_file_range(fd, 0, 0, 0) == 0; /* A sandbox may lack the call. */
}

enum err pagecache_take_errors(int fd, const char *what, atomic_bool *broken)
{
	/* A page that is being written is still cached, so there is no need to wait for any. */
	if (sync_file_range(fd, UNUSED_OFFSET, 1, SYNC_FILE_RANGE_WAIT_BEFORE) == 0)
		return ERR_OK;
	if (errno == ENOSYS || errno == EPERM)
		return ERR_OK;
	atomic_store(broken, true);
	report(REPORT_ERROR,
	       "cannot write the %s to disk: %s. The store is now read-only. Check the disk, then "
	       "run: peerfs daemon restart",
	       what, strerror(errno));
	return fail(ERR_IO);
}
