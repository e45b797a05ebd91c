// SPDX-License-Identifier: MIT
/*
 * reserve.c - disk space that is set aside for work that frees space
 *
 * The file grows and shrinks in units, and each unit is allocated by a call of its own.  btrfs
 * frees only whole extents, so truncating one large allocation would free nothing there.
 *
 * I1  the first have bytes of the file are allocated, unless a command has emptied the file
 * I2  the file does not grow between reserve_begin() and reserve_end()
 */
#include "store/reserve.h"
#include "os/fdio.h"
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

struct reserve {
	pthread_mutex_t lock;
	int dirfd;
	uint64_t have, goal;
	unsigned users;
	atomic_bool is_short;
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

/* Open the file and find out how much it holds.  A copy of a store may have a sparse one. */
static int open_file(struct reserve *r, int flags)
{
	const int fd = openat(r->dirfd, RESERVE_FILE, O_WRONLY | O_CLOEXEC | flags, 0600);
	struct stat st;

	r->have = 0;
	if (fd < 0 || fstat(fd, &st) < 0)
		return fd;
	if (st.st_blocks * 512 >= st.st_size)
		r->have = (uint64_t)st.st_size / UNIT * UNIT;
	return fd;
}

static bool has_free_unit(const struct reserve *r)
{
	struct statvfs disk;

	return fstatvfs(r->dirfd, &disk) < 0 || !disk.f_blocks ||
	       (uint64_t)disk.f_bavail * disk.f_frsize >= UNIT;
}

/* Bring the file to its goal.  Returns false if the disk lacks the space.  After any other error
 * the store works without a reserve. */
static bool adjust(struct reserve *r)
{
	auto_fd fd = open_file(r, O_CREAT);

	if (fd < 0)
		return fdio_errno(errno) != ERR_NOSPC;
	if (r->have > r->goal && ftruncate(fd, (off_t)r->goal) == 0)
		r->have = r->goal;
	for (; r->have < r->goal; r->have += UNIT) {
		if (!has_free_unit(r)) /* btrfs is slow to refuse */
			return false;
		if (fallocate(fd, 0, (off_t)r->have, UNIT) < 0)
			return fdio_errno(errno) != ERR_NOSPC;
	}
	return true;
}

/* Call with the lock held. */
static void refill(struct reserve *r)
{
	if (!r->users) /* I2 */
		r->is_short = !adjust(r);
}

void reserve_resize(struct reserve *r, uint64_t store_bytes)
{
	uint64_t goal = MIN(BASE_BYTES + store_bytes / STORE_SHARE, MAX_BYTES);
	struct statvfs disk;

	if (fstatvfs(r->dirfd, &disk) == 0 && disk.f_blocks)
		goal = MIN(goal, (uint64_t)disk.f_blocks * disk.f_frsize / DISK_SHARE);
	(void)pthread_mutex_lock(&r->lock);
	r->goal = MAX(goal / UNIT * UNIT, UNIT);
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

void reserve_begin(struct reserve *r)
{
	(void)pthread_mutex_lock(&r->lock);
	r->users++;
	(void)pthread_mutex_unlock(&r->lock);
}

void reserve_end(struct reserve *r)
{
	(void)pthread_mutex_lock(&r->lock);
	assert(r->users > 0);
	r->users--;
	if (r->is_short)
		refill(r);
	(void)pthread_mutex_unlock(&r->lock);
}

/* Call with the lock held. */
static bool shrink(struct reserve *r)
{
	auto_fd fd = open_file(r, 0);
	const uint64_t part = MAX(r->goal / RELEASE_SHARE / UNIT * UNIT, UNIT);
	struct stat st;

	/* The first release allocated its reserve beyond the end of an empty file. */
	if (fd < 0 || fstat(fd, &st) < 0 || (!st.st_size && st.st_blocks * 512 < (off_t)UNIT))
		return false;
	r->have -= MIN(r->have, part);
	return ftruncate(fd, (off_t)r->have) == 0;
}

bool reserve_release(struct reserve *r)
{
	(void)pthread_mutex_lock(&r->lock);
	assert(r->users > 0);
	r->is_short = true;
	const bool released = shrink(r);

	(void)pthread_mutex_unlock(&r->lock);
	return released;
}
