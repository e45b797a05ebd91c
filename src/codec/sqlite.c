// SPDX-License-Identifier: MIT
/*
 * sqlite.c - the names and formats of SQLite's journal files
 *
 * The formats are those of sections 3 and 4 of SQLite's "Database File Format".  Both journals are
 * a list of pages with checksums, and the result says only where each page is.  Pages are never
 * interpreted, so a database whose pages are encrypted works if the checksums cover the stored
 * bytes.
 *
 * A journal may end in the middle of a write, which is normal.  If it fails a check at a point
 * where an interrupted write cannot be the reason, its format counts as unknown.
 */
#include "codec/sqlite.h"
#include "base/room.h"
#include <stdlib.h>

#define PAGE_MIN 512U
#define PAGE_MAX 65536U

#define WAL_MAGIC 0x377f0682U /* plus 1 if checksums read big-endian words */
#define WAL_VERSION 3007000U
#define FRAME_HEADER 24U

#define JOURNAL_HEADER 28U
#define SECTOR_MIN 32U
#define TO_THE_END UINT32_MAX /* as a number of records */
#define CHECKSUM_STRIDE 200U

static const uint8_t journal_magic[8] = {0xd9, 0xd5, 0x05, 0xf9, 0x20, 0xa1, 0x63, 0xd7};

struct bytes sqlite_suffix(enum sqlite_kind kind)
{
	static const char *const suffixes[SQLITE_KINDS] = {
		[SQLITE_JOURNAL] = "-journal", [SQLITE_WAL] = "-wal", [SQLITE_SHM] = "-shm"};

	assert(kind > SQLITE_NONE && kind < SQLITE_KINDS);
	return bytes_text(suffixes[kind]);
}

enum sqlite_kind sqlite_kind_of(struct bytes name, struct bytes *database)
{
	for (enum sqlite_kind kind = SQLITE_JOURNAL; kind < SQLITE_KINDS; kind++) {
		const struct bytes suffix = sqlite_suffix(kind);

		if (name.len <= suffix.len ||
		    memcmp(name.at + name.len - suffix.len, suffix.at, suffix.len) != 0)
			continue;
		if (database)
			*database = (struct bytes){name.at, name.len - suffix.len};
		return kind;
	}
	return SQLITE_NONE;
}

struct scan {
	const struct sqlite_source *from;
	uint8_t *buf; /* room for a frame of the largest page size */
	struct sqlite_recovery result;
	uint32_t capacity; /* of result.pages */
};

static uint32_t be32(const uint8_t *p)
{
	return (uint32_t)p[0] << 24 | (uint32_t)p[1] << 16 | (uint32_t)p[2] << 8 | p[3];
}

static bool is_power_of_two(uint32_t n, uint32_t min)
{
	return n >= min && n <= PAGE_MAX && (n & (n - 1)) == 0;
}

static bool fits(const struct scan *s, uint64_t off, uint32_t len)
{
	return off + len <= s->from->size;
}

static enum err read_at(struct scan *s, uint64_t off, uint32_t len)
{
	return s->from->read(s->from->arg, off, s->buf, len);
}

static enum err add_page(struct scan *s, uint32_t number, uint64_t in_journal)
{
	struct sqlite_recovery *r = &s->result;
	struct sqlite_page *pages = room_for_one(r->pages, r->count, &s->capacity, sizeof(*pages));

	if (!pages)
		return fail(ERR_NOMEM);
	r->pages = pages;
	pages[r->count++] = (struct sqlite_page){(uint64_t)(number - 1) * r->page_size, in_journal};
	return ERR_OK;
}

/* ---- write-ahead log ---- */

struct wal_sum {
	bool big_endian;
	uint32_t a, b;
};

static void wal_add(struct wal_sum *sum, const uint8_t *p, uint32_t len)
{
	for (const uint8_t *end = p + len; p < end; p += 8) {
		sum->a += (sum->big_endian ? be32(p) : bytes_get_u32(p)) + sum->b;
		sum->b += (sum->big_endian ? be32(p + 4) : bytes_get_u32(p + 4)) + sum->a;
	}
}

static bool wal_matches(const struct wal_sum *sum, const uint8_t *stored)
{
	return sum->a == be32(stored) && sum->b == be32(stored + 4);
}

/* Keep the pages up to the last valid commit frame.  salts are those of the header. */
static enum err scan_frames(struct scan *s, struct wal_sum sum, const uint8_t salts[8])
{
	struct sqlite_recovery *r = &s->result;
	const uint32_t len = FRAME_HEADER + r->page_size;
	uint32_t committed = 0;
	bool valid = true;

	for (uint64_t off = SQLITE_WAL_HEADER; fits(s, off, len); off += len) {
		enum err e = read_at(s, off, len);
		if (e)
			return e;
		if (memcmp(s->buf + 8, salts, 8) != 0)
			break; /* a leftover from before the log was restarted */
		const uint32_t number = be32(s->buf);
		const uint32_t pages_after_commit = be32(s->buf + 4);

		if (!valid && pages_after_commit)
			return fail(
				ERR_VERSION); /* SQLite does not commit after an invalid frame */
		wal_add(&sum, s->buf, 8);
		wal_add(&sum, s->buf + FRAME_HEADER, r->page_size);
		valid = valid && number && wal_matches(&sum, s->buf + 16);
		if (!valid)
			continue;
		e = add_page(s, number, off + FRAME_HEADER);
		if (e)
			return e;
		if (!pages_after_commit)
			continue;
		committed = r->count;
		r->size = (uint64_t)pages_after_commit * r->page_size;
	}
	r->count = committed;
	r->needed = committed > 0;
	return ERR_OK;
}

static enum err scan_wal(struct scan *s)
{
	uint8_t salts[8];

	if (s->from->size <= SQLITE_WAL_HEADER)
		return ERR_OK;
	const enum err e = read_at(s, 0, SQLITE_WAL_HEADER);
	if (e)
		return e;
	struct wal_sum sum = {.big_endian = be32(s->buf) & 1};

	wal_add(&sum, s->buf, 24);
	s->result.page_size = be32(s->buf + 8);
	if ((be32(s->buf) & ~1U) != WAL_MAGIC || be32(s->buf + 4) != WAL_VERSION ||
	    !is_power_of_two(s->result.page_size, PAGE_MIN) || !wal_matches(&sum, s->buf + 24))
		return fail(ERR_VERSION);
	memcpy(salts, s->buf + 16, sizeof(salts));
	return scan_frames(s, sum, salts);
}

/* ---- rollback journal ---- */

static bool record_is_valid(const struct scan *s, uint32_t nonce)
{
	const uint8_t *page = s->buf + 4;
	uint32_t sum = nonce;

	for (uint32_t at = s->result.page_size; at > CHECKSUM_STRIDE;) {
		at -= CHECKSUM_STRIDE;
		sum += page[at];
	}
	return be32(s->buf) && sum == be32(page + s->result.page_size);
}

/* Scan the segment whose header is in the buffer.  *off moves from its first record to its end. */
static enum err scan_segment(struct scan *s, uint64_t *off)
{
	const uint32_t count = be32(s->buf + 8);
	const uint32_t nonce = be32(s->buf + 12);
	const uint32_t len = s->result.page_size + 8;

	for (uint32_t i = 0; i < count; i++, *off += len) {
		enum err e = fits(s, *off, len) ? read_at(s, *off, len) : ERR_OK;
		if (e)
			return e;
		if (!fits(s, *off, len) || !record_is_valid(s, nonce)) {
			*off = s->from->size;
			/* A count is written after its records. */
			return count == TO_THE_END ? ERR_OK : fail(ERR_VERSION);
		}
		e = add_page(s, be32(s->buf), *off + 4);
		if (e)
			return e;
	}
	return ERR_OK;
}

static bool has_journal_magic(const struct scan *s)
{
	return memcmp(s->buf, journal_magic, sizeof(journal_magic)) == 0;
}

static enum err scan_segments(struct scan *s, uint32_t sector)
{
	for (uint64_t off = 0; fits(s, off, sector); off += (sector - off % sector) % sector) {
		enum err e = read_at(s, off, JOURNAL_HEADER);
		if (e || !has_journal_magic(s))
			return e; /* the pages of this segment have not been overwritten yet */
		off += sector;
		e = scan_segment(s, &off);
		if (e)
			return e;
	}
	return ERR_OK;
}

static enum err scan_journal(struct scan *s)
{
	struct sqlite_recovery *r = &s->result;

	if (!fits(s, 0, JOURNAL_HEADER))
		return ERR_OK;
	enum err e = read_at(s, 0, JOURNAL_HEADER);
	if (e || s->buf[0] == 0)
		return e;
	const uint32_t sector = be32(s->buf + 20);

	r->page_size = be32(s->buf + 24);
	r->size = (uint64_t)be32(s->buf + 16) * r->page_size;
	if (!has_journal_magic(s) || !is_power_of_two(sector, SECTOR_MIN) ||
	    !is_power_of_two(r->page_size, PAGE_MIN))
		return fail(ERR_VERSION);
	r->needed = fits(s, 0, sector);
	/* The name of a super-journal ends with the magic number. */
	e = read_at(s, s->from->size - sizeof(journal_magic), sizeof(journal_magic));
	if (e)
		return e;
	return has_journal_magic(s) ? fail(ERR_VERSION) : scan_segments(s, sector);
}

/* ---- both ---- */

static int compare_pages(const void *left, const void *right)
{
	const struct sqlite_page *a = left;
	const struct sqlite_page *b = right;

	if (a->in_database != b->in_database)
		return a->in_database < b->in_database ? -1 : 1;
	return (a->in_journal > b->in_journal) - (a->in_journal < b->in_journal);
}

/* Sort the pages, and keep the last copy of each one that is within the database. */
static void keep_last_copies(struct sqlite_recovery *r)
{
	uint32_t kept = 0;

	if (r->count)
		qsort(r->pages, r->count, sizeof(*r->pages), compare_pages);
	for (uint32_t i = 0; i < r->count && r->pages[i].in_database < r->size; i++)
		if (i + 1 == r->count || r->pages[i + 1].in_database != r->pages[i].in_database)
			r->pages[kept++] = r->pages[i];
	r->count = kept;
}

enum err sqlite_recover(const struct sqlite_source *from, struct sqlite_recovery *ret)
{
	struct scan s = {.from = from, .buf = malloc(FRAME_HEADER + PAGE_MAX)};

	if (!s.buf)
		return fail(ERR_NOMEM);
	const enum err e = from->kind == SQLITE_WAL ? scan_wal(&s) : scan_journal(&s);

	free(s.buf);
	if (e || !s.result.needed) {
		free(s.result.pages);
		s.result = (struct sqlite_recovery){0};
	}
	if (e)
		return e;
	keep_last_copies(&s.result);
	*ret = s.result;
	return ERR_OK;
}

bool sqlite_has_magic(struct bytes head)
{
	return head.len >= sizeof(SQLITE_MAGIC) &&
	       (memcmp(head.at, SQLITE_MAGIC, sizeof(SQLITE_MAGIC)) == 0 ||
		(be32(head.at) & ~1U) == WAL_MAGIC ||
		memcmp(head.at, journal_magic, sizeof(journal_magic)) == 0);
}
