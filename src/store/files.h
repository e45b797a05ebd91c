/* SPDX-License-Identifier: MIT */
/*
 * files.h - one folder's store on disk: journal, data log, packs, local.db, lock
 *
 *	STORE/lock		held by the daemon that has it open (fcntl lock, OFD)
 *	STORE/local.db		what only this device knows; replaced whole
 *	STORE/journal		frames in order (codec/store.h)
 *	STORE/segments/		the compacted, older part of the journal (store/segments)
 *	STORE/data/NNNNNNNN	data log segments: raw bytes of writes not yet sealed
 *	STORE/packs/NNNNNNNN	sealed pieces, each behind a header
 *	STORE/bucket		whether the packs are kept in a bucket (folder/hostbucket)
 *	STORE/s3/		the settings and the socket of peerfs-s3 (bucket/s3_settings)
 *	STORE/plain/		in a store of ignored files: the large ones (store/plaindir)
 *	STORE/reserve		space for work that frees space on a full disk (store/reserve)
 *	STORE/index/		LMDB: derived (store/index)
 *	STORE/rules		the folder's ignore rules as they were read last (ignore/rules)
 *	STORE/seen		when each member was last connected (folder/presence)
 *	STORE/removal		the proof that this device was revoked or retired (folder/presence)
 *	STORE/private/		a store of its own, of what is ignored (folder/hostprivate)
 *
 * Journal appends come under the node's lock; data log writes and all reads from any thread.
 * A failed write or fsync of ours is never retried as if nothing had happened: the store turns
 * read-only (files_broken()) and says so.
 */
#ifndef FILES_H
#define FILES_H

#include "codec/store.h"
#include "os/report.h"
#include "store/packs.h"
#include "store/reserve.h"

struct files;
#define FILES_RULES "rules"
#define FILES_NESTED_RULES "nested-rules" /* STORED(0.6.0): such a store lacks it */
#define FILES_SEALING_SALT "sealing-salt" /* see folder/jobs/hostpersonal.c */
#define FILES_BUCKET "bucket"
#define FILES_S3 "s3"
#define FILES_PRIVATE "private"
#define FILES_PRIVATE_NEW "private.new" /* being made, or removed */
#define FILES_INDEX_NEW "index.new" /* being rebuilt */
#define DATA_SEGMENT_BYTES (64u << 20)
#define PACK_SEGMENT_BYTES (256u << 20)

/* Create STORE (0700) with its folders and local.db; ERR_EXIST if there is one. */
enum err files_create(const char *store, const struct local_db *l) MUST_USE;
/* Return true if a file of this name in the top directory of a store belongs to the store. */
bool files_is_entry(const char *name);
bool files_are_in(const char *store); /* anything of a store, whole or not */
/* All of that, and nothing else; STORE itself if it can be.  What cannot be is reported.  Fails
 * only if the removal cannot be flushed. */
enum err files_remove(const char *store);
/* ERR_BUSY: another daemon has it; ERR_VERSION: from a newer version (untouched); ERR_DAMAGED. */
enum err files_open(const char *store, struct files **ret) MUST_USE;
/* The same, but nothing is ever written: what a crash left at an end is passed over, not cut off.
 * ERR_BUSY only if a daemon has it. */
enum err files_look(const char *store, struct files **ret) MUST_USE;
/* Look at the packs, the data log and plain files, and the journal of three different stores. */
enum err files_look_apart(const char *packs, const char *drafts, const char *journal,
			  const struct local_db *local, struct files **ret) MUST_USE;
/* Lock a store, and complete an interrupted repair.  The caller closes *ret unless it is -1. */
enum err files_lock(const char *store, bool look, int *ret) MUST_USE;
enum err files_read_local(const char *store, struct local_db *ret) MUST_USE;
/* Read the journal from the disk, and verify it up to an offset.  Returns ERR_DAMAGED. */
enum err files_check_journal(const char *store, uint64_t end) MUST_USE;
/* Write again what a failed flush has left only in the page cache (os/pagecache.h).  The journal
 * and the packs are known to be durable up to the given positions.  Call it before the walks. */
enum err files_redo_writes(struct files *f, uint64_t journal, uint64_t pack) MUST_USE;
void files_close(struct files *f); /* accepts NULL */
const struct local_db *files_local(const struct files *f);
enum err files_set_local(struct files *f,
			 const struct local_db *l) MUST_USE; /* durable on return */
/* Raise an older store to STORE_VERSION, before writing what its programs cannot read.
 * files_journal_room() and the appends do this themselves, and fail if it fails. */
enum err files_raise_version(struct files *f) MUST_USE;
bool files_broken(const struct files *f);
/*
 * Let the store drain instead of breaking when its journal loses its name.  Its open files then
 * still work, but nothing is opened, created or removed by name.  files_sync() flushes, and returns
 * ERR_IO all the same.  Call it before other threads use the store, and not for ignored files.
 */
void files_allow_drain(struct files *f);
bool files_is_draining(const struct files *f); /* any thread */

/* ---- the reserve ---- store/reserve.h describes its use; any thread */
struct reserve *files_reserve(struct files *f);
void files_reserve_resize(struct files *f); /* to fit the store as it is now */
void files_reserve_begin(struct files *f);
bool files_reserve_release(struct files *f);
void files_reserve_end(struct files *f);

/* ---- journal ---- */
/* Walk whole frames from offset from; show gets the payload's offset, the payload, and the offset
 * behind it (where a later walk may begin); stops at the first error of show.  ERR_DAMAGED also
 * when from is beyond the end.  Walk once after opening, before the first append.  A damaged or
 * torn tail is cut off: *cut_bytes says how much (0: none).  Show may say that a frame
 * begins the tail: ERR_NODATA.  A sound frame behind a damaged one is damage, not a tail:
 * ERR_DAMAGED, nothing is cut. */
enum err files_journal_walk(struct files *f, uint64_t from,
			    enum err (*show)(void *arg, uint64_t at, struct bytes payload,
					     uint64_t next),
			    void *arg, uint64_t *cut_bytes) MUST_USE;
/* Before the walk: what stands from that offset on may have met a power cut, what is before it is
 * durable.  Then any bad frame there begins the tail. */
void files_journal_doubt(struct files *f, uint64_t from);
/* Make sure len more bytes of journal can be written (fallocate ahead); ERR_NOSPC.  Ask for more
 * than you write, and what must always work (removals) has room kept for it. */
enum err files_journal_room(struct files *f, size_t len) MUST_USE;
/* Append one frame by one write; *at: the payload's offset.  ERR_NOSPC, ERR_IO (store broken). */
enum err files_journal_append(struct files *f, struct bytes payload, uint64_t *at) MUST_USE;
/*
 * Append the frame of a step that cannot be undone.  A copy-on-write file system can refuse that
 * although files_journal_room() has succeeded.
 *
 * ERR_NOSPC means that the frame is deferred: it stays in memory, and counts for
 * files_journal_end().  Each later files_journal_room() or append first tries to write it.  Until
 * that works, they and files_sync() return ERR_NOSPC.  Other errors leave the store broken.
 */
enum err files_journal_record(struct files *f, struct bytes payload) MUST_USE;
bool files_journal_is_deferred(const struct files *f); /* any thread */
enum err files_journal_read(struct files *f, uint64_t at, void *to,
			    size_t len) MUST_USE; /* any thread */
struct journal *files_journal(struct files *f); /* for compaction: store/journal.h */
uint64_t files_journal_end(const struct files *f);
/* fdatasync data log and plain files, then the journal; concurrent callers share one (group
 * commit).  It also removes the plain files that were discarded.  Any thread. */
enum err files_sync(struct files *f) MUST_USE;
/* Whether the journal is durable up to offset end, and the data that it refers to.  Any thread. */
bool files_is_synced(const struct files *f, uint64_t end);
/* Wait for a running files_sync(), which further writes would delay.  Any thread. */
void files_await_sync(struct files *f);
/* Do that if the contents just written at an offset or address complete a window (writeback.h). */
void files_yield(struct files *f, uint64_t off, size_t len);

/* ---- data log ---- addresses are (segment number * DATA_SEGMENT_BYTES + offset), never 0 */
/* Write data at a freshly reserved address; never straddles segments (data.len <= segment).  Any
 * thread.  ERR_NOSPC, ERR_IO. */
enum err files_data_write(struct files *f, struct bytes data, uint64_t *addr) MUST_USE;
/* ERR_DAMAGED: the bytes are missing.  ERR_IO: they are unreadable. */
enum err files_data_read(struct files *f, uint64_t addr, void *to, size_t len) MUST_USE;
/* Return true if the segment of an address had been removed when the store was opened. */
bool files_data_is_trimmed(struct files *f, uint64_t addr);
/* These bytes are not those that were written: to read any of them is ERR_DAMAGED from now on.
 * Before other threads read; ranges do not overlap.  ERR_NOMEM. */
enum err files_data_condemn(struct files *f, uint64_t addr, uint64_t len) MUST_USE;
/* Return ERR_IO if a failed write-back may have changed bytes that were read from the data log.
 * Call it after reading, before anything that lasts is made of those bytes.  It does not wait. */
enum err files_data_check(struct files *f) MUST_USE;
/* Remove every segment below segment limit that in_use() denies. */
void files_data_trim(struct files *f, uint64_t limit_segment,
		     bool (*in_use)(void *arg, uint64_t segment), void *arg);
/* Remove the oldest segments for which in_use() is false, without flushing the first of them and
 * without waiting for the index.  This flushes the journal.  After a failure they stay. */
void files_data_drop(struct files *f, bool (*in_use)(void *arg, uint64_t segment), void *arg);
/* Enclose the work that makes the present segment unused, and its files_data_drop().  The first
 * function ends that segment.  Call them without the node's lock. */
void files_data_begin_drop(struct files *f);
void files_data_end_drop(struct files *f);
/* Announce that a drop will probably follow.  The next bytes of the data log, up to the given
 * number, are not written back to the disk. */
void files_data_expect_drop(struct files *f, uint64_t bytes);
/* Wait up to a second for a drop that is running or expected.  A sync then has less to write. */
void files_data_await_drop(struct files *f);
uint64_t files_data_segment(const struct files *f); /* the one being written */
/* Begin the next if that one has so many bytes, so that it can be trimmed. */
void files_data_end_segment(struct files *f, uint32_t bytes_min);

/* ---- plain files ---- */
struct plaindir *files_plain(struct files *f);

/* ---- packs ---- addresses are (pack number << 32 | offset of the sealed bytes), never 0 */
struct packs *files_packs(struct files *f);
/* name must be hash_blake() of the sealed bytes: by it the walk tells whole pieces from torn ones.
 * ERR_TOOBIG, ERR_IO; ERR_NOSPC, also while the reserve is short. */
enum err files_pack_write(struct files *f, uint8_t kind, const struct hash *name,
			  struct bytes sealed,
			  uint64_t *addr) MUST_USE; /* any thread; not yet durable */
enum err files_pack_read(struct files *f, uint64_t addr, void *to, size_t len) MUST_USE;
enum err files_pack_sync(struct files *f) MUST_USE; /* all that was written before is durable */
/* Walk pieces from (pack << 32 | offset of a header; 0: all): used to index what a crash left
 * behind.  show gets the address of the sealed bytes; *end: where a later walk may begin.  A torn
 * tail of the last pack is cut off; damage elsewhere is reported, and skipped up to the next piece
 * that proves itself.  ERR_DAMAGED when from is beyond the end. */
enum err files_pack_walk(struct files *f, uint64_t from,
			 enum err (*show)(void *arg, uint64_t addr, const struct pack_head *h),
			 void *arg, uint64_t *end) MUST_USE;

/* Read all pieces and see whether each has the bytes that its name stands for: so many have, and so
 * many bytes are none of them. */
enum err files_pack_verify(struct files *f, const struct pack_watch *watch, uint64_t *sound,
			   uint64_t *damaged) MUST_USE;

#define FILES_UNEXPLAINED_FREE_BYTES (UINT64_C(64) << 20) /* with more, a quota has refused */

struct files_space {
	uint64_t block, blocks, free, avail; /* statvfs of the store, within its quota */
	uint64_t quota; /* bytes, if one leaves less room than the disk does; otherwise 0 */
	uint64_t journal_bytes, data_bytes, pack_bytes, plain_bytes;
};
enum err files_space(struct files *f, struct files_space *ret) MUST_USE;
/* Return the space that the ingestion of the data log may need besides that of its contents. */
uint64_t files_ingestion_overhead(const struct files_space *s);
/* Make files_space() report a disk that the store fills as it is now, for a quota that cannot be
 * read.  Returns false and does nothing if the disk itself is nearly full. */
bool files_limit_to_store(struct files *f);
bool files_is_limited(const struct files *f);
void files_end_limit(struct files *f);
/* Make recently freed space show in files_space().  btrfs shows it only after its next commit,
 * which this waits for. */
void files_update_space(struct files *f);

#endif
