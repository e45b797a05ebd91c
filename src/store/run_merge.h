/* SPDX-License-Identifier: MIT */
/*
 * run_merge.h - move the young rows of one part from LMDB into its sorted run
 *
 * A merge has three steps.  Only the first may be interleaved with other commits.
 *
 *	1. run_merge_warm()	read the young rows into the page cache, a few seeks at a time
 *	2. run_merge_write()	write a new run with the rows of the old one and the young rows
 *	3. run_merge_remove()	delete the young rows, in the transaction that lists the new run
 *
 * Only the thread that writes LMDB may call these.  They return the codes of store/shelf.h, and
 * ECANCELED once *cancel is set.
 */
#ifndef RUN_MERGE_H
#define RUN_MERGE_H

#include "store/runset.h"

#define RUN_MERGE_ALL_ROWS RUNSET_PARTS /* as the part of a scan: every row in LMDB */

struct run_merge_scan { /* set part, and zero the rest */
	unsigned part;
	bool is_done;
	uint64_t bytes; /* of the rows so far, by runset_young_weight() */
	size_t key_len;
	uint8_t key[KV_KEY_MAX]; /* the scan continues after it */
};

/* Continue a scan until it is done, or has waited for the disk several times (*ret_reads). */
int run_merge_warm(const struct shelf *db, struct run_merge_scan *scan, const atomic_bool *cancel,
		   uint64_t *ret_reads);

/*
 * Write a part's new run into a directory, and make it and its name durable.  old may be NULL.
 * *ret is NULL if the part has no rows.  The caller removes the file if it is not used.
 */
int run_merge_write(const struct shelf *db, unsigned part, const struct run *old, int dir,
		    const atomic_bool *cancel, struct run **ret);

/* Delete a part's young rows.  *ret_blocks is as for shelf_change(). */
int run_merge_remove(const struct shelf *db, MDB_txn *txn, unsigned part, size_t *ret_blocks);

#endif
