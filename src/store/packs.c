// SPDX-License-Identifier: MIT
/*
 * packs.c - append sealed pieces, find them again after a crash
 *
 * Pieces are written one after another under the lock, which costs a copy into the page cache: so
 * a pack never has a hole below a piece that somebody was told is written, and walking it finds
 * everything.  Sealing, the dear part, happens before and outside.
 *
 * A piece's name is the BLAKE2b hash of its sealed bytes, so a walk can verify each piece.  After a
 * bad or unreadable piece it continues at the next valid one, so damage costs only the pieces that
 * it touches.  Invalid bytes at the end of the last pack are a torn tail, and are cut off.  Nothing
 * is cut after a read error, which may be temporary.  A power cut can also leave a hole before the
 * tail, because the disk gets unflushed pages in any order.  The pieces around it become a void.
 *
 * A piece is given up in place: its header becomes that of a void, which proves itself by a hash of
 * its place and length; when that is durable, the blocks behind it go back to the file system.
 *
 * What holes cannot return is left to store/rewrite, which truncates and removes packs.  The last
 * pack is never removed, so no number is used twice.  A pack is ended after 256 KiB at the
 * earliest, or for a rewrite, so the 2^32 numbers last for about a petabyte of writes even then.
 *
 * A pack other than the last may be in a bucket instead (store/offload).  Reads and walks of such a
 * pack are passed on, and its blocks are not given up singly.
 *
 * I1  all packs but the last are durable
 * I2  the last pack is used bytes long
 */
#include "store/packs.h"
#include "base/format.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/pagecache.h"
#include "os/report.h"
#include "store/fdcache.h"
#include "store/size_record.h"
#include "store/writeback.h"
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/stat.h>

#define BLOCK 4096 /* of the file system, as a rule */
#define SEARCH_BYTES (256u << 10)
#define SMALL_PACKS 32 /* a small pack is this part of all packs */

struct packs {
	pthread_mutex_t lock;
	pthread_mutex_t sync_lock; /* taken before lock */
	int dirfd;
	uint32_t pack_bytes;
	atomic_bool *broken;
	struct fdcache *readers;
	uint32_t no; /* the last pack; 0: none yet */
	int fd; /* of the last pack, or -1 */
	uint64_t used;
	bool dirty, dir_dirty, look;
	bool has_torn_tail; /* the last pack may be longer than used */
	struct usage *usage;
	struct size_record record;
	struct offload *offload;
	_Atomic uint32_t limit; /* packs_limit() */
	_Atomic uint64_t small_min; /* packs_keep_small(); 0: not called */
	atomic_bool keeps_last; /* packs_keep_last() */
	atomic_bool no_holes; /* the file system has refused one */
};

/* Blocks that were reserved after the end of the file do not count. */
static uint64_t allocated_of(const struct stat *st)
{
	return MIN((uint64_t)st->st_size, (uint64_t)st->st_blocks * 512);
}

/* Take over the packs that earlier runs left. */
static enum err adopt(struct packs *p)
{
	char name[FDIO_NUMBER_LEN];
	uint32_t *no;
	size_t count;
	enum err e = fdio_numbers(p->dirfd, &no, &count);

	if (e)
		return e;
	for (size_t k = 0; !e && k < count; k++) {
		struct stat st = {0};
		auto_fd fd = -1;
		fdio_number(name, no[k]);
		fd = openat(p->dirfd, name, O_RDONLY | O_CLOEXEC);
		e = fd < 0 || fstat(fd, &st) < 0 ? report_sys("open pack file", name) : ERR_OK;
		p->used = (uint64_t)st.st_size;
		if (!e)
			e = usage_add(p->usage, no[k], p->used, allocated_of(&st));
		p->no = no[k];
	}
	free(no);
	if (e || p->no == 0)
		return e;
	fdio_number(name, p->no);
	p->fd = openat(p->dirfd, name, (p->look ? O_RDONLY : O_RDWR) | O_CLOEXEC);
	return p->fd < 0 ? report_sys("open pack file", name) : ERR_OK;
}

/* If the last pack was lost, begin the next one after all remote packs. */
static void pass_remote(struct packs *p)
{
	for (struct usage_pack pack = {.no = p->no ? p->no - 1 : 0};
	     usage_next_remote(p->usage, pack.no, &pack);) {
		fdio_cleanup(&p->fd);
		p->fd = -1;
		p->no = pack.no;
	}
}

enum err packs_open(int dirfd, uint32_t pack_bytes, bool look, atomic_bool *broken,
		    struct packs **ret)
{
	struct packs *p = calloc(1, sizeof(*p));

	if (!p) {
		(void)close(dirfd);
		return fail(ERR_NOMEM);
	}
	p->dirfd = dirfd;
	p->pack_bytes = pack_bytes;
	p->broken = broken;
	p->look = look;
	p->fd = -1;
	p->dirty = p->dir_dirty = true; /* a run that was killed may have left them unsynced */
	(void)pthread_mutex_init(&p->lock, NULL);
	(void)pthread_mutex_init(&p->sync_lock, NULL);
	p->usage = usage_new();
	enum err e = p->usage ? fdcache_new(dirfd, &p->readers) : fail(ERR_NOMEM);
	if (!e)
		e = adopt(p);
	if (!e)
		e = offload_open(dirfd, p->readers, p->usage, look, &p->offload);
	if (e) {
		packs_close(p);
		return e;
	}
	pass_remote(p);
	*ret = p;
	return ERR_OK;
}

void packs_close(struct packs *p)
{
	if (!p)
		return;
	if (p->fd >= 0)
		(void)close(p->fd);
	offload_close(p->offload);
	fdcache_free(p->readers);
	usage_free(p->usage);
	(void)close(p->dirfd);
	(void)pthread_mutex_destroy(&p->sync_lock);
	(void)pthread_mutex_destroy(&p->lock);
	free(p);
}

/* Remove what a refused append has left after the last block.  At its quota, btrfs refuses that
 * too.  The pack then stays as after a crash, and is neither continued nor ended until it works. */
static enum err cut_torn_tail(struct packs *p)
{
	uint64_t size;

	if (!p->has_torn_tail)
		return ERR_OK;
	if (fdio_size(p->fd, &size) || size != p->used) {
		if (ftruncate(p->fd, (off_t)p->used) < 0) {
			if (fdio_errno(errno) == ERR_NOSPC)
				return fail(ERR_NOSPC);
			atomic_store(p->broken, true);
			return report_sys("truncate the last pack file", NULL);
		}
		p->dirty = true;
	}
	p->has_torn_tail = false;
	return ERR_OK;
}

/* Leave the last pack, durable (I1), and begin the next; under the lock. */
static enum err roll(struct packs *p, uint32_t skipped)
{
	const enum err torn = cut_torn_tail(p);

	if (torn)
		return torn;
	char name[FDIO_NUMBER_LEN];

	if (UINT32_MAX - p->no <= skipped)
		return fail(ERR_FULL);
	const uint32_t next = p->no + 1 + skipped;

	if (p->fd >= 0) { /* also if it is not dirty: another thread's sync may be under way */
		enum err e = fdio_sync(p->fd, "pack file", p->broken);
		if (e)
			return e;
		p->dirty = false;
	}
	fdio_number(name, next);
	if (usage_add(p->usage, next, 0, 0))
		return fail(ERR_NOMEM);
	int fd = openat(p->dirfd, name, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
	if (fd < 0) {
		const enum err e = fdio_errno(errno);

		usage_remove(p->usage, next);
		return fail(e);
	}
	if (p->fd >= 0)
		(void)close(p->fd);
	p->fd = fd;
	p->no = next;
	fdcache_preopen(p->readers, next);
	p->used = 0;
	p->dir_dirty = true;
	size_record_update(&p->record, usage_extent(p->usage));
	return ERR_OK;
}

/* Cut the last pack to end; under the lock. */
static enum err cut_at(struct packs *p, uint64_t end)
{
	if (!p->look && ftruncate(p->fd, (off_t)end) < 0) {
		atomic_store(p->broken, true);
		return report_sys("truncate the last pack file", NULL);
	}
	struct usage_pack was;

	if (usage_next(p->usage, p->no - 1, &was))
		usage_truncate(p->usage, p->no, end,
			       was.allocated - MIN(was.allocated, p->used - MIN(p->used, end)));
	p->used = end;
	p->dirty = true;
	return ERR_OK;
}

/* Returns ERR_DAMAGED if the pack cannot be continued because it ends in a bad sector. */
static enum err append(struct packs *p, const uint8_t *head, struct bytes sealed, uint64_t *addr)
{
	uint64_t at = p->used, size = PACK_HEAD + (uint64_t)sealed.len;
	/* const is cast away for struct iovec alone, which serves readv() too */
	const struct iovec parts[2] = {
		{.iov_base = (void *)(uintptr_t)head, .iov_len = PACK_HEAD},
		{.iov_base = (void *)(uintptr_t)sealed.at, .iov_len = sealed.len}};
	enum err e = cut_torn_tail(p);

	if (e)
		return e;
	e = fdio_write(p->fd, parts, 2, at);
	if (e == ERR_NOSPC) {
		p->has_torn_tail = true;
		enum err undo = cut_torn_tail(p);
		return undo ? undo : e;
	}
	if (e && at % BLOCK && fdio_read(p->fd, &(uint8_t){0}, 1, at - 1) == ERR_DAMAGED)
		return ERR_DAMAGED;
	if (e) {
		atomic_store(p->broken, true);
		report(REPORT_ERROR,
		       "cannot write to a pack file: %s. The store is now read-only. Check the "
		       "disk, then run: peerfs daemon restart",
		       err_text(e));
		return fail(ERR_IO);
	}
	p->dirty = true;
	p->used += size;
	usage_append(p->usage, p->no, size);
	*addr = (uint64_t)p->no << 32 | (at + PACK_HEAD);
	return ERR_OK;
}

static bool is_full(struct packs *p, size_t len)
{
	if (p->fd < 0 || p->used + PACK_HEAD + len > p->pack_bytes)
		return true;
	if (p->keeps_last)
		return false;
	if (p->limit)
		return p->used && p->used + PACK_HEAD + len > p->limit;
	return p->small_min && p->used >= MAX(packs_bytes(p) / SMALL_PACKS, p->small_min);
}

enum err packs_write(struct packs *p, uint8_t kind, const struct hash *name, struct bytes sealed,
		     uint64_t *addr)
{
	struct pack_head h = {.kind = kind, .len = (uint32_t)sealed.len, .name = *name};
	uint8_t head[PACK_HEAD];
	enum err e = ERR_OK;

	if (sealed.len > p->pack_bytes - PACK_HEAD)
		return fail(ERR_TOOBIG);
	pack_head_encode(head, &h);
	(void)pthread_mutex_lock(&p->lock);
	if (atomic_load(p->broken))
		e = fail(ERR_IO);
	else if (is_full(p, sealed.len))
		e = roll(p, 0);
	if (!e)
		e = append(p, head, sealed, addr);
	if (e == ERR_DAMAGED && !(e = roll(p, 0)))
		e = append(p, head, sealed, addr);
	const size_t len = PACK_HEAD + sealed.len;
	const uint64_t start = p->used - len;
	const bool is_due = !e && writeback_completes_window(start, len);
	/* Another thread may close the pack during the wait. */
	auto_fd fd = is_due ? fcntl(p->fd, F_DUPFD_CLOEXEC, 0) : -1;

	(void)pthread_mutex_unlock(&p->lock);
	if (fd >= 0)
		writeback_pace(fd, start, len);
	return e;
}

static enum err read_local(struct packs *p, uint64_t addr, void *to, size_t len, bool from_disk)
{
	size_t got;
	int fd;
	enum err e = fdcache_borrow(p->readers, (uint32_t)(addr >> 32), &fd);

	if (e)
		return e == ERR_NOENT || errno == EIO ? fail(ERR_DAMAGED) : e;
	e = (from_disk ? fdio_read_disk : fdio_read_some)(fd, to, len, addr & UINT32_MAX, &got);
	fdcache_back(p->readers, fd);
	return !e && got < len ? fail(ERR_DAMAGED) : e;
}

static enum err read_block(struct packs *p, uint64_t addr, void *to, size_t len, bool from_disk)
{
	const uint32_t no = (uint32_t)(addr >> 32);

	if (!offload_is_remote(p->offload, no)) {
		const enum err e = read_local(p, addr, to, len, from_disk);

		if (!offload_is_remote(p->offload, no)) /* or it may have read a sparse copy */
			return e;
	}
	return offload_read(p->offload, addr, to, len);
}

enum err packs_read(struct packs *p, uint64_t addr, void *to, size_t len)
{
	return read_block(p, addr, to, len, false);
}

enum err packs_read_disk(struct packs *p, uint64_t addr, void *to, size_t len)
{
	return read_block(p, addr, to, len, true);
}

enum err packs_redo_writes(struct packs *p, uint64_t from)
{
	const uint64_t offset = from >> 32 == p->no ? from & UINT32_MAX : 0; /* I1 */

	return p->fd < 0 ? ERR_OK : pagecache_redo(p->fd, offset, PAGECACHE_END, p->broken);
}

/* Bring the record of the size up to date, and make it durable. */
static void sync_record(struct packs *p)
{
	(void)pthread_mutex_lock(&p->lock);
	size_record_update(&p->record, usage_extent(p->usage));
	const bool is_dirty = size_record_take_dirty(&p->record);

	(void)pthread_mutex_unlock(&p->lock);
	if (is_dirty)
		size_record_flush(&p->record);
}

enum err packs_sync(struct packs *p)
{
	enum err e = ERR_OK;

	(void)pthread_mutex_lock(&p->sync_lock);
	(void)pthread_mutex_lock(&p->lock);
	bool dir = p->dir_dirty, file = p->dirty && p->fd >= 0;
	/* A descriptor of our own: the pack may be left and closed while we sync it. */
	auto_fd fd = file ? fcntl(p->fd, F_DUPFD_CLOEXEC, 0) : -1;
	if (file && fd < 0)
		e = report_sys("flush a pack file", NULL);
	else
		p->dir_dirty = p->dirty = false;
	(void)pthread_mutex_unlock(&p->lock);
	if (!e && atomic_load(p->broken))
		e = fail(ERR_IO);
	if (!e && dir)
		e = fdio_sync_dir(p->dirfd, "packs", p->broken);
	if (!e)
		sync_record(p);
	if (!e && file)
		e = fdio_sync(fd, "pack file", p->broken);
	(void)pthread_mutex_unlock(&p->sync_lock);
	return e;
}

/* ---- the record of the size ---- */

void packs_open_record(struct packs *p, int store)
{
	assert(!p->look);
	size_record_open(&p->record, store, usage_extent(p->usage));
}

bool packs_are_trusted(struct packs *p)
{
	(void)pthread_mutex_lock(&p->lock);
	const bool is_trusted = p->record.is_trusted;

	(void)pthread_mutex_unlock(&p->lock);
	return is_trusted;
}

void packs_trust(struct packs *p)
{
	(void)pthread_mutex_lock(&p->lock);
	size_record_trust(&p->record, usage_extent(p->usage));
	(void)pthread_mutex_unlock(&p->lock);
	sync_record(p);
}

void packs_distrust(struct packs *p)
{
	(void)pthread_mutex_lock(&p->lock);
	size_record_distrust(&p->record);
	(void)pthread_mutex_unlock(&p->lock);
}

/* ---- giving up ---- */

static struct hash void_name(uint64_t at, uint32_t len)
{
	uint8_t place[16];
	struct hash name;

	bytes_put_be64(place, at);
	bytes_put_be64(place + 8, len);
	hash_blake(BYTES_OF(place), &name);
	return name;
}

void packs_encode_void(uint8_t head[PACK_HEAD], uint64_t at, uint32_t len)
{
	pack_head_encode(head, &(struct pack_head){PACK_VOID, len, void_name(at, len)});
}

int packs_compare(const void *a, const void *b)
{
	const struct pack_piece *x = a, *y = b;

	return (x->addr > y->addr) - (x->addr < y->addr);
}

static bool stands(int fd, const struct pack_piece *piece)
{
	uint8_t head[PACK_HEAD];
	struct pack_head h;

	return !fdio_read(fd, head, PACK_HEAD, (piece->addr & UINT32_MAX) - PACK_HEAD) &&
	       !pack_head_decode(head, &h) && h.len == piece->len &&
	       memcmp(&h.name, &piece->name, sizeof(h.name)) == 0;
}

/* Neighbours become one void, but none across the place where a walk may begin; len 0: it is none.
 */
static enum err mark_voids(int fd, struct pack_piece *at, size_t count, uint64_t walked)
{
	struct pack_piece *run = NULL;
	enum err e = ERR_OK;

	for (struct pack_piece *p = at; p < at + count; p++) {
		const bool is = stands(fd, p);
		const bool joins = is && run && run->addr + run->len + PACK_HEAD == p->addr &&
				   p->addr + p->len <= walked;
		if (joins)
			run->len += PACK_HEAD + p->len;
		if (is && !joins)
			run = p;
		else
			p->len = 0;
	}
	for (struct pack_piece *p = at; p < at + count; p++) {
		const uint64_t off = (p->addr & UINT32_MAX) - PACK_HEAD;
		uint8_t head[PACK_HEAD];
		if (!p->len)
			continue;
		packs_encode_void(head, off, p->len);
		if (!e)
			e = fdio_write(fd, &(struct iovec){head, PACK_HEAD}, 1, off);
		if (e)
			p->len = 0;
	}
	return e;
}

/*
 * Punch a hole, and record what the file system has released.  A failure is no error, because a
 * rewrite returns the space in that case.  Returns false if further holes would fail too.
 */
static bool punch(struct packs *p, uint32_t no, int fd, uint64_t from, uint64_t to)
{
	const bool last = no == packs_last(p);
	struct stat before, after;

	if (last) /* or appends would disturb the measurement */
		(void)pthread_mutex_lock(&p->lock);
	const bool done = fstat(fd, &before) == 0 &&
			  fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, (off_t)from,
				    (off_t)(to - from)) == 0 &&
			  fstat(fd, &after) == 0;

	if (!done && errno == EOPNOTSUPP)
		p->no_holes = true;
	if (last)
		(void)pthread_mutex_unlock(&p->lock);
	if (done && after.st_blocks < before.st_blocks)
		usage_punch(p->usage, no,
			    MIN((uint64_t)(before.st_blocks - after.st_blocks) * 512, to - from));
	return done;
}

static enum err free_in(struct packs *p, struct pack_piece *at, size_t count, uint64_t walked)
{
	const uint32_t no = (uint32_t)(at->addr >> 32);
	char name[FDIO_NUMBER_LEN];

	fdio_number(name, no);
	auto_fd fd = openat(p->dirfd, name, O_RDWR | O_CLOEXEC);
	if (fd < 0)
		return errno == ENOENT ? ERR_OK : report_sys("open pack file", name);
	/* On a full disk, the holes of the voids that were written make room for the others. */
	const enum err marking = mark_voids(fd, at, count, walked);
	const enum err e =
		marking && marking != ERR_NOSPC ? marking : fdio_sync(fd, "pack file", p->broken);

	for (size_t k = 0; k < count && !e; k++) {
		const uint64_t off = at[k].addr & UINT32_MAX;
		const uint64_t from = (off + BLOCK - 1) / BLOCK * BLOCK,
			       to = (off + at[k].len) / BLOCK * BLOCK;
		if (from < to && !punch(p, no, fd, from, to))
			break;
	}
	return e ? e : marking;
}

enum err packs_free(struct packs *p, struct pack_piece *at, size_t count, uint64_t walked)
{
	enum err e = p->look ? fail(ERR_ROFS) : ERR_OK;

	qsort(at, count, sizeof(*at), packs_compare);
	for (size_t from = 0, to = 0; from < count && !e; from = to) {
		while (to < count && at[to].addr >> 32 == at[from].addr >> 32)
			to++;
		if (!offload_is_remote(p->offload, (uint32_t)(at[from].addr >> 32)))
			e = free_in(p, at + from, to - from, walked);
	}
	return e;
}

/* Find the range before block k of those that stay, or after the last one.  It may be empty. */
static struct span gap_before(const struct pack_piece *keep, size_t count, size_t k, uint64_t size)
{
	const uint64_t from = k ? (keep[k - 1].addr & UINT32_MAX) + keep[k - 1].len : 0;
	const uint64_t to = k < count ? (keep[k].addr & UINT32_MAX) - PACK_HEAD : size;

	return (struct span){from, to - MIN(from, to)};
}

/* A hole also clears the parts of the disk blocks at its edges. */
static enum err clear_range(struct packs *p, uint32_t no, int fd, uint64_t from, uint64_t to)
{
	static const uint8_t zeros[16 * BLOCK];
	enum err e = ERR_OK;

	if (from == to || (!p->no_holes && punch(p, no, fd, from, to)))
		return ERR_OK;
	for (; from < to && !e; from += sizeof(zeros)) {
		const struct iovec part = {(void *)(uintptr_t)zeros, MIN(sizeof(zeros), to - from)};

		e = fdio_write(fd, &part, 1, from);
	}
	return e;
}

enum err packs_wipe(struct packs *p, uint32_t no, const struct pack_piece *keep, size_t count)
{
	char name[FDIO_NUMBER_LEN];
	uint64_t size = 0;

	assert(!p->look && no < packs_last(p));
	fdio_number(name, no);
	auto_fd fd = openat(p->dirfd, name, O_RDWR | O_CLOEXEC);
	enum err e = fd < 0 ? fail(fdio_errno(errno)) : fdio_size(fd, &size);

	if (offload_is_remote(p->offload, no))
		return ERR_OK;
	/* The voids are durable first, or a crash could leave a pack that looks damaged. */
	for (size_t k = 0; k <= count && !e; k++) {
		const struct span gap = gap_before(keep, count, k, size);
		uint8_t head[PACK_HEAD];

		if (gap.len <= PACK_HEAD)
			continue;
		packs_encode_void(head, gap.off, (uint32_t)(gap.len - PACK_HEAD));
		e = fdio_write(fd, &(struct iovec){head, PACK_HEAD}, 1, gap.off);
	}
	if (!e)
		e = fdio_sync(fd, "pack file", p->broken);
	for (size_t k = 0; k <= count && !e; k++) {
		const struct span gap = gap_before(keep, count, k, size);

		e = clear_range(p, no, fd, gap.off + (gap.len > PACK_HEAD ? PACK_HEAD : 0),
				gap.off + gap.len);
	}
	return e ? e : fdio_sync(fd, "pack file", p->broken);
}

/* ---- for rewriting ---- */

uint32_t packs_last(struct packs *p)
{
	(void)pthread_mutex_lock(&p->lock);
	const uint32_t no = p->no;

	(void)pthread_mutex_unlock(&p->lock);
	return no;
}

enum err packs_skip(struct packs *p, uint32_t count, uint32_t *first)
{
	(void)pthread_mutex_lock(&p->lock);
	*first = p->no + 1;
	const enum err e = p->look ? fail(ERR_ROFS) : roll(p, count);

	(void)pthread_mutex_unlock(&p->lock);
	return e;
}

enum err packs_roll(struct packs *p)
{
	uint32_t first;

	return packs_skip(p, 0, &first);
}

void packs_limit(struct packs *p, uint32_t bytes)
{
	p->limit = bytes;
}

void packs_keep_last(struct packs *p)
{
	p->keeps_last = true;
}

bool packs_can_punch(const struct packs *p)
{
	return !p->no_holes;
}

void packs_keep_small(struct packs *p, uint64_t min_bytes)
{
	p->small_min = min_bytes;
}

enum err packs_truncate(struct packs *p, uint64_t end)
{
	const uint32_t no = (uint32_t)(end >> 32);
	char name[FDIO_NUMBER_LEN];
	struct stat st;

	assert(!p->look && no < packs_last(p));
	if (offload_is_remote(p->offload, no))
		return ERR_OK;
	fdio_number(name, no);
	auto_fd fd = openat(p->dirfd, name, O_RDWR | O_CLOEXEC);
	if (fd < 0 || ftruncate(fd, (off_t)(end & UINT32_MAX)) < 0 || fstat(fd, &st) < 0)
		return fail(fdio_errno(errno));
	(void)fdatasync(fd); /* as in remove_local() */
	usage_truncate(p->usage, no, (uint64_t)st.st_size, allocated_of(&st));
	sync_record(p);
	return ERR_OK;
}

/*
 * The removal is durable before it is recorded.  Otherwise a pack that came back after a power
 * failure could hide the loss of another one.  A failed flush does not stop the store, because such
 * a pack is found dead again.  The flush has its own descriptor, so packs_sync() misses no error.
 */
static enum err remove_local(struct packs *p, uint32_t no)
{
	char name[FDIO_NUMBER_LEN];

	fdio_number(name, no);
	if (unlinkat(p->dirfd, name, 0) < 0 && errno != ENOENT)
		return fail(fdio_errno(errno));
	fdcache_forget(p->readers, no);
	auto_fd dir = openat(p->dirfd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (dir >= 0)
		(void)dirsync_fd(dir);
	usage_remove(p->usage, no);
	return ERR_OK;
}

enum err packs_remove(struct packs *p, uint32_t no)
{
	assert(!p->look && no < packs_last(p));
	const enum err e = offload_is_remote(p->offload, no) ? offload_retire(p->offload, no)
							     : remove_local(p, no);

	sync_record(p);
	return e;
}

bool packs_has(struct packs *p, const struct pack_piece *piece)
{
	int fd;

	if (fdcache_borrow(p->readers, (uint32_t)(piece->addr >> 32), &fd))
		return false;
	const bool has = stands(fd, piece);

	fdcache_back(p->readers, fd);
	return has;
}

/* ---- walking ---- */

struct walk {
	int fd;
	uint64_t size;
	uint64_t damaged; /* bytes */
	bool last; /* pack: it may be torn */
	bool verify;
	bool has_gaps; /* a part was unreadable */
	uint8_t *b; /* of a piece */
	size_t room;
};

/* The piece whose header is at offset at.  ERR_MALFORMED: there is none that is sound. */
static enum err piece_at(struct walk *w, uint64_t at, bool verify, struct pack_head *ret)
{
	uint8_t head[PACK_HEAD];
	struct pack_head h;
	struct hash name;

	if (w->size - at < PACK_HEAD)
		return ERR_MALFORMED;
	enum err e = fdio_read_padded(w->fd, head, PACK_HEAD, at, &w->has_gaps);
	if (!e)
		e = pack_head_decode(head, &h);
	if (e)
		return e;
	if (w->size - at - PACK_HEAD < h.len)
		return ERR_MALFORMED;
	if (h.kind == PACK_VOID) {
		name = void_name(at, h.len);
		if (memcmp(name.b, h.name.b, HASH_LEN) != 0)
			return ERR_MALFORMED;
	} else if (verify) {
		if (h.len > w->room) {
			free(w->b);
			w->b = malloc(h.len);
			w->room = w->b ? h.len : 0;
			if (!w->b)
				return fail(ERR_NOMEM);
		}
		e = fdio_read_padded(w->fd, w->b, h.len, at + PACK_HEAD, &w->has_gaps);
		if (e)
			return e;
		hash_blake((struct bytes){w->b, h.len}, &name);
		if (memcmp(name.b, h.name.b, HASH_LEN) != 0)
			return ERR_MALFORMED;
	}
	*ret = h;
	return ERR_OK;
}

/* The first piece at or behind offset from that proves itself; *at: the size if there is none. */
static enum err search(struct walk *w, uint64_t from, uint64_t *at)
{
	uint8_t *b = malloc(SEARCH_BYTES);
	enum err e = b ? ERR_OK : fail(ERR_NOMEM);

	*at = w->size;
	for (uint64_t off = from; !e && *at == w->size && w->size - off >= PACK_HEAD;) {
		const size_t got = (size_t)MIN(w->size - off, (uint64_t)SEARCH_BYTES);

		e = fdio_read_padded(w->fd, b, got, off, &w->has_gaps);
		if (e)
			break;
		size_t last = got - PACK_HEAD;
		for (size_t k = 0; k <= last; k++) {
			struct pack_head h;
			if (b[k] != 'P' || pack_head_decode(b + k, &h))
				continue;
			e = piece_at(w, off + k, true, &h);
			if (e == ERR_MALFORMED)
				e = ERR_OK;
			else if (!e)
				*at = off + k;
			if (e || *at != w->size)
				break;
		}
		off += last + 1;
	}
	free(b);
	return e;
}

/* Return true if a part of a range never reached the disk. */
static bool has_hole(int fd, uint64_t from, uint64_t to)
{
	/* An unwritten extent counts as data while its pages are cached. */
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	const off_t hole = lseek(fd, (off_t)from, SEEK_HOLE);

	return hole >= 0 && (uint64_t)hole < to;
}

/* Make a void of a range of the last pack.  If that fails, the next walk finds the range again. */
static void void_range(struct packs *p, uint32_t no, uint64_t from, uint64_t to)
{
	uint8_t head[PACK_HEAD];

	assert(to - from >= PACK_HEAD);
	packs_encode_void(head, from, (uint32_t)(to - from - PACK_HEAD));
	(void)pthread_mutex_lock(&p->lock);
	if (!p->look && p->no == no &&
	    !fdio_write(p->fd, &(struct iovec){head, PACK_HEAD}, 1, from))
		p->dirty = true;
	(void)pthread_mutex_unlock(&p->lock);
}

/* Return true if the invalid bytes before a valid piece are an interrupted write. */
static bool is_torn_range(const struct walk *w, uint64_t from, uint64_t to)
{
	if (!w->last) /* I1 */
		return false;
	if (w->has_gaps) /* A read has failed. */
		return false;
	return to - from >= PACK_HEAD && has_hole(w->fd, from, to);
}

/* Pieces [from, bad) are fine, at bad there is none: *next says where to go on. */
static enum err skip_bad(struct packs *p, struct walk *w, uint32_t no, uint64_t bad, uint64_t *next)
{
	enum err e = search(w, bad + 1, next);

	if (e)
		return e;
	if (*next < w->size && is_torn_range(w, bad, *next)) {
		report(REPORT_WARN, "pack file %08x has an interrupted write: %s %s", no,
		       p->look ? "ignored" : "discarded", format_bytes(*next - bad).text);
		void_range(p, no, bad, *next);
		return ERR_OK;
	}
	if (*next < w->size || !w->last || w->has_gaps) {
		w->damaged += *next - bad;
		report(REPORT_ERROR,
		       "pack file %08x is damaged from offset %llu to %llu. To repair it from "
		       "other computers, run: peerfs scrub",
		       no, (unsigned long long)bad, (unsigned long long)*next);
		return ERR_OK;
	}
	(void)pthread_mutex_lock(&p->lock);
	if (p->no == no && p->used == w->size) {
		report(REPORT_WARN, "pack file %08x ends with an interrupted write: %s the last %s",
		       no, p->look ? "ignored" : "discarded", format_bytes(w->size - bad).text);
		e = cut_at(p, bad);
	}
	(void)pthread_mutex_unlock(&p->lock);
	w->size = *next = bad;
	return e;
}

struct visit { /* of each piece */
	enum err (*show)(void *arg, uint64_t addr, const struct pack_head *h);
	void *arg;
	bool verify; /* also those that no crash can have torn */
	bool only_local;
	uint64_t damaged; /* result: bytes */
};

static enum err walk_table(struct packs *p, uint32_t no, uint64_t from, struct visit *v,
			   uint64_t *end)
{
	const uint64_t start = (uint64_t)no << 32;
	auto_tablefile f = {0};
	enum err e = offload_table(p->offload, no, &f);

	*end = start | from;
	if (e == ERR_DAMAGED) {
		v->damaged++;
		report(REPORT_ERROR,
		       "the table of pack %08x, which is in the bucket, is damaged. To read it "
		       "from "
		       "there again, repeat peerfs bucket set with --take-over",
		       no);
		return ERR_OK;
	}
	if (e)
		return e;
	for (uint32_t k = pack_table_find(&f.table, (uint32_t)from); k < f.table.count && !e; k++) {
		const struct pack_table_entry entry = pack_table_at(&f.table, k);

		e = v->show(v->arg, start | (entry.offset + PACK_HEAD), &entry.head);
	}
	*end = start | f.table.pack_bytes;
	return e;
}

static enum err walk_pack(struct packs *p, uint32_t no, uint64_t from, struct visit *v,
			  uint64_t *end)
{
	struct walk w = {0};

	if (offload_is_remote(p->offload, no))
		return v->only_local ? ERR_OK : walk_table(p, no, from, v, end);
	(void)pthread_mutex_lock(&p->lock);
	w.last = no == p->no;
	w.size = p->used;
	(void)pthread_mutex_unlock(&p->lock);
	w.verify = w.last || v->verify;
	enum err e = fdcache_borrow(p->readers, no, &w.fd);
	if (e)
		return e;
	if (!w.last)
		e = fdio_size(w.fd, &w.size);
	if (!e && from > w.size)
		e = fail(ERR_DAMAGED); /* what was made from it is newer than the pack */
	while (!e && from < w.size) {
		struct pack_head h;
		e = piece_at(&w, from, w.verify, &h);
		if (e == ERR_MALFORMED) {
			e = skip_bad(p, &w, no, from, &from);
			continue;
		}
		if (e)
			break; /* nothing is known of its length */
		if (h.kind != PACK_VOID)
			e = v->show(v->arg, (uint64_t)no << 32 | (from + PACK_HEAD), &h);
		from += PACK_HEAD + (uint64_t)h.len;
	}
	*end = (uint64_t)no << 32 | from;
	v->damaged += w.damaged;
	fdcache_back(p->readers, w.fd);
	free(w.b);
	return e;
}

static enum err walk_all(struct packs *p, uint64_t from, struct visit *v, uint64_t *end)
{
	const uint32_t first = (uint32_t)(from >> 32);
	struct usage_pack pack = {.no = first ? first - 1 : 0};
	uint64_t at = from;
	enum err e = from && packs_last(p) < MAX(first, 1u) ? fail(ERR_DAMAGED) : ERR_OK;

	while (!e && usage_next_any(p->usage, pack.no, &pack))
		e = walk_pack(p, pack.no, pack.no == first ? from & UINT32_MAX : 0, v, &at);
	if (e)
		return e;
	*end = at;
	return ERR_OK;
}

enum err packs_walk(struct packs *p, uint64_t from,
		    enum err (*show)(void *arg, uint64_t addr, const struct pack_head *h),
		    void *arg, uint64_t *end)
{
	struct visit v = {.show = show, .arg = arg, .verify = true};

	return walk_all(p, from, &v, end);
}

static enum err visit_one(struct packs *p, uint32_t no, struct visit v, uint64_t *damaged)
{
	uint64_t end;

	assert(no < packs_last(p)); /* the end of the last one may be cut off */
	const enum err e = walk_pack(p, no, 0, &v, &end);

	*damaged = v.damaged;
	return e;
}

enum err packs_walk_one(struct packs *p, uint32_t no,
			enum err (*show)(void *arg, uint64_t addr, const struct pack_head *h),
			void *arg, uint64_t *damaged)
{
	return visit_one(p, no, (struct visit){.show = show, .arg = arg, .verify = true}, damaged);
}

enum err packs_list_one(struct packs *p, uint32_t no,
			enum err (*show)(void *arg, uint64_t addr, const struct pack_head *h),
			void *arg, uint64_t *damaged)
{
	return visit_one(p, no, (struct visit){.show = show, .arg = arg}, damaged);
}

struct counting {
	uint64_t *count;
	const struct pack_watch *watch;
};

static enum err count_piece(void *arg, uint64_t addr, const struct pack_head *h)
{
	const struct counting *c = arg;

	(void)addr;
	++*c->count;
	if (c->watch)
		c->watch->on_piece(c->watch->arg, PACK_HEAD + (uint64_t)h->len);
	return ERR_OK;
}

enum err packs_verify(struct packs *p, const struct pack_watch *watch, uint64_t *sound,
		      uint64_t *damaged)
{
	struct counting counting = {sound, watch};
	struct visit v = {
		.show = count_piece, .arg = &counting, .verify = true, .only_local = true};
	uint64_t end;

	*sound = 0;
	enum err e = walk_all(p, 0, &v, &end);
	*damaged = v.damaged;
	return e;
}

/* Each pack ends in a partly used disk block.  That adds up when a small cache has many packs. */
uint64_t packs_bytes(struct packs *p)
{
	const struct usage_totals t = usage_totals(p->usage);
	const uint32_t local = t.packs - t.remote_packs;

	return t.allocated + t.cached + (local ? local - 1 : 0) * (uint64_t)BLOCK;
}

struct offload *packs_offload(struct packs *p)
{
	return p->offload;
}

struct usage *packs_usage(struct packs *p)
{
	return p->usage;
}
