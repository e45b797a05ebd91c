// SPDX-License-Identifier: MIT
/*
 * storefs.c - decide whether a file system can hold a store safely
 *
 * A store needs file locks that exclude a second daemon, memory maps that agree with write() for
 * LMDB, an fsync() that reaches the disk, and files larger than 4 GiB.  No quick experiment proves
 * these, so the file systems that are known to lack one are listed by their type in statfs(2).
 *
 * mergerfs spreads a store over several disks, and keeps running without one.  The store would then
 * look damaged, and a repair would discard data.  So the length of the file "pool" records on how
 * many disks the store is.  That file may be on the missing disk, so the sticky bit of the
 * directory, which mergerfs sets on every disk, says that it exists.
 */
#include "store/storefs.h"
#include "base/bytes.h"
#include "base/cleanup.h"
#include "os/disk.h"
#include "os/fdio.h"
#include "os/paths.h"
#include <errno.h>
#include <fcntl.h>
#include <linux/limits.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/xattr.h>
#include <unistd.h>

#define TYPE_9P 0x01021997
#define POOL_PATHS "user.mergerfs.allpaths" /* a path on each disk, separated by NULs */

#define REMOTE "a network file system, where locks and memory-mapped files are not reliable"
#define SHARED                                                                                     \
	"a directory shared by the host, where locks and memory-mapped files are not reliable"
#define IN_MEMORY "which is erased when the machine restarts"

/* The numbers are spelled out because <linux/magic.h> lacks many of them. */
static const struct known_fs {
	uint32_t type;
	enum storefs_verdict verdict;
	const char *name, *flaw;
} known[] = {
	{0x00006969, STOREFS_UNSAFE, "NFS", REMOTE},
	{0x0000517b, STOREFS_UNSAFE, "SMB", REMOTE},
	{0xff534d42, STOREFS_UNSAFE, "SMB", REMOTE},
	{0xfe534d42, STOREFS_UNSAFE, "SMB", REMOTE},
	{TYPE_9P, STOREFS_UNSAFE, "9p", REMOTE},
	{0x00c36400, STOREFS_UNSAFE, "CephFS", REMOTE},
	{0x5346414f, STOREFS_UNSAFE, "AFS", REMOTE},
	{0x6b414653, STOREFS_UNSAFE, "AFS", REMOTE},
	{0x73757245, STOREFS_UNSAFE, "Coda", REMOTE},
	{0x0bd00bd0, STOREFS_UNSAFE, "Lustre", REMOTE},
	{0x47504653, STOREFS_UNSAFE, "GPFS", REMOTE},
	{0x19830326, STOREFS_UNSAFE, "BeeGFS", REMOTE},
	{0x01161970, STOREFS_UNSAFE, "GFS2", REMOTE},
	{0x7461636f, STOREFS_UNSAFE, "OCFS2", REMOTE},
	{0x786f4256, STOREFS_UNSAFE, "vboxsf", SHARED},
	{0x7c7c6673, STOREFS_UNSAFE, "prl_fs", SHARED},
	{0xbacbacbc, STOREFS_UNSAFE, "vmhgfs", SHARED},
	{0x65735546, STOREFS_UNSAFE, "a FUSE file system (such as peerfs, sshfs or ntfs-3g)",
	 "where locks, memory-mapped files and fsync are not reliable"},
	{0x00004d44, STOREFS_UNSAFE, "FAT",
	 "which limits files to 4 GiB and is easily damaged by a power cut"},
	{0x000072b6, STOREFS_UNSAFE, "JFFS2", "which has no writable memory-mapped files"},
	{0x01021994, STOREFS_VOLATILE, "tmpfs", IN_MEMORY},
	{0x858458f6, STOREFS_VOLATILE, "ramfs", IN_MEMORY},
};

bool storefs_is_cleaned(const char *dir)
{
	return paths_is_within(dir, "/tmp") || paths_is_within(dir, "/var/tmp");
}

bool storefs_is_pool(int dirfd)
{
	return fgetxattr(dirfd, POOL_PATHS, NULL, 0) > 0;
}

static off_t count_disks(int dirfd)
{
	auto_free char *paths = malloc(XATTR_SIZE_MAX);
	const ssize_t len = paths ? fgetxattr(dirfd, POOL_PATHS, paths, XATTR_SIZE_MAX) : 0;
	off_t count = len > 0;

	for (ssize_t k = 0; k < len - 1; k++)
		count += !paths[k];
	return count;
}

bool storefs_has_all_disks(int dirfd)
{
	struct stat dir, record;

	if (!storefs_is_pool(dirfd) || fstat(dirfd, &dir) < 0)
		return true;
	if (dir.st_mode & S_ISVTX) {
		if (fstatat(dirfd, STOREFS_POOL, &record, 0) < 0)
			return false;
		const off_t present = count_disks(dirfd);

		if (present <= record.st_size)
			return present == record.st_size;
	}
	auto_fd fd = openat(dirfd, STOREFS_POOL, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

	if (fd >= 0 && ftruncate(fd, count_disks(dirfd)) == 0 && fsync(fd) == 0)
		(void)fchmod(dirfd, dir.st_mode | S_ISVTX);
	return true;
}

void storefs_forget_disks(int dirfd)
{
	struct stat dir;

	if (storefs_is_pool(dirfd) && fstat(dirfd, &dir) == 0)
		(void)fchmod(dirfd, dir.st_mode & ~(mode_t)S_ISVTX);
}

/* Return true for a create policy that uses only the disks that already have the directory. */
static bool preserves_paths(const char *policy)
{
	return strncmp(policy, "ep", 2) == 0 || strcmp(policy, "newest") == 0;
}

static bool has_several_disks(const char *control)
{
	auto_free char *list = malloc(XATTR_SIZE_MAX);
	const ssize_t len =
		list ? getxattr(control, "user.mergerfs.branches", list, XATTR_SIZE_MAX) : 0;

	return len > 0 && memchr(list, ':', (size_t)len);
}

bool storefs_is_confined(const char *store, struct storefs_policy *ret)
{
	char packs[PATHS_MAX], existing[PATHS_MAX];
	struct disk disk;

	*ret = (struct storefs_policy){0};
	disk_find(store, &disk);
	if (strcmp(disk.type, "fuse.mergerfs") != 0)
		return false;
	(void)snprintf(ret->control, sizeof(ret->control), "%s/.mergerfs", disk.dir);
	if (getxattr(ret->control, "user.mergerfs.func.create", ret->name, sizeof(ret->name) - 1) <
	    0)
		return false;
	if (!preserves_paths(ret->name) || !has_several_disks(ret->control))
		return false;
	/* The policy for mkdir, or the user, may have put the directory on several disks. */
	(void)snprintf(packs, sizeof(packs), "%s/packs", store);
	paths_nearest(packs, existing);
	auto_fd dir = open(existing, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	return count_disks(dir) == 1;
}

/* Return the mount option that a mergerfs lacks, or NULL. */
static const char *missing_pool_option(const char *dir)
{
	char path[PATHS_MAX + 32];

	(void)snprintf(path, sizeof(path), "%s/.peerfs-probe-XXXXXX", dir);
	const int fd = mkostemp(path, O_CLOEXEC);

	if (fd < 0) /* creating the store will fail too, and say why */
		return NULL;
	void *map = mmap(NULL, 1, PROT_READ, MAP_SHARED, fd, 0);
	const bool has_xattrs = storefs_is_pool(fd);

	if (map != MAP_FAILED)
		(void)munmap(map, 1);
	(void)close(fd);
	(void)unlink(path);
	if (map == MAP_FAILED)
		return "cache.files=auto-full";
	return has_xattrs ? NULL : "xattr=passthrough";
}

enum storefs_verdict storefs_check(const char *dir, char cause[STOREFS_CAUSE_MAX])
{
	char existing[PATHS_MAX];
	struct statfs fs;
	struct disk disk;

	paths_nearest(dir, existing);
	if (statfs(existing, &fs) < 0)
		return STOREFS_SAFE;
	disk_find(existing, &disk);
	if (strcmp(disk.type, "fuse.mergerfs") == 0) {
		const char *option = missing_pool_option(existing);

		if (!option)
			return STOREFS_SAFE;
		(void)snprintf(cause, STOREFS_CAUSE_MAX,
			       "it is on mergerfs, which needs the mount option %s", option);
		return STOREFS_UNSAFE;
	}
	/* 9p passes on the type of the server's file system to statfs(). */
	const uint32_t type = strcmp(disk.type, "9p") == 0 ? TYPE_9P : (uint32_t)fs.f_type;

	for (size_t k = 0; k < ARRAY_LEN(known); k++) {
		if (known[k].type != type)
			continue;
		(void)snprintf(cause, STOREFS_CAUSE_MAX, "it is on %s, %s", known[k].name,
			       known[k].flaw);
		return known[k].verdict;
	}
	return STOREFS_SAFE;
}

static _Atomic unsigned failures;

void storefs_note_failure(void)
{
	failures++;
}

unsigned storefs_failures(void)
{
	return failures;
}
