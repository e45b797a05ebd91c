/* SPDX-License-Identifier: MIT */
/*
 * readback.h - confirm that the unflushed bytes that were read from a file are those written
 *
 * After a failed write-back, a read can return zeros without an error (os/pagecache.c).  A flush of
 * a copy in another store would not report that.
 */
#ifndef PEERFS_READBACK_H
#define PEERFS_READBACK_H

#include "folder/host.h"

/* Return ERR_IO if earlier reads of an open file may have returned wrong bytes.  Call it without
 * the lock, before a copy of the file gets its name. */
enum err readback_check(struct host *h, uint64_t file) MUST_USE;

#endif
