/* SPDX-License-Identifier: MIT */
/* file_read.h - read a version of a shared file for another method */
#ifndef PEERFS_FILE_READ_H
#define PEERFS_FILE_READ_H

#include "folder/host.h"

/* Compute a hash that depends only on the contents of a version, so it is the same in all folders.
 * Missing blocks are fetched.  Call it without the folder lock. */
enum err file_read_digest(struct host *h, struct inode_id inode, struct dot version, uint64_t size,
			  struct hash *ret) MUST_USE;

#endif
