// SPDX-License-Identifier: MIT
/*
 * preload.c - read the index into the page cache in disk order, ahead of its scans
 *
 * Neighbouring rows are scattered over the file, so a scan seeks for each page that is not cached.
 * Once the seeks have cost as much as reading the whole file, a pass reads it in order.
 *
 * If the file does not fit into memory, a pass loads only a window: the pages with the next keys of
 * each running scan.  To find those, a first pass labels each page with the first
 * two bytes of its keys.  These are the table and, in all large tables, the first byte of a hash.
 * Lookups in random order start no such pass, because no window would help them.
 *
 * I1  the searching thread owns the state while no pass runs, and the reading thread otherwise
 */
#include "store/preload.h"
#include "os/clock.h"
#include "os/fdio.h"
#include "store/block.h"
#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#define SMALL_BYTES (UINT64_C(32) << 20)
#define SEEK_BYTES (UINT64_C(1) << 20) /* that a hard disk reads in the time of one seek */
#define STEP_BYTES ((size_t)4 << 20) /* other requests to the disk wait for one step at most */
#define RUN_BYTES ((size_t)128 << 10) /* the kernel may shorten longer advice */
#define FRESH_USEC UINT64_C(600000000) /* minimum time between two passes over all pages */
#define SCANS 8
#define SCAN_MISSES_MIN 8 /* fewer in a row may be chance */
#define WIDTH_MAX 256 /* labels of one table */
#define EARLY 8 /* divides the misses that start a pass while the labels are fresh */

enum pass { PASS_NONE, PASS_WHOLE, PASS_LABELS, PASS_WINDOW };

struct scan {
	unsigned label; /* of its last key that missed */
	unsigned misses; /* since the last pass */
};

struct preload {
	const char *path;
	uint64_t memory;
	size_t page_bytes;
	_Atomic enum pass pass; /* I1 */
	uint64_t offset; /* of the next step */
	uint8_t *buffer; /* for the whole pass: glibc hardly reuses freed aligned blocks */
	uint64_t fresh_until;
	uint64_t misses; /* since the last pass, that another one would have saved */
	struct scan scans[SCANS]; /* the most recent first */
	uint16_t *labels; /* by page; 0 if it has no rows, like the inner pages of the tree */
	size_t pages;
	unsigned width; /* of the window */
};

struct preload *preload_new(const char *path, uint64_t memory)
{
	struct preload *p = calloc(1, sizeof(*p));

	if (!p)
		return NULL;
	p->path = path;
	p->memory = memory;
	p->page_bytes = (size_t)sysconf(_SC_PAGESIZE);
	return p;
}

void preload_free(struct preload *p)
{
	if (!p)
		return;
	free(p->buffer);
	free(p->labels);
	free(p);
}

bool preload_is_running(const struct preload *p)
{
	return p->pass != PASS_NONE;
}

static uint16_t label_of(struct bytes key)
{
	return (uint16_t)(key.at[0] << 8 | key.at[1]);
}

/* Add a miss to the scan that it continues, or start one.  Returns the misses of that scan. */
static unsigned follow_scan(struct preload *p, unsigned label)
{
	size_t k = 0;

	while (k < SCANS - 1 && label - p->scans[k].label > 1)
		k++;
	const struct scan scan = {label,
				  label - p->scans[k].label > 1 ? 1 : p->scans[k].misses + 1};

	memmove(p->scans + 1, p->scans, k * sizeof(scan));
	p->scans[0] = scan;
	return scan.misses;
}

bool preload_missed(struct preload *p, struct bytes key, uint64_t index_bytes)
{
	if (preload_is_running(p) || key.len < 2)
		return false;
	const bool fits = index_bytes <= p->memory / 4 * 3;
	/* Other files may evict a small index at any time, and reading it again displaces little.
	 */
	const bool is_fresh = index_bytes > p->memory / 4 && clock_usec() < p->fresh_until;

	if (fits ? is_fresh : follow_scan(p, label_of(key)) < SCAN_MISSES_MIN)
		return false;
	if (++p->misses * (is_fresh ? EARLY : 1) <= (index_bytes + SMALL_BYTES) / SEEK_BYTES)
		return false;
	if (!is_fresh)
		p->fresh_until = clock_usec() + FRESH_USEC;
	p->pass = fits ? PASS_WHOLE : is_fresh ? PASS_WINDOW : PASS_LABELS;
	return true;
}

/* Label the pages of one step, without filling the page cache. */
static void label_pages(struct preload *p, int fd, uint64_t file_bytes)
{
	__attribute__((cleanup(block_press_fini))) struct block_press press = {0};

	if (!p->offset) {
		free(p->labels);
		p->labels = calloc(file_bytes / p->page_bytes + 1, sizeof(*p->labels));
		p->pages = p->labels ? file_bytes / p->page_bytes : 0;
	}
	(void)fcntl(fd, F_SETFL, O_DIRECT);
	const ssize_t len = pread(fd, p->buffer, STEP_BYTES, (off_t)p->offset);
	struct bytes rest = {p->buffer, (size_t)MAX(len, (ssize_t)0)}, stored, key;

	while (block_search(&press, &rest, &stored, &key)) {
		const uint64_t start = p->offset + (uint64_t)(stored.at - p->buffer);

		for (uint64_t page = start / p->page_bytes;
		     key.len >= 2 && page < p->pages && page * p->page_bytes < start + stored.len;
		     page++)
			p->labels[page] = label_of(key);
	}
}

/* Return how many labels a page is ahead of a scan, or WIDTH_MAX if no scan will reach it. */
static unsigned distance(const struct preload *p, uint64_t page)
{
	if (page >= p->pages)
		return WIDTH_MAX;
	const unsigned label = p->labels[page];
	unsigned least = label ? WIDTH_MAX : 0;

	for (const struct scan *s = p->scans; s < p->scans + SCANS; s++)
		if (s->misses >= SCAN_MISSES_MIN && s->label >> 8 == label >> 8 &&
		    s->label <= label)
			least = MIN(least, label - s->label);
	return least;
}

/* Make the window as wide as a quarter of the memory allows. */
static void choose_width(struct preload *p)
{
	uint64_t bytes[WIDTH_MAX + 1] = {0}, left = p->memory / 4;

	for (size_t page = 0; page < p->pages; page++)
		bytes[distance(p, page)] += p->page_bytes;
	for (p->width = 0; p->width < WIDTH_MAX && bytes[p->width] <= left; p->width++)
		left -= bytes[p->width];
}

/* Read the wanted pages of one step, or without a buffer only request them. */
static void load_pages(const struct preload *p, int fd, uint8_t *buffer)
{
	const uint64_t end = p->offset + STEP_BYTES;

	for (uint64_t at = p->offset, len = 0; at < end; at += len ? len : p->page_bytes) {
		for (len = 0; len < RUN_BYTES && at + len < end; len += p->page_bytes)
			if (p->pass == PASS_WINDOW &&
			    distance(p, (at + len) / p->page_bytes) >= p->width)
				break;
		if (len && !buffer)
			(void)posix_fadvise(fd, (off_t)at, (off_t)len, POSIX_FADV_WILLNEED);
		else if (len && pread(fd, buffer, len, (off_t)at) <= 0)
			return;
	}
}

static void end_pass(struct preload *p)
{
	free(p->buffer);
	p->buffer = NULL;
	p->offset = 0;
	if (p->pass == PASS_LABELS) {
		p->pass = PASS_WINDOW;
		return;
	}
	p->misses = 0;
	memset(p->scans, 0, sizeof(p->scans));
	p->pass = PASS_NONE;
}

void preload_step(struct preload *p)
{
	auto_fd fd = open(p->path, O_RDONLY | O_CLOEXEC);
	struct stat st;

	if (!p->buffer)
		p->buffer = aligned_alloc(p->page_bytes,
					  p->pass == PASS_LABELS ? STEP_BYTES : RUN_BYTES);
	if (fd < 0 || !p->buffer || fstat(fd, &st) < 0 || p->offset >= (uint64_t)st.st_size) {
		end_pass(p);
		return;
	}
	if (p->pass == PASS_WINDOW && !p->offset)
		choose_width(p);
	if (p->pass == PASS_LABELS) {
		label_pages(p, fd, (uint64_t)st.st_size);
	} else {
		(void)posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM);
		load_pages(p, fd, NULL);
		load_pages(p, fd, p->buffer);
	}
	p->offset += STEP_BYTES;
}

void preload_if_small(struct preload *p, uint64_t index_bytes)
{
	p->pass = index_bytes <= SMALL_BYTES ? PASS_WHOLE : PASS_NONE;
	while (preload_is_running(p) && p->offset < SMALL_BYTES)
		preload_step(p);
}
