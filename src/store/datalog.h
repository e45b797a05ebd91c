/* SPDX-License-Identifier: MIT */
/*
 * datalog.h - segments that hold the bytes of writes until they are sealed
 *
 * Part of store/files, whose header has the contract.  Segment numbers begin at 1, so no address
 * is 0, and are never used twice.
 */
#ifndef DATALOG_H
#define DATALOG_H

#include "base/bytes.h"
#include "base/err.h"
#include <stdatomic.h>

struct datalog;
/* dirfd: the folder of segments; kept open, and closed by datalog_close(). */
enum err datalog_open(int dirfd, uint32_t segment_bytes, atomic_bool *broken,
		      struct datalog **ret) MUST_USE;
void datalog_close(struct datalog *d); /* accepts NULL */
/* Make the segments of earlier runs durable, also after a failed flush (os/pagecache.h). */
enum err datalog_redo_writes(struct datalog *d) MUST_USE;
bool datalog_is_trimmed(const struct datalog *d, uint64_t addr);
enum err datalog_write(struct datalog *d, struct bytes data, uint64_t *addr) MUST_USE;
enum err datalog_read(struct datalog *d, uint64_t addr, void *to, size_t len) MUST_USE;
enum err datalog_condemn(struct datalog *d, uint64_t addr, uint64_t len) MUST_USE;
enum err datalog_check(struct datalog *d) MUST_USE;
enum err datalog_sync(struct datalog *d) MUST_USE; /* one thread at a time */
void datalog_trim(struct datalog *d, uint64_t limit, bool (*in_use)(void *arg, uint64_t segment),
		  void *arg);
/* Find the oldest segments that in_use() denies, up to the first that it does not.  The segment
 * that is being written is never among them.  The length of the result is 0 if there are none. */
struct span datalog_find_unused(struct datalog *d, bool (*in_use)(void *arg, uint64_t segment),
				void *arg);
/* Sync the directory, and all segments except one.  That one is synced too if the file system
 * shows its write errors in no other way. */
enum err datalog_sync_except(struct datalog *d, uint64_t segment) MUST_USE;
/* Remove those segments, whether or not they are synced.  A power failure brings a segment back
 * only together with all later ones.  A write error stops the store, and keeps the segment. */
void datalog_drop(struct datalog *d, struct span segments);
void datalog_delay_writeback(struct datalog *d, uint64_t bytes);
void datalog_end_segment(struct datalog *d, uint32_t bytes_min);
uint64_t datalog_segment(struct datalog *d);
uint64_t datalog_unsynced(struct datalog *d); /* bytes written since the last sync began */
uint64_t datalog_bytes(struct datalog *d);

#endif
