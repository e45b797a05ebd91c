// SPDX-License-Identifier: MIT
/*
 * reserve.c - disk space that is set aside for work that frees space
 *
 * The file grows and shrinks in units, and each unit is allocated by a call of its own.  btrfs
 * frees only whole extents, so truncating one large allocation would free nothing there.
 *
 * The file itself says how much is left, because commands shrink it too (reserve_lend()).
 *
 * I1  the file does not grow between reserve_begin() and reserve_end(), unless that leaves plenty
 *     of space: a long rewrite must not hold up writes that fit.  Under a quota, the free space of
 *     the disk does not show that.
 * I2  under a quota, contents leave half of the reserve to the journal and the index.  At its
 *     quota, btrfs refuses writes even to allocated blocks, so their margins do not help, and a
 *     store that cannot commit can never free anything.
 * I3  a larger goal leaves the space that accepted writes need for their ingestion.  Only that
 *     frees the data log, so the disk would otherwise stay full.
 */
#include "store/reserve.h"
#include "base/cleanup.h"
#include "base/rng.h"
#include "os/fdio.h"
#include "os/rand.h"
#include <fcntl.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define UNIT (UINT64_C(256) << 10)
#define BASE_BYTES (UINT64_C(1) << 20)
#define MAX_BYTES (UINT64_C(32) << 20)
#define STORE_SHARE 16 /* the reserve grows by this fraction of the store */
#define DISK_SHARE 32 /* and takes at most this fraction of the disk */
#define RELEASE_SHARE 4
#define PLENTY_BYTES (UINT64_C(8) << 20)

struct reserve {
	pthread_mutex_t lock;
	int dirfd;
	uint64_t goal;
	unsigned users;
	atomic_bool is_short;
	bool has_quota; /* a part was needed on a disk with plenty of space, and is not back yet */
};

struct reserve *reserve_open(int dirfd)
{
	struct reserve *r = calloc(1, sizeof(*r));

	if (!r)
		return NULL;
	(void)pthread_mutex_init(&r->lock, NULL);
	r->dirfd = dirfd;
	return r;
}

void reserve_close(struct reserve *r)
{
	if (!r)
		return;
	(void)pthread_mutex_destroy(&r->lock);
	free(r);
}

/* Return the bytes that the file holds.  A copy of a store may have a sparse one.  ZFS counts new
 * blocks seconds late, and other file systems report allocated but unwritten blocks as a hole. */
static uint64_t held_bytes(int fd, const struct stat *st)
{
	const off_t end =
		st->st_blocks * 512 >= st->st_size ? st->st_size : lseek(fd, 0, SEEK_HOLE);

	return end < 0 ? 0 : (uint64_t)end / UNIT * UNIT;
}

/* Return UINT64_MAX if the file system does not tell. */
static uint64_t free_bytes(const struct reserve *r)
{
	struct statvfs disk;

	if (fstatvfs(r->dirfd, &disk) < 0 || !disk.f_blocks)
		return UINT64_MAX;
	return (uint64_t)disk.f_bavail * disk.f_frsize;
}

/* Random bytes can be neither compressed nor deduplicated. */
static enum err write_unit(int fd, uint64_t at)
{
	auto_free void *bytes = malloc(UNIT);
	uint8_t seed[32];
	struct rng rng;

	if (!bytes)
		return fail(ERR_NOMEM);
	rand_seed(seed);
	rng_init(&rng, seed);
	rng_bytes(&rng, bytes, UNIT);
	return fdio_write(fd, &(struct iovec){bytes, UNIT}, 1, at);
}

/* Allocate one unit.  exFAT has no fallocate(), and on ZFS it succeeds without allocating. */
static enum err allocate_unit(int fd, uint64_t at)
{
	struct stat before, after;

	if (fstat(fd, &before) < 0 ||
	    (fallocate(fd, 0, (off_t)at, UNIT) < 0 && errno != EOPNOTSUPP) || fstat(fd, &after) < 0)
		return fdio_errno(errno);
	return after.st_blocks > before.st_blocks ? ERR_OK : write_unit(fd, at);
}

/* Bring the file to that size.  Returns false if the disk lacks the space.  After any other error
 * the store works without a reserve. */
static bool adjust(const struct reserve *r, uint64_t size)
{
	auto_fd fd = openat(r->dirfd, RESERVE_FILE, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
	struct stat st;

	if (fd < 0 || fstat(fd, &st) < 0)
		return fdio_errno(errno) != ERR_NOSPC;
	uint64_t have = held_bytes(fd, &st);

	if ((uint64_t)st.st_size > size)
		(void)!ftruncate(fd, (off_t)size);
	for (; have < size; have += UNIT) {
		if (free_bytes(r) < UNIT) /* btrfs is slow to refuse */
			return false;
		const enum err e = allocate_unit(fd, have);

		if (e)
			return e != ERR_NOSPC;
	}
	return true;
}

static uint64_t held_now(const struct reserve *r)
{
	auto_fd fd = openat(r->dirfd, RESERVE_FILE, O_RDONLY | O_CLOEXEC);
	struct stat st;

	return fd < 0 || fstat(fd, &st) < 0 ? 0 : held_bytes(fd, &st);
}

static bool has_plenty(const struct reserve *r)
{
	return free_bytes(r) >= r->goal + PLENTY_BYTES;
}

/* Call with the lock held. */
static void refill(struct reserve *r)
{
	if (r->users && (r->has_quota || !has_plenty(r))) /* I1 */
		return;
	r->is_short = !adjust(r, r->goal);
	r->has_quota = r->is_short && (r->has_quota || has_plenty(r));
}

/* Return the largest goal that leaves so many bytes free (I3).  Call with the lock held. */
static uint64_t limit_growth(const struct reserve *r, uint64_t goal, uint64_t promised)
{
	if (goal <= r->goal || !promised)
		return goal;
	const uint64_t available = free_bytes(r);
	const uint64_t spare = MIN(available - MIN(available, promised), goal);

	return MAX(MIN(held_now(r) + spare, goal), r->goal);
}

void reserve_resize(struct reserve *r, uint64_t store_bytes, uint64_t promised)
{
	uint64_t goal = MIN(BASE_BYTES + store_bytes / STORE_SHARE, MAX_BYTES);
	struct statvfs disk;

	if (fstatvfs(r->dirfd, &disk) == 0 && disk.f_blocks)
		goal = MIN(goal, (uint64_t)disk.f_blocks * disk.f_frsize / DISK_SHARE);
	(void)pthread_mutex_lock(&r->lock);
	r->goal = MAX(limit_growth(r, goal, promised) / UNIT * UNIT, UNIT);
	refill(r);
	(void)pthread_mutex_unlock(&r->lock);
}

bool reserve_fill(struct reserve *r)
{
	if (!r->is_short)
		return true;
	(void)pthread_mutex_lock(&r->lock);
	refill(r);
	(void)pthread_mutex_unlock(&r->lock);
	return !r->is_short;
}

bool reserve_admits_contents(struct reserve *r)
{
	if (!r->is_short)
		return true;
	(void)pthread_mutex_lock(&r->lock);
	if (r->has_quota)
		refill(r);
	const bool admits = !r->has_quota || held_now(r) >= r->goal / 2; /* I2 */

	(void)pthread_mutex_unlock(&r->lock);
	return admits;
}

void reserve_begin(struct reserve *r)
{
	(void)pthread_mutex_lock(&r->lock);
	if (r->has_quota) /* Space may have come back, and I2 would still refuse the work. */
		refill(r);
	r->users++;
	(void)pthread_mutex_unlock(&r->lock);
}

void reserve_end(struct reserve *r)
{
	(void)pthread_mutex_lock(&r->lock);
	assert(r->users > 0);
	r->users--;
	if (r->is_short && !r->users) /* or an outer loop would never run out of parts */
		refill(r);
	(void)pthread_mutex_unlock(&r->lock);
}

static bool shrink(int dirfd, uint64_t bytes)
{
	auto_fd fd = openat(dirfd, RESERVE_FILE, O_WRONLY | O_CLOEXEC);
	struct stat st;

	/* STORED(0.1.0): older versions allocated their reserve beyond the end of an empty file. */
	if (fd < 0 || fstat(fd, &st) < 0 || (!st.st_size && st.st_blocks * 512 < (off_t)UNIT))
		return false;
	const uint64_t have = held_bytes(fd, &st);

	if (ftruncate(fd, (off_t)(have - MIN(have, bytes))) == 0)
		return true;
	/* At its quota, btrfs refuses to truncate a file, but still removes it. */
	return errno == EDQUOT && unlinkat(dirfd, RESERVE_FILE, 0) == 0;
}

bool reserve_lend(int dirfd)
{
	return shrink(dirfd, UNIT);
}

bool reserve_release(struct reserve *r)
{
	(void)pthread_mutex_lock(&r->lock);
	assert(r->users > 0);
	r->is_short = true;
	r->has_quota |= has_plenty(r);
	const uint64_t part = MAX(r->goal / RELEASE_SHARE / UNIT * UNIT, UNIT), had = held_now(r);
	const bool released = shrink(r->dirfd, part);

	if (released && had > part && !held_now(r)) /* the whole file had to be removed */
		(void)adjust(r, had - part);
	(void)pthread_mutex_unlock(&r->lock);
	return released;
}
