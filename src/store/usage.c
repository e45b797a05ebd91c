// SPDX-License-Identifier: MIT
/*
 * usage.c - a table of the packs' sizes and live bytes, sorted by pack number
 *
 * The table is not stored.  Sizes come from the files, and live bytes from a count of the index
 * rows; appends and drops keep both current.  Live bytes only decide which pack is worth a rewrite.
 * They never decide whether a block is kept, so an error here cannot lose data.
 *
 * I1  the totals of allocated and live bytes are the sums over the table
 */
#include "store/usage.h"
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
	uint32_t low = 0, high = u->count;

	while (low < high) {
		const uint32_t middle = low + (high - low) / 2;

		if (u->rows[middle].pack.no < no)
			low = middle + 1;
		else
			high = middle;
	}
	return low;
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
	u->totals.live = u->totals.live - pack->live + live; /* I1 */
	pack->live = live;
}

static void release(struct usage *u, struct usage_pack *pack, uint64_t bytes)
{
	const uint64_t released = MIN(bytes, pack->allocated);

	pack->allocated -= released;
	u->totals.allocated -= released; /* I1 */
	u->totals.released += released;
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
		set_live(u, &row->pack, 0);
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

	if (row) {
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
	for (struct row *row = u->rows; row < u->rows + u->count; row++) {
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
	for (struct row *row = u->rows; row < u->rows + u->count; row++) {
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

bool usage_next(struct usage *u, uint32_t after, struct usage_pack *ret)
{
	(void)pthread_mutex_lock(&u->lock);
	const uint32_t at = position_of(u, (uint64_t)after + 1);
	const bool found = at < u->count;

	if (found)
		*ret = u->rows[at].pack;
	(void)pthread_mutex_unlock(&u->lock);
	return found;
}
