// SPDX-License-Identifier: MIT
/*
 * segments.c - read and replace the segments of a compacted journal
 *
 * A segment is named after the offset at which it starts, and its trailer says where it ends.  The
 * segments are therefore a chain from offset 0.  A new one is written to a temporary file and
 * renamed over the first one that it replaces.  That rename takes the others out of the chain, so a
 * crash leaves either the old or the new chain, and perhaps files that the next start removes.
 *
 * Only the tables are in memory.  A file is opened for each read, so any number of segments needs
 * no descriptors.
 *
 * I1  the list changes, and a file of the chain is replaced, only while readers are excluded
 * I2  a file is removed only when the rename that took it out of the chain is durable
 */
#include "store/segments.h"
#include "base/bisect.h"
#include "base/hash.h"
#include "base/room.h"
#include "os/dirlist.h"
#include "os/fdio.h"
#include "os/readers.h"
#include "os/report.h"
#include <fcntl.h>
#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>

#define PAGE_BYTES (16u << 10) /* a page ends with the entry that reaches this size */
#define NAME_DIGITS 16
#define TEMPORARY "new"

struct segments {
	int store_fd;
	_Atomic int dir_fd; /* -1 while the directory does not exist */
	atomic_bool *broken;
	struct readers readers; /* I1 */
	struct segment *list;
	uint32_t count, room;
	_Atomic uint64_t end, horizon, bytes;
};

struct segments_writer {
	struct segments *segments;
	int fd;
	struct segment segment;
	uint32_t pages_room;
	struct wr page;
	uint64_t page_at, next; /* journal offsets of the page, and after its last entry */
	uint64_t position; /* of the page in the file */
	bool renamed;
};

struct name {
	char text[NAME_DIGITS + 1];
};

static struct name name_of(uint64_t start)
{
	struct name name;

	(void)snprintf(name.text, sizeof(name.text), "%016" PRIx64, start);
	return name;
}

static enum err damaged(uint64_t start)
{
	report(REPORT_ERROR,
	       "the journal is damaged: its file " SEGMENTS_DIR
	       "/%s is missing or corrupt. " SEGMENTS_ADVICE,
	       name_of(start).text);
	return fail(ERR_DAMAGED);
}

static enum err open_file(const struct segments *s, uint64_t start, int *ret)
{
	*ret = openat(s->dir_fd, name_of(start).text, O_RDONLY | O_CLOEXEC);
	if (*ret >= 0)
		return ERR_OK;
	return errno == ENOENT ? damaged(start) : report_sys("open a journal segment", NULL);
}

static enum err read_bytes(int fd, uint64_t position, size_t len, struct wr *to)
{
	wr_reset(to);
	uint8_t *at = wr_span(to, len);

	return at ? fdio_read(fd, at, len, position) : fail(ERR_NOMEM);
}

static enum err read_table(int fd, struct segment *ret)
{
	uint8_t trailer[SEGMENT_TRAILER];
	struct wr table = {0};
	uint64_t size;
	enum err e = fdio_size(fd, &size);

	if (e || size < sizeof(trailer))
		return e ? e : fail(ERR_MALFORMED);
	e = fdio_read(fd, trailer, sizeof(trailer), size - sizeof(trailer));
	if (e)
		return e;
	const uint64_t len = segment_table_size(trailer);

	e = len <= size ? read_bytes(fd, size - len, len, &table) : fail(ERR_MALFORMED);
	if (!e)
		e = segment_decode_table(wr_view(&table), ret);
	wr_fini(&table);
	return e;
}

static enum err grow_list(struct segments *s)
{
	struct segment *list = room_for_one(s->list, s->count, &s->room, sizeof(*list));

	if (!list)
		return fail(ERR_NOMEM);
	s->list = list;
	return ERR_OK;
}

static void count_in(struct segments *s, const struct segment *segment)
{
	s->end = MAX(s->end, segment->end);
	s->horizon = MAX(s->horizon, segment->horizon);
	s->bytes += segment_size(segment);
}

static enum err load_next(struct segments *s)
{
	auto_fd fd = -1;
	enum err e = grow_list(s);

	if (!e)
		e = open_file(s, s->end, &fd);
	if (!e)
		e = read_table(fd, &s->list[s->count]);
	if (e)
		return e == ERR_MALFORMED || e == ERR_DAMAGED ? damaged(s->end) : e;
	const struct segment *segment = &s->list[s->count++];

	if (segment->start != s->end)
		return damaged(s->end);
	count_in(s, segment);
	return ERR_OK;
}

/* Return the position in the list of the first segment that ends after an offset. */
static uint32_t position_of(const struct segments *s, uint64_t at)
{
	return BISECT(k, s->count, s->list[k].end <= at);
}

const struct segment *segments_find(const struct segments *s, uint64_t at)
{
	const uint32_t k = position_of(s, at);

	return k < s->count ? &s->list[k] : NULL;
}

static bool is_obsolete(const struct segments *s, const char *name)
{
	const uint64_t start = strtoull(name, NULL, 16);
	const struct segment *segment = segments_find(s, start);

	if (strcmp(name, name_of(start).text) != 0)
		return strcmp(name, TEMPORARY) == 0;
	return !segment || segment->start != start;
}

/* Make the chain durable, and remove the files that are not in it.  I2 */
static enum err remove_obsolete(const struct segments *s)
{
	const enum err e = fdio_sync_dir(s->dir_fd, "journal", s->broken);

	if (e)
		return e;
	auto_dirlist list = dirlist_open(s->dir_fd, ".");

	/* After a failure they only waste space, and the next commit tries again. */
	while (dirlist_next(&list))
		if (is_obsolete(s, list.name))
			(void)unlinkat(s->dir_fd, list.name, 0);
	return ERR_OK;
}

static enum err load(struct segments *s, uint64_t needed, bool read_only)
{
	s->dir_fd = openat(s->store_fd, SEGMENTS_DIR, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	if (s->dir_fd < 0 && errno != ENOENT)
		return report_sys("open the directory", SEGMENTS_DIR);
	if (s->dir_fd < 0)
		return needed ? damaged(0) : ERR_OK;
	while (s->end < needed) {
		if (needed == SEGMENTS_ALL && faccessat(s->dir_fd, name_of(s->end).text, F_OK, 0))
			break;
		const enum err e = load_next(s);

		if (e)
			return e;
	}
	if (read_only)
		return ERR_OK;
	/* A killed daemon may have left a new journal file or this directory unsynced. */
	const enum err e = fdio_sync_dir(s->store_fd, "journal", s->broken);

	return e ? e : remove_obsolete(s);
}

enum err segments_open(int store_fd, uint64_t needed, bool read_only, atomic_bool *broken,
		       struct segments **ret)
{
	struct segments *s = calloc(1, sizeof(*s));

	if (!s)
		return fail(ERR_NOMEM);
	s->store_fd = store_fd;
	s->broken = broken;
	readers_init(&s->readers);
	const enum err e = load(s, needed, read_only);

	if (e) {
		segments_close(s);
		return e;
	}
	*ret = s;
	return ERR_OK;
}

void segments_close(struct segments *s)
{
	if (!s)
		return;
	for (uint32_t k = 0; k < s->count; k++)
		free(s->list[k].pages);
	free(s->list);
	fdio_cleanup(&(int){s->dir_fd});
	readers_fini(&s->readers);
	free(s);
}

bool segments_are_newer(int store_fd, uint64_t first, uint64_t end)
{
	auto_fd dir = openat(store_fd, SEGMENTS_DIR, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	auto_fd fd = dir < 0 ? -1 : openat(dir, name_of(first).text, O_RDONLY | O_CLOEXEC);
	struct segment segment;

	if (fd < 0 || read_table(fd, &segment))
		return false;
	free(segment.pages);
	return segment.horizon >= end;
}

struct segments_state segments_state(struct segments *s)
{
	return (struct segments_state){.end = s->end, .horizon = s->horizon, .bytes = s->bytes};
}

/* ---- reading ---- */

void segments_drop_cache(const struct segments *s)
{
	for (uint32_t k = 0; k < s->count; k++) {
		auto_fd fd = -1;

		if (!open_file(s, s->list[k].start, &fd))
			(void)posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
	}
}

struct walk {
	uint64_t from, to; /* entries that overlap this range are visited */
	segments_visitor *visit;
	void *arg;
	struct wr page;
};

static enum err walk_page(struct walk *w, int fd, const struct segment *segment, uint32_t k)
{
	const struct segment_page *page = &segment->pages[k];
	uint64_t next = page->at;
	enum err e = read_bytes(fd, page->position, page->len, &w->page);

	if (e == ERR_DAMAGED || (!e && hash_xxh(wr_view(&w->page), page->at) != page->checksum))
		return damaged(segment->start);
	for (struct rd r = rd_of(wr_view(&w->page)); !e && rd_left(&r) && next < w->to;) {
		struct bytes entry;

		if (segment_decode_entry(&r, &next, &entry) || next > segment->end)
			return damaged(segment->start);
		if (next > w->from && next - entry.len < w->to)
			e = w->visit(w->arg, next - entry.len, entry, next);
	}
	return e;
}

static enum err walk_segment(const struct segments *s, struct walk *w,
			     const struct segment *segment)
{
	/* the last page that starts at w->from or before */
	uint32_t low = BISECT(k, MAX(segment->count, 1) - 1, segment->pages[k + 1].at <= w->from);
	auto_fd fd = -1;
	enum err e = open_file(s, segment->start, &fd);

	for (; !e && low < segment->count && segment->pages[low].at < w->to; low++)
		e = walk_page(w, fd, segment, low);
	return e;
}

int segments_dir_fd(const struct segments *s)
{
	return s->dir_fd;
}

enum err segments_walk(struct segments *s, uint64_t *from, uint64_t to, segments_visitor *visit,
		       void *arg)
{
	struct walk w = {.from = *from, .to = to, .visit = visit, .arg = arg};
	enum err e = ERR_OK;

	readers_enter(&s->readers);
	for (uint32_t k = position_of(s, *from); !e && k < s->count && s->list[k].start < to; k++)
		e = walk_segment(s, &w, &s->list[k]);
	*from = MAX(*from, s->end);
	readers_leave(&s->readers);
	wr_fini(&w.page);
	return e;
}

struct reading {
	uint64_t at;
	void *to;
	size_t len;
	bool found;
};

static enum err copy_part(void *arg, uint64_t at, struct bytes entry, uint64_t next)
{
	struct reading *r = arg;

	r->found = r->at + r->len <= next;
	if (r->found)
		memcpy(r->to, entry.at + (r->at - at), r->len);
	return ERR_OK;
}

enum err segments_read(struct segments *s, uint64_t at, void *to, size_t len)
{
	struct reading r = {.at = at, .to = to, .len = len};
	uint64_t from = at;

	if (at >= s->end)
		return ERR_NOENT;
	const enum err e = segments_walk(s, &from, at + 1, copy_part, &r);

	return e || r.found ? e : ERR_NOENT;
}

/* ---- writing ---- */

static enum err make_dir(struct segments *s)
{
	if (s->dir_fd >= 0)
		return ERR_OK;
	if (mkdirat(s->store_fd, SEGMENTS_DIR, 0700) < 0 && errno != EEXIST)
		return fail(fdio_errno(errno));
	const enum err e = fdio_sync_dir(s->store_fd, "journal", s->broken);

	if (e)
		return e;
	s->dir_fd = openat(s->store_fd, SEGMENTS_DIR, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
	return s->dir_fd < 0 ? fail(fdio_errno(errno)) : ERR_OK;
}

enum err segments_begin(struct segments *s, uint64_t start, struct segments_writer **ret)
{
	const enum err e = atomic_load(s->broken) ? fail(ERR_IO) : make_dir(s);

	assert(start == s->end || s->list[position_of(s, start)].start == start);
	if (e)
		return e;
	const int fd = openat(s->dir_fd, TEMPORARY, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);

	if (fd < 0)
		return fail(fdio_errno(errno));
	struct segments_writer *w = malloc(sizeof(*w));

	if (!w) {
		fdio_cleanup(&fd);
		return fail(ERR_NOMEM);
	}
	*w = (struct segments_writer){
		.segments = s, .fd = fd, .segment = {.start = start}, .next = start};
	*ret = w;
	return ERR_OK;
}

static enum err write_buffer(struct segments_writer *w)
{
	const struct iovec part = {.iov_base = w->page.at, .iov_len = w->page.len};
	const enum err e = w->page.bad ? fail(ERR_NOMEM) : fdio_write(w->fd, &part, 1, w->position);

	w->position += w->page.len;
	wr_reset(&w->page);
	return e;
}

static enum err end_page(struct segments_writer *w)
{
	struct segment *segment = &w->segment;

	if (!w->page.len)
		return ERR_OK;
	struct segment_page *pages =
		room_for_one(segment->pages, segment->count, &w->pages_room, sizeof(*pages));

	if (!pages)
		return fail(ERR_NOMEM);
	segment->pages = pages;
	pages[segment->count++] =
		(struct segment_page){.at = w->page_at,
				      .position = w->position,
				      .checksum = hash_xxh(wr_view(&w->page), w->page_at),
				      .len = (uint32_t)w->page.len};
	return write_buffer(w);
}

enum err segments_add(struct segments_writer *w, uint64_t body_at, uint8_t kind, struct bytes body)
{
	const uint64_t at = body_at - SEGMENT_ENTRY_HEAD;

	assert(at >= w->next);
	const enum err e =
		w->page.len >= PAGE_BYTES || at - w->next > UINT32_MAX ? end_page(w) : ERR_OK;

	if (e)
		return e;
	if (!w->page.len)
		w->page_at = w->next = at;
	segment_encode_entry(&w->page, (uint32_t)(at - w->next), kind, body);
	w->next = body_at + body.len;
	return w->page.bad ? fail(ERR_NOMEM) : ERR_OK;
}

/* Put the writer's segment into the chain.  Call it while readers are excluded. */
static enum err replace(struct segments *s, struct segments_writer *w)
{
	const uint32_t first = position_of(s, w->segment.start);
	const uint32_t after = position_of(s, w->segment.end);
	const enum err e = grow_list(s);

	assert(after == s->count || s->list[after].start == w->segment.end);
	if (e)
		return e;
	if (renameat(s->dir_fd, TEMPORARY, s->dir_fd, name_of(w->segment.start).text) < 0)
		return fail(fdio_errno(errno));
	count_in(s, &w->segment);
	for (uint32_t k = first; k < after; k++) {
		s->bytes -= segment_size(&s->list[k]);
		free(s->list[k].pages);
	}
	memmove(&s->list[first + 1], &s->list[after], (s->count - after) * sizeof(*s->list));
	s->count = s->count + 1 - (after - first);
	s->list[first] = w->segment;
	w->renamed = true;
	return ERR_OK;
}

enum err segments_commit(struct segments_writer *w, uint64_t end, uint64_t horizon)
{
	struct segments *s = w->segments;
	enum err e = end_page(w);

	assert(w->next <= end && end <= horizon && horizon >= s->horizon);
	if (e)
		return e;
	w->segment.end = end;
	w->segment.horizon = horizon;
	segment_encode_table(&w->page, &w->segment);
	e = write_buffer(w);
	if (e)
		return e;
	if (fdatasync(w->fd) < 0) /* nothing depends on the file yet, so the store stays usable */
		return fail(fdio_errno(errno));
	readers_exclude(&s->readers);
	e = replace(s, w);
	readers_admit(&s->readers);
	return e ? e : remove_obsolete(s);
}

void segments_end(struct segments_writer *w)
{
	if (!w)
		return;
	(void)close(w->fd);
	if (!w->renamed) {
		(void)unlinkat(w->segments->dir_fd, TEMPORARY, 0);
		free(w->segment.pages);
	}
	wr_fini(&w->page);
	free(w);
}
