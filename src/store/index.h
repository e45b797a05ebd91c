/* SPDX-License-Identifier: MIT */
/*
 * index.h - the daemon's kv: a map in memory in front of LMDB
 *
 * A step writes the active map under the node's lock.  One index thread freezes it
 * INDEX_DRAIN_MS after its first change, or at INDEX_DRAIN_BYTES, or when it has about
 * INDEX_DRAIN_BLOCKS to write anew, and drains the frozen map into LMDB in one fully synced
 * transaction that also stores the journal position; readers look in active map, frozen map, LMDB.
 * So no fsync happens under the lock, and after any crash LMDB is whole at a known position.  The
 * write transaction never crosses threads, or the next would hang; reads use a short read
 * transaction of their own inside the call.
 *
 * The older rows of the tables that are keyed by a hash move on into sorted runs (store/runset.h).
 * Such a row must not have an empty value: kv_put() refuses it with ERR_INVAL.
 */
#ifndef INDEX_H
#define INDEX_H

#include "os/report.h"
#include "replica/db/kv.h"
#include "store/reserve.h"

#define INDEX_DRAIN_MS 2000
#define INDEX_DRAIN_BYTES (64u << 20)
#define INDEX_DRAIN_BLOCKS 4096 /* 16 MiB of pages, which index_room() keeps free for a commit */

struct index;
/*
 * Open or create dir.  before_commit runs in the index thread, outside all locks, before each
 * commit: it must make journal and packs durable up to what the frozen map holds.
 * ERR_DAMAGED: a file is unreadable; ERR_VERSION: it holds rows of another layout; remove dir and
 * call again to rebuild.  A row that is found damaged later is told as ERR_DAMAGED before
 * index_start(), as ERR_IO behind it, and the file is removed: the next start makes it again.
 */
enum err index_open(const char *dir, uint64_t layout, enum err (*before_commit)(void *arg),
		    void *arg, struct index **ret) MUST_USE;
struct kv *index_kv(struct index *x); /* to be used under the node's lock */
/* Return false if the page cache cannot hold the sorted runs.  Call it under the node's lock. */
bool index_fits_memory(const struct index *x);
/* Look for a hashed row without reading a sorted run.  Returns ERR_NOENT if the row is absent for
 * certain.  About one absent row in 300 gives ERR_OK too.  Call it under the node's lock. */
enum err index_may_have(struct index *x, struct bytes key) MUST_USE;
/* Position stored with the last commit (0, 0 for a new index). */
void index_position(struct index *x, uint64_t *journal, uint64_t *pack);
/* Return false if the index was found half-built: its position says nothing about durability. */
bool index_is_complete(const struct index *x);
/* Return true if it was complete, and the machine has rebooted since its last commit. */
bool index_rebooted(struct index *x);
/* Record that the position has reached the end of the journal.  Call it under the node's lock.
 * Returns true if this completes a new index. */
bool index_end_replay(struct index *x);
/* Under the node's lock, at the end of a step: the journal and pack position the active map stands
 * for. */
void index_at(struct index *x, uint64_t journal, uint64_t pack);
/* Commit no more rows, because a step has failed and left some of its own.  Flushes return ERR_IO
 * from then on.  Call it under the node's lock. */
void index_abandon(struct index *x);
/* The lock the index thread must hold while it freezes the active map: the node's. */
void index_lock_with(struct index *x, void (*lock)(void *arg), void (*unlock)(void *arg),
		     void *arg);
/* Let index_flush() release this reserve when the disk is full.  Call it before index_start(). */
void index_use_reserve(struct index *x, struct reserve *r);
/* Stamp the commits of an index on another disk, unless take is NULL.  The index closes the place.
 * Call it before index_start(). */
struct index_place;
void index_use_place(struct index *x, struct index_place *take);
/* Allocate disk space for the rows in memory, for bytes of new rows, and for that many commits
 * that change the whole index (16 MiB each at most).  Call it under the node's lock.  ERR_NOSPC. */
enum err index_room(struct index *x, size_t bytes, unsigned commits) MUST_USE;
/* Start the thread; before that nothing is drained. */
enum err index_start(struct index *x) MUST_USE;
/* Drain now and wait until committed; called without the node's lock, after index_start().
 * ERR_NOSPC: the disk is full; nothing is lost, the index thread tries again every INDEX_DRAIN_MS.
 * ERR_IO: LMDB failed and is left alone until the next start: memory grows, so stop soon. */
enum err index_flush(struct index *x) MUST_USE;
/*
 * Flush, and replace the file by a compact copy: always, or else only if that halves its size.  The
 * copy has no trace of deleted rows.  With always, the sorted runs are rewritten too, so no file
 * has one.  Call it like index_flush().  Rows can be read and written meanwhile.  After ERR_NOSPC
 * or ERR_AGAIN the index works as before.  The index also does this by itself when most of its file
 * is unused.
 */
enum err index_compact(struct index *x, bool always) MUST_USE;
/* Flush, and move all hashed rows into sorted runs, however few they are.  Call it like
 * index_compact().  The index does this by itself when they are many. */
enum err index_merge(struct index *x) MUST_USE;
/* Make journal and packs durable, and mark the committed rows as outdated, which takes no space.
 * Until all present rows are committed, index_open() returns ERR_DAMAGED, so a start rebuilds them.
 * Call it like index_flush().  ERR_NOSPC: the file system cannot store the mark. */
enum err index_mark_outdated(struct index *x) MUST_USE;
/* Make the names of a new index's file and directory durable.  Any thread. */
enum err index_sync_names(const struct index *x) MUST_USE;
/* Return ERR_DAMAGED if a read has failed, or else the result of the last drain.  Any thread. */
enum err index_error(struct index *x) MUST_USE;
/* Any thread: the active map is overfull, and the thread has not come to it yet. */
bool index_is_behind(const struct index *x);
/* Under the node's lock, when nothing is borrowed: the blocks that it keeps opened go, and the
 * pages that LMDB keeps for its next transaction.  False: a drain or a walk is under way, ask
 * again. */
bool index_rest(struct index *x);
uint64_t index_commits(struct index *x); /* so far */
/* Under the node's lock: with so many the rows are on disk as they are now, or later ones. */
uint64_t index_commit_due(const struct index *x);
void index_close(struct index *x); /* flushes if it was started, joins; accepts NULL */

#endif
