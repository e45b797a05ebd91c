/* SPDX-License-Identifier: MIT */
/*
 * plaindir.h - the directory STORE/plain, which holds the contents of large ignored files
 *
 * Any thread may call these functions.  The caller serializes the changes of one file.  "size" is
 * the file's size according to the replica: a plain file may be longer, but a shorter or missing
 * one gives ERR_DAMAGED.  The other errors are ERR_NOSPC, ERR_FBIG, ERR_NOMEM and ERR_IO.
 */
#ifndef PLAINDIR_H
#define PLAINDIR_H

#include "base/bytes.h"
#include "base/err.h"
#include "base/ids.h"
#include <stdatomic.h>

#define PLAINDIR_NAME "plain"

struct plaindir;
struct plain_id {
	struct inode_id inode;
	uint64_t number; /* an inode gets a new one when it is rewritten; 0: no plain file */
};

/* List the directory, which need not exist.  store_fd and broken must outlive the result. */
enum err plaindir_open(int store_fd, atomic_bool *broken, struct plaindir **ret) MUST_USE;
void plaindir_close(struct plaindir *d); /* accepts NULL */
bool plaindir_exists(struct plaindir *d);

/* ---- the list ---- */

/* Step *id, which starts zeroed, to the next file that is not discarded.  False at the end. */
bool plaindir_next(struct plaindir *d, struct plain_id *id);
/* Find an inode's file that is not discarded, and its allocated bytes.  False if there is none. */
bool plaindir_find(struct plaindir *d, struct inode_id inode, struct plain_id *ret,
		   uint64_t *ret_bytes);
uint64_t plaindir_bytes(struct plaindir *d); /* allocated by all files */
/* Create a file that is a hole of this size.  Discard it if this fails. */
enum err plaindir_create(struct plaindir *d, struct plain_id id, uint64_t size) MUST_USE;
/* Have the file removed by the first sync that covers the journal up to journal_end. */
void plaindir_discard(struct plaindir *d, struct plain_id id, uint64_t journal_end);
/* Take back plaindir_discard().  Returns false if the file has been removed already. */
bool plaindir_revive(struct plaindir *d, struct plain_id id);
bool plaindir_has_discarded(struct plaindir *d);

/* ---- contents ---- */

enum err plaindir_read(struct plaindir *d, struct plain_id id, uint64_t off, void *to,
		       size_t len) MUST_USE;
enum err plaindir_write(struct plaindir *d, struct plain_id id, uint64_t size, uint64_t off,
			struct bytes data) MUST_USE;
/* Drop whatever lies beyond size, and then extend the file to new_size, which is not smaller. */
enum err plaindir_resize(struct plaindir *d, struct plain_id id, uint64_t size,
			 uint64_t new_size) MUST_USE;
/* Make a range within the file read as zeros, and free its blocks where that is possible. */
enum err plaindir_punch(struct plaindir *d, struct plain_id id, uint64_t off,
			uint64_t len) MUST_USE;
/* Move *at to the next hole or the next data.  The end counts as a hole.  Returns ERR_NODATA if
 * there is none. */
enum err plaindir_seek(struct plaindir *d, struct plain_id id, uint64_t size, bool hole,
		       uint64_t *at) MUST_USE;

/* ---- durability ---- */

/* Note that the journal has, or is about to get, a frame at this offset that describes a file.
 * The frame has the checksum of len bytes at off. */
enum err plaindir_described(struct plaindir *d, struct plain_id id, uint64_t off, uint32_t len,
			    uint64_t journal_at) MUST_USE;
/* Take back all calls of plaindir_described(), before the journal is replayed. */
void plaindir_forget_described(struct plaindir *d);
/* Find the first range [*ret_start, *ret_end) that ends after off, and that a recovery could
 * compare with a checksum.  Returns false if there is none.  Changing it needs a new checksum. */
bool plaindir_next_unsynced(struct plaindir *d, struct plain_id id, uint64_t off,
			    uint64_t *ret_start, uint64_t *ret_end);
/* Return true if the file that such a frame describes is known to have been flushed since. */
bool plaindir_is_synced(struct plaindir *d, uint64_t journal_at);
/* Return the bytes that were written since the last finished flush began, except to files that
 * have been discarded. */
uint64_t plaindir_unsynced_bytes(struct plaindir *d);
/* Call the first before the journal is synced up to journal_end, and the second after that.  One
 * thread at a time. */
enum err plaindir_flush(struct plaindir *d, uint64_t journal_end) MUST_USE;
enum err plaindir_commit(struct plaindir *d, uint64_t journal_end) MUST_USE;
/* Do for a plain file what files_data_check() does for the data log.  A file that is discarded is
 * not flushed any more, so call this before that if its bytes were copied. */
enum err plaindir_check(struct plaindir *d, struct plain_id id) MUST_USE;
/* Call pagecache_redo() for a range of a file.  A missing file is no error. */
enum err plaindir_redo_writes(struct plaindir *d, struct plain_id id, uint64_t off,
			      uint32_t len) MUST_USE;

#endif
