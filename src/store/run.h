/* SPDX-License-Identifier: MIT */
/*
 * run.h - a sorted run: an immutable file of index rows whose keys are hashes
 *
 * The file's directory stays in memory.  It has the last key and a Bloom filter of each block, so
 * a search for an absent key rarely reads the disk, and any other search reads one block.
 * peerfs-store(5) specifies the format.
 */
#ifndef RUN_H
#define RUN_H

#include "base/ids.h"
#include "store/block.h"
#include "store/fingerprints.h"

#define RUN_KEY_LEN (1 + HASH_LEN) /* the letter of a table, and a hash */

struct run;
/*
 * Read the directory of the file that was written with this id.  The run takes over fd, also if the
 * call fails.  Returns ERR_DAMAGED, ERR_IO or ERR_NOMEM on failure.
 */
enum err run_open(int fd, uint64_t id, struct run **ret) MUST_USE;
void run_close(struct run *run); /* accepts NULL */

/* Any thread may call these three.  They accept NULL, which is an empty run with the id 0. */
uint64_t run_id(const struct run *run);
uint64_t run_bytes(const struct run *run);
/* Return false if the run lacks the key for certain.  This never reads the disk. */
bool run_may_have(const struct run *run, struct bytes key);

/* A cache of blocks, which serves any number of runs.  Zero it first, and use it in one thread. */
struct run_reader {
	bool fits_memory; /* set by the owner: the page cache could hold all runs */
	uint64_t disk_reads; /* that had to wait for the disk */
	struct run_cache *cache;
};
void run_reader_release(struct run_reader *reader); /* frees its memory; it remains usable */

/*
 * Find the first row at key or after it; if beyond is true, only after it.  The key may have any
 * length, and must not be borrowed from the reader.  The row is valid until the reader's next use.
 * Returns ERR_NOENT only if there is no such row.  Failures are as for run_open().
 */
enum err run_next(const struct run *run, struct run_reader *reader, struct bytes key, bool beyond,
		  struct block_row *ret) MUST_USE;

/*
 * Return ERR_OK if the run has the key, and ERR_NOENT if not.  It reads only a block that has no
 * fingerprints yet, and then adds them.  The key and the failures are as for run_next().
 */
enum err run_has(const struct run *run, struct run_reader *reader, struct fingerprints *known,
		 struct bytes key) MUST_USE;

struct run_writer { /* set fd to an empty file and id to its id, and zero the rest */
	int fd;
	uint64_t id;
	uint64_t row_count;
	uint64_t written; /* bytes in the file */
	uint8_t low[RUN_KEY_LEN], high[RUN_KEY_LEN]; /* of the current block */
	size_t block_rows;
	struct block_press press;
	struct wr rows, stored, unwritten, directory;
};
/* Append a row.  Keys must rise and have RUN_KEY_LEN bytes, and values must not be empty. */
enum err run_write_row(struct run_writer *w, struct block_row row) MUST_USE;
/* Complete the file and flush it to the disk. */
enum err run_write_end(struct run_writer *w) MUST_USE;
void run_writer_fini(struct run_writer *w); /* does not close the file */

#endif
