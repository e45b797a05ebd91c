// SPDX-License-Identifier: MIT
/*
 * pagecache.c - see pagecache.h
 *
 * When a write to the disk fails, Linux reports that once, keeps the pages cached, and marks them
 * clean.  The next process reads them, and its flush succeeds without writing.  Dropping the pages
 * would lose accepted writes.  Writing all of them again would fill holes, and need space on a full
 * disk.  So the cache is compared with the disk, and only the pages that differ are written.
 */
#include "os/pagecache.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <stdlib.h>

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
