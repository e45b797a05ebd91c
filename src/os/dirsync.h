/* SPDX-License-Identifier: MIT */
/*
 * dirsync.h - make changes to directories survive a power cut
 *
 * A new, renamed or removed name is durable only after its directory has been flushed.  ext4 and
 * XFS usually hide a missing flush, because flushing any file commits all earlier names.  btrfs
 * does not.
 *
 * Like system calls, all functions return 0, or return -1 and set errno.
 */
#ifndef PEERFS_DIRSYNC_H
#define PEERFS_DIRSYNC_H

#include <sys/types.h>

/* Flush an open directory.  A file system that cannot flush directories is no error. */
int dirsync_fd(int dir);

/* Flush the directory at a path. */
int dirsync_path(const char *dir);

/* Flush the directory that contains the last name of a path.  That name need not exist. */
int dirsync_parent(const char *path);

/* Create a directory durably.  If the flush fails, the directory is removed again, so that the
 * next attempt does not take it for durable. */
int dirsync_mkdir(const char *path, mode_t mode);

/* Remove a file durably.  dir is a descriptor or AT_FDCWD.  A missing file is no error. */
int dirsync_unlink(int dir, const char *name);

#endif
