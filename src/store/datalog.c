// SPDX-License-Identifier: MIT
/*
 * datalog.c - where written bytes rest until they are sealed
 *
 * A writer reserves a range under the lock and writes it outside, so writers run side by side; a
 * range that nobody refers to is garbage and harms nothing, so a crash needs no repair here.
 * Each run of the daemon begins a segment of its own: what stands behind the last sound byte of an
 * older one need not be known.
 *
 * I1  a segment in open[] is the current one (the last) or has writers or unsynced bytes
 * I2  the highest segment file is never removed, only emptied, so that its number is known
 *     to the next run
 * I3  a segment's write errors are collected before it leaves open[]
 *
 * Any thread; datalog_sync() by one thread at a time.
 */
#include "store/datalog.h"
#include "base/cleanup.h"
#include "base/map.h"
#include "os/fdio.h"
#include "os/pagecache.h"
#include "os/report.h"
#include "store/fdcache.h"
#include "store/writeback.h"
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/stat.h>

#define OPEN_MAX 16 /* segments not yet synced; then a roll waits for a sync of its own */

struct segment {
	uint32_t no;
	int fd;
	uint32_t used;
	unsigned busy; /* writers in it, or a sync */
	bool dirty;
	bool is_behind; /* the write-back of some window was delayed */
	bool ended; /* it takes no more writes */
};
struct datalog {
	pthread_mutex_t lock;
	pthread_mutex_t sync_lock; /* taken before lock */
	int dirfd;
	uint32_t segment_bytes;
	atomic_bool *broken;
	struct fdcache *readers;
	struct segment open[OPEN_MAX];
	size_t open_count;
	uint32_t first; /* lowest number whose file existed at the start, or 0 */
	uint32_t last; /* highest number whose file exists */
	bool dir_dirty;
	uint64_t bytes;
	uint64_t written, synced; /* totals of this run */
	uint64_t delayed_until; /* no write-back is started while written is less */
	struct map *rotten; /* end of a range -> its address; NULL: there are none */
};

/* Take over the segments that earlier runs left. */
static enum err adopt(struct datalog *d)
{
	uint32_t *no = NULL;
	size_t count = 0;
	enum err e = fdio_numbers(d->dirfd, &no, &count);

	for (size_t k = 0; !e && k < count; k++) {
		uint64_t size = 0;
		int fd;
		e = fdcache_borrow(d->readers, no[k], &fd);
		if (e)
			break;
		e = fdio_size(fd, &size);
		fdcache_back(d->readers, fd);
		d->bytes += size;
		d->first = no[0];
		d->last = no[k];
	}
	free(no);
	return e;
}

enum err datalog_open(int dirfd, uint32_t segment_bytes, atomic_bool *broken, struct datalog **ret)
{
	struct datalog *d = calloc(1, sizeof(*d));

	if (!d) {
		(void)close(dirfd);
		return fail(ERR_NOMEM);
	}
	d->dirfd = dirfd;
	d->segment_bytes = segment_bytes;
	d->broken = broken;
	d->dir_dirty = true;
	(void)pthread_mutex_init(&d->lock, NULL);
	(void)pthread_mutex_init(&d->sync_lock, NULL);
	enum err e = fdcache_new(dirfd, &d->readers);
	if (!e)
		e = adopt(d);
	if (e) {
		datalog_close(d);
		return e;
	}
	*ret = d;
	return ERR_OK;
}

void datalog_close(struct datalog *d)
{
	if (!d)
		return;
	for (size_t k = 0; k < d->open_count; k++) {
		assert(d->open[k].busy == 0);
		(void)close(d->open[k].fd);
	}
	fdcache_free(d->readers);
	map_free(d->rotten);
	(void)close(d->dirfd);
	(void)pthread_mutex_destroy(&d->sync_lock);
	(void)pthread_mutex_destroy(&d->lock);
	free(d);
}

enum err datalog_redo_writes(struct datalog *d)
{
	auto_free uint32_t *no = NULL;
	char name[FDIO_NUMBER_LEN];
	size_t count = 0;
	enum err e = fdio_numbers(d->dirfd, &no, &count);

	for (size_t k = 0; !e && k < count; k++) {
		fdio_number(name, no[k]);
		auto_fd fd = openat(d->dirfd, name, O_RDWR | O_CLOEXEC);

		if (fd < 0)
			return report_sys("open the data log segment", name);
		e = pagecache_redo(fd, 0, PAGECACHE_END, d->broken);
		if (!e)
			e = fdio_sync(fd, "data log", d->broken);
	}
	return e;
}

bool datalog_is_trimmed(const struct datalog *d, uint64_t addr)
{
	return addr / d->segment_bytes < d->first;
}

static struct segment *segment_of(struct datalog *d, uint32_t no)
{
	for (size_t k = 0; k < d->open_count; k++)
		if (d->open[k].no == no)
			return &d->open[k];
	return NULL;
}

/* Close what is synced, idle and no longer written to (I1). */
static void close_done(struct datalog *d)
{
	size_t keep = 0;

	for (size_t k = 0; k < d->open_count; k++) {
		struct segment *s = &d->open[k];
		if ((k + 1 < d->open_count || s->ended) && s->busy == 0 && !s->dirty)
			(void)close(s->fd);
		else
			d->open[keep++] = *s;
	}
	d->open_count = keep;
}

/* Begin segment last + 1; under the lock. */
static enum err roll(struct datalog *d)
{
	char name[FDIO_NUMBER_LEN];

	close_done(d);
	if (d->open_count == OPEN_MAX)
		return fail(ERR_AGAIN);
	if (d->last == UINT32_MAX)
		return fail(ERR_FULL);
	fdio_number(name, d->last + 1);
	int fd = openat(d->dirfd, name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0)
		return fail(fdio_errno(errno));
	d->last++;
	fdcache_preopen(d->readers, d->last);
	d->dir_dirty = true;
	d->open[d->open_count++] = (struct segment){.no = d->last, .fd = fd};
	close_done(d); /* the one before, if nothing holds it */
	return ERR_OK;
}

/* A range of len bytes in the current segment; its segment is busy until write_done(). */
static enum err reserve(struct datalog *d, uint32_t len, struct segment *ret)
{
	struct segment *s = d->open_count ? &d->open[d->open_count - 1] : NULL;

	if (!s || s->ended || d->segment_bytes - s->used < len) {
		enum err e = roll(d);
		if (e)
			return e;
		s = &d->open[d->open_count - 1];
	}
	*ret = *s; /* .used: where the range begins */
	s->used += len;
	s->busy++;
	d->bytes += len;
	return ERR_OK;
}

/* Start the disk for the windows that are complete after a write, unless that is delayed. */
static void pace(struct datalog *d, const struct segment *range, size_t len)
{
	if (!writeback_completes_window(range->used, len))
		return;
	(void)pthread_mutex_lock(&d->lock);
	struct segment *s = segment_of(d, range->no);
	assert(s && s->busy > 0);
	const bool was_behind = s->is_behind, is_delayed = d->written < d->delayed_until;

	s->is_behind = is_delayed;
	(void)pthread_mutex_unlock(&d->lock);
	if (is_delayed)
		return;
	if (was_behind)
		writeback_start(range->fd, 0, range->used);
	writeback_pace(range->fd, range->used, len);
}

void datalog_delay_writeback(struct datalog *d, uint64_t bytes)
{
	(void)pthread_mutex_lock(&d->lock);
	d->delayed_until = d->written + bytes;
	(void)pthread_mutex_unlock(&d->lock);
}

/* A range was written, or not: give its room back then. */
static void write_done(struct datalog *d, const struct segment *range, uint32_t len, enum err e)
{
	(void)pthread_mutex_lock(&d->lock);
	struct segment *s = segment_of(d, range->no);
	assert(s && s->busy > 0);
	s->busy--;
	if (!e) {
		s->dirty = true;
		d->written += len;
	} else {
		if (s->used == range->used + len) {
			s->used = range->used;
			d->bytes -= len;
		}
		(void)fallocate(s->fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
				(off_t)range->used, (off_t)len);
	}
	(void)pthread_mutex_unlock(&d->lock);
}

enum err datalog_write(struct datalog *d, struct bytes data, uint64_t *addr)
{
	struct segment range;

	assert(data.len >= 1 && data.len <= d->segment_bytes);
	for (;;) {
		if (atomic_load(d->broken))
			return fail(ERR_IO);
		(void)pthread_mutex_lock(&d->lock);
		enum err e = reserve(d, (uint32_t)data.len, &range);
		(void)pthread_mutex_unlock(&d->lock);
		if (e == ERR_AGAIN)
			e = datalog_sync(d); /* makes room in open[] */
		else if (!e)
			break;
		if (e)
			return e;
	}
	/* const is cast away for struct iovec alone, which serves readv() too */
	struct iovec all = {.iov_base = (void *)(uintptr_t)data.at, .iov_len = data.len};
	enum err e = fdio_write(range.fd, &all, 1, range.used);
	if (!e)
		pace(d, &range, data.len);
	write_done(d, &range, (uint32_t)data.len, e);
	if (e && e != ERR_NOSPC) {
		atomic_store(d->broken, true);
		report(REPORT_ERROR,
		       "cannot write to the data log: %s. The store is now read-only. Check the "
		       "disk, then run: peerfs daemon restart",
		       err_text(e));
	}
	if (e)
		return e;
	*addr = (uint64_t)range.no * d->segment_bytes + range.used;
	return ERR_OK;
}

enum err datalog_condemn(struct datalog *d, uint64_t addr, uint64_t len)
{
	uint8_t begin[8], end[8];

	bytes_put_be64(begin, addr);
	bytes_put_be64(end, addr + len);
	if (addr / d->segment_bytes < UINT32_MAX) /* one that is missing must not be made again */
		d->last = MAX(d->last, (uint32_t)(addr / d->segment_bytes));
	if (!d->rotten)
		d->rotten = map_new();
	return d->rotten ? map_put(d->rotten, BYTES_OF(end), BYTES_OF(begin)) : fail(ERR_NOMEM);
}

static bool is_rotten(const struct datalog *d, uint64_t addr, size_t len)
{
	struct bytes end, begin;
	uint8_t from[8];

	bytes_put_be64(from, addr);
	return d->rotten && map_next(d->rotten, BYTES_OF(from), true, &end, &begin) &&
	       bytes_get_be64(begin.at) < addr + len;
}

enum err datalog_read(struct datalog *d, uint64_t addr, void *to, size_t len)
{
	uint64_t no = addr / d->segment_bytes, off = addr % d->segment_bytes;
	size_t got;
	int fd;

	if (no == 0 || no > UINT32_MAX || len > d->segment_bytes - off || is_rotten(d, addr, len))
		return fail(ERR_DAMAGED);
	enum err e = fdcache_borrow(d->readers, (uint32_t)no, &fd);
	if (e)
		return e == ERR_NOENT ? fail(ERR_DAMAGED) : e;
	e = fdio_read_some(fd, to, len, off, &got);
	fdcache_back(d->readers, fd);
	if (e)
		return e == ERR_DAMAGED ? ERR_IO : e;
	return got < len ? fail(ERR_DAMAGED) : ERR_OK;
}

enum err datalog_check(struct datalog *d)
{
	(void)pthread_mutex_lock(&d->lock);
	enum err e = atomic_load(d->broken) ? fail(ERR_IO) : ERR_OK;

	for (size_t k = 0; k < d->open_count && !e; k++)
		e = pagecache_take_errors(d->open[k].fd, "data log", d->broken);
	(void)pthread_mutex_unlock(&d->lock);
	return e;
}

/* Sync the first dirty segment whose number is at least *no, and count *no on; ERR_NOENT: none. */
static enum err sync_one(struct datalog *d, uint64_t *no, uint64_t skipped)
{
	struct segment *s = NULL;

	(void)pthread_mutex_lock(&d->lock);
	for (size_t k = 0; k < d->open_count && !s; k++)
		if (d->open[k].dirty && d->open[k].no >= *no && d->open[k].no != skipped)
			s = &d->open[k];
	if (!s) {
		close_done(d);
		(void)pthread_mutex_unlock(&d->lock);
		return ERR_NOENT;
	}
	s->dirty = false; /* what is written from here on makes it dirty again */
	s->busy++;
	struct segment copy = *s;
	*no = (uint64_t)s->no + 1;
	(void)pthread_mutex_unlock(&d->lock);
	enum err e = fdio_sync(copy.fd, "data log", d->broken);
	(void)pthread_mutex_lock(&d->lock);
	s = segment_of(d, copy.no);
	assert(s);
	s->busy--;
	if (!e && atomic_load(d->broken)) /* datalog_check() may have taken this flush's error. */
		e = fail(ERR_IO);
	(void)pthread_mutex_unlock(&d->lock);
	return e;
}

/* skipped is a segment, or 0. */
static enum err sync_segments(struct datalog *d, uint64_t skipped)
{
	enum err e = ERR_OK;
	uint64_t no = 0; /* each segment once: one that gets dirty meanwhile is for the next sync */

	(void)pthread_mutex_lock(&d->sync_lock);
	(void)pthread_mutex_lock(&d->lock);
	const uint64_t written = d->written;
	bool dir = d->dir_dirty || skipped; /* a trimmed segment must not come back below it */
	d->dir_dirty = false;
	(void)pthread_mutex_unlock(&d->lock);
	if (dir)
		e = fdio_sync_dir(d->dirfd, "data log", d->broken);
	while (!e)
		e = sync_one(d, &no, skipped);
	(void)pthread_mutex_lock(&d->lock);
	d->synced = written;
	(void)pthread_mutex_unlock(&d->lock);
	(void)pthread_mutex_unlock(&d->sync_lock);
	return e == ERR_NOENT ? ERR_OK : e;
}

enum err datalog_sync(struct datalog *d)
{
	return sync_segments(d, 0);
}

enum err datalog_sync_except(struct datalog *d, uint64_t segment)
{
	assert(segment > 0);
	if (!pagecache_shows_errors(d->dirfd)) /* I3 */
		return datalog_sync(d);
	return sync_segments(d, segment);
}

static void remove_segment(struct datalog *d, uint32_t no)
{
	char name[FDIO_NUMBER_LEN];
	struct stat st;
	auto_fd fd = -1;

	fdio_number(name, no);
	fd = openat(d->dirfd, name, O_RDWR | O_CLOEXEC);
	if (fd < 0 || fstat(fd, &st) < 0)
		return;
	/* XFS frees the blocks of an unlinked file only later.  A second link belongs to a repair,
	 * which still needs the drafts (store/aside.h). */
	const bool emptied = st.st_nlink == 1 && ftruncate(fd, 0) == 0;

	if (no == d->last ? !emptied && fdio_replace(d->dirfd, name, bytes_text(""), 0600) /* I2 */
			  : unlinkat(d->dirfd, name, 0) < 0)
		return;
	fdcache_forget(d->readers, no);
	d->bytes -= MIN((uint64_t)st.st_size, d->bytes);
}

/* I2: nothing is left to do about it. */
static bool is_emptied(struct datalog *d, uint32_t no)
{
	char name[FDIO_NUMBER_LEN];
	struct stat st;

	fdio_number(name, no);
	return fstatat(d->dirfd, name, &st, 0) == 0 && st.st_size == 0;
}

void datalog_trim(struct datalog *d, uint64_t limit, bool (*in_use)(void *arg, uint64_t segment),
		  void *arg)
{
	uint32_t *no;
	size_t count;

	if (fdio_numbers(d->dirfd, &no, &count))
		return; /* what cannot be listed stays */
	for (size_t k = 0; k < count && no[k] < limit; k++) {
		if ((k + 1 == count && is_emptied(d, no[k])) || in_use(arg, no[k]))
			continue;
		(void)pthread_mutex_lock(&d->lock);
		if (!segment_of(d, no[k]))
			remove_segment(d, no[k]);
		(void)pthread_mutex_unlock(&d->lock);
	}
	free(no);
}

struct span datalog_find_unused(struct datalog *d, bool (*in_use)(void *arg, uint64_t segment),
				void *arg)
{
	const uint64_t current = datalog_segment(d);
	auto_free uint32_t *no = NULL;
	size_t count = 0, k = 0;

	if (fdio_numbers(d->dirfd, &no, &count))
		return (struct span){0, 0};
	while (k + 1 < count && no[k] < current && !in_use(arg, no[k])) /* I2 */
		k++;
	return k ? (struct span){no[0], no[k - 1] - no[0] + 1} : (struct span){0, 0};
}

/* Unlink a segment without truncating it first, which a power failure could show.  The caller holds
 * both locks.  ERR_NOENT: it does not exist. */
static enum err unlink_segment(struct datalog *d, uint32_t no)
{
	struct segment *s = segment_of(d, no);
	char name[FDIO_NUMBER_LEN];
	struct stat st;

	assert(no < d->last); /* I2 */
	if (s && s->busy)
		return ERR_BUSY;
	if (s && pagecache_take_errors(s->fd, "data log", d->broken)) /* I3 */
		return ERR_IO;
	fdio_number(name, no);
	if (fstatat(d->dirfd, name, &st, 0) < 0 || unlinkat(d->dirfd, name, 0) < 0)
		return fdio_errno(errno);
	d->dir_dirty = true;
	d->bytes -= MIN((uint64_t)st.st_size, d->bytes);
	fdcache_forget(d->readers, no);
	if (s)
		s->dirty = false;
	close_done(d);
	return ERR_OK;
}

void datalog_drop(struct datalog *d, struct span segments)
{
	const uint64_t end = segments.off + segments.len;

	(void)pthread_mutex_lock(&d->sync_lock);
	for (uint64_t no = segments.off; no < end; no++) {
		(void)pthread_mutex_lock(&d->lock);
		const enum err e = unlink_segment(d, (uint32_t)no);

		(void)pthread_mutex_unlock(&d->lock);
		if (e == ERR_NOENT && no > segments.off) /* The last flush covers this gap. */
			continue;
		if (e && e != ERR_NOENT)
			break;
		/* A removal must be durable before the next one.  The next sync flushes the last.
		 */
		if (no + 1 < end && fdio_sync_dir(d->dirfd, "data log", d->broken))
			break;
	}
	(void)pthread_mutex_unlock(&d->sync_lock);
}

void datalog_end_segment(struct datalog *d, uint32_t bytes_min)
{
	(void)pthread_mutex_lock(&d->lock);
	if (d->open_count && d->open[d->open_count - 1].used >= bytes_min &&
	    roll(d) == ERR_NOSPC) { /* a full XFS creates no file; else it is written on */
		d->open[d->open_count - 1].ended = true;
		close_done(d);
	}
	(void)pthread_mutex_unlock(&d->lock);
}

uint64_t datalog_segment(struct datalog *d)
{
	(void)pthread_mutex_lock(&d->lock);
	const struct segment *s = d->open_count ? &d->open[d->open_count - 1] : NULL;
	uint64_t no = s && !s->ended ? s->no : (uint64_t)d->last + 1;
	(void)pthread_mutex_unlock(&d->lock);
	return no;
}

uint64_t datalog_unsynced(struct datalog *d)
{
	(void)pthread_mutex_lock(&d->lock);
	const uint64_t bytes = d->written - d->synced;

	(void)pthread_mutex_unlock(&d->lock);
	return bytes;
}

uint64_t datalog_bytes(struct datalog *d)
{
	(void)pthread_mutex_lock(&d->lock);
	uint64_t bytes = d->bytes;
	(void)pthread_mutex_unlock(&d->lock);
	return bytes;
}
