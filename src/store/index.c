// SPDX-License-Identifier: MIT
/*
 * index.c - rows in memory in front of LMDB, and the one thread that drains them
 *
 *	step --> active --freeze--> frozen --drain--> LMDB --merge--> sorted runs
 *
 * A row in a map ends in a byte that says whether it is a value or marks a deletion; whichever of
 * active, frozen and LMDB knows a key first, in that order, decides.  Freezing swaps two pointers
 * under the node's lock; the drain reads the frozen map, which nobody changes any more, and
 * writes LMDB with no lock held; then, under the node's lock again, the frozen map is dropped.
 *
 * I1  LMDB's rows are those of the step that ended at LMDB's position: rows and position go in
 *     one transaction, and a freeze happens between steps
 * I2  the write transaction begins and ends in the index thread, in one call
 * I3  the read transaction is reset only under the node's lock and outside kv calls, so what get
 *     and next lent stays until the next call; it is no older than the last dropped frozen map
 * I4  frozen is not NULL until it is committed: rows that LMDB did not take are kept
 * I5  the environment is never open twice, which lmdb.h forbids.  It is open whenever there is a
 *     transaction.
 * I6  LMDB does no locking (MDB_NOLOCK), so it protects only the last commit from a writer.  The
 *     read transaction is therefore on the last commit when a write transaction begins, and is not
 *     renewed until that has ended: it could read a meta page that is being written.
 * I7  an unreadable page does not end the daemon, which has to tell the members about its disk.
 *     The interrupted call leaves LMDB's state unknown, so no further read or round begins.
 * I8  the runs that readers use are those that their snapshot lists: both change under the node's
 *     lock.  A run's file is removed only after a commit that no longer lists it.
 *
 * In LMDB rows stand in blocks with sums (store/shelf): the index is derived, and rot is a reason
 *to make it again, not to show a wrong file.
 *
 * LMDB has each page that a transaction changes in memory, and never frees it.  Rows under hashes
 * change a page each once their table is large: so the map is frozen at as many rows as changed
 * INDEX_DRAIN_BLOCKS the last time, and an index at rest begins with a new environment.  Blocks
 * that share a page count once.  Scattered changes within 16 MiB of the file, as by "rm -r" of a
 * large directory, therefore gather in few commits, which rewrite each block once.
 *
 * LMDB never shortens its file, and its free pages keep their bytes.  The index thread therefore
 * copies the rows into a new file between two drains, and renames that over the old one.
 *
 * In a large table that is keyed by hashes, each new row would read and rewrite a random page.  So
 * LMDB keeps only the young rows of such tables, and the older ones move to sorted runs
 * (store/runset).  The index thread merges one part at a time, between two drains.
 *
 * The kv calls run under the node's lock; m guards what the index thread and flushers share.
 */
#include "store/index.h"
#include "base/cleanup.h"
#include "base/hash.h"
#include "base/map.h"
#include "base/rd.h"
#include "base/wr.h"
#include "os/boot_id.h"
#include "os/clock.h"
#include "os/dirsync.h"
#include "os/fdio.h"
#include "os/machine.h"
#include "os/memory.h"
#include "os/thread.h"
#include "store/empty_ranges.h"
#include "store/index_place.h"
#include "store/preload.h"
#include "store/run_merge.h"
#include "store/shelf.h"
#include "store/suspect.h"
#include <fcntl.h>
#include <limits.h>
#include <lmdb.h>
#include <pthread.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/statvfs.h>

#define POSITION_LEN 32
#define SUM_LEN 4
#define DATA_FILE "/data.mdb"
#define COPY_FILE DATA_FILE ".new"
#define FULL_BELOW (1u << 20) /* free bytes at which a short write means a full disk */
#define FILE_MODE 0600
#define OUTDATED_MODE (FILE_MODE | S_ISVTX) /* index_mark_outdated() */
#define OVERFULL 8
#define RANGE_MARKS_MIN 8 /* a search that passes fewer deletions does not record their range */
#define MARGIN_MIN (UINT64_C(512) << 10) /* see index_room() */
#define MARGIN_MAX (UINT64_C(16) << 20)
#define BLOCKS_KEPT 64 /* by LMDB: so few are not worth a new environment */
#define SPARSE_FACTOR 4 /* a file that is so many times as large as its rows is compacted */
#define SPARSE_BYTES_MIN (UINT64_C(2) << 20)
#define LAYOUT_HAS_RUNS (UINT64_C(1) << 32) /* makes a release without runs rebuild the index */
#define MERGE_RETRY_USEC UINT64_C(600000000)
#define NO_PART RUNSET_PARTS

static_assert(RUNSET_PARTS == 32, "a uint32_t has a bit for each part");

enum compaction { COMPACT_IF_SPARSE, COMPACT_IF_HALVED, COMPACT_ALWAYS };

struct position {
	uint64_t journal, pack;
	uint64_t boot; /* 0: the index is still being built */
};
struct index {
	struct kv kv;
	char dir[PATH_MAX], path[PATH_MAX]; /* the second: of LMDB's data */
	char copy_path[PATH_MAX];
	struct shelf db; /* db.env is NULL if reopen() has failed */
	size_t closed_txn; /* the last transaction before reopen() closed it */
	uint64_t layout;
	uint64_t boot, committed_boot; /* now, and at the commit that was found */
	/* under the node's lock */
	struct map *active, *frozen;
	struct empty_ranges empty; /* since the last drain */
	struct position active_at, frozen_at;
	bool changed; /* since the last freeze */
	bool asked; /* active is worth a round, and the thread was told */
	size_t rows_max; /* of active; it may have OVERFULL times as many before writers wait */
	size_t blocks_most; /* that one transaction of this environment has changed */
	uint64_t freezes;
	uint64_t live_bytes; /* of the pages that the last commit uses */
	uint64_t paged_bytes; /* of all its pages, used or not */
	uint64_t allocated; /* the file has blocks up to there, also beyond its end */
	uint64_t failed_copy_bytes; /* the size of the file when a compaction last failed */
	struct preload *preload; /* the index thread runs its passes without the lock */
	bool is_copying; /* the index thread reads db without the lock */
	struct wr scratch;
	MDB_txn *read;
	struct shelf_reader shelf;
	struct runset runs; /* only the index thread changes them (I8) */
	struct run_reader run_reader;
	struct fingerprints fingerprints;
	uint64_t run_bytes; /* of their files */
	uint64_t memory; /* of the machine */
	bool reading; /* read is a snapshot, not reset */
	_Atomic bool behind; /* active is full; read by any thread */
	atomic_bool abandoned; /* the active map is not that of a whole step (I1) */
	atomic_bool unreadable; /* a read has failed since index_start() */
	atomic_bool has_faulted; /* I7 */
	bool holds_lock; /* the index thread has the node's lock; only that thread uses this */
	/* only for the index thread */
	bool is_tidying; /* a merge or compaction is under way, and goes on without a round */
	bool is_warming; /* warming is a scan that is under way */
	struct run_merge_scan warming;
	uint64_t merge_retry_usec; /* no merge starts by itself before */
	/* under m */
	pthread_mutex_t m;
	pthread_cond_t wake, done;
	struct position committed;
	uint64_t commits, begun, ended; /* rounds of the thread */
	uint64_t outdated_until; /* this round or a later one removes the mark; 0: there is none */
	enum err last; /* of the last round */
	bool pending, wanted; /* a round: in INDEX_DRAIN_MS, now */
	enum compaction compaction; /* for the next round */
	uint64_t compacted; /* the last round that has replaced the file */
	enum err compact_error; /* of the last attempt */
	uint32_t forced_parts; /* a bit for each part that must be merged, however small */
	uint64_t merge_failures;
	enum err merge_error; /* of the last failure */
	atomic_bool stop;
	bool running, complained;
	pthread_t thread;

	enum err (*before_commit)(void *arg);
	void *before_arg;
	void (*lock)(void *arg);
	void (*unlock)(void *arg);
	void *lock_arg;
	struct reserve *reserve; /* or NULL */
	struct index_place *place; /* NULL if the index is in its store */
};

static enum err lmdb_err(int r)
{
	switch (r) {
	case MDB_SUCCESS:
		return ERR_OK;
	case MDB_NOTFOUND:
		return ERR_NOENT;
	case MDB_CORRUPTED:
	case MDB_PAGE_NOTFOUND:
	case MDB_INVALID:
	case MDB_VERSION_MISMATCH:
	case MDB_INCOMPATIBLE:
	case MDB_BAD_TXN: /* it met such a page on the way, and did not say so then */
	case MDB_BAD_DBI:
	case MDB_BAD_VALSIZE:
	case MDB_CURSOR_FULL:
	case MDB_PAGE_FULL:
	case MDB_MAP_RESIZED: /* nobody else has it open */
		return fail(ERR_DAMAGED);
	default:
		return fail(r > 0 ? fdio_errno(r) : ERR_IO);
	}
}

static enum err lmdb_fail(const char *what, int r)
{
	report(REPORT_ERROR, "cannot %s the index: %s", what, mdb_strerror(r));
	return lmdb_err(r);
}

/* See index_open(). */
static enum err damaged(struct index *x, const char *what)
{
	if (!x->unreadable)
		report(REPORT_ERROR,
		       "the index %s is damaged: %s. To rebuild it, run: peerfs "
		       "daemon restart",
		       x->path, what);
	(void)unlink(x->path);
	x->unreadable = x->running;
	return fail(x->running ? ERR_IO : ERR_DAMAGED);
}

/* What the shelf has answered. */
static enum err shelf_err(struct index *x, int r)
{
	const enum err e = lmdb_err(r);

	if (e == ERR_DAMAGED)
		return damaged(x, "an entry fails its checksum");
	if (e == ERR_IO)
		x->unreadable = x->running;
	return !e || e == ERR_NOENT ? e : lmdb_fail("read", r);
}

static uint32_t position_sum(const uint8_t row[POSITION_LEN])
{
	return (uint32_t)hash_xxh((struct bytes){row, POSITION_LEN},
				  hash_xxh(bytes_text("position"), 0));
}

static size_t last_txn(const struct shelf *db)
{
	MDB_envinfo info;

	return mdb_env_info(db->env, &info) == 0 ? info.me_last_txnid : 0;
}

/* Open the environment if reopen() has left it closed.  Call with the node's lock held. */
static enum err ensure_open(struct index *x)
{
	if (x->db.env)
		return ERR_OK;
	const int r = shelf_open(x->dir, &x->db);
	if (r) /* never ERR_NOENT, which callers take for an absent row */
		return lmdb_fail("reopen", r) == ERR_NOMEM ? ERR_NOMEM : ERR_IO;
	if (last_txn(&x->db) == x->closed_txn)
		return ERR_OK;
	shelf_close(&x->db);
	return damaged(x, "it was removed or replaced while in use");
}

static void ask_for(struct index *x, bool *round)
{
	(void)pthread_mutex_lock(&x->m);
	*round = true;
	(void)pthread_cond_signal(&x->wake);
	(void)pthread_mutex_unlock(&x->m);
}

/* ---- reading ---- */

/* A snapshot to read from: the last one until a drain resets it (I3). */
static enum err read_begin(struct index *x)
{
	int r = 0;

	if (x->reading)
		return ERR_OK;
	const enum err e = ensure_open(x);
	if (e)
		return e;
	if (!x->read)
		r = mdb_txn_begin(x->db.env, NULL, MDB_RDONLY, &x->read);
	else
		r = mdb_txn_renew(x->read);
	if (r)
		return lmdb_fail("read", r);
	r = x->shelf.cursor ? mdb_cursor_renew(x->read, x->shelf.cursor)
			    : mdb_cursor_open(x->read, x->db.rows, &x->shelf.cursor);
	if (r) {
		mdb_txn_reset(x->read);
		return lmdb_fail("read", r);
	}
	x->reading = true;
	return ERR_OK;
}

/* Let the snapshot go, so that LMDB can use its pages again; under the node's lock (I3). */
static void read_end(struct index *x)
{
	if (x->reading)
		mdb_txn_reset(x->read);
	shelf_forget(&x->shelf);
	x->reading = false;
}

static void read_close(struct index *x)
{
	read_end(x);
	if (x->shelf.cursor)
		mdb_cursor_close(x->shelf.cursor);
	if (x->read)
		mdb_txn_abort(x->read);
	x->shelf.cursor = NULL;
	x->read = NULL;
	run_reader_release(&x->run_reader);
}

/* An index may be deleted at any time: what is opened by its name then is not this one. */
static bool is_in_place(const struct index *x)
{
	struct stat has, named;
	int fd;

	return mdb_env_get_fd(x->db.env, &fd) == 0 && fstat(fd, &has) == 0 &&
	       stat(x->path, &named) == 0 && has.st_dev == named.st_dev &&
	       has.st_ino == named.st_ino;
}

/* Close the environment and open it again.  Call with the node's lock held. */
static void reopen(void *index)
{
	struct index *x = index;

	if (!is_in_place(x))
		return;
	read_close(x);
	x->closed_txn = last_txn(&x->db);
	x->blocks_most = 0;
	shelf_close(&x->db); /* I5 */
	(void)ensure_open(x); /* after a failure the next read or drain tries again */
}

/* Call a function that uses LMDB's mapping, where a read error of the disk is a signal (I7). */
static enum err use_mapping(struct index *x, void (*use)(void *arg), void *arg)
{
	if (x->has_faulted)
		return fail(x->running ? ERR_IO : ERR_DAMAGED);
	if (suspect_try(x->path, use, arg))
		return ERR_OK;
	x->has_faulted = true;
	return damaged(x, "the disk cannot read it");
}

struct lookup {
	struct index *x;
	const struct kv_from *from;
	struct bytes *ret_value; /* of exactly that key, or else */
	struct block_row *ret_next;
	enum err e;
};

static void look_up(void *arg)
{
	struct lookup *l = arg;
	struct index *x = l->x;
	const uint64_t reads = x->shelf.disk_reads;

	/* Background work, and hashed rows with their random order, must not enlarge the cache. */
	x->shelf.may_grow = memory_is_foreground() && !runset_has_table(l->from->key.at[0]);
	l->e = read_begin(x);
	if (!l->e)
		l->e = shelf_err(x, l->ret_value ? shelf_get(&x->shelf, l->from->key, l->ret_value)
						 : shelf_next(&x->shelf, l->from, l->ret_next));
	if (x->shelf.disk_reads != reads &&
	    preload_missed(x->preload, l->from->key, x->paged_bytes))
		ask_for(x, &x->wanted);
}

static enum err young_get(struct index *x, struct bytes key, struct bytes *ret)
{
	struct lookup l = {.x = x, .from = &(struct kv_from){.key = key}, .ret_value = ret};
	const enum err e = use_mapping(x, look_up, &l);

	return e ? e : l.e;
}

static enum err young_next(struct index *x, const struct kv_from *from, struct block_row *ret)
{
	struct lookup l = {.x = x, .from = from, .ret_next = ret};
	const enum err e = use_mapping(x, look_up, &l);

	return e ? e : l.e;
}

/* Pass on the result of a search in the runs. */
static enum err runs_err(struct index *x, enum err e)
{
	if (e == ERR_DAMAGED)
		return damaged(x, "a sorted run is missing, unreadable or fails its checksum");
	if (e == ERR_IO)
		x->unreadable = x->running;
	return e;
}

/* Get a committed row: from LMDB, or else from the runs. */
static enum err stored_get(struct index *x, struct bytes key, struct bytes *ret)
{
	uint8_t own[RUN_KEY_LEN];

	if (!runset_takes(key))
		return young_get(x, key, ret);
	memcpy(own, key.at, RUN_KEY_LEN); /* the caller may have borrowed it from a run */
	const enum err e = young_get(x, BYTES_OF(own), ret);

	if (e == ERR_NOENT)
		return runs_err(x, runset_get(&x->runs, &x->run_reader, BYTES_OF(own), ret));
	return !e && !ret->len ? ERR_NOENT : e; /* a tombstone */
}

/* Find the first row of LMDB and the runs together.  It may be a tombstone. */
static enum err layered_next(struct index *x, const struct kv_from *from, struct block_row *ret)
{
	struct block_row old;
	const enum err in_lmdb = young_next(x, from, ret);

	if (in_lmdb && in_lmdb != ERR_NOENT)
		return in_lmdb;
	const uint8_t last_table = in_lmdb ? UINT8_MAX : ret->key.at[0];
	const enum err in_runs = runset_next(&x->runs, &x->run_reader, from, last_table, &old);

	if (in_runs)
		return in_runs == ERR_NOENT ? in_lmdb : runs_err(x, in_runs);
	if (in_lmdb || bytes_compare(old.key, ret->key) < 0) /* a tie goes to LMDB */
		*ret = old;
	return ERR_OK;
}

/* Find the first committed row.  *ret is unchanged if there is none. */
static enum err stored_next(struct index *x, const struct kv_from *where, struct block_row *ret)
{
	if (!x->run_bytes) /* Then there are no tombstones either. */
		return young_next(x, where, ret);
	if (where->within && !runset_has_table(where->key.at[0]))
		return young_next(x, where, ret);
	struct kv_from from = {.key = where->key, .beyond = where->beyond, .within = where->within};
	uint8_t own[KV_KEY_MAX];
	struct block_row row;

	if (where->last)
		*where->last = false;
	for (;;) {
		assert(from.key.len <= sizeof(own));
		from.key.at = memcpy(own, from.key.at, from.key.len); /* it may be borrowed */
		const enum err e = layered_next(x, &from, &row);

		if (e)
			return e;
		if (row.value.len || !runset_takes(row.key))
			break;
		from.key = row.key; /* a tombstone hides the key: continue after it */
		from.beyond = true;
	}
	*ret = row;
	return ERR_OK;
}

static enum err index_get(void *self, struct bytes key, struct bytes *ret)
{
	struct index *x = self;
	struct bytes row;

	if (map_get(x->active, key, &row) || (x->frozen && map_get(x->frozen, key, &row)))
		return shelf_puts(row, ret) ? ERR_OK : ERR_NOENT;
	return stored_get(x, key, ret);
}

bool index_fits_memory(const struct index *x)
{
	return x->run_reader.fits_memory;
}

/* Look for a hashed row outside the runs.  Returns ERR_AGAIN if they decide. */
static enum err young_has(struct index *x, struct bytes key)
{
	struct bytes row;

	assert(runset_takes(key));
	if (map_get(x->active, key, &row) || (x->frozen && map_get(x->frozen, key, &row)))
		return shelf_puts(row, &row) ? ERR_OK : ERR_NOENT;
	const enum err e = young_get(x, key, &row);

	if (e == ERR_NOENT)
		return ERR_AGAIN;
	return !e && !row.len ? ERR_NOENT : e; /* a tombstone */
}

enum err index_may_have(struct index *x, struct bytes key)
{
	const enum err e = young_has(x, key);

	if (e != ERR_AGAIN)
		return e;
	return run_may_have(x->runs.runs[runset_part_of(key)], key) ? ERR_OK : ERR_NOENT;
}

static enum err index_has(void *self, struct bytes key)
{
	struct index *x = self;
	uint8_t copy[RUN_KEY_LEN];
	struct bytes row;

	if (!runset_takes(key))
		return index_get(x, key, &row);
	key.at = memcpy(copy, key.at, RUN_KEY_LEN); /* the caller may have borrowed it from a run */
	const enum err e = young_has(x, key);

	if (e != ERR_AGAIN)
		return e;
	const struct run *run = x->runs.runs[runset_part_of(key)];

	return runs_err(x, run_has(run, &x->run_reader, &x->fingerprints, key));
}

/* The first row of a map from there on, if it is not behind *best, where that has a key.  Clears
 * *from->last if the two together have more than one. */
static bool comes_first(const struct map *m, const struct kv_from *from, struct block_row *best)
{
	const struct bytes prefix = {from->key.at, from->within};
	struct block_row row;
	struct bytes behind;

	if (!m || !map_next_two(m, from->key, from->beyond, &row.key, &row.value, &behind) ||
	    !bytes_prefix(row.key, prefix))
		return false;
	const int order = best->key.at ? bytes_compare(row.key, best->key) : 0;
	if (from->last && (order || (behind.at && bytes_prefix(behind, prefix))))
		*from->last = false;
	if (order <= 0)
		*best = row;
	return order <= 0;
}

/* Find the first row, or the first mark of a deletion. */
static enum err next_entry(struct index *x, const struct kv_from *from, struct block_row *ret,
			   bool *ret_is_mark)
{
	*ret = (struct block_row){0};
	const enum err e = stored_next(x, from, ret);

	if (e && e != ERR_NOENT)
		return e;
	if (e && from->last)
		*from->last = true;
	bool changed = comes_first(x->frozen, from, ret);

	changed |= comes_first(x->active, from, ret); /* a tie goes to the newer one */
	if (!ret->key.at)
		return ERR_NOENT;
	*ret_is_mark = changed && !shelf_puts(ret->value, &ret->value);
	return ERR_OK;
}

/* Move a search past a mark, and past the empty range that the mark is in.  Returns false if that
 * leaves the search's prefix. */
static bool skip_mark(const struct index *x, struct bytes mark, struct kv_from *from)
{
	from->key = mark;
	from->beyond = !empty_ranges_find(&x->empty, mark, &from->key);
	return bytes_prefix(from->key, (struct bytes){mark.at, from->within});
}

static enum err index_next(void *self, const struct kv_from *where, struct bytes *key,
			   struct bytes *value)
{
	struct index *x = self;
	struct kv_from from = *where;
	struct bytes first_mark = {0};
	struct block_row row;
	size_t marks = 0;
	bool is_mark = false;
	enum err e;

	while (!(e = next_entry(x, &from, &row, &is_mark)) && is_mark) {
		if (!marks++)
			first_mark = row.key;
		if (!skip_mark(x, row.key, &from)) {
			e = ERR_NOENT;
			break;
		}
	}
	if (marks >= RANGE_MARKS_MIN)
		empty_ranges_add(&x->empty, first_mark, from.key);
	if (e)
		return e;
	*key = row.key;
	*value = row.value;
	return ERR_OK;
}

/* ---- writing ---- */

static void note_change(struct index *x)
{
	if (!x->changed)
		ask_for(x, &x->pending);
	x->changed = true;
}

static enum err put_row(struct index *x, struct bytes key, struct bytes value, uint8_t mark)
{
	wr_reset(&x->scratch);
	wr_bytes(&x->scratch, value);
	wr_u8(&x->scratch, mark);
	if (x->scratch.bad) {
		wr_fini(&x->scratch);
		return fail(ERR_NOMEM);
	}
	enum err e = map_put(x->active, key, wr_view(&x->scratch));
	if (x->scratch.room > (1u << 20))
		wr_fini(&x->scratch); /* one large row must not hold its memory for ever */
	if (e)
		return e;
	note_change(x);
	const size_t rows = map_count(x->active);
	if (!x->behind &&
	    (map_bytes(x->active) >= INDEX_DRAIN_BYTES || rows / OVERFULL >= x->rows_max))
		x->behind = true;
	if (!x->asked && (x->behind || rows >= x->rows_max)) {
		x->asked = true;
		ask_for(x, &x->wanted);
	}
	return ERR_OK;
}

static enum err index_put(void *self, struct bytes key, struct bytes value)
{
	struct index *x = self;

	if (!value.len && runset_takes(key)) /* It would be taken for a tombstone. */
		return fail(ERR_INVAL);
	empty_ranges_split(&x->empty, key);
	return put_row(x, key, value, SHELF_PUT);
}

/* What nobody below has needs no mark, which would lie in the way of each walk until the drain. */
static enum err index_del(void *self, struct bytes key)
{
	struct index *x = self;
	struct bytes row;
	enum err e = x->frozen && map_get(x->frozen, key, &row) ? ERR_OK : stored_get(x, key, &row);

	if (e != ERR_NOENT)
		return e ? e : put_row(x, key, (struct bytes){NULL, 0}, SHELF_DEL);
	(void)map_del(x->active, key);
	return ERR_OK;
}

static uint64_t index_disk_reads(void *self)
{
	const struct index *x = self;

	return x->shelf.disk_reads + x->run_reader.disk_reads;
}

static const struct kv_ops index_ops = {.get = index_get,
					.has = index_has,
					.put = index_put,
					.del = index_del,
					.next = index_next,
					.disk_reads = index_disk_reads};

struct kv *index_kv(struct index *x)
{
	return &x->kv;
}

void index_at(struct index *x, uint64_t journal, uint64_t pack)
{
	if (journal != x->active_at.journal || pack != x->active_at.pack)
		note_change(x);
	x->active_at.journal = journal;
	x->active_at.pack = pack;
}

void index_abandon(struct index *x)
{
	x->abandoned = true;
}

bool index_end_replay(struct index *x)
{
	const bool was_new = !x->active_at.boot;

	x->active_at.boot = x->boot;
	if (was_new)
		note_change(x);
	return was_new;
}

/* The runs count too, because deleting their rows adds tombstones to LMDB. */
static uint64_t commit_margin(const struct index *x)
{
	return MIN(x->live_bytes + x->run_bytes, MARGIN_MAX) + MARGIN_MIN;
}

/*
 * A commit writes a new copy of each page that it changes, and the old copy is free only two
 * commits later.  Freeing contents changes pages all over the index.
 */
enum err index_room(struct index *x, size_t bytes, unsigned commits)
{
	const uint64_t waiting =
		bytes + map_bytes(x->active) + (x->frozen ? map_bytes(x->frozen) : 0);
	const uint64_t need = x->live_bytes + waiting + commits * commit_margin(x);
	int fd;

	if (need <= x->allocated || !x->db.env || mdb_env_get_fd(x->db.env, &fd))
		return ERR_OK;
	const uint64_t goal = (need / MARGIN_MIN + 1) * MARGIN_MIN;

	if (fdio_ahead(fd, x->allocated, goal - x->allocated) == ERR_NOSPC)
		return fail(ERR_NOSPC);
	x->allocated = goal; /* any other error is for the commit to find */
	return ERR_OK;
}

bool index_is_behind(const struct index *x)
{
	return x->behind;
}

uint64_t index_commit_due(const struct index *x)
{
	return x->freezes + x->changed;
}

/* ---- draining: the index thread ---- */

static void lock_node(struct index *x)
{
	x->lock(x->lock_arg);
	x->holds_lock = true;
}

static void unlock_node(struct index *x)
{
	x->holds_lock = false;
	x->unlock(x->lock_arg);
}

/* Make active the frozen map, unless there is nothing new. */
static enum err freeze(struct index *x)
{
	struct map *fresh = map_new();

	if (!fresh)
		return fail(ERR_NOMEM);
	lock_node(x);
	assert(!x->frozen);
	const enum err e = x->abandoned ? ERR_IO : x->changed ? ensure_open(x) : ERR_OK; /* I5 */
	if (x->changed && !e) {
		x->changed = false;
		x->behind = x->asked = false;
		x->freezes++;
		x->frozen = x->active;
		x->frozen_at = x->active_at;
		x->active = fresh;
		fresh = NULL;
	}
	unlock_node(x);
	map_free(fresh);
	return e;
}

/* Write the position of the last frozen map, and the list of runs. */
static int put_position(struct index *x, MDB_txn *txn, const struct shelf *db,
			const struct runset *runs)
{
	const struct position *at = &x->frozen_at;
	uint8_t row[POSITION_LEN + SUM_LEN];
	struct wr w = {.at = row, .room = sizeof(row)};
	MDB_val k = {.mv_size = 8, .mv_data = (void *)(uintptr_t)"position"};

	wr_u64(&w, at->journal);
	wr_u64(&w, at->pack);
	wr_u64(&w, x->layout | (runset_bytes(runs) ? LAYOUT_HAS_RUNS : 0));
	wr_u64(&w, at->boot);
	wr_u32(&w, position_sum(row));
	const int r = mdb_put(txn, db->meta, &k, &(MDB_val){sizeof(row), row}, 0);

	return r ? r : runset_save(runs, db, txn);
}

/* The map is full: double it.  No transaction may be open then, so readers wait. */
static enum err grow(struct index *x)
{
	MDB_envinfo info;

	lock_node(x);
	read_close(x);
	x->closed_txn = last_txn(&x->db);
	int r = mdb_env_info(x->db.env, &info);
	if (!r)
		r = mdb_env_set_mapsize(x->db.env, info.me_mapsize * 2);
	if (r) /* LMDB has already dropped the old map; ensure_open() tries again */
		shelf_close(&x->db);
	unlock_node(x);
	return r ? lmdb_fail("grow", r) : ERR_OK;
}

static bool is_nearly_full(int fd, uint64_t bytes)
{
	struct statvfs sv;

	return fstatvfs(fd, &sv) == 0 && (uint64_t)sv.f_bavail * sv.f_frsize < bytes + FULL_BELOW;
}

/* statvfs() does not show a quota, so try to allocate that much after all blocks of the file. */
static bool is_at_quota(struct index *x, int fd, uint64_t bytes)
{
	struct stat st;

	if (x->reserve && !reserve_fill(x->reserve))
		return true;
	if (fstat(fd, &st) < 0)
		return false;
	const uint64_t end = MAX((uint64_t)st.st_size, (uint64_t)st.st_blocks * 512);

	return fdio_ahead(fd, end, bytes + FULL_BELOW) == ERR_NOSPC;
}

/*
 * LMDB says EIO when the kernel wrote less than it was given, which is how a disk fills up.  The
 * next transaction writes all its pages anew, so trying again hides nothing.
 */
static enum err drain_err(struct index *x, int r)
{
	int fd;

	if (r == EIO && mdb_env_get_fd(x->db.env, &fd) == 0) {
		const uint64_t bytes = (x->frozen ? map_bytes(x->frozen) : 0) + x->live_bytes;

		if (is_nearly_full(fd, bytes) || is_at_quota(x, fd, bytes))
			return fail(ERR_NOSPC);
	}
	const enum err e = lmdb_err(r);
	return e == ERR_DAMAGED ? shelf_err(x, r) : e;
}

static uint64_t live_bytes(const struct shelf *db, MDB_txn *txn)
{
	MDB_stat s;

	if (mdb_stat(txn, db->rows, &s))
		return 0;
	return (uint64_t)(s.ms_branch_pages + s.ms_leaf_pages + s.ms_overflow_pages) * s.ms_psize;
}

static uint64_t file_bytes(const struct shelf *db)
{
	MDB_envinfo info;
	MDB_stat pages;

	if (!db->env || mdb_env_info(db->env, &info) || mdb_env_stat(db->env, &pages))
		return 0;
	return (info.me_last_pgno + 1) * (uint64_t)pages.ms_psize;
}

/* Record the sizes of the last commit.  Call with the node's lock held. */
static void set_sizes(struct index *x, uint64_t live)
{
	x->live_bytes = live;
	x->paged_bytes = file_bytes(&x->db);
	x->run_bytes = runset_bytes(&x->runs);
	x->run_reader.fits_memory = x->run_bytes <= x->memory / 4 * 3;
}

struct commit { /* a drain of the frozen map, or the end of a merge */
	unsigned merged_part; /* NO_PART for a drain */
	struct run *merged_run; /* its new run, or NULL */
	/* results */
	struct runset runs;
	size_t blocks;
	uint64_t live;
};

static int change_rows(struct index *x, MDB_txn *txn, struct commit *c)
{
	c->runs = x->runs;
	if (c->merged_part == NO_PART)
		return runset_change(&c->runs, &x->db, txn, x->frozen, &c->blocks);
	c->runs.runs[c->merged_part] = c->merged_run;
	c->runs.young_bytes[c->merged_part] = 0;
	return run_merge_remove(&x->db, txn, c->merged_part, &c->blocks);
}

/* One transaction with the rows and their position (I1, I2). */
static enum err commit_once(struct index *x, struct commit *c, bool *map_full)
{
	const uint64_t stamp = x->place ? index_place_new_stamp() : 0;
	MDB_txn *txn;

	*map_full = false;
	lock_node(x);
	enum err e = read_begin(x); /* I6 */

	unlock_node(x);
	if (e)
		return e;
	int r = mdb_txn_begin(x->db.env, NULL, 0, &txn);

	if (r)
		return drain_err(x, r);
	r = change_rows(x, txn, c);
	if (!r)
		r = put_position(x, txn, &x->db, &c->runs);
	if (!r && x->place)
		r = shelf_stamp(&x->db, txn, stamp);
	c->live = live_bytes(&x->db, txn);
	e = r ? ERR_OK : x->before_commit(x->before_arg);
	if (!r && !e && x->place)
		e = index_place_accept(x->place, stamp);
	if (r || e)
		mdb_txn_abort(txn);
	else
		r = shelf_commit(txn);
	*map_full = r == MDB_MAP_FULL;
	if (e)
		return e;
	if (!r && x->place)
		x->place->stamp = stamp;
	e = drain_err(x, r);
	if (e == ERR_NOSPC) { /* if that was the meta page, LMDB refuses all further transactions */
		lock_node(x);
		reopen(x);
		unlock_node(x);
	}
	return e;
}

static enum err commit(struct index *x, struct commit *c)
{
	bool map_full;
	enum err e;

	do {
		e = commit_once(x, c, &map_full);
		if (map_full)
			e = grow(x);
	} while (map_full && !e);
	return e;
}

/* Let readers see a commit.  Call with the node's lock held. */
static void publish(struct index *x, const struct commit *c)
{
	x->runs = c->runs; /* I8 */
	set_sizes(x, c->live);
	x->blocks_most = MAX(x->blocks_most, c->blocks);
	read_end(x); /* I3: the next call reads what was just committed */
}

static enum err drain(struct index *x)
{
	struct commit c = {.merged_part = NO_PART};
	const enum err e = commit(x, &c);

	if (e)
		return e; /* I4 */
	(void)pthread_mutex_lock(&x->m);
	x->committed = x->frozen_at;
	x->commits++;
	(void)pthread_mutex_unlock(&x->m);
	lock_node(x);
	struct map *old = x->frozen;
	x->frozen = NULL;
	x->rows_max =
		INDEX_DRAIN_BLOCKS * MAX(map_count(old) / MAX(c.blocks, (size_t)1), (size_t)1);
	publish(x, &c);
	empty_ranges_clear(&x->empty);
	unlock_node(x);
	map_free(old);
	return ERR_OK;
}

/* What an earlier round could not drain, then what is active now. */
static enum err round_of(struct index *x)
{
	enum err e = x->frozen ? drain(x) : ERR_OK;

	if (!e)
		e = freeze(x);
	if (!e && x->frozen)
		e = drain(x);
	return e || !x->place ? e : index_place_accept(x->place, x->place->stamp);
}

/* ---- merging: the index thread ---- */

static int open_directory(const struct index *x)
{
	return open(x->dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* Keep the environment open until end_copying(), if the disk has that much free space. */
static enum err begin_copying(struct index *x, uint64_t bytes)
{
	int fd;

	lock_node(x);
	enum err e = ensure_open(x);

	if (!e && (mdb_env_get_fd(x->db.env, &fd) || is_nearly_full(fd, bytes)))
		e = ERR_NOSPC;
	x->is_copying = !e;
	unlock_node(x);
	return e;
}

static void end_copying(struct index *x)
{
	lock_node(x);
	x->is_copying = false;
	unlock_node(x);
}

/* Translate a code of store/run_merge.  It never becomes ERR_NOENT. */
static enum err merge_err(struct index *x, int r)
{
	if (r == ECANCELED)
		return ERR_AGAIN;
	const enum err e = lmdb_err(r);

	if (e == ERR_DAMAGED)
		return damaged(x, "an entry is unreadable or fails its checksum");
	return e == ERR_NOENT ? fail(ERR_IO) : e;
}

/*
 * Read a few more of the rows that a merge or compaction needs.  Those block commits, so they must
 * find their rows in the page cache.  Returns ERR_AGAIN until all have been read.
 */
static enum err warm(struct index *x, unsigned part)
{
	struct run_merge_scan *scan = &x->warming;
	uint64_t reads;

	if (!x->is_warming || scan->part != part)
		*scan = (struct run_merge_scan){.part = part};
	const enum err e = merge_err(x, run_merge_warm(&x->db, scan, &x->stop, &reads));

	x->is_warming = !e && !scan->is_done;
	lock_node(x);
	while (reads--)
		(void)preload_missed(x->preload, (struct bytes){scan->key, scan->key_len},
				     x->paged_bytes);
	unlock_node(x);
	return x->is_warming ? ERR_AGAIN : e;
}

/* Return the transaction that the next reader would see. */
static size_t visible_txn(const struct index *x)
{
	return x->db.env ? last_txn(&x->db) : x->closed_txn;
}

/* Write a part's new run, and replace its old run and young rows by that. */
static enum err merge(struct index *x, unsigned part, int dir)
{
	struct commit c = {.merged_part = part};
	struct run *old = x->runs.runs[part];
	const size_t txn_before = visible_txn(x);

	assert(!x->frozen); /* The position is that of the committed rows (I1). */
	enum err e = merge_err(x, run_merge_write(&x->db, part, old, dir, &x->stop, &c.merged_run));

	if (e)
		return e;
	e = commit(x, &c);
	if (e && visible_txn(x) != txn_before) { /* LMDB may no longer match the runs (I8). */
		x->has_faulted = true;
		e = damaged(x, "a commit has failed halfway");
	}
	if (e) {
		run_close(c.merged_run);
		return e;
	}
	lock_node(x);
	publish(x, &c);
	fingerprints_forget_run(&x->fingerprints, run_id(old));
	unlock_node(x);
	run_close(old);
	return ERR_OK;
}

/* Merge a part whose young rows warm() has just measured, unless they are too few. */
static enum err merge_if_large(struct index *x, unsigned part, bool is_forced)
{
	const uint64_t young = x->warming.bytes;

	/* The estimate also counts rows that were replaced or deleted since. */
	if (is_forced ? !young && !x->runs.runs[part]
		      : young < runset_young_limit(&x->runs, part) / 2) {
		lock_node(x);
		x->runs.young_bytes[part] = young;
		unlock_node(x);
		return ERR_OK;
	}
	auto_fd dir = open_directory(x);

	if (dir < 0 || !is_in_place(x))
		return fail(ERR_IO);
	const enum err e = merge(x, part, dir);

	(void)runset_remove_others(&x->runs, dir); /* compact() insists on it */
	return e;
}

/*
 * Take the next step of a part's merge.  Returns ERR_AGAIN if there are more.  A merge needs space
 * for one run.  LMDB's file shrinks only after all due merges, so their rows must fit too.
 */
static enum err merge_part(struct index *x, unsigned part, bool is_forced)
{
	enum err e =
		begin_copying(x, run_bytes(x->runs.runs[part]) + x->live_bytes + commit_margin(x));

	if (e)
		return e;
	e = warm(x, part);
	if (!e)
		e = merge_if_large(x, part, is_forced);
	end_copying(x);
	if (!e || e == ERR_AGAIN)
		return e;
	x->merge_retry_usec = clock_usec() + MERGE_RETRY_USEC;
	if (!x->unreadable)
		report(REPORT_WARN, "cannot merge the index in %s: %s. It is tried again later.",
		       x->dir, err_text(e));
	return e;
}

/* Return the parts whose young rows have reached their limit, as bits. */
static uint32_t due_parts(const struct index *x)
{
	uint32_t parts = 0;

	for (unsigned part = 0; part < RUNSET_PARTS; part++)
		if (x->runs.young_bytes[part] >= runset_young_limit(&x->runs, part))
			parts |= UINT32_C(1) << part;
	return parts;
}

/* Work on the first merge that is forced or due.  Returns false if none is, or if it has failed. */
static bool merge_step(struct index *x)
{
	(void)pthread_mutex_lock(&x->m);
	const uint32_t forced = x->forced_parts;

	(void)pthread_mutex_unlock(&x->m);
	const uint32_t parts = forced                                ? forced
			       : clock_usec() >= x->merge_retry_usec ? due_parts(x)
								     : 0;

	if (!parts || x->stop)
		return false;
	const unsigned part = (unsigned)__builtin_ctz(parts);
	const enum err e = merge_part(x, part, forced != 0);

	if (e == ERR_AGAIN || !forced)
		return !e || e == ERR_AGAIN;
	(void)pthread_mutex_lock(&x->m);
	x->forced_parts &= e ? 0 : ~(UINT32_C(1) << part);
	if (e) {
		x->merge_failures++;
		x->merge_error = e;
	}
	(void)pthread_mutex_unlock(&x->m);
	return !e;
}

/* ---- compacting: the index thread ---- */

/* Return true if index_room() has allocated much more for some step than the usual margins. */
static bool is_overallocated(const struct index *x)
{
	struct stat st;
	int fd;

	return x->db.env && mdb_env_get_fd(x->db.env, &fd) == 0 && fstat(fd, &st) == 0 &&
	       (uint64_t)st.st_blocks * 512 > 2 * (x->live_bytes + 3 * commit_margin(x));
}

/* Call with the node's lock held. */
static bool is_worth_compacting(const struct index *x, enum compaction when)
{
	const uint64_t size = file_bytes(&x->db);

	if (when == COMPACT_IF_SPARSE)
		return size > SPARSE_FACTOR * x->live_bytes + SPARSE_BYTES_MIN &&
		       size > 2 * x->failed_copy_bytes && !x->stop;
	return when == COMPACT_ALWAYS || size > 2 * x->live_bytes + MARGIN_MIN ||
	       is_overallocated(x);
}

/* Commit the position to a copy, and measure the copy. */
static int finish_copy(struct index *x, const struct shelf *copy, uint64_t *ret_live)
{
	MDB_txn *txn;
	int r = mdb_txn_begin(copy->env, NULL, 0, &txn);

	if (r)
		return r;
	r = put_position(x, txn, copy, &x->runs);
	if (!r && x->place)
		r = shelf_stamp(copy, txn, x->place->stamp);
	*ret_live = live_bytes(copy, txn);
	if (!r)
		return shelf_commit(txn);
	mdb_txn_abort(txn);
	return r;
}

/* Write the committed rows and their position into a new file.  The caller closes *copy. */
static enum err write_copy(struct index *x, struct shelf *copy, uint64_t *ret_live)
{
	MDB_txn *txn;
	int r = shelf_create(x->copy_path, file_bytes(&x->db), copy);

	if (!r)
		r = mdb_txn_begin(x->db.env, NULL, MDB_RDONLY, &txn);
	if (r)
		return lmdb_err(r);
	r = shelf_copy(txn, x->db.rows, copy, &x->stop);
	mdb_txn_abort(txn);
	if (!r)
		r = finish_copy(x, copy, ret_live);
	return r == ECANCELED ? ERR_AGAIN : lmdb_err(r);
}

/* Put the copy in place, and leave the old environment in *copy.  Call with the node's lock held.
 */
static enum err swap_in(struct index *x, struct shelf *copy, uint64_t live)
{
	const struct shelf old = x->db;

	(void)pthread_mutex_lock(&x->m);
	const enum err e = x->outdated_until || !is_in_place(x) ? ERR_AGAIN
			   : rename(x->copy_path, x->path) < 0  ? fail(fdio_errno(errno))
								: ERR_OK;

	(void)pthread_mutex_unlock(&x->m);
	if (e)
		return e;
	read_close(x);
	x->db = *copy;
	*copy = old;
	set_sizes(x, live);
	x->allocated = 0;
	x->blocks_most = BLOCKS_KEPT + 1; /* the copy has had large transactions */
	return ERR_OK;
}

/* Return ERR_NOENT if no compaction is due.  Otherwise keep the environment open for one. */
static enum err begin_compaction(struct index *x, enum compaction when)
{
	lock_node(x);
	const bool is_due = is_worth_compacting(x, when);

	unlock_node(x);
	if (!is_due)
		return ERR_NOENT;
	enum err e = begin_copying(x, 2 * x->live_bytes + MIN(x->live_bytes, MARGIN_MAX));

	if (e)
		return e;
	if (when == COMPACT_IF_SPARSE) { /* Nobody waits for it. */
		e = warm(x, RUN_MERGE_ALL_ROWS);
		x->is_tidying = e == ERR_AGAIN;
	} else { /* A run that a failure has left behind may have deleted rows too. */
		auto_fd dir = open_directory(x);

		e = runset_remove_others(&x->runs, dir);
	}
	if (e)
		end_copying(x);
	return e;
}

static enum err compact(struct index *x, enum compaction when)
{
	struct shelf copy = {0};
	uint64_t live = 0;
	enum err e = begin_compaction(x, when);

	if (e)
		return e;
	(void)unlink(x->copy_path);
	e = write_copy(x, &copy, &live);
	lock_node(x);
	if (!e)
		e = swap_in(x, &copy, live);
	x->failed_copy_bytes = e ? file_bytes(&x->db) : 0;
	x->is_copying = false;
	unlock_node(x);
	shelf_close(&copy); /* this frees the old file, which takes a while */
	if (e)
		(void)unlink(x->copy_path);
	return e;
}

enum err index_sync_names(const struct index *x)
{
	if (dirsync_path(x->dir) < 0 || dirsync_parent(x->dir) < 0)
		return report_sys("flush the new index", x->dir);
	return ERR_OK;
}

/* ---- the thread ---- */

static void complain(struct index *x, enum err e)
{
	if (e && !x->complained && !x->abandoned)
		report(REPORT_ERROR, "cannot write the index %s: %s. Its changes stay in memory.",
		       x->path, err_text(e));
	if (!e && x->complained)
		report(REPORT_INFO, "the index %s can be written again", x->path);
	x->complained = e != ERR_OK;
}

struct round {
	struct index *x;
	enum compaction when;
	enum err e, compacting;
};

/* Take one step of merging or compacting.  Merges go first: they leave less to copy. */
static void tidy(void *arg)
{
	struct round *r = arg;
	struct index *x = r->x;

	x->is_tidying = false;
	if (x->abandoned) /* Its directory may be a restored store's. */
		return;
	x->is_tidying = merge_step(x);
	if (x->has_faulted) {
		r->e = ERR_IO;
		return;
	}
	if (x->is_tidying && r->when != COMPACT_ALWAYS)
		return;
	r->compacting = compact(x, r->when);
	/* After a power failure, the old file must not come back in place of later commits. */
	if (!r->compacting && dirsync_path(x->dir) < 0)
		r->e = fail(ERR_IO);
}

static void drain_and_tidy(void *arg)
{
	struct round *r = arg;

	r->e = round_of(r->x);
	if (!r->e)
		tidy(r);
}

/* Call one of those two.  The caller holds m, which is released meanwhile. */
static void work(struct round *r, void (*job)(void *arg))
{
	struct index *x = r->x;

	(void)pthread_mutex_unlock(&x->m);
	if (use_mapping(x, job, r))
		r->e = ERR_IO;
	if (x->holds_lock)
		unlock_node(x);
	(void)pthread_mutex_lock(&x->m);
}

/* Publish the result of work().  Call with m held. */
static void end_work(struct index *x, enum err e)
{
	complain(x, e);
	x->is_tidying &= !e;
	x->last = e;
	(void)pthread_cond_broadcast(&x->done);
}

/* Take one step of the work that needs no round.  Call with m held. */
static void background_step(struct index *x)
{
	struct round r = {.x = x, .when = COMPACT_IF_SPARSE};

	if (preload_is_running(x->preload)) {
		(void)pthread_mutex_unlock(&x->m);
		preload_step(x->preload);
		(void)pthread_mutex_lock(&x->m);
		return;
	}
	work(&r, tidy);
	end_work(x, r.e);
}

static void wait_for_work(struct index *x)
{
	struct timespec until;

	for (const uint64_t due = clock_usec() + INDEX_DRAIN_MS * UINT64_C(1000);
	     (preload_is_running(x->preload) || x->is_tidying) && !x->wanted && !x->stop;) {
		background_step(x);
		x->wanted |= x->pending && clock_usec() >= due;
	}
	while (!x->pending && !x->wanted && !x->stop)
		(void)pthread_cond_wait(&x->wake, &x->m);
	(void)clock_gettime(CLOCK_MONOTONIC, &until);
	until.tv_sec += INDEX_DRAIN_MS / 1000;
	until.tv_nsec += INDEX_DRAIN_MS % 1000 * 1000000;
	if (until.tv_nsec >= 1000000000) {
		until.tv_sec++;
		until.tv_nsec -= 1000000000;
	}
	while (!x->wanted && !x->stop)
		if (pthread_cond_timedwait(&x->wake, &x->m, &until) == ETIMEDOUT)
			break;
	x->pending = x->wanted = false;
}

/* Whether to leave LMDB alone from now on: anything but want of room may have hit the disk. */
static bool hopeless(enum err e)
{
	return e == ERR_IO || e == ERR_DAMAGED;
}

static void *run(void *arg)
{
	struct index *x = arg;

	thread_name("index");
	(void)pthread_mutex_lock(&x->m);
	for (;;) {
		wait_for_work(x);
		bool stop = x->stop;
		uint64_t this = ++x->begun;
		struct round r = {x, x->compaction, x->last, ERR_NOENT};
		x->compaction = COMPACT_IF_SPARSE;
		if (!hopeless(r.e))
			work(&r, drain_and_tidy);
		const enum err e = r.e, compacting = r.compacting;
		if (compacting != ERR_NOENT)
			x->compact_error = compacting;
		if (!compacting)
			x->compacted = this;
		if (!e && x->outdated_until && this >= x->outdated_until &&
		    !chmod(x->path, FILE_MODE))
			x->outdated_until = 0;
		x->pending |= e && !hopeless(e);
		x->ended = this;
		end_work(x, e);
		if (stop)
			break;
	}
	(void)pthread_mutex_unlock(&x->m);
	return NULL;
}

static enum err flush_once(struct index *x, enum compaction when)
{
	(void)pthread_mutex_lock(&x->m);
	assert(x->running);
	x->compaction = MAX(x->compaction, when);
	uint64_t mine = x->begun + 1; /* one that is under way froze without us */
	x->wanted = true;
	(void)pthread_cond_signal(&x->wake);
	while (x->ended < mine)
		(void)pthread_cond_wait(&x->done, &x->m);
	enum err e = x->last;
	if (!e && when == COMPACT_ALWAYS && x->compacted < mine)
		e = x->compact_error ? x->compact_error : ERR_AGAIN;
	(void)pthread_mutex_unlock(&x->m);
	return e;
}

/* Merge these parts, and wait for that.  Their rows must be committed already. */
static enum err force_merges(struct index *x, uint32_t parts)
{
	(void)pthread_mutex_lock(&x->m);
	const uint64_t failures = x->merge_failures;

	x->forced_parts |= parts;
	x->wanted = true;
	(void)pthread_cond_signal(&x->wake);
	while (x->forced_parts && !x->last)
		(void)pthread_cond_wait(&x->done, &x->m);
	const enum err e = x->merge_failures != failures ? x->merge_error : x->last;

	(void)pthread_mutex_unlock(&x->m);
	return e;
}

enum err index_merge(struct index *x)
{
	const enum err e = flush_once(x, COMPACT_IF_SPARSE);

	return e ? e : force_merges(x, UINT32_MAX);
}

/* Rewrite every run.  One that is created after the flush never had the deleted rows. */
static enum err rewrite_runs(struct index *x)
{
	const enum err e = flush_once(x, COMPACT_IF_SPARSE);
	uint32_t parts = 0;

	if (e)
		return e;
	x->lock(x->lock_arg);
	for (unsigned part = 0; part < RUNSET_PARTS; part++)
		if (x->runs.runs[part])
			parts |= UINT32_C(1) << part;
	x->unlock(x->lock_arg);
	return parts ? force_merges(x, parts) : ERR_OK;
}

/* Rewrite the runs that may have many deleted rows, and then compact LMDB if that halves it. */
static enum err shrink(struct index *x)
{
	enum err e = flush_once(x, COMPACT_IF_SPARSE);

	if (e)
		return e;
	x->lock(x->lock_arg);
	/* A merge that is due would postpone the compaction. */
	const uint32_t parts = runset_outdated_parts(&x->runs) | due_parts(x);

	x->unlock(x->lock_arg);
	const enum err merged = parts ? force_merges(x, parts) : ERR_OK;

	e = flush_once(x, COMPACT_IF_HALVED);
	return e ? e : merged;
}

enum err index_compact(struct index *x, bool always)
{
	if (!always)
		return shrink(x);
	const enum err e = rewrite_runs(x);

	return e ? e : flush_once(x, COMPACT_ALWAYS);
}

static bool is_marked_outdated(const struct index *x)
{
	struct stat st;

	return stat(x->path, &st) == 0 && (st.st_mode & S_ISVTX);
}

enum err index_mark_outdated(struct index *x)
{
	const enum err e = x->before_commit(x->before_arg);

	if (e)
		return e;
	(void)pthread_mutex_lock(&x->m); /* or a compaction could replace the file */
	auto_fd fd = open(x->path, O_RDONLY | O_CLOEXEC);

	x->outdated_until = x->begun + 1;
	const bool marked = fd >= 0 && !fchmod(fd, OUTDATED_MODE) && is_marked_outdated(x);

	(void)pthread_mutex_unlock(&x->m);
	return marked && !fsync(fd) ? ERR_OK : fail(ERR_NOSPC);
}

enum err index_flush(struct index *x)
{
	enum err e = flush_once(x, COMPACT_IF_SPARSE);

	if (e != ERR_NOSPC || !x->reserve)
		return e;
	reserve_begin(x->reserve);
	while (e == ERR_NOSPC && reserve_release(x->reserve))
		e = flush_once(x, COMPACT_IF_SPARSE);
	reserve_end(x->reserve);
	return e;
}

void index_use_reserve(struct index *x, struct reserve *r)
{
	x->reserve = r;
}

void index_use_place(struct index *x, struct index_place *take)
{
	x->place = take;
}

enum err index_error(struct index *x)
{
	(void)pthread_mutex_lock(&x->m);
	const enum err e = x->last;

	(void)pthread_mutex_unlock(&x->m);
	return x->unreadable ? ERR_DAMAGED : e;
}

void index_position(struct index *x, uint64_t *journal, uint64_t *pack)
{
	(void)pthread_mutex_lock(&x->m);
	*journal = x->committed.journal;
	*pack = x->committed.pack;
	(void)pthread_mutex_unlock(&x->m);
}

bool index_is_complete(const struct index *x)
{
	return x->committed_boot != 0;
}

bool index_rebooted(struct index *x)
{
	return x->committed_boot && x->committed_boot != x->boot;
}

uint64_t index_commits(struct index *x)
{
	(void)pthread_mutex_lock(&x->m);
	uint64_t n = x->commits;
	(void)pthread_mutex_unlock(&x->m);
	return n;
}

void index_lock_with(struct index *x, void (*lock)(void *arg), void (*unlock)(void *arg), void *arg)
{
	assert(!x->running);
	x->lock = lock;
	x->unlock = unlock;
	x->lock_arg = arg;
}

enum err index_start(struct index *x)
{
	assert(!x->running && x->lock && x->unlock);
	x->pending |= due_parts(x) != 0; /* STORED(0.5.0): such an index has some */
	if (pthread_create(&x->thread, NULL, run, x) != 0)
		return fail(ERR_NOMEM);
	(void)pthread_mutex_lock(&x->m);
	x->running = true;
	(void)pthread_mutex_unlock(&x->m);
	return ERR_OK;
}

/* ---- at rest ---- */

/* LMDB frees its spare pages only when the environment is closed. */
bool index_rest(struct index *x)
{
	if (x->frozen || x->is_copying) /* I6; I2: no transaction without one */
		return false;
	read_close(x);
	if (x->blocks_most > BLOCKS_KEPT)
		(void)use_mapping(x, reopen, x);
	return fingerprints_rest(&x->fingerprints);
}

/* ---- opening ---- */

static enum err read_position(struct index *x, MDB_txn *txn, bool *ret_has_runs)
{
	MDB_val k = {.mv_size = 8, .mv_data = (void *)(uintptr_t)"position"}, v;
	int r = mdb_get(txn, x->db.meta, &k, &v);

	if (r == MDB_NOTFOUND)
		return lmdb_err(shelf_clear(txn, x->db.rows)); /* a new index */
	if (r)
		return lmdb_fail("read", r);
	if (v.mv_size != POSITION_LEN + SUM_LEN)
		return fail(ERR_VERSION);
	const uint8_t *row = v.mv_data;
	if (bytes_get_u32(row + POSITION_LEN) != position_sum(row))
		return damaged(x, "its journal position fails its checksum");
	struct rd d = rd_of((struct bytes){row, POSITION_LEN});
	x->committed.journal = rd_u64(&d);
	x->committed.pack = rd_u64(&d);
	const uint64_t layout = rd_u64(&d);

	if ((layout & ~LAYOUT_HAS_RUNS) != x->layout)
		return fail(ERR_VERSION);
	*ret_has_runs = layout & LAYOUT_HAS_RUNS;
	x->committed_boot = x->committed.boot = rd_u64(&d);
	x->active_at = x->frozen_at = x->committed;
	return ERR_OK;
}

static enum err find_position(struct index *x, int dirfd)
{
	bool has_runs = false;
	MDB_txn *txn;
	int r = mdb_txn_begin(x->db.env, NULL, 0, &txn);

	if (r)
		return lmdb_fail("write", r);
	enum err e = read_position(x, txn, &has_runs);
	const uint64_t live = live_bytes(&x->db, txn);

	if (!e)
		e = runs_err(x, runset_open(&x->runs, dirfd, &x->db, txn, has_runs, live));
	if (e) {
		mdb_txn_abort(txn);
		return e;
	}
	set_sizes(x, live);
	(void)runset_remove_others(&x->runs, dirfd); /* of an interrupted merge */
	r = shelf_commit(txn);
	return r ? lmdb_fail("write", r) : ERR_OK;
}

struct opening {
	struct index *x;
	int dirfd;
	enum err e;
};

static void open_file(void *arg)
{
	struct opening *o = arg;
	const int r = shelf_open(o->x->dir, &o->x->db);

	if (r)
		o->e = lmdb_fail("open", r);
	if (r == EIO)
		o->e = fail(is_nearly_full(o->dirfd, 0) ? ERR_NOSPC : ERR_DAMAGED);
	if (r == ENOMEM || r == EINVAL) /* even with the least map: its sizes are absurd */
		o->e = fail(ERR_DAMAGED);
	if (!r)
		o->e = is_marked_outdated(o->x) ? fail(ERR_DAMAGED) : find_position(o->x, o->dirfd);
}

enum err index_open(const char *dir, uint64_t layout, enum err (*before_commit)(void *arg),
		    void *arg, struct index **ret)
{
	if (strlen(dir) + sizeof(COPY_FILE) > PATH_MAX)
		return fail(ERR_NAMETOOLONG);
	if (mkdir(dir, 0700) < 0 && errno != EEXIST)
		return report_sys("create directory", dir);
	auto_fd dirfd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

	if (dirfd < 0)
		return report_sys("open directory", dir);
	fdio_overwrite_in_place(dirfd);
	struct index *x = calloc(1, sizeof(*x));
	if (!x)
		return fail(ERR_NOMEM);
	x->kv = (struct kv){.ops = &index_ops, .self = x};
	(void)snprintf(x->path, sizeof(x->path), "%s" DATA_FILE, dir);
	(void)snprintf(x->copy_path, sizeof(x->copy_path), "%s" COPY_FILE, dir);
	(void)unlink(x->copy_path); /* of an interrupted compaction */
	(void)snprintf(x->dir, sizeof(x->dir), "%s", dir);
	x->rows_max = INDEX_DRAIN_BLOCKS; /* until it is known how they lie */
	x->layout = layout;
	x->boot = boot_id_get();
	x->before_commit = before_commit;
	x->before_arg = arg;
	(void)pthread_mutex_init(&x->m, NULL);
	clock_cond_init(&x->wake);
	(void)pthread_cond_init(&x->done, NULL);
	x->active = map_new();
	x->memory = machine_memory();
	x->fingerprints.bytes_max = x->memory / 8;
	x->preload = preload_new(x->path, x->memory);
	suspect_init();
	struct opening opening = {x, dirfd, ERR_OK};
	enum err e =
		x->active && x->preload ? use_mapping(x, open_file, &opening) : fail(ERR_NOMEM);

	e = e ? e : opening.e;
	if (e) {
		index_close(x);
		return e;
	}
	preload_if_small(x->preload, x->live_bytes);
	*ret = x;
	return ERR_OK;
}

void index_close(struct index *x)
{
	if (!x)
		return;
	if (x->running) {
		(void)pthread_mutex_lock(&x->m);
		x->stop = true;
		(void)pthread_cond_signal(&x->wake);
		(void)pthread_mutex_unlock(&x->m);
		(void)pthread_join(x->thread, NULL);
	}
	read_close(x);
	shelf_close(&x->db);
	fingerprints_release(&x->fingerprints);
	runset_close(&x->runs);
	index_place_close(x->place);
	preload_free(x->preload);
	map_free(x->active);
	map_free(x->frozen);
	empty_ranges_clear(&x->empty);
	wr_fini(&x->scratch);
	(void)pthread_cond_destroy(&x->done);
	(void)pthread_cond_destroy(&x->wake);
	(void)pthread_mutex_destroy(&x->m);
	free(x);
}
