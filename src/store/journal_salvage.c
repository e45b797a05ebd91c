// SPDX-License-Identifier: MIT
/*
 * journal_salvage.c - see journal_salvage.h
 *
 * Frames and pages with a valid checksum are taken whole.  All other bytes are searched for roster
 * records and bundles, which their signatures verify.
 *
 * In a copy of a running store, the segments may overlap the journal file.  The file's frames win,
 * because only they have the snapshot with the unpublished records.
 */
#include "store/journal_salvage.h"
#include "codec/bundle.h"
#include "codec/member.h"
#include "os/fdio.h"
#include "os/report.h"
#include "replica/step/step.h"
#include "store/aside.h"
#include "store/segments.h"
#include <dirent.h>
#include <fcntl.h>
#include <stdlib.h>

#define NAME_DIGITS 16

struct walk {
	salvage_visitor *visit;
	void *arg;
	struct salvage found;
	enum err error; /* the first one ends the walk */
	uint64_t next, limit; /* the range in which entries are taken */
	uint64_t covered; /* the files that were read end here */
	uint64_t horizon; /* the latest that a segment names */
};

/* Read a whole file.  A missing file is empty, and unreadable parts are zeros.  Returns true if
 * there are such parts. */
static bool read_file(struct walk *w, const char *dir, const char *name, struct wr *ret)
{
	struct aside_path path;
	auto_fd fd = open(aside_join(&path, dir, name), O_RDONLY | O_CLOEXEC);
	bool has_gaps = fd < 0 && errno == EIO;
	uint64_t size = 0;

	if (fd < 0 ? errno != ENOENT && !has_gaps : fdio_size(fd, &size) != ERR_OK)
		w->error = report_sys("read", path.text);
	uint8_t *to = size ? wr_span(ret, (size_t)size) : NULL;

	if (size && !to)
		w->error = fail(ERR_NOMEM);
	if (to && !w->error)
		w->error = fdio_read_padded(fd, to, (size_t)size, 0, &has_gaps);
	if (w->error)
		wr_reset(ret);
	w->found.is_corrupt |= has_gaps;
	return has_gaps;
}

static void note_gap(struct walk *w, uint64_t from, uint64_t to)
{
	if (from >= to)
		return;
	w->found.gap_start = w->found.gap_end ? MIN(w->found.gap_start, from) : from;
	w->found.gap_end = MAX(w->found.gap_end, to);
}

static void note_roster_record(struct salvage *found, struct bytes body)
{
	struct member_record m;
	struct hash hash;

	if (found->roster_records++ || member_decode(body, &m))
		return;
	hash_blake(body, &hash);
	memcpy(found->folder.b, hash.b, HASH_LEN);
	found->has_folder = m.kind == MEMBER_FOUND;
	vector_unref(m.vec);
}

/* Pass on the entry that starts at an offset, if it is in the range. */
static void take(struct walk *w, uint64_t at, uint8_t kind, struct bytes body)
{
	if (w->error || at < w->next || at >= w->limit ||
	    w->limit - at < SEGMENT_ENTRY_HEAD + body.len)
		return;
	if (kind == J_ROSTER)
		note_roster_record(&w->found, body);
	w->next = at + SEGMENT_ENTRY_HEAD + body.len;
	w->error = w->visit(w->arg, at + SEGMENT_ENTRY_HEAD, kind, body);
}

/* Return J_ROSTER or J_BUNDLE for a body with a valid signature, and otherwise 0. */
static uint8_t signed_kind(struct bytes body)
{
	struct member_record record;
	struct bundle_head head;
	uint8_t kind = 0;

	if (!member_decode(body, &record)) {
		kind = member_verify(body, &record) ? J_ROSTER : 0;
		vector_unref(record.vec);
	} else if (!bundle_decode(body, &head)) {
		kind = bundle_verify(body, &head) ? J_BUNDLE : 0;
		bundle_head_fini(&head);
	}
	return kind;
}

/* Search damaged bytes from about offset at.  Each signed body follows its length. */
static void carve(struct walk *w, struct bytes damaged, uint64_t at)
{
	for (size_t k = sizeof(uint32_t); k + SIG_LEN < damaged.len; k++) {
		const struct bytes body = {damaged.at + k,
					   bytes_get_u32(damaged.at + k - sizeof(uint32_t))};

		if (memcmp(body.at, "PFS", 3) != 0 || body.len > damaged.len - k)
			continue;
		const uint8_t kind = signed_kind(body);

		if (kind)
			take(w, MAX(at, w->next), kind, body);
	}
}

static void walk_page(struct walk *w, struct bytes file, const struct segment *s, uint32_t k)
{
	const struct segment_page *page = &s->pages[k];
	const struct bytes bytes = {file.at + page->position, page->len};
	const uint64_t end = k + 1 < s->count ? page[1].at : s->end;
	uint64_t next = page->at;
	struct bytes entry;

	if (end <= w->covered || page->at >= w->limit)
		return;
	if (hash_xxh(bytes, page->at) != page->checksum) {
		w->found.is_corrupt = true;
		note_gap(w, page->at, end);
		carve(w, bytes, page->at);
		return;
	}
	for (struct rd r = rd_of(bytes); rd_left(&r) && !segment_decode_entry(&r, &next, &entry);)
		if (next - entry.len >= w->covered)
			take(w, next - entry.len, entry.at[0],
			     (struct bytes){entry.at + SEGMENT_ENTRY_HEAD,
					    entry.len - SEGMENT_ENTRY_HEAD});
}

static void walk_segment(struct walk *w, struct bytes file, uint64_t start)
{
	const uint64_t len = file.len < SEGMENT_TRAILER
				     ? UINT64_MAX
				     : segment_table_size(file.at + file.len - SEGMENT_TRAILER);
	struct segment s = {0};

	if (len <= file.len &&
	    !segment_decode_table((struct bytes){file.at + file.len - len, (size_t)len}, &s) &&
	    s.start == start && segment_size(&s) == file.len && s.horizon < SALVAGE_END) {
		note_gap(w, w->covered, start);
		for (uint32_t k = 0; k < s.count; k++)
			walk_page(w, file, &s, k);
		w->covered = MAX(w->covered, MIN(s.end, w->limit));
		w->horizon = MAX(w->horizon, s.horizon);
	} else if (start >= w->covered) {
		w->found.is_corrupt = true;
		note_gap(w, start, start + 1);
		carve(w, file, start);
	}
	free(s.pages);
}

/* Take the entries of the segments between w->covered and limit. */
static void walk_segments(struct walk *w, const char *store, uint64_t limit)
{
	struct aside_path dir;
	struct dirent **names = NULL;
	const int count = scandir(aside_join(&dir, store, SEGMENTS_DIR), &names, NULL, alphasort);

	if (count < 0 && errno != ENOENT)
		w->error = report_sys("read", dir.text);
	w->limit = limit;
	for (int k = 0; k < count; k++) {
		const char *name = names[k]->d_name;
		const uint64_t start = strtoull(name, NULL, 16);
		struct wr file = {0};

		if (!w->error && strlen(name) == NAME_DIGITS && start < limit) {
			(void)read_file(w, dir.text, name, &file);
			walk_segment(w, wr_view(&file), start);
		}
		wr_fini(&file);
		free(names[k]);
	}
	free(names);
	w->limit = SALVAGE_END;
}

/* Test for a frame.  The lengths of its entries must add up, which spares most checksums. */
static bool is_frame(struct bytes rest, uint64_t at, struct bytes *payload)
{
	struct rd r = rd_of(rest);
	const uint32_t len = rd_u32(&r);

	(void)rd_u64(&r);
	if (r.bad || len > rd_left(&r))
		return false;
	for (r = rd_of(rd_bytes(&r, len)); !r.bad && rd_left(&r);) {
		if (!rd_u8(&r))
			return false;
		(void)rd_span(&r, rd_u32(&r));
	}
	return !r.bad && !journal_next(rest, at, payload);
}

/* Only the first snapshot after the segments counts.  Others repeat earlier frames. */
static void take_frame(struct walk *w, struct bytes payload, uint64_t at, uint64_t first)
{
	if (payload.at[0] == J_SNAPSHOT) {
		if (!first || w->found.horizon != first)
			return;
		w->found.horizon = at;
	}
	for (struct rd r = rd_of(payload); rd_left(&r);) {
		const uint64_t entry_at = at + payload.len - rd_left(&r);
		const uint8_t kind = rd_u8(&r);

		take(w, entry_at, kind, rd_bytes(&r, rd_u32(&r)));
	}
}

static void walk_frames(struct walk *w, struct bytes frames, uint64_t first)
{
	size_t end = 0; /* of the last valid frame */
	struct bytes payload;

	for (size_t k = 0; k < frames.len && !w->error;) {
		if (!is_frame((struct bytes){frames.at + k, frames.len - k}, first + k, &payload)) {
			k++;
			continue;
		}
		w->found.is_corrupt |= end < k;
		note_gap(w, first + end, first + k);
		carve(w, (struct bytes){frames.at + end, k - end}, first + end);
		take_frame(w, payload, first + k + JOURNAL_HEAD, first);
		end = k += JOURNAL_HEAD + payload.len;
	}
	carve(w, (struct bytes){frames.at + end, frames.len - end}, first + end);
	w->found.end = first + end;
}

enum err journal_salvage_walk(const char *dir, salvage_visitor *visit, void *arg,
			      struct salvage *ret)
{
	struct walk w = {.visit = visit, .arg = arg};
	struct segment_tail tail = {0};
	struct bytes payload;
	struct wr file = {0};

	const bool has_gaps = read_file(&w, dir, "journal", &file);
	const bool has_start =
		file.len &&
		(is_frame(wr_view(&file), 0, &payload) ||
		 (!segment_decode_tail(
			  (struct bytes){file.at, MIN(file.len, (size_t)SEGMENT_TAIL_HEADER)},
			  &tail) &&
		  tail.first < SALVAGE_END));

	walk_segments(&w, dir, has_start ? tail.first : SALVAGE_END);
	if (!has_start) /* assume the header that a compaction normally writes */
		tail = (struct segment_tail){w.covered, w.covered ? SEGMENT_TAIL_HEADER : 0};
	note_gap(&w, w.covered, tail.first);
	w.found.horizon = w.found.end = tail.first;
	assert(file.at || !file.len);
	if (tail.position < file.len)
		walk_frames(&w, (struct bytes){file.at + tail.position, file.len - tail.position},
			    tail.first);
	if (has_gaps && tail.position < file.len) /* an unreadable end is not a torn tail */
		note_gap(&w, w.found.end, tail.first + file.len - tail.position);
	w.found.is_unreadable = has_gaps;
	wr_fini(&file);
	w.covered = w.found.end;
	if (has_start)
		walk_segments(&w, dir, SALVAGE_END);
	if (w.horizon)
		note_gap(&w, w.found.end, w.horizon + 1);
	*ret = w.found;
	return w.error;
}

static enum err add_entry(void *writer, uint64_t at, uint8_t kind, struct bytes body)
{
	return segments_add(writer, at, kind, body);
}

/* A journal must have a frame at its horizon.  A replay skips this one. */
static enum err write_tail(int dir)
{
	uint8_t file[SEGMENT_TAIL_HEADER + JOURNAL_HEAD + SEGMENT_ENTRY_HEAD] = {0};
	uint8_t *entry = file + SEGMENT_TAIL_HEADER + JOURNAL_HEAD;

	entry[0] = J_SNAPSHOT;
	segment_encode_tail(file, &(struct segment_tail){SALVAGE_END, SEGMENT_TAIL_HEADER});
	journal_head(entry - JOURNAL_HEAD, SALVAGE_END, (struct bytes){entry, SEGMENT_ENTRY_HEAD});
	return fdio_replace(dir, "journal", BYTES_OF(file), 0600);
}

enum err journal_salvage_copy(const char *dir, const char *to, struct salvage *ret)
{
	auto_fd fd = aside_open_dir(to, ".");
	struct segments_writer *writer = NULL;
	struct segments *segments = NULL;
	atomic_bool broken = false;
	enum err e = segments_open(fd, 0, false, &broken, &segments);

	if (!e)
		e = segments_begin(segments, 0, &writer);
	if (!e)
		e = journal_salvage_walk(dir, add_entry, writer, ret);
	if (!e)
		e = segments_commit(writer, SALVAGE_END, SALVAGE_END);
	segments_end(writer);
	segments_close(segments);
	return e ? e : write_tail(fd);
}
