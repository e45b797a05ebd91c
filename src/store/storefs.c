// SPDX-License-Identifier: MIT
/*
 * storefs.c - decide whether a file system can hold a store safely
 *
 * A store needs file locks that exclude a second daemon, memory maps that agree with write() for
 * LMDB, an fsync() that reaches the disk, and files larger than 4 GiB.  No quick experiment proves
 * these, so the file systems that are known to lack one are listed by their type in statfs(2).
 */
#include "store/storefs.h"
#include "base/bytes.h"
#include "os/paths.h"
#include <mntent.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/vfs.h>

#define TYPE_9P 0x01021997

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

/* Ask the mount table, because 9p passes on the type of the server's file system to statfs(). */
static bool is_on_9p(const char *path)
{
	char *real = realpath(path, NULL), line[1024];
	FILE *table = real ? setmntent("/proc/self/mounts", "re") : NULL;
	struct mntent mount;
	size_t longest = 0;
	bool found = false;

	while (table && getmntent_r(table, &mount, line, sizeof(line))) {
		const size_t len = strcmp(mount.mnt_dir, "/") == 0 ? 0 : strlen(mount.mnt_dir);

		if (len < longest || strncmp(real, mount.mnt_dir, len) != 0 ||
		    (real[len] && real[len] != '/'))
			continue;
		longest = len;
		found = strcmp(mount.mnt_type, "9p") == 0;
	}
	if (table)
		(void)endmntent(table);
	free(real);
	return found;
}

enum storefs_verdict storefs_check(const char *dir, char cause[STOREFS_CAUSE_MAX])
{
	char existing[PATHS_MAX];
	struct statfs fs;

	paths_nearest(dir, existing);
	if (statfs(existing, &fs) < 0)
		return STOREFS_SAFE;
	const uint32_t type = is_on_9p(existing) ? TYPE_9P : (uint32_t)fs.f_type;

	for (size_t k = 0; k < ARRAY_LEN(known); k++) {
		if (known[k].type != type)
			continue;
		(void)snprintf(cause, STOREFS_CAUSE_MAX, "it is on %s, %s", known[k].name,
			       known[k].flaw);
		return known[k].verdict;
	}
	return STOREFS_SAFE;
}
