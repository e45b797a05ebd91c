// SPDX-License-Identifier: MIT
/*
 * shelf.c - rows in blocks, blocks in LMDB: see shelf.h
 *
 * A block stands under the high end of its range, so the first one from a key on is the one for it.
 * That it says so itself, under its sum, is what LMDB lacks: a search that a rotten key has led
 * astray ends at the wrong block, and is not taken for "there is no such row".
 *
 * I1  each key is in the range of one block: the first begins at the empty key, the last ends above
 *     all that a row can have
 * I2  a block has SHELF_BLOCK_BYTES of rows at most, or one row
 */
#include "store/shelf.h"
#include "os/memory.h"
#include <limits.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define MAP_STEP (UINT64_C(64) << 20)
/* LMDB writes its lock file through a shared mapping, which raises SIGBUS on a full copy-on-write
 * disk.  The store's lock excludes other processes, and store/index keeps the rules for readers. */
#define OPEN_FLAGS (MDB_NOLOCK | MDB_NOTLS | MDB_NORDAHEAD)
#define COPY_BYTES (4u << 20) /* of rows, in one transaction of a copy */
#define REOPENED_SHARE 16 /* of the added blocks; with fewer, a larger cache would gain little */
#define PAGE_BYTES 4096 /* of LMDB, at least */
#define END_LEN (KV_KEY_MAX + 1)
#define THIN_BYTES (SHELF_BLOCK_BYTES / 4) /* what is left of a block joins the next */

static MDB_val val_of(struct bytes b)
{
	return (MDB_val){.mv_size = b.len, .mv_data = (void *)(uintptr_t)b.at};
}

static struct bytes bytes_of(MDB_val v)
{
	return (struct bytes){v.mv_data, v.mv_size};
}

static bool is_last(const struct block *b)
{
	return b->high.len == END_LEN;
}

bool shelf_puts(struct bytes change, struct bytes *value)
{
	assert(change.len >= 1);
	if (change.at[change.len - 1] == SHELF_DEL)
		return false;
	*value = (struct bytes){change.at, change.len - 1};
	return true;
}

/* The block for a key, opened in to; its high end is LMDB's. */
static int load(MDB_cursor *c, struct block_press *p, const struct kv_from *from, struct wr *to,
		struct block *ret)
{
	MDB_val k = val_of(from->key), v;
	int r = mdb_cursor_get(c, &k, &v, MDB_SET_RANGE);

	if (!r && from->beyond && bytes_equal(bytes_of(k), from->key))
		r = mdb_cursor_get(c, &k, &v, MDB_NEXT);
	if (r)
		return r == MDB_NOTFOUND ? MDB_CORRUPTED : r; /* I1 */
	if (k.mv_size > END_LEN)
		return MDB_CORRUPTED;
	enum err e = block_open(p, bytes_of(k), bytes_of(v), to);
	if (e)
		return e == ERR_NOMEM ? ENOMEM : MDB_CORRUPTED;
	*ret = block_of(bytes_of(k), wr_view(to));
	return block_covers(ret, from->key, from->beyond) ? 0 : MDB_CORRUPTED;
}

/* ---- the file ---- */

void shelf_close(struct shelf *s)
{
	if (s->env)
		mdb_env_close(s->env);
	s->env = NULL;
}

/* Map twice the size of the file, and some more.  Address space is scarce on some ARM kernels, and
 * store/index enlarges a map that is full. */
static int open_env(struct shelf *s, const char *path, unsigned flags, uint64_t file_bytes)
{
	const uint64_t size = (2 * file_bytes / MAP_STEP + 1) * MAP_STEP;
	int r = (size_t)size == size ? mdb_env_create(&s->env) : ENOMEM;

	if (!r)
		r = mdb_env_set_maxdbs(s->env, 2);
	if (!r)
		r = mdb_env_set_mapsize(s->env, (size_t)size);
	if (r)
		return r;
	memory_begin_tables(); /* LMDB allocates 3 MiB for lists of pages, and uses little of it. */
	r = mdb_env_open(s->env, path, OPEN_FLAGS | flags, 0600);
	memory_end_tables();
	return r;
}

/* Set *ret_size to the size that the meta page gives the file, or to 0 if the file has that size.
 */
static int find_shortfall(MDB_env *env, int *ret_fd, uint64_t *ret_size)
{
	MDB_envinfo info;
	MDB_stat pages;
	struct stat st;
	int r = mdb_env_get_fd(env, ret_fd);

	if (!r)
		r = mdb_env_info(env, &info);
	if (!r)
		r = mdb_env_stat(env, &pages);
	if (r)
		return r;
	if (fstat(*ret_fd, &st) < 0)
		return errno;
	const uint64_t used = (info.me_last_pgno + 1) * (uint64_t)pages.ms_psize;

	*ret_size = used > (uint64_t)st.st_size && info.me_last_txnid > 0 ? used : 0;
	return 0;
}

/* LMDB trusts its meta page; a file that was cut short would be met by SIGBUS later. */
static int check_size(MDB_env *env)
{
	uint64_t size = 0;
	int fd;
	const int r = find_shortfall(env, &fd, &size);

	return r ? r : size ? MDB_CORRUPTED : 0;
}

int shelf_commit(MDB_txn *txn)
{
	MDB_env *env = mdb_txn_env(txn);
	uint64_t size = 0;
	int fd;
	const int r = mdb_txn_commit(txn);

	/* If this fails, the commit still holds.  At worst, the index has to be rebuilt. */
	if (!r && !find_shortfall(env, &fd, &size) && size && ftruncate(fd, (off_t)size) == 0)
		(void)fdatasync(fd);
	return r;
}

static int open_tables(struct shelf *s)
{
	MDB_txn *txn;
	int r = mdb_txn_begin(s->env, NULL, 0, &txn);

	if (r)
		return r;
	r = mdb_dbi_open(txn, "rows", MDB_CREATE, &s->rows);
	if (!r)
		r = mdb_dbi_open(txn, "meta", MDB_CREATE, &s->meta);
	if (!r)
		return shelf_commit(txn);
	mdb_txn_abort(txn);
	return r;
}

static int open_shelf(const char *path, unsigned flags, uint64_t file_bytes, struct shelf *ret)
{
	struct shelf s = {0};
	int r = open_env(&s, path, flags, file_bytes);

	if (!r)
		r = check_size(s.env);
	if (!r)
		r = open_tables(&s);
	if (r)
		shelf_close(&s);
	else
		*ret = s;
	return r;
}

int shelf_open(const char *dir, struct shelf *ret)
{
	char path[PATH_MAX];
	struct stat st;

	(void)snprintf(path, sizeof(path), "%s/data.mdb", dir);
	return open_shelf(dir, 0, stat(path, &st) == 0 ? (uint64_t)st.st_size : 0, ret);
}

int shelf_create(const char *path, uint64_t source_bytes, struct shelf *ret)
{
	return open_shelf(path, MDB_NOSUBDIR, source_bytes, ret);
}

int shelf_stamp(const struct shelf *s, MDB_txn *txn, uint64_t stamp)
{
	MDB_val key = val_of(bytes_text("stamp"));

	return mdb_put(txn, s->meta, &key, &(MDB_val){sizeof(stamp), &stamp}, 0);
}

uint64_t shelf_stamp_file(const char *dir, uint64_t stamp)
{
	__attribute__((cleanup(shelf_close))) struct shelf s = {0};
	MDB_val key = val_of(bytes_text("stamp")), value;
	MDB_txn *txn;

	if (shelf_open(dir, &s) || mdb_txn_begin(s.env, NULL, 0, &txn))
		return 0;
	if ((stamp && shelf_stamp(&s, txn, stamp)) || mdb_get(txn, s.meta, &key, &value) ||
	    value.mv_size != sizeof(stamp)) {
		mdb_txn_abort(txn);
		return 0;
	}
	memcpy(&stamp, value.mv_data, sizeof(stamp));
	return shelf_commit(txn) ? 0 : stamp;
}

/* ---- reading ---- */

void shelf_forget(struct shelf_reader *r)
{
	map_free(r->open);
	map_free(r->spent);
	block_press_fini(&r->press);
	r->open = r->spent = NULL;
	memset(r->last, 0, sizeof(r->last));
}

/* Return true if a larger cache would have saved work since the limit was last set. */
static bool should_grow(const struct shelf_reader *r)
{
	if (r->reopened * REOPENED_SHARE < r->added) /* A scan needs each block once. */
		return false;
	return r->limit + SHELF_OPEN_BYTES + map_bytes(r->spent) <= SHELF_OPEN_BYTES_MAX;
}

/* When too many are open all go: those that are still wanted are soon opened again. */
static int make_room(struct shelf_reader *r)
{
	if (r->open && map_bytes(r->open) < r->limit)
		return 0;
	const bool grows = r->open && r->spent && should_grow(r);

	r->limit = (grows ? r->limit : 0) + SHELF_OPEN_BYTES;
	r->added = r->reopened = 0;
	if (grows)
		return 0;
	memset(r->last, 0, sizeof(r->last));
	map_free(r->spent);
	r->spent = r->open;
	r->open = map_new();
	return r->open ? 0 : ENOMEM;
}

/* Look for a key's block in a map of opened blocks, which may be NULL. */
static bool find_opened(const struct map *blocks, const struct kv_from *from, struct block *ret,
			struct bytes *ret_opened)
{
	struct bytes high;

	if (!blocks || !map_next(blocks, from->key, from->beyond, &high, ret_opened))
		return false;
	*ret = block_of(high, *ret_opened);
	return block_covers(ret, from->key, from->beyond);
}

static bool is_open(const struct shelf_reader *r, const struct kv_from *from, struct block *ret)
{
	return find_opened(r->open, from, ret, &(struct bytes){});
}

/* Count this thread's major page faults since the last call.  Nearly all are in an index. */
static uint64_t new_faults(void)
{
	static _Thread_local long seen;
	const long before = seen;
	struct rusage usage;

	if (getrusage(RUSAGE_THREAD, &usage) == 0)
		seen = usage.ru_majflt;
	return (uint64_t)MAX(seen - before, 0L);
}

/* Most searches in a table end in the block in which the last one did. */
static int find(struct shelf_reader *r, const struct kv_from *from, struct block **ret)
{
	struct block *last = &r->last[from->key.at[0]], b;
	struct bytes opened;

	*ret = last;
	if (block_covers(last, from->key, from->beyond) || is_open(r, from, last))
		return 0;
	/* Right after make_room(), even a scan returns to the blocks of its current directory. */
	const bool is_counted = map_bytes(r->open) >= SHELF_OPEN_BYTES / 2;

	if (find_opened(r->spent, from, &b, &opened)) { /* The next call may free it, so copy it. */
		r->reopened += is_counted && r->may_grow;
	} else {
		const int e = load(r->cursor, &r->press, from, &r->press.plain, &b);

		r->disk_reads += new_faults();
		if (e)
			return e;
		opened = wr_view(&r->press.plain);
	}
	if (map_put(r->open, b.high, opened))
		return ENOMEM;
	r->added += is_counted;
	return is_open(r, from, last) ? 0 : MDB_CORRUPTED; /* I1 */
}

int shelf_get(struct shelf_reader *r, struct bytes key, struct bytes *ret)
{
	struct block *b;
	int e = make_room(r);

	if (!e)
		e = find(r, &(struct kv_from){.key = key}, &b);
	if (e)
		return e;
	const uint32_t k = block_find(b, key, false);
	if (k == b->count || !bytes_equal(block_key(b, k), key))
		return MDB_NOTFOUND;
	*ret = block_at(b, k).value;
	return 0;
}

int shelf_next(struct shelf_reader *r, const struct kv_from *from, struct block_row *ret)
{
	const struct bytes prefix = {from->key.at, from->within};
	struct kv_from at = *from;
	struct block *b;
	int e = make_room(r);

	while (!e && !(e = find(r, &at, &b))) {
		const uint32_t k = block_find(b, at.key, at.beyond);
		if (k < b->count && bytes_prefix(block_key(b, k), prefix)) {
			*ret = block_at(b, k);
			if (from->last)
				*from->last = k + 1 < b->count &&
					      !bytes_prefix(block_key(b, k + 1), prefix);
			return 0;
		}
		if (is_last(b) || !bytes_prefix(b->high, prefix))
			return MDB_NOTFOUND;
		at = (struct kv_from){.key = b->high, .beyond = true};
	}
	return e;
}

/* ---- writing ---- */

struct bound {
	size_t len;
	uint8_t b[END_LEN];
};
struct writer {
	MDB_cursor *cursor;
	struct block_press press;
	struct wr opened, stored;
	const struct map *changes;
	struct block_row change; /* the next one; key.at NULL: there is none */
	struct bound low, high; /* of the range that is being written anew */
	struct wr rows; /* from low on */
	size_t taken; /* blocks, out of LMDB; those of one page count once */
	uintptr_t stored_at; /* the address of the last block that was stored */
};

static void bound_set(struct bound *b, struct bytes key)
{
	assert(key.len <= END_LEN);
	b->len = key.len;
	memcpy(b->b, key.at, key.len);
}

static struct bytes bound_view(const struct bound *b)
{
	return (struct bytes){b->b, b->len};
}

static int writer_end(struct writer *w, int answer)
{
	if (w->cursor)
		mdb_cursor_close(w->cursor);
	block_press_fini(&w->press);
	wr_fini(&w->opened);
	wr_fini(&w->stored);
	wr_fini(&w->rows);
	return answer;
}

/* The first len bytes of rows become the block that ends at high. */
static int store(struct writer *w, size_t len, struct bytes high)
{
	const struct block b = {
		.low = bound_view(&w->low), .high = high, .rows = {w->rows.at, len}};

	if (block_close(&w->press, &b, &w->stored))
		return ENOMEM;
	MDB_val k = val_of(high), v = {.mv_size = w->stored.len};
	const int e = mdb_cursor_put(w->cursor, &k, &v, MDB_RESERVE);

	if (e)
		return e;
	memcpy(v.mv_data, w->stored.at, w->stored.len);
	w->stored_at = (uintptr_t)v.mv_data;
	bound_set(&w->low, high);
	w->rows.len -= len;
	if (w->rows.len)
		memmove(w->rows.at, w->rows.at + len, w->rows.len);
	return 0;
}

/* Store blocks until keep bytes are left at most, or one row (I2).  They are full, but for the last
 * two of a range, which share what there is. */
static int store_some(struct writer *w, size_t keep)
{
	int e = 0;

	while (!e && w->rows.len > keep) {
		const size_t most = MIN(w->rows.len / 2, (size_t)SHELF_BLOCK_BYTES);
		struct rd r = rd_of(wr_view(&w->rows));
		struct bytes high, next = block_get_row(&r).key;
		size_t len;

		if (!rd_left(&r))
			break;
		do {
			high = next;
			len = w->rows.len - rd_left(&r);
			next = block_get_row(&r).key;
		} while (w->rows.len - rd_left(&r) <= most);
		e = store(w, len, high);
	}
	return e;
}

static int add(struct writer *w, struct block_row row)
{
	block_put_row(&w->rows, row);
	return w->rows.bad ? ENOMEM : store_some(w, 2 * (size_t)SHELF_BLOCK_BYTES);
}

static void next_change(struct writer *w)
{
	if (!map_next(w->changes, w->change.key, true, &w->change.key, &w->change.value))
		w->change.key.at = NULL;
}

/* Add what the changes up to that key put; *met: one was of the key itself. */
static int add_changes(struct writer *w, struct bytes key, bool *met)
{
	int e = 0;

	*met = false;
	for (; !e && w->change.key.at && bytes_compare(w->change.key, key) <= 0; next_change(w)) {
		struct block_row row = w->change;
		*met = bytes_equal(row.key, key);
		if (shelf_puts(row.value, &row.value))
			e = add(w, row);
	}
	return e;
}

/* Return true if the block under the cursor is in the page that was changed last.  Unchanged pages
 * are in LMDB's mapping, and changed ones are copies outside it.  The answer only sets the size of
 * later commits. */
static bool is_in_changed_page(const struct writer *w)
{
	MDB_val k, v;

	if (mdb_cursor_get(w->cursor, &k, &v, MDB_GET_CURRENT))
		return false;
	const uintptr_t at = (uintptr_t)v.mv_data;

	return MAX(at, w->stored_at) - MIN(at, w->stored_at) < PAGE_BYTES;
}

/* Take the block under the cursor out of LMDB, and add its rows as they are to be. */
static int take_out(struct writer *w, const struct block *b)
{
	bool met;

	bound_set(&w->high, b->high);
	w->taken += !is_in_changed_page(w);
	int e = mdb_cursor_del(w->cursor, 0);
	for (uint32_t k = 0; k < b->count && !e; k++) {
		const struct block_row row = block_at(b, k);
		e = add_changes(w, row.key, &met);
		if (!e && !met)
			e = add(w, row);
	}
	return e ? e : add_changes(w, bound_view(&w->high), &met);
}

/* The block of the next change anew, with those behind it as long as little is left. */
static int rewrite(struct writer *w)
{
	struct kv_from from = {.key = w->change.key};
	struct block b;
	int e;

	do {
		e = load(w->cursor, &w->press, &from, &w->opened, &b);
		if (e)
			return e;
		if (!from.beyond)
			bound_set(&w->low, b.low);
		e = take_out(w, &b);
		from = (struct kv_from){.key = bound_view(&w->high), .beyond = true};
	} while (!e && w->rows.len < MIN(b.rows.len, (size_t)THIN_BYTES) && !is_last(&b));
	if (!e)
		e = store_some(w, SHELF_BLOCK_BYTES);
	return e ? e : store(w, w->rows.len, bound_view(&w->high));
}

int shelf_change(MDB_txn *txn, MDB_dbi table, const struct map *changes, size_t *blocks)
{
	struct writer w = {.changes = changes, .change.key = bytes_text("")};
	int e = mdb_cursor_open(txn, table, &w.cursor);

	next_change(&w);
	while (!e && w.change.key.at)
		e = rewrite(&w);
	*blocks = w.taken;
	return writer_end(&w, e);
}

int shelf_clear(MDB_txn *txn, MDB_dbi table)
{
	struct writer w = {.high.len = END_LEN};
	int e = mdb_drop(txn, table, 0);

	memset(w.high.b, 0xff, END_LEN);
	if (!e)
		e = mdb_cursor_open(txn, table, &w.cursor);
	return writer_end(&w, e ? e : store(&w, 0, bound_view(&w.high)));
}

/* ---- copying ---- */

/* Add the rows after *last to a batch, and advance *last.  Returns MDB_NOTFOUND at the end. */
static int read_batch(struct shelf_reader *from, struct wr *last, struct map *batch)
{
	struct wr change = {0};
	int e = 0;

	while (!e && map_bytes(batch) < COPY_BYTES) {
		const struct kv_from at = {.key = last->len ? wr_view(last) : BYTES_OF(""),
					   .beyond = last->len > 0};
		struct block_row row;

		e = shelf_next(from, &at, &row);
		if (e)
			break;
		wr_reset(&change);
		wr_bytes(&change, row.value);
		wr_u8(&change, SHELF_PUT);
		wr_reset(last);
		wr_bytes(last, row.key);
		if (change.bad || last->bad || map_put(batch, row.key, wr_view(&change)))
			e = ENOMEM;
	}
	wr_fini(&change);
	return e;
}

static int write_batch(const struct shelf *to, const struct map *batch, bool is_first)
{
	size_t blocks;
	MDB_txn *txn;
	int e = mdb_txn_begin(to->env, NULL, 0, &txn);

	if (e)
		return e;
	if (is_first)
		e = shelf_clear(txn, to->rows);
	if (!e)
		e = shelf_change(txn, to->rows, batch, &blocks);
	if (!e)
		return shelf_commit(txn);
	mdb_txn_abort(txn);
	return e;
}

static int copy_rows(struct shelf_reader *from, const struct shelf *to, const atomic_bool *cancel)
{
	struct wr last = {0};
	int e = 0;

	for (bool more = true; more && !e;) {
		const bool is_first = !last.len;
		struct map *batch = map_new();

		e = !batch ? ENOMEM : *cancel ? ECANCELED : read_batch(from, &last, batch);
		more = e != MDB_NOTFOUND;
		if (!e || !more)
			e = write_batch(to, batch, is_first);
		map_free(batch);
	}
	wr_fini(&last);
	return e;
}

int shelf_copy(MDB_txn *txn, MDB_dbi table, const struct shelf *to, const atomic_bool *cancel)
{
	struct shelf_reader *from = calloc(1, sizeof(*from));
	int e = from ? mdb_cursor_open(txn, table, &from->cursor) : ENOMEM;

	if (!e) {
		e = copy_rows(from, to, cancel);
		mdb_cursor_close(from->cursor);
		shelf_forget(from);
	}
	free(from);
	return e;
}
