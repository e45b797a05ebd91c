/* SPDX-License-Identifier: MIT */
/*
 * writeback.h - limit the written contents that are not yet on the disk
 *
 * The store has one order of changes, so an fsync(2) of any file flushes the contents of all.  A
 * program that writes much therefore has to flush too, or saving a letter would wait for a film.
 */
#ifndef WRITEBACK_H
#define WRITEBACK_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define WRITEBACK_UNSYNCED_MAX (UINT64_C(32) << 20) /* 0.2 s on a hard disk */

/*
 * Return true if a write of len bytes must first sync the store, which has that many unsynced
 * bytes.  Small writes have twice the limit, so that they do not wait for another program's copy.
 */
bool writeback_must_sync(uint64_t unsynced, size_t len);

/* Call this after a write to a file.  Every few MiB, it starts the disk without waiting for it. */
void writeback_start(int fd, uint64_t off, size_t len);

#endif
