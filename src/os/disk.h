/* SPDX-License-Identifier: MIT */
/* disk.h - facts about the disk that holds a path.  The path need not exist yet. */
#ifndef PEERFS_DISK_H
#define PEERFS_DISK_H

#include "os/paths.h"
#include <stdint.h>
#include <sys/types.h>

struct disk {
	char dir[PATHS_MAX], type[32]; /* of its mount; "" if unknown */
	dev_t device; /* the same for all subvolumes of a btrfs */
	dev_t space; /* equal for paths that take their free space from each other; 0 if unknown */
	uint64_t free_bytes, total_bytes; /* within the quota */
};

/* Describe the disk.  The subvolumes of a btrfs and the datasets of a ZFS pool are one space,
 * except those whose own quota leaves less room. */
void disk_find(const char *path, struct disk *ret);

/* Return true if two paths have the same "space". */
bool disk_shares_space(const char *a, const char *b);

/* Return true for USB disks, removable media, and disks that a desktop mounts at login. */
bool disk_is_removable(const char *path);

enum disk_encryption { DISK_PLAIN, DISK_DM_CRYPT, DISK_FSCRYPT, DISK_ECRYPTFS };

/* Return the topmost encryption of a path. */
enum disk_encryption disk_encryption(const char *path);

/* Return true if that is not DISK_PLAIN. */
bool disk_is_encrypted(const char *path);

/* Flush the file system of a file or directory.  Returns 0, also for a pipe or terminal, or the
 * errno value of a write that has failed since fd was opened. */
int disk_flush(int fd);

#endif
