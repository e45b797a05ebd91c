/* SPDX-License-Identifier: MIT */
/*
 * page.h - the fields of snapshot pages and history pages: peerfs-snapshot(5)
 *
 * Each function codes one field in either direction: it writes *value to a page that is being
 * written, and sets *value from a page that is being read.  One function can therefore list the
 * fields of an item for both.  A reader checks that a value could have come from a valid record.
 * Failures are sticky, and page_error() returns the first.  Bytes are borrowed from the page.
 */
#ifndef PEERFS_PAGE_H
#define PEERFS_PAGE_H

#include "base/map.h"
#include "replica/tree/rows.h"

enum page_format { PAGE_SNAPSHOT = 1, PAGE_HISTORY = 2 }; /* the first byte */

/* A number of one of these series is stored as its difference from the previous one. */
enum page_series {
	SERIES_OP,
	SERIES_PARENT,
	SERIES_SEQ,
	SERIES_STAMP,
	SERIES_MS,
	SERIES_NS,
	SERIES_COUNT
};

/* The values that a page has defined so far.  They all have the same size. */
struct page_table {
	struct wr values;
	uint64_t count, latest; /* latest: the number that was last found, from 1 */
	struct map *numbers; /* for a writer: value -> number */
};

struct page {
	/* A writer gets vectors from this view.  A reader stores them in it, unless it is NULL. */
	struct view *view;
	struct wr *w; /* NULL: the page is being read */
	struct rd r;
	struct wr *hashed; /* optional: a reader appends each value here, unless muted is not 0 */
	unsigned muted;
	enum err error;
	uint64_t previous[SERIES_COUNT];
	struct page_table writers, vectors;
};
#define auto_page __attribute__((cleanup(page_fini))) struct page

struct page page_writer(struct view *v, enum page_format format, struct wr *to);
struct page page_reader(struct view *v, enum page_format format, struct bytes from);
void page_fini(struct page *p);

/* Return ERR_MALFORMED, ERR_NOMEM, the failure of the view, or ERR_OK. */
enum err page_error(const struct page *p);
/* Return true if a reader has more to read, and has not failed. */
bool page_has_more(const struct page *p);
/* Make a reader fail with ERR_MALFORMED unless a condition holds. */
static inline void page_require(struct page *p, bool condition)
{
	p->r.bad |= !p->w && !condition;
}

void page_number(struct page *p, uint64_t *value);
void page_u32(struct page *p, uint32_t *value, uint32_t max);
void page_flag(struct page *p, bool *value);
void page_series(struct page *p, enum page_series series, uint64_t *value);
void page_signed(struct page *p, enum page_series series, int64_t *value);
/* Code a time as times_of_record() returns it.  A reader clamps it to the range of timestamps. */
void page_time(struct page *p, int64_t *time_ms);
void page_bytes(struct page *p, struct bytes *value, size_t max);

/* Code the id of a writer or of a log, or the first half of an inode id.  Any value is valid. */
void page_id(struct page *p, uint64_t *value);
void page_dot(struct page *p, struct dot *value);
void page_where(struct page *p, struct where *value);
void page_stamp(struct page *p, struct stamp *value);
void page_inode(struct page *p, enum page_series series, struct inode_id *value);
void page_name_id(struct page *p, struct name_id *value);
void page_place(struct page *p, struct place *value);
void page_content(struct page *p, struct bytes *manifest);
void page_vector(struct page *p, uint8_t key[VEC_KEY_LEN]);

/* Return true for the id that a writer can have. */
static inline bool page_is_writer(uint64_t id)
{
	return id != 0 && (id & DERIVED_BIT) == 0;
}

#endif
