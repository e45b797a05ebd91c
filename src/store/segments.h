/* SPDX-License-Identifier: MIT */
/*
 * segments.h - the compacted part of the journal
 *
 * The segments cover the journal from offset 0 without gaps.  One thread at a time writes them.
 * Reads may come from any thread.
 */
#ifndef SEGMENTS_H
#define SEGMENTS_H

#include "codec/segment.h"
#include <stdatomic.h>

#define SEGMENTS_DIR "segments"
#define SEGMENTS_ADVICE "Check the disk, stop the daemon and run: peerfs fsck FOLDER --repair"

struct segments;
struct segments_writer;

/* Receive a frame's payload, or one entry of a segment, with its offset and the offset after it. */
typedef enum err segments_visitor(void *arg, uint64_t at, struct bytes payload, uint64_t next);

#define SEGMENTS_ALL UINT64_MAX /* for needed: as many as follow each other */

/*
 * Open the segments that cover the journal up to offset needed.  Unless read_only is set, remove
 * all others.  store_fd is borrowed until segments_close().  Returns ERR_DAMAGED if one is missing.
 */
enum err segments_open(int store_fd, uint64_t needed, bool read_only, atomic_bool *broken,
		       struct segments **ret) MUST_USE;
void segments_close(struct segments *s); /* accepts NULL */
int segments_dir_fd(const struct segments *s); /* borrowed; -1 if there is no directory yet */
/* Return true if a segment starts at the journal file's first frame, and relies on a snapshot after
 * the file's end.  It is then no left-over: the file is an older copy. */
bool segments_are_newer(int store_fd, uint64_t first, uint64_t end);

struct segments_state {
	uint64_t end; /* the offset after the last segment */
	uint64_t horizon; /* offset of the snapshot frame that a replay must use, or 0 */
	uint64_t bytes; /* on disk */
};
struct segments_state segments_state(struct segments *s);
/* Return the segment that covers an offset, or NULL.  Only the writing thread may call this. */
const struct segment *segments_find(const struct segments *s, uint64_t at);

/* Drop the segments from the page cache.  Only the writing thread may call this. */
void segments_drop_cache(const struct segments *s);
/* Read a part of one entry.  Returns ERR_NOENT if no entry is there, and ERR_DAMAGED. */
enum err segments_read(struct segments *s, uint64_t at, void *to, size_t len) MUST_USE;
/*
 * Visit the entries that start in [*from, to), until the visitor fails.  If *from was within the
 * segments, it becomes the offset at which they end.
 */
enum err segments_walk(struct segments *s, uint64_t *from, uint64_t to, segments_visitor *visit,
		       void *arg) MUST_USE;

/* Begin a segment at the start of an existing one, or at the end of the last. */
enum err segments_begin(struct segments *s, uint64_t start, struct segments_writer **ret) MUST_USE;
/* Add an entry whose body is at offset body_at.  Entries must ascend and must not overlap. */
enum err segments_add(struct segments_writer *w, uint64_t body_at, uint8_t kind,
		      struct bytes body) MUST_USE;
/*
 * Durably replace the segments in [start, end) by the new one.  end is the end of a segment, or is
 * after the last.  The snapshot frame at offset horizon must be durable.
 */
enum err segments_commit(struct segments_writer *w, uint64_t end, uint64_t horizon) MUST_USE;
/* Free a writer, and remove its file unless it was committed.  Accepts NULL. */
void segments_end(struct segments_writer *w);

#endif
