// SPDX-License-Identifier: MIT
/*
 * runset.c - the sorted runs of one index: see runset.h
 *
 * The list of runs is one row of LMDB's meta table:
 *
 *	for each part: u64 id of its run or 0, u64 young bytes; u64 checksum
 *
 * I1  a run has only rows of its part
 * I2  a deleted row that a run may have has a tombstone, until a merge replaces that run
 */
#include "store/runset.h"
#include "base/hash.h"
#include "codec/manifest.h"
#include "replica/db/schema.h"
#include "store/run_files.h"

#define LIST_KEY "runs"
#define LIST_LEN (RUNSET_PARTS * 16 + 8)
#define PART_WIDTH (256 / RUNSET_PARTS) /* values of the first byte of a hash */
#define YOUNG_BYTES_MIN (UINT64_C(256) << 10)
#define YOUNG_SCALE (UINT64_C(32) << 10) /* see runset_young_limit() */
#define NODE_BYTES_TYPICAL ((uint64_t)(MANIFEST_NODE_MASK + 1) * ENTRY_BYTES)
#define OUTDATED_SHARE 8 /* young rows of an eighth of a run's size are worth its rewriting */

static_assert(TABLE_NODE < TABLE_PIECE && TABLE_PIECE < TABLE_KNOWN, "the order of the tables");

uint8_t runset_table_after(uint8_t table)
{
	if (table < TABLE_NODE)
		return TABLE_NODE;
	if (table < TABLE_PIECE)
		return TABLE_PIECE;
	return table < TABLE_KNOWN ? TABLE_KNOWN : 0;
}

bool runset_has_table(uint8_t table)
{
	return table == TABLE_NODE || table == TABLE_PIECE || table == TABLE_KNOWN;
}

bool runset_takes(struct bytes key)
{
	return key.len == RUN_KEY_LEN && runset_has_table(key.at[0]);
}

unsigned runset_part_of(struct bytes key)
{
	return key.len < 2 ? 0 : key.at[1] / PART_WIDTH;
}

struct bytes runset_part_start(uint8_t table, unsigned part, uint8_t to[2])
{
	assert(runset_has_table(table) && part < RUNSET_PARTS);
	to[0] = table;
	to[1] = (uint8_t)(part * PART_WIDTH);
	return (struct bytes){to, 2};
}

/* ---- the list ---- */

static MDB_val list_key(void)
{
	return (MDB_val){.mv_size = strlen(LIST_KEY), .mv_data = (void *)(uintptr_t)LIST_KEY};
}

static uint64_t list_sum(const uint8_t list[LIST_LEN])
{
	return hash_xxh((struct bytes){list, LIST_LEN - 8}, 0);
}

static enum err open_run(int dir, uint64_t id, struct run **ret)
{
	const int fd = run_files_open(dir, id);

	if (fd >= 0)
		return run_open(fd, id, ret);
	/* A lack of descriptors or memory passes, and is no reason for a rebuild. */
	return fail(errno == EMFILE || errno == ENFILE || errno == ENOMEM ? ERR_NOMEM
									  : ERR_DAMAGED);
}

enum err runset_open(struct runset *set, int dir, const struct shelf *db, MDB_txn *txn,
		     bool has_runs, uint64_t live_bytes)
{
	MDB_val key = list_key(), value;
	const int r = mdb_get(txn, db->meta, &key, &value);

	if (r == MDB_NOTFOUND && !has_runs) {
		for (unsigned part = 0; part < RUNSET_PARTS; part++)
			set->young_bytes[part] = live_bytes / RUNSET_PARTS;
		return ERR_OK;
	}
	if (r || value.mv_size != LIST_LEN)
		return fail(ERR_DAMAGED);
	const uint8_t *list = value.mv_data;

	if (bytes_get_u64(list + LIST_LEN - 8) != list_sum(list))
		return fail(ERR_DAMAGED);
	struct rd entries = rd_of((struct bytes){list, LIST_LEN});

	for (unsigned part = 0; part < RUNSET_PARTS; part++) {
		const uint64_t id = rd_u64(&entries);
		const enum err e = id ? open_run(dir, id, &set->runs[part]) : ERR_OK;

		if (e)
			return e;
		set->young_bytes[part] = rd_u64(&entries);
	}
	return has_runs == (runset_bytes(set) > 0) ? ERR_OK : fail(ERR_DAMAGED);
}

void runset_close(struct runset *set)
{
	for (unsigned part = 0; part < RUNSET_PARTS; part++)
		run_close(set->runs[part]);
	*set = (struct runset){0};
}

int runset_save(const struct runset *set, const struct shelf *db, MDB_txn *txn)
{
	uint8_t list[LIST_LEN];
	struct wr w = {.at = list, .room = sizeof(list)};
	MDB_val key = list_key();

	for (unsigned part = 0; part < RUNSET_PARTS; part++) {
		wr_u64(&w, run_id(set->runs[part]));
		wr_u64(&w, set->young_bytes[part]);
	}
	wr_u64(&w, list_sum(list));
	return mdb_put(txn, db->meta, &key, &(MDB_val){sizeof(list), list}, 0);
}

enum err runset_remove_others(const struct runset *set, int dir)
{
	uint64_t ids[RUNSET_PARTS];

	for (unsigned part = 0; part < RUNSET_PARTS; part++)
		ids[part] = run_id(set->runs[part]);
	return run_files_remove(dir, ids, RUNSET_PARTS);
}

uint64_t runset_bytes(const struct runset *set)
{
	uint64_t bytes = 0;

	for (unsigned part = 0; part < RUNSET_PARTS; part++)
		bytes += run_bytes(set->runs[part]);
	return bytes;
}

/* ---- young rows ---- */

static uint64_t square_root(uint64_t n)
{
	uint64_t root = 0;

	for (uint64_t bit = UINT64_C(1) << 31; bit; bit >>= 1)
		if ((root | bit) * (root | bit) <= n)
			root |= bit;
	return root;
}

/*
 * A commit rewrites pages all over the young rows, so its cost grows with their size.  The cost of
 * merges for each new row grows with the size of the run divided by theirs.  The sum is smallest
 * when the limit is proportional to the square root of the run's size.
 */
uint64_t runset_young_limit(const struct runset *set, unsigned part)
{
	return MAX(YOUNG_BYTES_MIN, square_root(run_bytes(set->runs[part]) * YOUNG_SCALE));
}

uint64_t runset_young_weight(struct bytes key, struct bytes value)
{
	/* The rows of the other hashed tables are not much longer than their keys. */
	if (!value.len && key.at[0] == TABLE_NODE)
		return key.len + NODE_BYTES_TYPICAL;
	return key.len + value.len;
}

uint32_t runset_outdated_parts(const struct runset *set)
{
	uint32_t parts = 0;

	for (unsigned part = 0; part < RUNSET_PARTS; part++) {
		const struct run *run = set->runs[part];

		if (run && set->young_bytes[part] > run_bytes(run) / OUTDATED_SHARE)
			parts |= UINT32_C(1) << part;
	}
	return parts;
}

/* Count one change, and add it to *tombstones if it needs one (I2). */
static int note_change(struct runset *set, struct block_row change, struct map **tombstones)
{
	static const uint8_t put_empty[] = {SHELF_PUT};
	const unsigned part = runset_part_of(change.key);
	struct bytes value;

	if (shelf_puts(change.value, &value)) {
		assert(value.len > 0);
		set->young_bytes[part] += runset_young_weight(change.key, value);
		return 0;
	}
	if (!run_may_have(set->runs[part], change.key))
		return 0;
	set->young_bytes[part] += runset_young_weight(change.key, bytes_text(""));
	if (!*tombstones)
		*tombstones = map_new();
	return !*tombstones || map_put(*tombstones, change.key, BYTES_OF(put_empty)) ? ENOMEM : 0;
}

int runset_change(struct runset *set, const struct shelf *db, MDB_txn *txn,
		  const struct map *changes, size_t *ret_blocks)
{
	struct map *tombstones = NULL;
	struct block_row change;
	size_t blocks = 0;
	int r = shelf_change(txn, db->rows, changes, ret_blocks);

	for (uint8_t table = 0; (table = runset_table_after(table));) {
		change.key = (struct bytes){&table, 1};
		while (!r && map_next(changes, change.key, true, &change.key, &change.value) &&
		       change.key.at[0] == table)
			r = runset_takes(change.key) ? note_change(set, change, &tombstones) : 0;
	}
	if (!r && tombstones)
		r = shelf_change(txn, db->rows, tombstones, &blocks);
	map_free(tombstones);
	return r;
}

/* ---- searching ---- */

enum err runset_get(const struct runset *set, struct run_reader *reader, struct bytes key,
		    struct bytes *ret)
{
	assert(runset_takes(key));
	const struct run *run = set->runs[runset_part_of(key)];
	struct block_row row;

	if (!run_may_have(run, key))
		return ERR_NOENT;
	const enum err e = run_next(run, reader, key, false, &row);

	if (e)
		return e;
	if (!bytes_equal(row.key, key))
		return ERR_NOENT;
	*ret = row.value;
	return ERR_OK;
}

/* Search one table, part by part (I1). */
static enum err next_in_table(const struct runset *set, struct run_reader *reader,
			      const struct kv_from *from, struct block_row *ret)
{
	const unsigned first = runset_part_of(from->key);
	const unsigned end = from->within >= 2 ? first + 1 : RUNSET_PARTS;

	for (unsigned part = first; part < end; part++) {
		const enum err e = run_next(set->runs[part], reader, from->key, from->beyond, ret);

		if (e && e != ERR_NOENT)
			return e;
		if (e || ret->key.at[0] != from->key.at[0])
			continue;
		if (!bytes_prefix(ret->key, (struct bytes){from->key.at, from->within}))
			break;
		return ERR_OK;
	}
	return ERR_NOENT;
}

enum err runset_next(const struct runset *set, struct run_reader *reader,
		     const struct kv_from *from, uint8_t last_table, struct block_row *ret)
{
	uint8_t table = from->key.at[0];
	enum err e = runset_has_table(table) ? next_in_table(set, reader, from, ret) : ERR_NOENT;

	if (from->within)
		return e;
	while (e == ERR_NOENT && (table = runset_table_after(table)) && table <= last_table)
		e = next_in_table(set, reader, &(struct kv_from){.key = {&table, 1}}, ret);
	return e;
}
