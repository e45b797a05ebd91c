// SPDX-License-Identifier: MIT
/* disk.c - facts about the disk that holds a path, from the mount table and sysfs */
#include "os/disk.h"
#include "base/cleanup.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "os/mountinfo.h"
#include "os/quota.h"
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#define POOL_TOLERANCE 64 /* the free space of a pool changes between two measurements */

struct search {
	const char *path;
	struct disk *disk;
	char source[PATHS_MAX];
	unsigned number; /* of struct mountinfo */
};

static void note_mount(void *search, const struct mountinfo *mount)
{
	struct search *s = search;

	if (strlen(mount->on) < strlen(s->disk->dir) || !paths_is_within(s->path, mount->on))
		return;
	(void)snprintf(s->disk->dir, sizeof(s->disk->dir), "%s", mount->on);
	(void)snprintf(s->disk->type, sizeof(s->disk->type), "%s", mount->type);
	(void)snprintf(s->source, sizeof(s->source), "%s", mount->source);
	s->number = mount->number;
}

struct pool {
	const char *dataset; /* one of its datasets */
	size_t top_len; /* of the shortest name among those that are mounted */
	char top_dir[PATHS_MAX];
	unsigned top_number;
};

static void note_dataset(void *pool, const struct mountinfo *mount)
{
	struct pool *p = pool;
	const size_t len = strcspn(p->dataset, "/");

	if (strcmp(mount->type, "zfs") != 0 || strlen(mount->source) >= p->top_len)
		return;
	if (strcspn(mount->source, "/") != len || strncmp(mount->source, p->dataset, len) != 0)
		return;
	p->top_len = strlen(mount->source);
	p->top_number = mount->number;
	(void)snprintf(p->top_dir, sizeof(p->top_dir), "%s", mount->on);
}

/* The topmost mounted dataset represents its pool.  One with less free space has a quota. */
static dev_t space_of_dataset(const struct search *s)
{
	struct pool pool = {.dataset = s->source, .top_len = SIZE_MAX};
	struct statvfs top;

	mountinfo_each(note_dataset, &pool);
	if (statvfs(pool.top_dir, &top) < 0)
		return makedev(0, s->number);
	const uint64_t pool_free = (uint64_t)top.f_bavail * top.f_frsize;

	if (s->disk->free_bytes < pool_free - pool_free / POOL_TOLERANCE)
		return makedev(0, s->number);
	return makedev(0, pool.top_number);
}

static dev_t space_of(const struct search *s, const char *existing, bool has_quota)
{
	struct stat st;

	if (strcmp(s->disk->type, "zfs") == 0)
		return space_of_dataset(s);
	/* Each subvolume has its own st_dev, but the mount table has one number for all. */
	if (strcmp(s->disk->type, "btrfs") == 0 && !has_quota)
		return makedev(0, s->number);
	return stat(existing, &st) == 0 ? st.st_dev : 0;
}

void disk_find(const char *path, struct disk *ret)
{
	char existing[PATHS_MAX];
	struct statvfs fs;
	struct stat st;

	*ret = (struct disk){0};
	paths_nearest(path, existing);
	auto_free char *real = realpath(existing, NULL);
	struct search s = {.path = real, .disk = ret};

	if (real)
		mountinfo_each(note_mount, &s);
	if (paths_is_within(s.source, "/dev") && stat(s.source, &st) == 0 && S_ISBLK(st.st_mode))
		ret->device = st.st_rdev;
	else if (stat(existing, &st) == 0)
		ret->device = st.st_dev;
	if (statvfs(existing, &fs) < 0)
		return;
	auto_fd dir = open(existing, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	const bool has_quota = dir >= 0 && quota_limit_space(dir, &fs) > 0;

	ret->free_bytes = (uint64_t)fs.f_bavail * fs.f_frsize;
	ret->total_bytes = (uint64_t)fs.f_blocks * fs.f_frsize;
	ret->space = space_of(&s, existing, has_quota);
}

bool disk_shares_space(const char *a, const char *b)
{
	struct disk of_a, of_b;

	disk_find(a, &of_a);
	disk_find(b, &of_b);
	return of_a.space && of_a.space == of_b.space;
}

static bool attribute_starts_with(const char *device, const char *name, const char *prefix)
{
	char path[PATHS_MAX], text[16] = "";

	(void)snprintf(path, sizeof(path), "%s/%s", device, name);
	auto_fd fd = open(path, O_RDONLY | O_CLOEXEC);

	return fd >= 0 && read(fd, text, sizeof(text) - 1) > 0 &&
	       strncmp(text, prefix, strlen(prefix)) == 0;
}

static bool is_removable(const char *device)
{
	return strstr(device, "/usb") || attribute_starts_with(device, "removable", "1") ||
	       attribute_starts_with(device, "../removable", "1");
}

static bool is_encrypted(const char *device)
{
	return attribute_starts_with(device, "dm/uuid", "CRYPT-");
}

/* Test a block device and those below it, as with LVM on LUKS on RAID. */
static bool any_layer(dev_t top, bool (*test)(const char *device))
{
	char pending[32][64], slaves[80];
	size_t count = 1;

	(void)snprintf(pending[0], sizeof(pending[0]), "/sys/dev/block/%u:%u", major(top),
		       minor(top));
	for (size_t k = 0; k < count; k++) {
		auto_free char *device = realpath(pending[k], NULL);

		if (device && test(device))
			return true;
		(void)snprintf(slaves, sizeof(slaves), "%.63s/slaves", pending[k]);
		auto_dirlist list = dirlist_open(AT_FDCWD, slaves);

		while (count < ARRAY_LEN(pending) && dirlist_next(&list))
			(void)snprintf(pending[count++], sizeof(pending[0]),
				       "/sys/class/block/%.40s", list.name);
	}
	return false;
}

bool disk_is_removable(const char *path)
{
	struct disk disk;

	disk_find(path, &disk);
	/* udisks mounts on /media/USER/LABEL.  /media/LABEL is usually from fstab. */
	if (paths_is_within(disk.dir, "/media") &&
	    strrchr(disk.dir, '/') > disk.dir + strlen("/media"))
		return true;
	if (paths_is_within(disk.dir, "/run/media")) /* udisks on other distributions */
		return true;
	return any_layer(disk.device, is_removable);
}

enum disk_encryption disk_encryption(const char *path)
{
	char existing[PATHS_MAX];
	struct disk disk;
	struct statx st;

	paths_nearest(path, existing);
	if (statx(AT_FDCWD, existing, 0, 0, &st) == 0 && st.stx_attributes & STATX_ATTR_ENCRYPTED)
		return DISK_FSCRYPT;
	disk_find(path, &disk);
	if (strcmp(disk.type, "ecryptfs") == 0)
		return DISK_ECRYPTFS;
	return any_layer(disk.device, is_encrypted) ? DISK_DM_CRYPT : DISK_PLAIN;
}

bool disk_is_encrypted(const char *path)
{
	return disk_encryption(path) != DISK_PLAIN;
}

int disk_flush(int fd)
{
	struct stat st;

	if (fstat(fd, &st) == 0 && !S_ISREG(st.st_mode) && !S_ISDIR(st.st_mode))
		return 0;
	if (syncfs(fd) < 0)
		return errno;
	if (fsync(fd) == 0) /* syncfs() does not reach a FUSE server. */
		return 0;
	return errno == EINVAL ? 0 : errno; /* Some file systems cannot flush a directory. */
}
