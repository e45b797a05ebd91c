/* SPDX-License-Identifier: MIT */
/*
 * range_lock.h - any number of locks in one empty file, which end with their last descriptor
 *
 * "peerfs claim" holds the lock with the number of its claim, and its command inherits it.  Any
 * later daemon can therefore tell whether one of them still runs.
 */
#ifndef PEERFS_RANGE_LOCK_H
#define PEERFS_RANGE_LOCK_H

#include "os/paths.h"
#include <fcntl.h>
#include <stdint.h>
#include <stdio.h>

static inline int range_lock_open(const struct paths *p, int flags)
{
	char path[PATHS_MAX + 16];

	(void)snprintf(path, sizeof(path), "%s/claims.lock", p->data);
	return open(path, flags | O_NOFOLLOW, 0644);
}

/* Run an F_OFD_* command.  Return the resulting type of lock, or -1 and errno. */
static inline int range_lock(int fd, int command, short type, uint64_t number)
{
	struct flock lock = {.l_type = type, .l_start = (off_t)(number % INT64_MAX), .l_len = 1};

	return fcntl(fd, command, &lock) < 0 ? -1 : lock.l_type;
}

#endif
