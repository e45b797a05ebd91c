/* SPDX-License-Identifier: MIT */
/*
 * writeback.h - limit the written contents that are not yet on the disk
 *
 * The store has one order of changes, so an fsync(2) of any file flushes the contents of all.  A
 * program that writes much therefore has to flush too, or saving a letter would wait for a film.
 *
 * A sync is also about a dozen requests in a row, and each waits behind the disk's queue.  Files
 * are therefore written out in windows.  The writer that completes a window starts the disk, waits
 * for the earlier windows, and lets a running sync finish (files_yield()).
 */
#ifndef WRITEBACK_H
#define WRITEBACK_H

#include <stddef.h>
#include <stdint.h>

#define WRITEBACK_UNSYNCED_MAX (UINT64_C(32) << 20) /* 0.2 s on a hard disk */
#define WRITEBACK_WINDOW (UINT64_C(4) << 20)

/*
 * Return true if a write of len bytes must first sync the store, which has that many unsynced
 * bytes.  Small writes have twice the limit, so that they do not wait for another program's copy.
 */
bool writeback_must_sync(uint64_t unsynced, size_t len);

/* Return true if a write of len bytes at that offset includes the last byte of a window. */
bool writeback_completes_window(uint64_t off, size_t len);

/* Call this after a write to a file.  It starts the disk for each completed window. */
void writeback_start(int fd, uint64_t off, size_t len);

/*
 * Do the same, and then wait until only the last completed window is still being written.
 *
 * fd must stay open until it is synced, because a descriptor that is opened after the wait does not
 * report the write errors before it.
 */
void writeback_pace(int fd, uint64_t off, size_t len);

#endif
