/* SPDX-License-Identifier: MIT */
/* pagecache.h - write cached pages again that a failed flush has left unwritten */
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

#endif
