// SPDX-License-Identifier: MIT
/* quota.c - see quota.h */
#include "os/quota.h"
#include "base/bytes.h"
#include "os/fdio.h"
#include <assert.h>
#include <fcntl.h>
#include <inttypes.h>
#include <linux/btrfs.h>
#include <linux/btrfs_tree.h>
#include <linux/dqblk_xfs.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <sys/quota.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#define BASIC_BLOCK 512 /* the unit of struct fs_disk_quota */
#define UUID_TEXT 37

static_assert(QUOTA_READ_COMMAND == QCMD(Q_XGETQUOTA, USRQUOTA), "as quota.h says");

struct quota {
	uint64_t limit, used; /* bytes; a limit of 0 is none */
};

static uint64_t room_of(struct quota q)
{
	return q.limit ? q.limit - MIN(q.limit, q.used) : UINT64_MAX;
}

static struct quota tighter(struct quota a, struct quota b)
{
	return room_of(a) <= room_of(b) ? a : b;
}

/* Return true if the user has been above the soft limit for longer than its grace period. */
static bool is_past_grace(const struct fs_disk_quota *q)
{
	const int64_t high = q->d_fieldmask & FS_DQ_BIGTIME ? q->d_btimer_hi : 0; /* from 2038 on */
	const int64_t end = high * (INT64_C(1) << 32) + (uint32_t)q->d_btimer;

	return end != 0 && end <= time(NULL);
}

/* Read the user's quota.  Q_XGETQUOTA works on all file systems, and unlike Q_GETQUOTA it does not
 * wait for one that is frozen. */
static struct quota user_quota(int dirfd)
{
	struct fs_disk_quota q = {0};

	if (geteuid() == 0) /* Root has no quota.  XFS stores the users' default under its ID. */
		return (struct quota){0};
	if (syscall(SYS_quotactl_fd, dirfd, QUOTA_READ_COMMAND, geteuid(), &q) < 0)
		return (struct quota){0};
	const struct quota soft = {q.d_blk_softlimit * BASIC_BLOCK, q.d_bcount * BASIC_BLOCK};
	const struct quota hard = {q.d_blk_hardlimit * BASIC_BLOCK, q.d_bcount * BASIC_BLOCK};

	return is_past_grace(&q) ? tighter(hard, soft) : hard;
}

/* Open the directory in sysfs that describes the qgroup of a subvolume.  Returns -1 without one. */
static int open_qgroup(int dirfd)
{
	struct btrfs_ioctl_ino_lookup_args subvolume = {.objectid = BTRFS_FIRST_FREE_OBJECTID};
	struct btrfs_ioctl_fs_info_args fs = {0};
	char uuid[UUID_TEXT], path[128];
	size_t len = 0;

	if (ioctl(dirfd, BTRFS_IOC_FS_INFO, &fs) < 0)
		return -1;
	if (ioctl(dirfd, BTRFS_IOC_INO_LOOKUP, &subvolume) < 0)
		return -1;
	for (size_t k = 0; k < BTRFS_FSID_SIZE; k++) {
		if (k == 4 || k == 6 || k == 8 || k == 10)
			uuid[len++] = '-';
		len += (size_t)snprintf(uuid + len, sizeof(uuid) - len, "%02x", fs.fsid[k]);
	}
	(void)snprintf(path, sizeof(path), "/sys/fs/btrfs/%s/qgroups/0_%" PRIu64, uuid,
		       (uint64_t)subvolume.treeid);
	return open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
}

/* Return the number in a file of sysfs, or 0. */
static uint64_t read_number(int dir, const char *name)
{
	auto_fd fd = openat(dir, name, O_RDONLY | O_CLOEXEC);
	char text[32] = "";

	if (fd < 0 || read(fd, text, sizeof(text) - 1) <= 0)
		return 0;
	return strtoull(text, NULL, 10);
}

static struct quota subvolume_quota(int dirfd)
{
	auto_fd qgroup = open_qgroup(dirfd);

	if (qgroup < 0)
		return (struct quota){0};
	struct quota all = {.limit = read_number(qgroup, "max_referenced")};
	struct quota exclusive = {.limit = read_number(qgroup, "max_exclusive")};

	if (!all.limit && !exclusive.limit)
		return (struct quota){0};
	/* Until the next commit, written bytes count as reserved. */
	const uint64_t reserved = read_number(qgroup, "rsv_data") +
				  read_number(qgroup, "rsv_meta_pertrans") +
				  read_number(qgroup, "rsv_meta_prealloc");

	all.used = reserved + read_number(qgroup, "referenced");
	exclusive.used = reserved + read_number(qgroup, "exclusive");
	return tighter(all, exclusive);
}

uint64_t quota_limit_space(int dirfd, struct statvfs *disk)
{
	struct statfs fs;

	if (!disk->f_blocks || !disk->f_frsize) /* The file system tells no size. */
		return 0;
	const bool is_btrfs = fstatfs(dirfd, &fs) == 0 && (uint32_t)fs.f_type == BTRFS_SUPER_MAGIC;
	const struct quota quota = is_btrfs ? subvolume_quota(dirfd) : user_quota(dirfd);
	const uint64_t room = room_of(quota) / disk->f_frsize;

	if (room >= disk->f_bavail)
		return 0;
	disk->f_blocks = MIN(disk->f_blocks, quota.limit / disk->f_frsize + 1);
	disk->f_bfree = disk->f_bavail = room;
	return quota.limit;
}
