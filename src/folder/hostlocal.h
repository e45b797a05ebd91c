/* SPDX-License-Identifier: MIT */
/* hostlocal.h - whether an open file can be read without a download */
#ifndef PEERFS_HOSTLOCAL_H
#define PEERFS_HOSTLOCAL_H

#include "folder/host.h"

/*
 * Check that every byte of an open file is on this device's disk.  Nothing is read or fetched.
 * Call it without the lock.  ERR_UNREACHABLE: a part is only on other devices, or in the bucket.
 */
enum err hostlocal_check(struct host *h, uint64_t file) MUST_USE;

#endif
