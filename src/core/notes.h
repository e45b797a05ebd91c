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

#include "base/ids.h"
#include "core/kv.h"

#define NOTES_BLOCK 4096 /* room is reserved in whole blocks */
#define NOTES_RESERVED_MAX 1024 /* files; for a further one nothing is kept */

struct notes {
	struct kv *kv; /* set by the owner, and outlives it */
	uint32_t reserved; /* files that have room */
};
enum err notes_load(struct notes *n) MUST_USE; /* if the kv is not new */

struct notes_times { /* nanoseconds since 1970 */
	int64_t atime_ns;
	int64_t ctime_ns; /* when a program set the first; 0: never */
};
enum err notes_times(struct kv *kv, struct inode_id i,
		     struct notes_times *ret) MUST_USE; /* NOENT */
enum err notes_set_times(struct kv *kv, struct inode_id i, const struct notes_times *t) MUST_USE;
enum err notes_forget_times(struct kv *kv, struct inode_id i) MUST_USE; /* none is fine */

struct notes_file { /* as it is now, in bytes */
	struct inode_id inode;
	uint64_t size, allocated;
};
/* fallocate(2): the file counts as having the blocks of [off, off + len), which ends below 2^63.
 * Of several ranges only the sum and the outer ends are kept: in doubt it is more.  *spare: bytes,
 * less those that this takes; ERR_NOSPC: they are too few. */
enum err notes_reserve(struct notes *n, const struct notes_file *f, uint64_t off, uint64_t len,
		       uint64_t *spare) MUST_USE;
/* That range has become a hole; up to UINT64_MAX: the file was cut off there. */
enum err notes_release(struct notes *n, struct inode_id i, uint64_t off, uint64_t end) MUST_USE;
/* The bytes that the file has at least, written or not; 0: none are reserved. */
enum err notes_least(const struct notes *n, struct inode_id i, uint64_t *ret) MUST_USE;
/*
 * The bytes that are reserved and not written, of all files.  allocated() tells a file's written
 * ones, or UINT64_MAX if it is gone; what is used up or gone is forgotten.
 */
enum err notes_unused(struct notes *n, uint64_t (*allocated)(void *arg, struct inode_id i),
		      void *arg, uint64_t *ret) MUST_USE;

#endif
