/* SPDX-License-Identifier: MIT */
/*
 * segment.h - the formats of a compacted journal: peerfs-store(5)
 *
 * A segment holds the entries that are left of one range of the journal, each with its original
 * offset.  It consists of pages, a table of those pages and a trailer.  The file that holds the
 * rest of the journal starts with a header, which says where that rest begins.
 */
#ifndef SEGMENT_H
#define SEGMENT_H

#include "base/err.h"
#include "base/rd.h"
#include "base/wr.h"

#define SEGMENT_ENTRY_HEAD 5 /* kind and length of a journal entry */
#define SEGMENT_PAGE_ROW 20
#define SEGMENT_TRAILER 40
#define SEGMENT_PAGE_MAX (32u << 20)
#define SEGMENT_TAIL_HEADER 28

struct segment_page {
	uint64_t at; /* journal offset of its first entry */
	uint64_t position; /* in the file; not encoded */
	uint64_t checksum;
	uint32_t len;
};

struct segment {
	uint64_t start, end; /* the range of the journal */
	uint64_t horizon; /* offset of the snapshot frame that it relies on */
	uint32_t count;
	struct segment_page *pages; /* owned */
};

/* Append the table and the trailer. */
void segment_encode_table(struct wr *w, const struct segment *s);
/* Return the size of table and trailer, as the last SEGMENT_TRAILER bytes of a file claim it. */
uint64_t segment_table_size(const uint8_t trailer[SEGMENT_TRAILER]);
/* Decode table and trailer.  The caller frees ret->pages.  Returns ERR_MALFORMED or ERR_NOMEM. */
enum err segment_decode_table(struct bytes from, struct segment *ret) MUST_USE;
/* Return the size of the segment's file. */
uint64_t segment_size(const struct segment *s);

/* Append an entry to a page.  gap is its distance from the end of the previous one. */
void segment_encode_entry(struct wr *page, uint32_t gap, uint8_t kind, struct bytes body);
/*
 * Read the next entry of a page, including its kind and length.  *next is the journal offset of the
 * page at first, and then the offset after the entry.  Returns ERR_MALFORMED.
 */
enum err segment_decode_entry(struct rd *page, uint64_t *next, struct bytes *ret) MUST_USE;

struct segment_tail {
	uint64_t first; /* journal offset of the first frame that the file still holds */
	uint64_t position; /* of that frame in the file */
};

void segment_encode_tail(uint8_t to[SEGMENT_TAIL_HEADER], const struct segment_tail *t);
/* Returns ERR_NOENT if the file does not start with a header, and ERR_MALFORMED. */
enum err segment_decode_tail(struct bytes from, struct segment_tail *ret) MUST_USE;

#endif
