/* SPDX-License-Identifier: MIT */
/*
 * quota.h - the quotas that statvfs() does not show
 *
 * These are the limits of a btrfs subvolume (Linux 5.9) and of the user (Linux 5.14).  statvfs()
 * shows project quotas and those of ZFS datasets by itself.  Others, such as those of NFS servers,
 * of groups and of nested qgroups, show only when a write is refused.
 */
#ifndef PEERFS_QUOTA_H
#define PEERFS_QUOTA_H

#include <stdint.h>
#include <sys/statvfs.h>

/* QCMD(Q_XGETQUOTA, USRQUOTA): the only command of quotactl_fd() that a confined process may use */
#define QUOTA_READ_COMMAND 0x580300ul

/* Reduce the result of statvfs() for an open directory to what its quotas allow.  Returns the size
 * of the quota in bytes, or 0 if none leaves less room than the disk does. */
uint64_t quota_limit_space(int dirfd, struct statvfs *disk);

#endif
