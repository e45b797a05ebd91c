// SPDX-License-Identifier: MIT
/*
 * run_merge.c - move the young rows of one part into its sorted run: see run_merge.h
 *
 * I1  LMDB lists a run only after the file and its name are durable
 * I2  a merge changes no row that a search can see, so a crash may undo it
 * I3  a new run has no trace of deleted rows, not even as the bound of a block
 */
#include "store/run_merge.h"
#include "os/fdio.h"
#include "store/run_files.h"
#include <stdlib.h>

#define WARM_READS 16 /* 130 ms on a hard disk */
#define REMOVE_BYTES (4U << 20) /* of deletions that are collected in memory */

static int code_of(enum err e)
{
	static const int codes[ERR_COUNT] = {[ERR_NOENT] = MDB_NOTFOUND,
					     [ERR_DAMAGED] = MDB_CORRUPTED,
					     [ERR_NOMEM] = ENOMEM,
					     [ERR_NOSPC] = ENOSPC};

	return !e || codes[e] ? codes[e] : EIO;
}

/* ---- reading LMDB ---- */

struct source {
	MDB_txn *own_txn; /* or NULL */
	struct shelf_reader *reader;
};
#define auto_source __attribute__((cleanup(source_close))) struct source

static void source_close(struct source *s)
{
	if (s->reader && s->reader->cursor)
		mdb_cursor_close(s->reader->cursor);
	if (s->reader)
		shelf_forget(s->reader);
	free(s->reader);
	if (s->own_txn)
		mdb_txn_abort(s->own_txn);
}

/* Begin to read in a transaction, or from the last commit if that is NULL. */
static int source_open(struct source *s, const struct shelf *db, MDB_txn *txn)
{
	s->reader = calloc(1, sizeof(*s->reader));
	if (!s->reader)
		return ENOMEM;
	const int r = txn ? 0 : mdb_txn_begin(db->env, NULL, MDB_RDONLY, &s->own_txn);

	return r ? r : mdb_cursor_open(txn ? txn : s->own_txn, db->rows, &s->reader->cursor);
}

/* Move a scan to the start of its part in the next hashed table.  Returns false at the end. */
static bool next_table(struct run_merge_scan *scan)
{
	const uint8_t table = runset_table_after(scan->key[0]);

	if (table)
		scan->key_len = runset_part_start(table, scan->part, scan->key).len;
	return table != 0;
}

/* Get the next row of a scan.  Returns MDB_NOTFOUND at its end. */
static int scan_next(struct source *s, struct run_merge_scan *scan, struct block_row *ret)
{
	const bool is_part = scan->part != RUN_MERGE_ALL_ROWS;

	if (!scan->key_len && is_part)
		(void)next_table(scan);
	for (;;) {
		const struct kv_from from = {.key = {scan->key, MAX(scan->key_len, (size_t)1)},
					     .beyond = true,
					     .within = is_part};
		const int r = shelf_next(s->reader, &from, ret);

		if (r && r != MDB_NOTFOUND)
			return r;
		if (r || (is_part && runset_part_of(ret->key) != scan->part)) {
			if (is_part && next_table(scan))
				continue;
			scan->is_done = true;
			return MDB_NOTFOUND;
		}
		assert(ret->key.len <= sizeof(scan->key));
		memcpy(scan->key, ret->key.at, ret->key.len);
		scan->key_len = ret->key.len;
		if (!is_part || runset_takes(ret->key)) {
			scan->bytes += runset_young_weight(ret->key, ret->value);
			return 0;
		}
	}
}

int run_merge_warm(const struct shelf *db, struct run_merge_scan *scan, const atomic_bool *cancel,
		   uint64_t *ret_reads)
{
	auto_source source = {0};
	struct block_row row;
	int r = source_open(&source, db, NULL);

	for (*ret_reads = 0; !r && *ret_reads < WARM_READS; *ret_reads = source.reader->disk_reads)
		r = *cancel ? ECANCELED : scan_next(&source, scan, &row);
	return r == MDB_NOTFOUND ? 0 : r;
}

/* ---- writing the run ---- */

struct old_rows { /* a cursor in the old run */
	const struct run *run;
	struct run_reader reader;
	uint8_t key[RUN_KEY_LEN];
	struct block_row row; /* the next one to merge; key.len is 0 at the end */
};

static int advance(struct old_rows *old)
{
	if (old->row.key.len)
		memcpy(old->key, old->row.key.at, RUN_KEY_LEN);
	const enum err e = run_next(old->run, &old->reader, BYTES_OF(old->key), true, &old->row);

	if (e == ERR_NOENT)
		old->row = (struct block_row){0};
	return e == ERR_NOENT ? 0 : code_of(e);
}

/* Copy the old rows that precede a key, and skip the one that has it.  NULL copies all. */
static int copy_old(struct old_rows *old, const struct bytes *until, struct run_writer *to,
		    const atomic_bool *cancel)
{
	while (old->row.key.len) {
		const int order = until ? bytes_compare(old->row.key, *until) : -1;

		if (order > 0)
			break;
		int r = order < 0 ? code_of(run_write_row(to, old->row)) : 0;

		if (!r)
			r = *cancel ? ECANCELED : advance(old);
		if (r)
			return r;
	}
	return 0;
}

static int merge_rows(const struct shelf *db, unsigned part, struct old_rows *old,
		      struct run_writer *to, const atomic_bool *cancel)
{
	struct run_merge_scan scan = {.part = part};
	auto_source source = {0};
	int r = source_open(&source, db, NULL);

	if (!r)
		r = advance(old);
	while (!r) {
		struct block_row young;

		r = *cancel ? ECANCELED : scan_next(&source, &scan, &young);
		if (scan.is_done)
			return copy_old(old, NULL, to, cancel);
		if (!r)
			r = copy_old(old, &young.key, to, cancel);
		if (!r && young.value.len) /* A tombstone has done its work (I3). */
			r = code_of(run_write_row(to, young));
	}
	return r;
}

int run_merge_write(const struct shelf *db, unsigned part, const struct run *old, int dir,
		    const atomic_bool *cancel, struct run **ret)
{
	assert(part < RUNSET_PARTS);
	__attribute__((cleanup(run_writer_fini))) struct run_writer writer = {0};
	struct old_rows old_rows = {.run = old};

	*ret = NULL;
	writer.fd = run_files_create(dir, &writer.id);
	if (writer.fd < 0)
		return errno;
	int r = merge_rows(db, part, &old_rows, &writer, cancel);

	run_reader_release(&old_rows.reader);
	if (!r && writer.row_count)
		r = code_of(run_write_end(&writer));
	if (!r && fsync(dir) < 0) /* I1 */
		r = errno;
	if (r || !writer.row_count) {
		(void)close(writer.fd);
		return r;
	}
	return code_of(run_open(writer.fd, writer.id, ret));
}

/* ---- deleting the young rows ---- */

static int collect_deletions(const struct shelf *db, MDB_txn *txn, struct run_merge_scan *scan,
			     struct map *deletions)
{
	static const uint8_t deletion[] = {SHELF_DEL};
	auto_source source = {0};
	int r = source_open(&source, db, txn);

	while (!r && map_bytes(deletions) < REMOVE_BYTES) {
		struct block_row row;

		r = scan_next(&source, scan, &row);
		if (!r && map_put(deletions, row.key, BYTES_OF(deletion)))
			r = ENOMEM;
	}
	return scan->is_done ? 0 : r;
}

int run_merge_remove(const struct shelf *db, MDB_txn *txn, unsigned part, size_t *ret_blocks)
{
	assert(part < RUNSET_PARTS);
	struct run_merge_scan scan = {.part = part};
	int r = 0;

	for (*ret_blocks = 0; !r && !scan.is_done;) {
		struct map *deletions = map_new();
		size_t blocks = 0;

		r = deletions ? collect_deletions(db, txn, &scan, deletions) : ENOMEM;
		if (!r)
			r = shelf_change(txn, db->rows, deletions, &blocks);
		*ret_blocks += blocks;
		map_free(deletions);
	}
	return r;
}
