/* SPDX-License-Identifier: MIT */
/*
 * memory.h - the daemon's use of the allocator, and large tables that are mostly empty
 *
 * The first use of a page is expensive, so the daemon takes even large buffers from the heap, and
 * keeps them there after free().  calloc() must then write the zeros of a large table, which makes
 * all its pages resident.  A mapping of its own costs only the pages that are written.
 */
#ifndef PEERFS_MEMORY_H
#define PEERFS_MEMORY_H

#include <stddef.h>

/* Make the allocator keep freed memory until malloc_trim(3).  Call it before any thread starts. */
void memory_keep_freed(void);

/* Map a table of zeros.  Returns nullptr if there is no memory. */
[[nodiscard]] void *memory_map_table(size_t len);

/* Unmap a table, which may be nullptr.  len is the length that it was mapped with. */
void memory_unmap_table(void *table, size_t len);

/* Copy bytes into a table, without writing to the pages that have these bytes already. */
void memory_fill_table(void *table, const void *from, size_t len);

/* Between these calls, the allocator maps large blocks instead of extending the heap.  They are for
 * a library that allocates its own tables.  Several threads may call them at the same time. */
void memory_begin_tables(void);
void memory_end_tables(void);

/* Mark this thread as one that serves waiting programs, so that caches may grow for its work. */
void memory_mark_foreground(void);
bool memory_is_foreground(void);

#endif
