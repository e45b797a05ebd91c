/* SPDX-License-Identifier: MIT */
/* hostseek.h - SEEK_DATA and SEEK_HOLE for programs, including the holes inside chunks */
#ifndef PEERFS_HOSTSEEK_H
#define PEERFS_HOSTSEEK_H

#include "folder/host.h"

/*
 * Work as host_seek() does, but also find the holes inside the chunks of a sparse file
 * (store/holes.h).  This never waits for the network: a chunk that is not on this disk counts as
 * data.  Call it without the lock.
 */
enum err hostseek_find(struct host *h, struct inode_id inode, uint64_t file, bool hole,
		       uint64_t *at) MUST_USE;

#endif
