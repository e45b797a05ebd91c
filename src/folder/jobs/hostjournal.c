// SPDX-License-Identifier: MIT
/*
 * hostjournal.c - decide when to compact the journal, and do it
 *
 * A compaction appends a snapshot (replica/parts/replay/node_compact.h), and then filters the
 * frames before it into segments, a few MiB at a time.  After each segment the journal file gives
 * those frames up. The folder lock is held for the snapshot and for one frame at a time, never for
 * a write or a sync.
 *
 * A new segment absorbs the previous one if that is not larger, so a byte is rewritten a
 * logarithmic number of times until its segment is full.  Entries also die later, when blocks are
 * collected.  All segments are therefore examined whenever the journal has grown by about their
 * size.  A private replica has one segment, which is rewritten when as much has been appended.
 * After the floor has moved (replica/parts/floor/floor.h), every segment with a dead entry is
 * rewritten.
 *
 * I1  a segment is committed only after the index, and with it the journal up to the snapshot
 */
#include "folder/jobs/hostjournal.h"
#include "base/duration.h"
#include "folder/host_impl.h"
#include "os/clock.h"
#include "replica/parts/floor/node_floor.h"
#include "replica/parts/gc/node_collect.h"
#include "replica/parts/replay/node_compact.h"
#include "store/aside.h"
#include "store/journal.h"

#define REST_USEC (20 * SECOND_USEC) /* without a write, before a small journal is compacted */
#define UNSETTLED_USEC SECOND_USEC /* between two looks, while a new floor waits for a rebuild */
#define BUSY_BYTES (UINT64_C(2) << 20) /* appended, before a busy journal is compacted */
#define REST_BYTES 512
#define REST_SHARE 16 /* at rest, this part of the journal may stay uncompacted */
#define PRIVATE_REST_SHARE 4
#define PIECE_BYTES (UINT64_C(4) << 20) /* of frames or of earlier segments, for one segment */
#define SMALL_BYTES (UINT64_C(32) << 10) /* a segment below this size is always absorbed */
#define DEAD_SHARE 16 /* an old segment is rewritten if this part of it is dead */
#define SPARE_BYTES (UINT64_C(2) << 20) /* of journal space that a snapshot leaves to steps */

struct host_journal { /* under the lock */
	uint64_t seen_end, seen_usec; /* the journal's end, and since when it has been there */
	uint64_t done_end; /* the journal's end after the last snapshot */
	uint64_t done_inodes; /* the number of inodes then */
	bool has_reviewed; /* the blocks of all segments have been looked up since the start */
	uint64_t reviewed_rounds; /* the collector's productive rounds before that was last done */
};

struct run { /* one compaction */
	struct host *host;
	struct journal *journal;
	struct segments *segments;
	struct compact *compact;
	uint64_t horizon; /* offset of the snapshot's frame */
	uint64_t floor_at; /* offset of a floor that no compaction has completed, or 0 */
	bool has_lookups; /* hostjournal_needs_lookups() */
	uint64_t rounds; /* the collector's productive rounds at the snapshot */
	struct segments_writer *writer; /* NULL while only counting */
	struct wr kept; /* entries from the filter: offset, kind, length, body */
	uint64_t next; /* offset after the last payload that was filtered */
	uint64_t bytes_in, bytes_out;
};

/* Append the snapshot.  Call it under the folder lock. */
static enum err append_snapshot(struct run *run, struct wr *snapshot)
{
	struct host *h = run->host;
	uint64_t at;
	enum err e = h->dead ? fail(ERR_IO) : node_compact_begin(h->node, snapshot, &run->compact);

	journal_forget_room(run->journal);
	if (!e)
		e = files_journal_room(h->files, snapshot->len + SPARE_BYTES);
	if (!e)
		e = files_journal_append(h->files, wr_view(snapshot), &at);
	if (e)
		return e;
	node_compact_set_horizon(h->node, at);
	run->horizon = at - JOURNAL_HEAD;
	run->floor_at = node_floor_wants_compaction(h->node) ? node_floor_get(h->node)->at : 0;
	struct host_journal *state = jobs_state(h->jobs, JOB_COMPACT);

	state->done_end = state->seen_end = files_journal_end(h->files);
	state->done_inodes = view_inodes(node_view(h->node));
	index_at(h->index, files_journal_end(h->files), marks_low(&h->marks));
	return ERR_OK;
}

static enum err may_have_row(void *host, struct bytes key)
{
	return index_may_have(((struct host *)host)->index, key);
}

bool hostjournal_needs_lookups(const struct hostjournal_facts *facts)
{
	if (facts->review == REVIEW_EVERY_BYTE) /* A purge may leave nothing behind. */
		return true;
	if (!facts->index_fits_memory) /* Each lookup would be a seek. */
		return false;
	if (facts->review == REVIEW_THOROUGH) /* Somebody waits for the space. */
		return true;
	if (facts->has_new_floor)
		return true;
	/* A lookup can cost the decompression of an index page, and finds only collected blocks. */
	return facts->may_have_collected;
}

/* Call it under the folder lock, after append_snapshot(). */
static void choose_lookups(struct run *run, enum review review)
{
	struct host *h = run->host;
	const struct host_journal *state = jobs_state(h->jobs, JOB_COMPACT);
	struct collect_report report;

	node_collect_report(h->node, &report);
	run->rounds = report.productive_rounds;
	run->has_lookups = hostjournal_needs_lookups(&(struct hostjournal_facts){
		.review = review,
		.index_fits_memory = index_fits_memory(h->index),
		.has_new_floor = run->floor_at != 0,
		.may_have_collected =
			!state->has_reviewed || state->reviewed_rounds != run->rounds});
	if (!run->has_lookups)
		node_compact_avoid_lookups(run->compact, may_have_row, h);
}

static enum err begin(struct run *run, enum review review)
{
	struct host *h = run->host;
	struct wr snapshot = {0};

	host_lock(h);
	const enum err e = append_snapshot(run, &snapshot);

	if (!e)
		choose_lookups(run, review);
	host_unlock(h);
	wr_fini(&snapshot);
	return e ? e : files_sync(h->files);
}

static enum err collect_entry(void *arg, const struct compact_entry *entry)
{
	struct wr *kept = arg;

	wr_u64(kept, entry->at);
	wr_u8(kept, (uint8_t)entry->kind);
	wr_u32(kept, (uint32_t)entry->body.len);
	wr_bytes(kept, entry->body);
	return kept->bad ? fail(ERR_NOMEM) : ERR_OK;
}

static enum err write_entries(struct run *run)
{
	enum err e = ERR_OK;

	for (struct rd r = rd_of(wr_view(&run->kept)); !e && rd_left(&r);) {
		const uint64_t at = rd_u64(&r);
		const uint8_t kind = rd_u8(&r);
		const struct bytes body = rd_bytes(&r, rd_u32(&r));

		run->bytes_out += SEGMENT_ENTRY_HEAD + body.len;
		if (run->writer)
			e = segments_add(run->writer, at, kind, body);
	}
	wr_reset(&run->kept);
	return e;
}

static enum err filter_payload(void *arg, uint64_t at, struct bytes payload, uint64_t next)
{
	struct run *run = arg;
	struct host *h = run->host;

	if (h->stopping)
		return ERR_AGAIN;
	host_lock(h);
	const enum err e =
		h->dead ? fail(ERR_IO)
			: node_compact_filter(run->compact, at, payload, collect_entry, &run->kept);

	host_unlock(h);
	run->next = next;
	run->bytes_in += payload.len;
	return e ? e : write_entries(run);
}

/* Filter the payloads that start in [from, to). */
static enum err filter(struct run *run, uint64_t from, uint64_t to)
{
	run->bytes_in = run->bytes_out = run->next = 0;
	enum err e = journal_scan(run->journal, from, to, filter_payload, run);

	if (!e)
		e = node_compact_flush(run->compact, collect_entry, &run->kept);
	return e ? e : write_entries(run);
}

/* Replace [from, to) by one segment.  If a frame crosses the end, it is included. */
static enum err rewrite(struct run *run, uint64_t from, uint64_t to)
{
	enum err e = segments_begin(run->segments, from, &run->writer);

	if (!e)
		e = filter(run, from, to);
	if (!e)
		e = index_flush(run->host->index); /* I1 */
	if (!e)
		e = segments_commit(run->writer, MAX(to, run->next), run->horizon);
	segments_end(run->writer);
	run->writer = NULL;
	return e;
}

/* Return the start of the segments that a new one with the bytes [from, to) absorbs. */
static uint64_t absorb_from(const struct run *run, uint64_t from, uint64_t to)
{
	uint64_t absorbed = 0;

	for (const uint64_t frames = to - from; from > 0;) {
		const struct segment *previous = segments_find(run->segments, from - 1);
		const uint64_t size = segment_size(previous);

		if (size > MAX(frames + absorbed, SMALL_BYTES) || absorbed + size > PIECE_BYTES)
			break;
		absorbed += size;
		from = previous->start;
	}
	return from;
}

static enum err compact_frames(struct run *run)
{
	enum err e = ERR_OK;

	for (uint64_t from; !e && (from = segments_state(run->segments).end) < run->horizon;) {
		const bool whole = run->host->c.is_private;
		const uint64_t to = whole ? run->horizon : MIN(run->horizon, from + PIECE_BYTES);

		e = rewrite(run, whole ? 0 : absorb_from(run, from, to), to);
		if (!e)
			e = journal_release(run->journal,
					    segments_state(run->segments).end == run->horizon);
	}
	return e;
}

static void note_review(const struct run *run)
{
	struct host_journal *state = jobs_state(run->host->jobs, JOB_COMPACT);

	host_lock(run->host);
	state->has_reviewed = true;
	state->reviewed_rounds = run->rounds;
	host_unlock(run->host);
}

/* Rewrite the segments before an offset in which more than 1/share is dead. */
static enum err review_segments(struct run *run, uint64_t before, uint64_t share)
{
	enum err e = ERR_OK;

	for (uint64_t from = 0, to; !e; from = to) {
		const struct segment *segment = segments_find(run->segments, from);

		if (!segment || segment->end > before)
			break;
		to = segment->end;
		e = filter(run, from, to);
		if (!e && run->bytes_in - run->bytes_out > run->bytes_in / share)
			e = rewrite(run, absorb_from(run, from, from + run->bytes_out), to);
	}
	if (!e && run->has_lookups)
		note_review(run);
	return e;
}

/* Return whether the journal has passed a multiple of about the segments' size since then. */
static bool is_review_due(const struct run *run, const struct segments_state *then)
{
	uint64_t stride = SMALL_BYTES;

	while (stride < then->bytes / 2)
		stride *= 2;
	return then->horizon / stride != run->horizon / stride;
}

static enum err compact_journal(struct host *h, enum review review)
{
	struct run run = {.host = h, .journal = files_journal(h->files)};

	run.segments = journal_segments(run.journal);
	const struct segments_state before = segments_state(run.segments);
	const bool thorough = review == REVIEW_THOROUGH;
	enum err e = begin(&run, review);

	if (!e)
		e = compact_frames(&run);
	if (!e && (run.floor_at || review == REVIEW_EVERY_BYTE))
		e = review_segments(&run, before.end, UINT64_MAX);
	else if (!e && (thorough || is_review_due(&run, &before)))
		e = review_segments(&run, before.end, thorough ? 8 * DEAD_SHARE : DEAD_SHARE);
	host_lock(h);
	if (!e)
		e = node_floor_compacted(h->node, run.floor_at);
	node_compact_end(run.compact);
	host_unlock(h);
	wr_fini(&run.kept);
	return e;
}

/* Return whether a single segment completes a compaction, which then gives all its space back. */
static bool is_one_piece(struct host *h)
{
	struct journal *journal = files_journal(h->files);
	const uint64_t start = h->c.is_private ? 0 : segments_state(journal_segments(journal)).end;

	return (start ? journal_end(journal) - start : journal_bytes(journal)) <= PIECE_BYTES;
}

enum err hostjournal_compact(struct host *h, uint64_t *freed)
{
	const uint64_t before = journal_bytes(files_journal(h->files));

	(void)pthread_mutex_lock(&h->compacting);
	enum err e = compact_journal(h, REVIEW_THOROUGH);

	files_reserve_begin(h->files);
	while (e == ERR_NOSPC && is_one_piece(h) && files_reserve_release(h->files))
		e = compact_journal(h, REVIEW_THOROUGH);
	files_reserve_end(h->files);
	(void)pthread_mutex_unlock(&h->compacting);
	*freed = before - MIN(before, journal_bytes(files_journal(h->files)));
	return e;
}

enum err hostjournal_erase(struct host *h)
{
	(void)pthread_mutex_lock(&h->compacting);
	const enum err e = compact_journal(h, REVIEW_EVERY_BYTE);
	const bool has_remains = journal_has_remains(files_journal(h->files));

	(void)pthread_mutex_unlock(&h->compacting);
	return e ? e : has_remains ? ERR_NOSPC : ERR_OK;
}

/* Return when the next compaction is due, or JOB_NEVER.  Call it under the folder lock. */
static uint64_t next_compaction(struct host *h, uint64_t now)
{
	struct host_journal *state = jobs_state(h->jobs, JOB_COMPACT);

	if (state->seen_end != files_journal_end(h->files)) {
		state->seen_end = files_journal_end(h->files);
		state->seen_usec = now;
	}
	const struct segments_state compacted =
		segments_state(journal_segments(files_journal(h->files)));
	const uint64_t old_end = MAX(compacted.end, state->done_end);
	const uint64_t snapshot = old_end - compacted.end, appended = state->seen_end - old_end;
	const uint64_t rewritten = snapshot + (h->c.is_private ? compacted.bytes : 0);
	const uint64_t share = h->c.is_private ? PRIVATE_REST_SHARE : REST_SHARE;
	/* The records of a removed directory can go only after its tombstone. */
	const bool has_shrunk =
		h->c.is_private &&
		view_inodes(node_view(h->node)) < state->done_inodes - state->done_inodes / share;

	if (node_floor_wants_compaction(h->node))
		return node_settled(h->node) ? 0 : now + UNSETTLED_USEC;
	if (appended >= MAX(BUSY_BYTES, rewritten))
		return 0;
	if (has_shrunk || appended >= MAX(REST_BYTES, (compacted.bytes + snapshot) / share))
		return state->seen_usec + REST_USEC;
	return JOB_NEVER;
}

/* A command may have compacted the journal while the job waited for its turn. */
static enum err compact_if_still_due(struct host *h)
{
	const uint64_t now = clock_usec();

	host_lock(h);
	const bool is_due = next_compaction(h, now) <= now;

	host_unlock(h);
	return is_due ? compact_journal(h, REVIEW_IF_DUE) : ERR_OK;
}

static enum err job(struct host *h)
{
	struct host_journal *state = jobs_state(h->jobs, JOB_COMPACT);

	host_unlock(h);
	(void)pthread_mutex_lock(&h->compacting);
	const enum err e = h->stopping ? ERR_AGAIN : compact_if_still_due(h);

	(void)pthread_mutex_unlock(&h->compacting);
	if (e == ERR_DAMAGED)
		(void)aside_set_found(h->store, true);
	host_lock(h);
	if (e && e != ERR_AGAIN && e != jobs_get(h->jobs, JOB_COMPACT)->error)
		report(REPORT_WARN, "%s: cannot compact the journal: %s. It will be retried.",
		       h->store, err_text(e));
	if (e)
		state->done_end = 0;
	jobs_schedule(h->jobs, JOB_COMPACT, 0);
	return e;
}

/* The time before a retry is doubled by each failure, because each leaves a snapshot. */
const struct job_kind hostjournal_job = {.run = job,
					 .when = next_compaction,
					 .state_size = sizeof(struct host_journal),
					 .retry_usec = 60 * SECOND_USEC,
					 .doublings = 7};
