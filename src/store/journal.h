/* SPDX-License-Identifier: MIT */
/*
 * journal.h - the journal file: frames appended in order, cut at a torn tail
 *
 * Part of store/files, whose header has the contract; compaction (store/segments) keeps offsets.
 */
#ifndef JOURNAL_H
#define JOURNAL_H

#include "codec/store.h"
#include "store/segments.h"
#include <stdatomic.h>
#include <stdbool.h>

#define JOURNAL_STEP (1u << 20) /* blocks are reserved this far ahead */

struct journal;
/* Set *broken when durability is lost.  dirfd is borrowed until the close.  look: it is read and
 * never written, nor is a torn tail cut off. */
enum err journal_open(int dirfd, bool look, atomic_bool *broken, struct journal **ret) MUST_USE;
void journal_close(struct journal *j); /* accepts NULL */
enum err journal_walk(struct journal *j, uint64_t from,
		      enum err (*show)(void *arg, uint64_t at, struct bytes payload, uint64_t next),
		      void *arg, uint64_t *cut_bytes) MUST_USE;
/* Before the walk: what stands from that offset on may have met a power cut, what is before it is
 * durable. */
void journal_doubt(struct journal *j, uint64_t from);
/* Return the wall-clock time of the last change before the file was opened. */
int64_t journal_changed_ms(const struct journal *j);
/* Call pagecache_redo() for the header and for the frames from an offset on, before the walk. */
enum err journal_redo_writes(struct journal *j, uint64_t from) MUST_USE;
/* Make later scans read the disk and not the page cache. */
void journal_bypass_cache(struct journal *j);
enum err journal_room(struct journal *j, size_t len) MUST_USE;
/* Do not carry the space that earlier calls have reserved into the next file.  Call this between
 * two steps. */
void journal_forget_room(struct journal *j);
enum err journal_append(struct journal *j, struct bytes payload, uint64_t *at) MUST_USE;
enum err journal_read(struct journal *j, uint64_t at, void *to, size_t len) MUST_USE;
/* Make all of it durable; whoever asks journal_is_synced() is told so up to offset end.  One thread
 * at a time. */
enum err journal_sync(struct journal *j, uint64_t end) MUST_USE;
/* Write all of it to the disk, but tell nobody, because the bytes that it refers to may not be. */
enum err journal_flush(struct journal *j) MUST_USE;
bool journal_is_synced(const struct journal *j, uint64_t end); /* any thread: up to offset end */
uint64_t journal_end(const struct journal *j);

/* ---- other programs that replace or remove the file ---- */

enum journal_place {
	JOURNAL_IN_PLACE,
	JOURNAL_REPLACED, /* the store's path leads to another journal */
	JOURNAL_MISSING, /* the store's path leads to no journal */
	JOURNAL_OVERWRITTEN, /* the open file itself has been changed */
};

/* Make appends and syncs fail once the next start would not find this file in the store at that
 * path.  The store is broken from then on. */
enum err journal_watch(struct journal *j, const char *store) MUST_USE;
/* Let appends continue if the file has only lost its name.  Syncs then flush it, and still fail.
 * Any thread that finds the journal displaced first calls on_displaced(), which must not block. */
void journal_allow_drain(struct journal *j, void (*on_displaced)(void *arg), void *arg);
/* Return true if the file has lost its name, and appends still work.  Any thread. */
bool journal_is_draining(const struct journal *j);
/* Look for the file only if it has been unlinked or resized, which is cheap to find out.  Each
 * append does that, except the first one between these two calls.  No other thread may append
 * between them. */
void journal_begin_checked(struct journal *j);
void journal_end_checked(struct journal *j);
/* Look for the file now.  The first result other than JOURNAL_IN_PLACE is final.  Any thread. */
enum journal_place journal_check_place(struct journal *j);
/* Return the last result, without a system call. */
enum journal_place journal_place(const struct journal *j);
/* Set the result, because another part of the same store has been displaced. */
void journal_displace(struct journal *j, enum journal_place place);

/* ---- compaction; one thread at a time ---- */

#define JOURNAL_NEW "journal.new"

struct segments *journal_segments(struct journal *j);
uint64_t journal_bytes(struct journal *j); /* on disk, with the segments; any thread */
/* Visit the payloads that start in [from, to), until the visitor fails.  Nothing is cut off. */
enum err journal_scan(struct journal *j, uint64_t from, uint64_t to, segments_visitor *visit,
		      void *arg) MUST_USE;
/*
 * Give up the frames that the segments have replaced.  If copy is set and there is space, the rest
 * moves to a new file.  Otherwise a hole is punched, where the file system can do that.
 */
enum err journal_release(struct journal *j, bool copy) MUST_USE;
/* Return true if the file may still have bytes of frames that were given up. */
bool journal_has_remains(struct journal *j);

#endif
