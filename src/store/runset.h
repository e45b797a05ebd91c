/* SPDX-License-Identifier: MIT */
/*
 * runset.h - the sorted runs of one index, which hold the older rows of its hashed tables
 *
 * The hashed rows are divided into parts by the first bits of their hashes.  Each part has at most
 * one run.  Its young rows are in LMDB, and take precedence.  A young row with an empty value is a
 * tombstone: it hides the row in the run.
 *
 * A set is a value that only points to its runs.  The index changes a copy along with an LMDB
 * transaction, and adopts the copy after the commit.  Functions that return an int return the
 * codes of store/shelf.h.
 */
#ifndef RUNSET_H
#define RUNSET_H

#include "store/run.h"
#include "store/shelf.h"

#define RUNSET_PARTS 32U

struct runset {
	struct run *runs[RUNSET_PARTS]; /* or NULL */
	uint64_t young_bytes[RUNSET_PARTS]; /* an estimate, which only schedules merges */
};

bool runset_has_table(uint8_t table); /* true for a hashed table */
/* Return true for the key of a hashed row.  Only such a row can be in a run. */
bool runset_takes(struct bytes key);
/* Return the first hashed table after the given letter, or 0 if there is none. */
uint8_t runset_table_after(uint8_t table);
/* Return the part into which a key falls, or any other string that begins with a table. */
unsigned runset_part_of(struct bytes key);
/* Write a string that precedes the rows of a part in a table, and follows those of earlier parts.
 */
struct bytes runset_part_start(uint8_t table, unsigned part, uint8_t to[2]);

/*
 * Open the runs that LMDB lists, into a zeroed set.  has_runs says whether the list must exist and
 * name a run.  An index without a list has live_bytes of rows, all of which may be young.  Returns
 * ERR_DAMAGED if the list or a run is missing or damaged.  Close the set in any case.
 */
enum err runset_open(struct runset *set, int dir, const struct shelf *db, MDB_txn *txn,
		     bool has_runs, uint64_t live_bytes) MUST_USE;
void runset_close(struct runset *set);
/* Write the list of runs to LMDB. */
int runset_save(const struct runset *set, const struct shelf *db, MDB_txn *txn);
/* Remove the files of all runs that are not in the set. */
enum err runset_remove_others(const struct runset *set, int dir);

uint64_t runset_bytes(const struct runset *set); /* of all its files */
/* Return the size of a part's young rows at which a merge is due. */
uint64_t runset_young_limit(const struct runset *set, unsigned part);
/* Return what a young row adds to that size.  A tombstone also counts for the row that it hides. */
uint64_t runset_young_weight(struct bytes key, struct bytes value);
/* Return the parts whose runs a merge could shrink noticeably, as bits. */
uint32_t runset_outdated_parts(const struct runset *set);

/* Apply changes like shelf_change(), but leave tombstones, and count the young rows. */
int runset_change(struct runset *set, const struct shelf *db, MDB_txn *txn,
		  const struct map *changes, size_t *ret_blocks);

/*
 * Search the runs alone, as kv_get() and kv_next_from() do.  The second function ignores the tables
 * after last_table, and does not set from->last.  Keys, results and errors are as for run_next().
 */
enum err runset_get(const struct runset *set, struct run_reader *reader, struct bytes key,
		    struct bytes *ret) MUST_USE;
enum err runset_next(const struct runset *set, struct run_reader *reader,
		     const struct kv_from *from, uint8_t last_table,
		     struct block_row *ret) MUST_USE;

#endif
