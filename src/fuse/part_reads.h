/* SPDX-License-Identifier: MIT */
/*
 * part_reads.h - tell the replica which programs use only a part of a file
 *
 * Such a program may open the file again while the rest is unreachable.  The rule is in
 * replica/parts/fs/node_probe.h.  Any thread may call these functions, without the folder lock.
 */
#ifndef PEERFS_PART_READS_H
#define PEERFS_PART_READS_H

#include "fuse/mount_impl.h"

/* Count the bytes of a read request for a shared file, before it is answered. */
void part_reads_count(struct mount *m, fuse_req_t req, struct handle *h, uint32_t len);

/* Note that a read has failed, before it is answered. */
void part_reads_fail(struct mount *m, struct handle *h);

/* Note that a handle is about to be closed. */
void part_reads_close(struct mount *m, struct handle *h);

#endif
