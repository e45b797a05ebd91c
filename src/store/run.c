// SPDX-License-Identifier: MIT
/*
 * run.c - read and write a sorted run: see run.h
 *
 *	file		blocks (store/block), directory, footer
 *	directory	for each block: last key, u32 length, u16 length and bytes of its filter
 *	footer		u64 length of the directory, u64 checksum of it with the run's id as seed
 *
 * I1  a checksum covers every byte, so damage is an error and never an absent row
 * I2  keys rise through the file; a block has at least one row, and ends with its directory key
 *
 * The file is read with pread(2) and not mapped, so a bad sector is an ordinary error.
 */
#include "store/run.h"
#include "base/bisect.h"
#include "base/hash.h"
#include "base/room.h"
#include "os/fdio.h"
#include "replica/db/kv.h"
#include <fcntl.h>
#include <stdlib.h>

#define BLOCK_BYTES 8192 /* of rows; the row that reaches this size ends the block */
#define STORED_BYTES_MAX (2 * KV_VALUE_MAX)
#define FOOTER_LEN 16
#define FILTER_BITS 12 /* for each row: 0.3 % of the absent keys then cost a read */
#define FILTER_PROBES 8
#define WRITE_BYTES ((size_t)1 << 20)
#define CACHED_BLOCKS 256
#define EXTENT_BYTES (UINT64_C(4) << 20) /* the unit of reading ahead */
#define EXTENT_MISSES 4 /* so many seeks take as long as reading an extent */
#define EXTENT_COUNTERS 1024
#define ADVICE_BYTES (128 << 10) /* the kernel may shorten longer advice */

struct fence { /* locates one block */
	uint64_t offset; /* in the file */
	size_t entry; /* offset in the directory */
};

struct entry { /* of the directory */
	struct bytes high, filter;
	uint32_t stored_len;
};

struct run {
	int fd;
	uint64_t id, file_bytes;
	uint8_t *directory;
	size_t directory_len;
	struct fence *fences;
	uint32_t count;
};

struct cached_block {
	uint64_t run_id; /* 0: none */
	uint32_t number;
	struct wr opened;
	struct block block;
};

struct run_cache {
	struct block_press press;
	struct wr stored;
	struct cached_block blocks[CACHED_BLOCKS];
	uint8_t misses[EXTENT_COUNTERS]; /* by extent */
	uint16_t last_miss[UINT8_MAX + 1]; /* by table: a position in misses */
};

/* ---- Bloom filters ---- */

/* Return the next bit of a key in a filter.  *state starts as the key's checksum. */
static size_t next_probe(uint64_t *state, size_t filter_len)
{
	*state = *state * UINT64_C(6364136223846793005) + 1;
	return (size_t)((*state >> 32) * (8 * filter_len) >> 32);
}

static void filter_add(uint8_t *filter, size_t len, struct bytes key)
{
	uint64_t state = hash_xxh(key, 0);

	for (int k = 0; k < FILTER_PROBES; k++) {
		const size_t bit = next_probe(&state, len);

		filter[bit / 8] |= (uint8_t)(1U << bit % 8);
	}
}

static bool filter_may_have(struct bytes filter, struct bytes key)
{
	uint64_t state = hash_xxh(key, 0);

	for (int k = 0; k < FILTER_PROBES; k++) {
		const size_t bit = next_probe(&state, filter.len);

		if (!(filter.at[bit / 8] >> bit % 8 & 1))
			return false;
	}
	return true;
}

/* ---- the directory ---- */

static struct entry decode_entry(struct rd *r)
{
	struct entry entry;

	entry.high = rd_bytes(r, RUN_KEY_LEN);
	entry.stored_len = rd_u32(r);
	entry.filter = rd_bytes(r, rd_u16(r));
	return entry;
}

static struct entry entry_at(const struct run *run, uint32_t number)
{
	assert(number < run->count);
	const size_t at = run->fences[number].entry;
	struct rd r = rd_of((struct bytes){run->directory + at, run->directory_len - at});
	const struct entry entry = decode_entry(&r);

	assert(entry.filter.at); /* parse_directory() has checked every entry */
	return entry;
}

static struct bytes high_at(const struct run *run, uint32_t number)
{
	return (struct bytes){run->directory + run->fences[number].entry, RUN_KEY_LEN};
}

/* Return the number of the block in which a search ends, or the count of blocks if none. */
static uint32_t find_block(const struct run *run, struct bytes key, bool beyond)
{
	return BISECT(k, run->count, bytes_compare(high_at(run, k), key) < (beyond ? 1 : 0));
}

/* Whatever errno says, a failed read must not look like an absent row. */
static enum err read_exactly(const struct run *run, void *to, size_t len, uint64_t offset)
{
	const enum err e = fdio_read(run->fd, to, len, offset);

	return !e || e == ERR_DAMAGED ? e : fail(ERR_IO);
}

static enum err read_directory(struct run *run)
{
	uint8_t footer[FOOTER_LEN];

	if (fdio_size(run->fd, &run->file_bytes))
		return fail(ERR_IO);
	if (run->file_bytes < FOOTER_LEN)
		return fail(ERR_DAMAGED);
	const uint64_t end = run->file_bytes - FOOTER_LEN;
	enum err e = read_exactly(run, footer, FOOTER_LEN, end);

	if (e)
		return e;
	const uint64_t len = bytes_get_u64(footer);

	if (len == 0 || len > end || len > UINT32_MAX)
		return fail(ERR_DAMAGED);
	run->directory_len = (size_t)len;
	run->directory = malloc(run->directory_len);
	if (!run->directory)
		return fail(ERR_NOMEM);
	e = read_exactly(run, run->directory, run->directory_len, end - len);
	if (e)
		return e;
	const uint64_t sum = hash_xxh((struct bytes){run->directory, run->directory_len}, run->id);

	return sum == bytes_get_u64(footer + 8) ? ERR_OK : fail(ERR_DAMAGED);
}

static enum err parse_directory(struct run *run)
{
	struct rd r = rd_of((struct bytes){run->directory, run->directory_len});
	uint32_t capacity = 0;
	uint64_t offset = 0;

	while (rd_left(&r)) {
		const struct fence fence = {offset, run->directory_len - rd_left(&r)};
		const struct entry entry = decode_entry(&r);

		if (r.bad || !entry.filter.len)
			return fail(ERR_DAMAGED);
		if (!entry.stored_len || entry.stored_len > STORED_BYTES_MAX)
			return fail(ERR_DAMAGED);
		if (run->count && bytes_compare(high_at(run, run->count - 1), entry.high) >= 0)
			return fail(ERR_DAMAGED);
		struct fence *fences =
			room_for_one(run->fences, run->count, &capacity, sizeof(*fences));

		if (!fences)
			return fail(ERR_NOMEM);
		run->fences = fences;
		fences[run->count++] = fence;
		offset += entry.stored_len;
	}
	if (offset + run->directory_len + FOOTER_LEN != run->file_bytes)
		return fail(ERR_DAMAGED);
	return ERR_OK;
}

enum err run_open(int fd, uint64_t id, struct run **ret)
{
	assert(fd >= 0 && id != 0);
	struct run *run = calloc(1, sizeof(*run));

	if (!run) {
		(void)close(fd);
		return fail(ERR_NOMEM);
	}
	run->fd = fd;
	run->id = id;
	(void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM); /* note_miss() reads ahead */
	enum err e = read_directory(run);

	if (!e)
		e = parse_directory(run);
	if (e) {
		run_close(run);
		return e;
	}
	*ret = run;
	return ERR_OK;
}

void run_close(struct run *run)
{
	if (!run)
		return;
	(void)close(run->fd);
	free(run->directory);
	free(run->fences);
	free(run);
}

uint64_t run_id(const struct run *run)
{
	return run ? run->id : 0;
}

uint64_t run_bytes(const struct run *run)
{
	return run ? run->file_bytes : 0;
}

bool run_may_have(const struct run *run, struct bytes key)
{
	if (!run)
		return false;
	const uint32_t number = find_block(run, key, false);

	return number < run->count && filter_may_have(entry_at(run, number).filter, key);
}

/* ---- reading blocks ---- */

void run_reader_release(struct run_reader *reader)
{
	struct run_cache *cache = reader->cache;

	if (!cache)
		return;
	for (size_t k = 0; k < CACHED_BLOCKS; k++)
		wr_fini(&cache->blocks[k].opened);
	wr_fini(&cache->stored);
	block_press_fini(&cache->press);
	free(cache);
	reader->cache = NULL;
}

/*
 * Count a read that waits for the disk, and request its whole extent once the seeks in it have
 * cost as much as that.  If the runs do not fit into memory, the extent would be evicted before
 * further random searches reach it.  Only a scan counts then: consecutive misses of one table.
 * It also gives up the extent before, or it would push LMDB's pages out of the cache.
 */
static void note_miss(const struct run *run, struct run_reader *reader, uint32_t number)
{
	const uint64_t extent = run->fences[number].offset / EXTENT_BYTES;
	const uint16_t counter = (run->id + extent) % EXTENT_COUNTERS;
	uint16_t *last = &reader->cache->last_miss[high_at(run, number).at[0]];
	uint8_t *misses = &reader->cache->misses[counter];

	reader->disk_reads++;
	if (!reader->fits_memory && *last != counter)
		*misses = 0;
	*last = counter;
	if (++*misses < EXTENT_MISSES)
		return;
	*misses = 0;
	if (!reader->fits_memory && extent > 0)
		(void)posix_fadvise(run->fd, (off_t)((extent - 1) * EXTENT_BYTES), EXTENT_BYTES,
				    POSIX_FADV_DONTNEED);
	for (uint64_t at = 0; at < EXTENT_BYTES; at += ADVICE_BYTES)
		(void)posix_fadvise(run->fd, (off_t)(extent * EXTENT_BYTES + at), ADVICE_BYTES,
				    POSIX_FADV_WILLNEED);
}

/* Read a block into the cache's buffer for stored bytes. */
static enum err read_stored(const struct run *run, struct run_reader *reader, uint32_t number)
{
	const uint64_t offset = run->fences[number].offset;
	const size_t len = entry_at(run, number).stored_len;

	wr_reset(&reader->cache->stored);
	uint8_t *to = wr_span(&reader->cache->stored, len);

	if (!to)
		return fail(ERR_NOMEM);
	const ssize_t cached =
		preadv2(run->fd, &(struct iovec){to, len}, 1, (off_t)offset, RWF_NOWAIT);

	if (cached == (ssize_t)len)
		return ERR_OK;
	if (cached >= 0 || errno == EAGAIN) /* Some file systems cannot tell. */
		note_miss(run, reader, number);
	return read_exactly(run, to, len, offset);
}

/* Check I2 for a block that follows the key low. */
static bool is_valid_block(const struct block *block, struct bytes low)
{
	struct bytes previous = low;

	if (!bytes_equal(block->low, low))
		return false;
	for (uint32_t k = 0; k < block->count; k++) {
		const struct block_row row = block_at(block, k);

		if (row.key.len != RUN_KEY_LEN || !row.value.len)
			return false;
		if (memcmp(previous.at, row.key.at, RUN_KEY_LEN) >= 0)
			return false;
		previous = row.key;
	}
	return block->count > 0 && bytes_equal(previous, block->high);
}

static enum err load_block(const struct run *run, struct run_reader *reader, uint32_t number,
			   struct block **ret)
{
	static const uint8_t before_all[RUN_KEY_LEN];

	if (!reader->cache)
		reader->cache = calloc(1, sizeof(*reader->cache));
	if (!reader->cache)
		return fail(ERR_NOMEM);
	struct run_cache *cache = reader->cache;
	struct cached_block *slot = &cache->blocks[(run->id + number) % CACHED_BLOCKS];
	const struct bytes high = high_at(run, number);

	*ret = &slot->block;
	if (slot->run_id == run->id && slot->number == number)
		return ERR_OK;
	slot->run_id = 0;
	enum err e = read_stored(run, reader, number);

	if (!e)
		e = block_open(&cache->press, high, wr_view(&cache->stored), &slot->opened);
	if (e)
		return e;
	slot->block = block_of(high, wr_view(&slot->opened));
	if (!is_valid_block(&slot->block, number ? high_at(run, number - 1) : BYTES_OF(before_all)))
		return fail(ERR_DAMAGED);
	slot->run_id = run->id;
	slot->number = number;
	return ERR_OK;
}

enum err run_next(const struct run *run, struct run_reader *reader, struct bytes key, bool beyond,
		  struct block_row *ret)
{
	struct block *block;

	if (!run)
		return ERR_NOENT;
	const uint32_t number = find_block(run, key, beyond);

	if (number == run->count)
		return ERR_NOENT;
	const enum err e = load_block(run, reader, number, &block);

	if (e)
		return e;
	*ret = block_at(block, block_find(block, key, beyond)); /* I2: there is such a row */
	return ERR_OK;
}

enum err run_has(const struct run *run, struct run_reader *reader, struct fingerprints *known,
		 struct bytes key)
{
	struct block *block;

	if (!run_may_have(run, key))
		return ERR_NOENT;
	const struct block_id id = {run->id, find_block(run, key, false)};
	enum err e = fingerprints_find(known, id, key);

	if (e != ERR_AGAIN)
		return e;
	e = load_block(run, reader, id.number, &block);
	if (e)
		return e;
	fingerprints_add(known, id, block);
	return bytes_equal(block_key(block, block_find(block, key, false)), key) ? ERR_OK
										 : ERR_NOENT;
}

/* ---- writing ---- */

static enum err write_out(struct run_writer *w, struct wr *bytes)
{
	if (bytes->bad)
		return fail(ERR_NOMEM);
	if (!bytes->len)
		return ERR_OK;
	const enum err e = fdio_write(w->fd, &(struct iovec){bytes->at, bytes->len}, 1, w->written);

	w->written += bytes->len;
	wr_reset(bytes);
	return e;
}

static enum err end_block(struct run_writer *w)
{
	const struct block block = {
		.low = BYTES_OF(w->low), .high = BYTES_OF(w->high), .rows = wr_view(&w->rows)};
	const size_t filter_len = (w->block_rows * FILTER_BITS + 7) / 8;

	assert(filter_len > 0 && filter_len <= UINT16_MAX);
	if (w->rows.bad || block_close(&w->press, &block, &w->stored))
		return fail(ERR_NOMEM);
	wr_bytes(&w->unwritten, wr_view(&w->stored));
	wr_bytes(&w->directory, block.high);
	wr_u32(&w->directory, (uint32_t)w->stored.len);
	wr_u16(&w->directory, (uint16_t)filter_len);
	uint8_t *filter = wr_span(&w->directory, filter_len);

	if (!filter)
		return fail(ERR_NOMEM);
	memset(filter, 0, filter_len);
	for (struct rd r = rd_of(block.rows); rd_left(&r);)
		filter_add(filter, filter_len, block_get_row(&r).key);
	memcpy(w->low, w->high, RUN_KEY_LEN);
	wr_reset(&w->rows);
	w->block_rows = 0;
	return w->unwritten.len < WRITE_BYTES ? ERR_OK : write_out(w, &w->unwritten);
}

enum err run_write_row(struct run_writer *w, struct block_row row)
{
	assert(row.key.len == RUN_KEY_LEN && row.value.len > 0);
	assert(memcmp(w->high, row.key.at, RUN_KEY_LEN) < 0); /* I2 */
	block_put_row(&w->rows, row);
	memcpy(w->high, row.key.at, RUN_KEY_LEN);
	w->block_rows++;
	w->row_count++;
	return w->rows.len < BLOCK_BYTES && !w->rows.bad ? ERR_OK : end_block(w);
}

enum err run_write_end(struct run_writer *w)
{
	assert(w->row_count > 0);
	enum err e = w->block_rows ? end_block(w) : ERR_OK;
	const uint64_t sum = hash_xxh(wr_view(&w->directory), w->id);

	wr_u64(&w->directory, w->directory.len);
	wr_u64(&w->directory, sum);
	if (!e)
		e = write_out(w, &w->unwritten);
	if (!e)
		e = write_out(w, &w->directory);
	if (e)
		return e;
	return fdatasync(w->fd) == 0 ? ERR_OK : fail(fdio_errno(errno));
}

void run_writer_fini(struct run_writer *w)
{
	block_press_fini(&w->press);
	wr_fini(&w->rows);
	wr_fini(&w->stored);
	wr_fini(&w->unwritten);
	wr_fini(&w->directory);
}
