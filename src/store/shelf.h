/* SPDX-License-Identifier: MIT */
/*
 * shelf.h - the rows of the index in a table of LMDB, block by block
 *
 * For store/index alone, which owns the transactions.  So answers are LMDB's: 0,
 * MDB_NOTFOUND where that is said, MDB_CORRUPTED for whatever is not as it was written, ENOMEM, and
 * what else lmdb.h lists.
 */
#ifndef SHELF_H
#define SHELF_H

#include "base/map.h"
#include "replica/db/kv.h"
#include "store/block.h"
#include <lmdb.h>
#include <stdatomic.h>

#define SHELF_BLOCK_BYTES 3800 /* of rows: with its bound it fits a page, however it compresses */
#define SHELF_OPEN_BYTES (5u << 20) /* of blocks that a reader keeps opened */
/* The limit while blocks are opened repeatedly.  du and rm visit batches of up to 100,000 entries
 * by inode number, which is a random order of their rows.  This holds the rows of one batch. */
#define SHELF_OPEN_BYTES_MAX (56u << 20)

struct shelf {
	MDB_env *env;
	MDB_dbi rows, meta; /* tables of one file; the second is the owner's */
};
/* The one in dir, made if there is none.  ENOMEM: there is no address space for it. */
int shelf_open(const char *dir, struct shelf *ret);
/* Create one in a file of any name, with room for a copy of a file of source_bytes. */
int shelf_create(const char *path, uint64_t source_bytes, struct shelf *ret);
void shelf_close(struct shelf *s); /* accepts a zeroed one; no transaction is left */
/*
 * Use this instead of mdb_txn_commit().  LMDB does not write the pages that a transaction has both
 * allocated and freed.  If they are the last ones, this extends the file, which shelf_open() would
 * otherwise take to be truncated.
 */
int shelf_commit(MDB_txn *txn);

/* Set the stamp by which a store recognizes its index on another disk (store/index_place). */
int shelf_stamp(const struct shelf *s, MDB_txn *txn, uint64_t stamp);
/* Set the stamp of the closed shelf in dir, unless stamp is 0.  Returns its stamp, or 0 on failure.
 */
uint64_t shelf_stamp_file(const char *dir, uint64_t stamp);

struct shelf_reader { /* of one snapshot; zeroed at first; one thread at a time */
	MDB_cursor *cursor; /* the owner's */
	struct block_press press;
	uint64_t disk_reads; /* the page faults of its searches that have waited for the disk */
	struct map *open; /* high -> opened block */
	struct map *spent; /* the one before: what was lent last may lie in it */
	size_t limit; /* of the bytes in open; it rises by SHELF_OPEN_BYTES at a time */
	size_t added; /* blocks in open since the limit was set */
	size_t reopened; /* those of them that were taken from spent while may_grow was set */
	bool may_grow; /* set by the owner: the next search may raise the limit of open */
	struct block last[256]; /* by the first byte of the key; high is empty: none */
};
/* The first row from there on, lent until the next call is over.  MDB_NOTFOUND. */
int shelf_next(struct shelf_reader *r, const struct kv_from *from, struct block_row *ret);
int shelf_get(struct shelf_reader *r, struct bytes key, struct bytes *ret); /* likewise */
void shelf_forget(struct shelf_reader *r); /* the snapshot has ended; frees all but the cursor */

/* A change is a value that ends in a byte more: SHELF_PUT, or SHELF_DEL. */
enum { SHELF_DEL, SHELF_PUT };
bool shelf_puts(struct bytes change, struct bytes *value); /* false: it deletes */

/* After an error of these two the transaction must be aborted. */
int shelf_clear(MDB_txn *txn, MDB_dbi table); /* before its first use, too */
/* *blocks is the number of old blocks that were rewritten.  Those that share a page count once. */
int shelf_change(MDB_txn *txn, MDB_dbi table, const struct map *changes, size_t *blocks);

/*
 * Copy the rows of a table into a new shelf, in several transactions.  The blocks are made
 * anew, because their bounds may be the keys of deleted rows.  Returns ECANCELED once *cancel is
 * set.
 */
int shelf_copy(MDB_txn *txn, MDB_dbi table, const struct shelf *to, const atomic_bool *cancel);

#endif
