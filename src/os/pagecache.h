/* SPDX-License-Identifier: MIT */
/* pagecache.h - notice a failed write-back, and write the cached pages again */
#ifndef PAGECACHE_H
#define PAGECACHE_H

#include "base/err.h"
#include <stdatomic.h>
#include <stdint.h>

#define PAGECACHE_END UINT64_MAX

/*
 * Make the page cache and the disk agree on the bytes [from, to) of a file, so that the next flush
 * makes them durable.  The file is open for reading and writing, and nobody else writes to it.  A
 * bad sector is no error.  If a flush fails, *broken is set, and the cache keeps its contents.
 */
enum err pagecache_redo(int fd, uint64_t from, uint64_t to, atomic_bool *broken) MUST_USE;

/* Return true if pagecache_take_errors() works on the file system of a file or directory. */
bool pagecache_shows_errors(int fd);

/*
 * Collect the errors of a file's write-back, without writing or waiting.  After ERR_OK, all earlier
 * reads of the file have returned what was written.  An error sets *broken, and is reported as one
 * of the file that "what" describes.  The next flush of this descriptor does not return it again.
 * A file system that does not show such errors gives ERR_OK.
 */
enum err pagecache_take_errors(int fd, const char *what, atomic_bool *broken) MUST_USE;

#endif
