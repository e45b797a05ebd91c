// SPDX-License-Identifier: MIT
/*
 * offload.c - the local side of the packs that are in a bucket: their tables and cached copies
 *
 * The cached copy of a pack is a sparse file with the pack's name and layout.  It is never flushed,
 * and nothing records which parts it has.  A block is cached if its header is there and its hash
 * matches, so a hole, a torn write and corruption all mean only that it is downloaded again.  An
 * uploaded pack stays as its own cached copy.  Eviction removes whole files.
 *
 * I1  A pack's file is written or removed as a cache only under the mutex, and only while the
 *     pack is remote.
 */
#include "store/offload.h"
#include "os/clock.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include <fcntl.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define DISK_MARGIN (UINT64_C(64) << 20) /* above keep_free, for new packs */
#define ANSWER_MS 2000 /* for so long after an answer of the bucket, packs may be evicted */

struct offload {
	int dirfd;
	struct fdcache *readers;
	struct usage *usage;
	bool look;
	atomic_bool has_remote; /* a pack is or was remote */
	struct offload_source *_Atomic source;
	_Atomic uint64_t cache_size, keep_free;
	_Atomic uint64_t restores;
	_Atomic int64_t answered_ms; /* by the wall clock, which also runs during a suspend */
	atomic_bool awaits_answer;
	pthread_mutex_t mutex; /* I1 */
};

/* Let the first evictions after a start follow the times of the files. */
static void date_cached_copies(struct offload *o)
{
	for (struct usage_pack p = {0}; usage_next_remote(o->usage, p.no, &p);) {
		char name[FDIO_NUMBER_LEN];
		struct stat st;

		fdio_number(name, p.no);
		if (p.cached && fstatat(o->dirfd, name, &st, 0) == 0)
			usage_touch(o->usage, p.no, (int64_t)MAX(st.st_atime, st.st_mtime) * 1000);
	}
}

enum err offload_open(int dirfd, struct fdcache *readers, struct usage *usage, bool look,
		      struct offload **ret)
{
	const enum err e = tablefile_scan(dirfd, usage);

	if (e)
		return e;
	struct offload *o = calloc(1, sizeof(*o));

	if (!o)
		return fail(ERR_NOMEM);
	o->dirfd = dirfd;
	o->readers = readers;
	o->usage = usage;
	o->look = look;
	o->has_remote = usage_totals(usage).remote_packs > 0;
	(void)pthread_mutex_init(&o->mutex, NULL);
	date_cached_copies(o);
	*ret = o;
	return ERR_OK;
}

void offload_close(struct offload *o)
{
	if (o)
		(void)pthread_mutex_destroy(&o->mutex);
	free(o);
}

int offload_dirfd(const struct offload *o)
{
	return o->dirfd;
}

void offload_set_source(struct offload *o, struct offload_source *s)
{
	o->source = s;
}

static bool find_remote(struct offload *o, uint32_t no, struct usage_pack *ret)
{
	return o->has_remote && usage_get(o->usage, no, ret) && ret->remote;
}

bool offload_is_remote(struct offload *o, uint32_t no)
{
	struct usage_pack p;

	return find_remote(o, no, &p);
}

enum err offload_table(struct offload *o, uint32_t no, struct tablefile *ret)
{
	struct usage_pack p;

	return find_remote(o, no, &p) ? tablefile_load(o->dirfd, &p, ret) : ERR_NOENT;
}

/* ---- reading ---- */

/* Read a cached block's header, and the block too unless to is NULL. */
static bool read_copy(struct offload *o, uint64_t addr, void *to, size_t len, struct pack_head *ret)
{
	const uint64_t offset = addr & UINT32_MAX;
	uint8_t head[PACK_HEAD];
	struct usage_pack p;
	int fd;

	if (offset < PACK_HEAD || !usage_get(o->usage, (uint32_t)(addr >> 32), &p) ||
	    (p.remote && !p.cached) || fdcache_borrow(o->readers, p.no, &fd))
		return false;
	const bool found = !fdio_read(fd, head, PACK_HEAD, offset - PACK_HEAD) &&
			   !pack_head_decode(head, ret) && ret->kind != PACK_VOID &&
			   ret->len == len && (!to || !fdio_read(fd, to, len, offset));

	fdcache_back(o->readers, fd);
	return found;
}

bool offload_is_cached(struct offload *o, uint64_t addr, size_t len)
{
	struct pack_head head;

	return read_copy(o, addr, NULL, len, &head);
}

bool offload_read_cached(struct offload *o, uint64_t addr, void *to, size_t len)
{
	struct pack_head head;
	struct hash name;

	if (!read_copy(o, addr, to, len, &head))
		return false;
	hash_blake((struct bytes){to, len}, &name);
	return memcmp(&name, &head.name, sizeof(name)) == 0;
}

enum err offload_read(struct offload *o, uint64_t addr, void *to, size_t len)
{
	struct offload_source *source = o->source;
	const enum err e = source ? source->read(source, addr, to, len) : ERR_UNREACHABLE;

	if (e && !offload_read_cached(o, addr, to, len))
		return e;
	usage_touch(o->usage, (uint32_t)(addr >> 32), clock_wall_ms());
	return ERR_OK;
}

/* ---- the cache ---- */

void offload_set_limits(struct offload *o, uint64_t cache_size, uint64_t keep_free)
{
	o->cache_size = cache_size;
	o->keep_free = keep_free;
}

void offload_note_answer(struct offload *o, bool has_succeeded)
{
	o->answered_ms = has_succeeded ? clock_wall_ms() : 0;
	if (has_succeeded && o->awaits_answer)
		(void)offload_make_room(o, 0);
	o->awaits_answer = false;
}

bool offload_awaits_answer(struct offload *o)
{
	return o->awaits_answer;
}

static bool evict(struct offload *o, uint32_t no)
{
	char name[FDIO_NUMBER_LEN];

	fdio_number(name, no);
	if (unlinkat(o->dirfd, name, 0) < 0 && errno != ENOENT)
		return false;
	fdcache_forget(o->readers, no);
	usage_set_cached(o->usage, no, 0);
	return true;
}

/* Return how much must be evicted before bytes more are within the limits. */
static uint64_t excess_of(struct offload *o, uint64_t bytes)
{
	const struct usage_totals t = usage_totals(o->usage);
	const uint64_t size = o->cache_size, used = t.allocated + t.cached + bytes;
	const uint64_t over_size = size ? used - MIN(used, size) : 0;
	struct statvfs disk;

	if (fstatvfs(o->dirfd, &disk) < 0 || !disk.f_blocks)
		return over_size;
	const uint64_t margin = MIN(DISK_MARGIN, (uint64_t)disk.f_blocks * disk.f_frsize / 8);
	const uint64_t wanted = o->keep_free + margin + bytes;

	return MAX(over_size, wanted - MIN(wanted, (uint64_t)disk.f_bavail * disk.f_frsize));
}

/* The disk is measured once, because some file systems report freed space late. */
static bool make_room(struct offload *o, uint64_t bytes)
{
	const bool has_answered = llabs(clock_wall_ms() - o->answered_ms) < ANSWER_MS;
	struct usage_pack p;

	for (uint64_t excess = excess_of(o, bytes); excess; excess -= MIN(excess, p.cached)) {
		if (!usage_least_recent(o->usage, &p))
			return false;
		if (!has_answered)
			o->awaits_answer = true;
		if (!has_answered || !evict(o, p.no))
			return false;
	}
	return true;
}

bool offload_make_room(struct offload *o, uint64_t bytes)
{
	if (!o->has_remote || o->look)
		return false;
	(void)pthread_mutex_lock(&o->mutex);
	const bool fits = make_room(o, bytes);

	(void)pthread_mutex_unlock(&o->mutex);
	return fits;
}

/* Write to the file of a remote pack, and account for its size. */
static enum err write_copy(struct offload *o, uint32_t no, int fd, uint32_t offset,
			   struct bytes range)
{
	const struct iovec all = {(void *)(uintptr_t)range.at, range.len};
	const enum err e = range.len ? fdio_write(fd, &all, 1, offset) : ERR_OK;
	struct stat st;

	if (fstat(fd, &st) == 0) /* at least 1, so that an empty file is evicted too */
		usage_set_cached(o->usage, no, MAX((uint64_t)st.st_blocks * 512, UINT64_C(1)));
	usage_touch(o->usage, no, clock_wall_ms());
	return e;
}

static int open_copy(struct offload *o, uint32_t no)
{
	char name[FDIO_NUMBER_LEN];

	fdio_number(name, no);
	return openat(o->dirfd, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
}

uint64_t offload_restores(struct offload *o)
{
	return o->restores;
}

void offload_cache(struct offload *o, uint32_t no, uint32_t offset, struct bytes range,
		   uint64_t restores)
{
	if (o->look)
		return;
	(void)pthread_mutex_lock(&o->mutex);
	o->answered_ms = clock_wall_ms();
	const bool is_current = restores == o->restores && offload_is_remote(o, no);
	auto_fd fd = is_current && make_room(o, range.len) ? open_copy(o, no) : -1;

	if (fd >= 0)
		(void)write_copy(o, no, fd, offset, range);
	(void)pthread_mutex_unlock(&o->mutex);
}

/* ---- moving packs ---- */

static enum err set_remote(struct offload *o, const struct pack_table *t, uint32_t no)
{
	struct usage_pack local;

	o->has_remote = true;
	o->answered_ms = clock_wall_ms();
	const enum err e =
		usage_set_remote(o->usage, no, t->pack_bytes,
				 usage_get(o->usage, no, &local) ? local.live : t->pack_bytes);
	usage_touch(o->usage, no, clock_wall_ms());
	return e;
}

enum err offload_commit(struct offload *o, const struct pack_table *t, uint32_t no)
{
	const enum err e = tablefile_commit(o->dirfd, t, no);

	return e ? e : set_remote(o, t, no);
}

enum err offload_adopt(struct offload *o, const struct pack_table *t, uint32_t no)
{
	const enum err e = tablefile_adopt(o->dirfd, t, no);

	return e ? e : set_remote(o, t, no);
}

/* The cached copy goes first.  Without the table it would count as a damaged local pack. */
static enum err retire(struct offload *o, uint32_t no)
{
	struct usage_pack p;

	if (!find_remote(o, no, &p))
		return ERR_NOENT;
	if (!evict(o, no) || dirsync_fd(o->dirfd) < 0)
		return fail(fdio_errno(errno));
	const enum err e = tablefile_retire(o->dirfd, &p);

	if (!e)
		usage_remove(o->usage, no);
	return e;
}

enum err offload_retire(struct offload *o, uint32_t no)
{
	(void)pthread_mutex_lock(&o->mutex);
	const enum err e = retire(o, no);

	(void)pthread_mutex_unlock(&o->mutex);
	return e;
}

static enum err restore(struct offload *o, uint32_t no, struct bytes contents)
{
	struct usage_pack p;

	if (!find_remote(o, no, &p))
		return ERR_NOENT;
	auto_fd fd = open_copy(o, no);
	enum err e = fd < 0 ? fail(fdio_errno(errno)) : write_copy(o, no, fd, 0, contents);

	if (e)
		return e;
	if (ftruncate(fd, (off_t)contents.len) < 0 || fsync(fd) < 0 || dirsync_fd(o->dirfd) < 0)
		return fail(fdio_errno(errno));
	e = tablefile_retire(o->dirfd, &p);
	if (!e)
		usage_set_local(o->usage, no, contents.len);
	return e;
}

enum err offload_restore(struct offload *o, uint32_t no, struct bytes contents)
{
	(void)pthread_mutex_lock(&o->mutex);
	const enum err e = restore(o, no, contents);

	o->restores += !e;
	(void)pthread_mutex_unlock(&o->mutex);
	return e;
}
