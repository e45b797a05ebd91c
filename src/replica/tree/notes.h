/* SPDX-License-Identifier: MIT */
/*
 * notes.h - what this device alone knows of a file: when it was read, and what room it was promised
 *
 * Neither is a record, nor in the journal: a crash loses what the index had not committed, and an
 * index that is made again has none.  One owner, under the node's lock.  Whatever returns an error
 * may return ERR_NOMEM and ERR_IO, those of the kv.
 */
#ifndef NOTES_H
#define NOTES_H

#include "base/hash.h"
#include "base/ids.h"
#include "replica/db/kv.h"

#define NOTES_BLOCK 4096 /* room is reserved in whole blocks */
#define NOTES_RANGES_MAX 32 /* of one file */
#define NOTES_RESERVED_MAX 1024 /* files; for a further one nothing is kept */

struct notes {
	struct kv *kv; /* set by the owner, and outlives it */
	uint32_t reserved; /* files that have room */
	struct notes_work_tree { /* cached by node_ctimes.c until the tree changes */
		struct inode_id inode, dir;
		uint64_t changes;
		bool is_inside;
	} work_tree;
};
enum err notes_load(struct notes *n) MUST_USE; /* if the kv is not new */

struct notes_times { /* nanoseconds since 1970 */
	int64_t atime_ns;
	int64_t ctime_ns; /* when a program set the first; 0: never */
	bool lacks_atime;
	int64_t arrival_ns; /* of the last change from another device, or 0 */
	/* The last arrival that changed a directory's entries but not its mtime, or 0.  late_t is
	 * the timestamp of the change that gave the directory that mtime. */
	int64_t late_ns;
	uint64_t late_t;
};
enum err notes_times(struct kv *kv, struct inode_id i,
		     struct notes_times *ret) MUST_USE; /* NOENT */
enum err notes_set_times(struct kv *kv, struct inode_id i, const struct notes_times *t) MUST_USE;
struct notes_use { /* of a file's contents; times are in ms since 1970 */
	int64_t used_ms; /* when it was last opened or fetched */
	int64_t fetched_ms; /* by "peerfs fetch", or 0 */
	struct dot read_back; /* an own version that was opened after its eviction, or zeros */
};
enum err notes_use(struct kv *kv, struct inode_id i, struct notes_use *ret) MUST_USE; /* NOENT */
enum err notes_set_use(struct kv *kv, struct inode_id i, const struct notes_use *use) MUST_USE;
/* Read or change used_ms alone.  ERR_NOENT: *ret stays. */
enum err notes_used(struct kv *kv, struct inode_id i, int64_t *ret) MUST_USE;
enum err notes_set_used(struct kv *kv, struct inode_id i, int64_t ms) MUST_USE;

#define NOTES_READERS_MAX 4
struct notes_readers { /* the programs that have read a part of a file, the oldest first */
	uint32_t count;
	struct notes_reader {
		uint64_t program;
		struct dot version;
	} at[NOTES_READERS_MAX];
};
/* Get the readers of a file.  There are none if the row is missing or unreadable. */
struct notes_readers notes_readers(struct kv *kv, struct inode_id i);
enum err notes_set_readers(struct kv *kv, struct inode_id i,
			   const struct notes_readers *readers) MUST_USE;

enum err notes_forget_times(struct kv *kv,
			    struct inode_id i) MUST_USE; /* all three; none is fine */

struct notes_scrub { /* of the folder */
	int64_t ended_ms; /* when all had last been verified, since 1970 */
	struct hash after; /* the next round has come so far; zeros: it has not begun */
};
enum err notes_scrub(struct kv *kv, struct notes_scrub *ret) MUST_USE; /* ERR_NOENT */
enum err notes_set_scrub(struct kv *kv, const struct notes_scrub *s) MUST_USE;

struct notes_history { /* of the folder: see folder/hosthistory.h */
	int64_t start_ms; /* the history before this time may be incomplete */
	int64_t keep_ms; /* the retention time since the note was written; 0: unlimited */
};
enum err notes_history(struct kv *kv, struct notes_history *ret) MUST_USE; /* ERR_NOENT */
enum err notes_set_history(struct kv *kv, const struct notes_history *h) MUST_USE;
/* The start of the history as the journal last stated it.  A new index gets this note back. */
enum err notes_stated_start(struct kv *kv, int64_t *ret_ms) MUST_USE; /* ERR_NOENT */
enum err notes_set_stated_start(struct kv *kv, int64_t start_ms) MUST_USE;

struct notes_file { /* as it is now, in bytes */
	struct inode_id inode;
	uint64_t size, allocated;
};
struct notes_range { /* of bytes */
	uint64_t from, to;
};
/* A file's room: blocks that were holes when they were reserved, and have not been written since.
 */
struct notes_room {
	struct notes_range at[NOTES_RANGES_MAX + 1]; /* whole blocks, in order, apart */
	uint32_t count;
	bool stored;
};
/* What lies behind the end of a file that has become shorter is not there any more. */
enum err notes_room(const struct notes *n, const struct notes_file *f,
		    struct notes_room *ret) MUST_USE;
/* All blocks that the range touches; it ends below 2^63.  Of too many ranges the nearest two become
 * one, here and in notes_take(): in doubt it is more. */
void notes_add(struct notes_room *r, struct notes_range bytes);
void notes_take(struct notes_room *r, struct notes_range bytes); /* the blocks that lie within */
/* The bytes that the file has on top of the allocated ones. */
uint64_t notes_unused(const struct notes_room *r, const struct notes_file *f);
enum err notes_set_room(struct notes *n, const struct notes_file *f,
			const struct notes_room *r) MUST_USE;
/* notes_unused() of all files, up to 2^63 - 1.  look() fills in the rest of *f; false: it is gone.
 * What is gone or used up is forgotten. */
enum err notes_unused_all(struct notes *n, bool (*look)(void *arg, struct notes_file *f), void *arg,
			  uint64_t *ret) MUST_USE;

#endif
