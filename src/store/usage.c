// SPDX-License-Identifier: MIT
/*
 * usage.c - a table of the packs' sizes and live bytes, sorted by pack number
 *
 * The table is not stored.  Sizes come from the files, and live bytes from a count of the index
 * rows; appends and drops keep both current.  Live bytes only decide which pack is worth a rewrite.
 * They never decide whether a block is kept, so an error here cannot lose data.
 *
 * I1  the totals of sizes and of allocated, live, remote and cached bytes are sums over the table
 */
#include "store/usage.h"
#include "base/bisect.h"
#include "base/room.h"
#include "codec/store.h"
#include <pthread.h>
#include <stdlib.h>

struct row {
	struct usage_pack pack;
	uint64_t counted; /* live bytes, according to the count that is under way */
};

struct usage {
	pthread_mutex_t lock;
	struct row *rows;
	uint32_t count, room;
	uint64_t limit; /* of the last count */
	uint64_t size; /* of all packs */
	struct usage_totals totals;
};

struct usage *usage_new(void)
{
	struct usage *u = calloc(1, sizeof(*u));

	if (u)
		(void)pthread_mutex_init(&u->lock, NULL);
	return u;
}

void usage_free(struct usage *u)
{
	if (!u)
		return;
	(void)pthread_mutex_destroy(&u->lock);
	free(u->rows);
	free(u);
}

/* Return the position of the first pack whose number is at least no. */
static uint32_t position_of(const struct usage *u, uint64_t no)
{
	return BISECT(k, u->count, u->rows[k].pack.no < no);
}

/* Take the lock, and return the row of a pack or NULL. */
static struct row *lock_row(struct usage *u, uint32_t no)
{
	(void)pthread_mutex_lock(&u->lock);
	const uint32_t at = position_of(u, no);

	return at < u->count && u->rows[at].pack.no == no ? &u->rows[at] : NULL;
}

static void set_live(struct usage *u, struct usage_pack *pack, uint64_t live)
{
	uint64_t *total = pack->remote ? &u->totals.remote_live : &u->totals.live;

	*total = *total - pack->live + live; /* I1 */
	pack->live = live;
}

static void release(struct usage *u, struct usage_pack *pack, uint64_t bytes)
{
	const uint64_t released = MIN(bytes, pack->allocated);

	pack->allocated -= released;
	u->totals.allocated -= released; /* I1 */
	u->totals.released += released;
}

/* Replace what a row says about a pack.  I1 */
static void replace(struct usage *u, struct usage_pack *pack, struct usage_pack with)
{
	struct usage_totals *t = &u->totals;
	const uint64_t live = with.live;

	set_live(u, pack, 0);
	u->size = u->size - pack->size + with.size;
	t->allocated = t->allocated - pack->allocated + with.allocated;
	t->cached = t->cached - pack->cached + with.cached;
	t->remote_packs = t->remote_packs - pack->remote + with.remote;
	t->remote_size =
		t->remote_size - (pack->remote ? pack->size : 0) + (with.remote ? with.size : 0);
	with.live = 0;
	*pack = with;
	set_live(u, pack, live);
}

enum err usage_add(struct usage *u, uint32_t no, uint64_t size, uint64_t allocated)
{
	(void)pthread_mutex_lock(&u->lock);
	struct row *grown = room_for_one(u->rows, u->count, &u->room, sizeof(*grown));

	if (grown) {
		u->rows = grown;
		u->rows[u->count++] = (struct row){
			.pack = {
				.no = no, .size = size, .allocated = allocated, .live = allocated}};
		u->size += size;
		u->totals.allocated += allocated;
		u->totals.live += allocated;
	}
	(void)pthread_mutex_unlock(&u->lock);
	return grown ? ERR_OK : fail(ERR_NOMEM);
}

void usage_remove(struct usage *u, uint32_t no)
{
	struct row *row = lock_row(u, no);

	if (row) {
		release(u, &row->pack, row->pack.allocated);
		replace(u, &row->pack, (struct usage_pack){0});
		u->count--;
		memmove(row, row + 1, (size_t)(u->rows + u->count - row) * sizeof(*row));
	}
	(void)pthread_mutex_unlock(&u->lock);
}

void usage_append(struct usage *u, uint32_t no, uint64_t bytes)
{
	struct row *row = lock_row(u, no);

	if (row) {
		row->pack.size += bytes;
		row->pack.allocated += bytes;
		row->counted += bytes;
		set_live(u, &row->pack, row->pack.live + bytes);
		u->size += bytes;
		u->totals.allocated += bytes;
		u->totals.written += bytes;
	}
	(void)pthread_mutex_unlock(&u->lock);
}

void usage_punch(struct usage *u, uint32_t no, uint64_t bytes)
{
	struct row *row = lock_row(u, no);

	if (row)
		release(u, &row->pack, bytes);
	(void)pthread_mutex_unlock(&u->lock);
}

void usage_truncate(struct usage *u, uint32_t no, uint64_t size, uint64_t allocated)
{
	struct row *row = lock_row(u, no);

	if (row && !row->pack.remote) {
		u->size = u->size - row->pack.size + size;
		row->pack.size = size;
		release(u, &row->pack, row->pack.allocated - MIN(row->pack.allocated, allocated));
		set_live(u, &row->pack, MIN(row->pack.live, size));
	}
	(void)pthread_mutex_unlock(&u->lock);
}

void usage_drop(struct usage *u, uint64_t addr, uint32_t len, bool visited)
{
	const uint64_t bytes = PACK_HEAD + (uint64_t)len;
	struct row *row = lock_row(u, (uint32_t)(addr >> 32));

	if (row && (addr & UINT32_MAX) < row->pack.size) {
		set_live(u, &row->pack, row->pack.live - MIN(row->pack.live, bytes));
		if (visited || addr >= u->limit)
			row->counted -= MIN(row->counted, bytes);
	}
	(void)pthread_mutex_unlock(&u->lock);
}

void usage_expect_hole(struct usage *u, uint32_t no, uint64_t bytes)
{
	struct row *row = lock_row(u, no);

	if (row)
		row->pack.expected += bytes;
	(void)pthread_mutex_unlock(&u->lock);
}

void usage_forget_expected(struct usage *u)
{
	(void)pthread_mutex_lock(&u->lock);
	for (uint32_t k = 0; k < u->count; k++)
		u->rows[k].pack.expected = 0;
	(void)pthread_mutex_unlock(&u->lock);
}

void usage_count_begin(struct usage *u, uint64_t limit)
{
	(void)pthread_mutex_lock(&u->lock);
	u->limit = limit;
	for (struct row *row = u->rows; row && row < u->rows + u->count; row++) {
		const uint64_t start = (uint64_t)row->pack.no << 32, end = start + row->pack.size;

		row->counted = end - MIN(end, MAX(start, limit));
	}
	(void)pthread_mutex_unlock(&u->lock);
}

void usage_count_block(struct usage *u, uint64_t addr, uint32_t len)
{
	struct row *row = lock_row(u, (uint32_t)(addr >> 32));

	if (row && addr < u->limit)
		row->counted += PACK_HEAD + (uint64_t)len;
	(void)pthread_mutex_unlock(&u->lock);
}

void usage_count_end(struct usage *u)
{
	(void)pthread_mutex_lock(&u->lock);
	for (struct row *row = u->rows; row && row < u->rows + u->count; row++) {
		const bool complete = ((uint64_t)row->pack.no << 32) + row->pack.size <= u->limit;

		set_live(u, &row->pack,
			 complete ? row->counted : MIN(row->counted, row->pack.live));
		row->pack.skipped = false;
	}
	(void)pthread_mutex_unlock(&u->lock);
}

void usage_skip(struct usage *u, uint32_t no)
{
	struct row *row = lock_row(u, no);

	if (row)
		row->pack.skipped = true;
	(void)pthread_mutex_unlock(&u->lock);
}

struct usage_totals usage_totals(struct usage *u)
{
	(void)pthread_mutex_lock(&u->lock);
	struct usage_totals totals = u->totals;

	totals.packs = u->count;
	(void)pthread_mutex_unlock(&u->lock);
	return totals;
}

struct usage_extent usage_extent(struct usage *u)
{
	struct usage_extent extent = {0};

	(void)pthread_mutex_lock(&u->lock);
	if (u->count) {
		const struct usage_pack *last = &u->rows[u->count - 1].pack;

		assert(last->size <= u->size); /* I1 */
		extent = (struct usage_extent){last->no, u->size - last->size};
	}
	(void)pthread_mutex_unlock(&u->lock);
	return extent;
}

enum location { LOCAL, REMOTE, ANYWHERE };

static bool next(struct usage *u, uint32_t after, enum location location, struct usage_pack *ret)
{
	(void)pthread_mutex_lock(&u->lock);
	uint32_t at = position_of(u, (uint64_t)after + 1);

	while (location != ANYWHERE && at < u->count &&
	       u->rows[at].pack.remote != (location == REMOTE))
		at++;
	const bool found = at < u->count;

	if (found)
		*ret = u->rows[at].pack;
	(void)pthread_mutex_unlock(&u->lock);
	return found;
}

bool usage_next(struct usage *u, uint32_t after, struct usage_pack *ret)
{
	return next(u, after, LOCAL, ret);
}

bool usage_next_remote(struct usage *u, uint32_t after, struct usage_pack *ret)
{
	return next(u, after, REMOTE, ret);
}

bool usage_next_any(struct usage *u, uint32_t after, struct usage_pack *ret)
{
	return next(u, after, ANYWHERE, ret);
}

bool usage_get(struct usage *u, uint32_t no, struct usage_pack *ret)
{
	const struct row *row = lock_row(u, no);

	if (row)
		*ret = row->pack;
	(void)pthread_mutex_unlock(&u->lock);
	return row;
}

/* ---- remote packs ---- */

static struct row *insert_row(struct usage *u, uint32_t no)
{
	const uint32_t at = position_of(u, no);
	struct row *grown = room_for_one(u->rows, u->count, &u->room, sizeof(*grown));

	if (!grown)
		return NULL;
	u->rows = grown;
	memmove(grown + at + 1, grown + at, (size_t)(u->count++ - at) * sizeof(*grown));
	grown[at] = (struct row){.pack.no = no};
	return &grown[at];
}

enum err usage_set_remote(struct usage *u, uint32_t no, uint64_t size, uint64_t live)
{
	struct row *row = lock_row(u, no);
	const struct usage_pack remote = {.no = no,
					  .size = size,
					  .live = live,
					  .remote = true,
					  .cached =
						  row ? MAX(row->pack.allocated, UINT64_C(1)) : 0};

	if (!row && (row = insert_row(u, no)))
		row->counted = size;
	if (row)
		replace(u, &row->pack, remote);
	(void)pthread_mutex_unlock(&u->lock);
	return row ? ERR_OK : fail(ERR_NOMEM);
}

void usage_set_local(struct usage *u, uint32_t no, uint64_t size)
{
	struct row *row = lock_row(u, no);

	if (row)
		replace(u, &row->pack,
			(struct usage_pack){.no = no,
					    .size = size,
					    .allocated = size,
					    .live = MIN(row->pack.live, size)});
	(void)pthread_mutex_unlock(&u->lock);
}

void usage_set_cached(struct usage *u, uint32_t no, uint64_t bytes)
{
	struct row *row = lock_row(u, no);

	if (row && row->pack.remote) {
		u->totals.cached = u->totals.cached - row->pack.cached + bytes; /* I1 */
		row->pack.cached = bytes;
	}
	(void)pthread_mutex_unlock(&u->lock);
}

void usage_touch(struct usage *u, uint32_t no, int64_t wall_ms)
{
	struct row *row = lock_row(u, no);

	if (row)
		row->pack.used_ms = wall_ms;
	(void)pthread_mutex_unlock(&u->lock);
}

bool usage_least_recent(struct usage *u, struct usage_pack *ret)
{
	const struct usage_pack *oldest = NULL;

	(void)pthread_mutex_lock(&u->lock);
	for (const struct row *row = u->rows; row && row < u->rows + u->count; row++)
		if (row->pack.cached && (!oldest || row->pack.used_ms < oldest->used_ms))
			oldest = &row->pack;
	if (oldest)
		*ret = *oldest;
	(void)pthread_mutex_unlock(&u->lock);
	return oldest;
}

uint64_t usage_remote_part(const struct usage_totals *t, uint64_t bytes)
{
	if (!t->remote_live || t->cached >= t->remote_size)
		return 0;
	const double remote = (double)t->remote_live / (double)(t->live + t->remote_live);
	/* The cache has dead blocks too, so it is compared with the packs' full size. */
	const double uncached = 1 - (double)t->cached / (double)t->remote_size;

	return MIN(bytes, (uint64_t)((double)bytes * remote * uncached));
}
