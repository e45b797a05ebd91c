/* SPDX-License-Identifier: MIT */
/*
 * boundary_choice.h - decide where a changed chunk ends
 *
 * Chunks normally end where their contents say (codec/cut.h), about every 96 KiB.  A database or a
 * disk image overwrites the same few pages again and again, and each version would store their
 * whole chunks.  So a chunk that is overwritten only in part is split: each run of written pages
 * becomes a chunk, and the rest is cut on a grid, which makes the next overwrite there cheaper.
 * Readers need no change, because a manifest may have chunks of any length.
 *
 * Splitting stops when a window of the file has enough chunks.  A long run of written pages is cut
 * by its contents again, which joins the small chunks below it.
 *
 * A log would store its last chunk again with each line.  So a short append becomes a chunk of its
 * own, and such chunks are joined when enough have gathered.
 *
 * All lengths are in pages, so that the simulator can use the rules on tiny files.
 */
#ifndef PEERFS_BOUNDARY_CHOICE_H
#define PEERFS_BOUNDARY_CHOICE_H

#include "codec/manifest.h"

#define BOUNDARY_PAGE 4096 /* bytes, in the daemon */

#define BOUNDARY_FILE_PAGES 256 /* a smaller file is never split */
#define BOUNDARY_RUN_PAGES 32 /* a longer run of written pages is cut by its contents */
#define BOUNDARY_GRID_PAGES 8
#define BOUNDARY_WINDOW_PAGES 256
#define BOUNDARY_WINDOW_CHUNKS 64 /* six times as many as the contents give */
#define BOUNDARY_TAIL_CHUNKS 8 /* so many short chunks at the end of a file are joined */

/* The old chunk is the one that an earlier version has at the offset. */
enum boundary_old {
	BOUNDARY_OLD_NONE, /* no old chunk begins here */
	BOUNDARY_OLD_CHUNK,
	BOUNDARY_OLD_FRAGMENT, /* see boundary_choice_is_fragment() */
	BOUNDARY_OLD_REST, /* the previous chunk was split off the old one */
	BOUNDARY_OLD_HOLE,
	BOUNDARY_OLD_TAIL, /* it was at the end of the file, and the size has changed */
};

struct boundary_facts {
	uint64_t page; /* bytes */
	uint64_t off; /* where the new chunk begins */
	uint64_t base_bytes; /* of the earlier version that no truncation has removed */
	enum boundary_old old;
	uint64_t old_end;
	uint32_t window_chunks; /* that begin in boundary_choice_window() */
	/* Runs are the written ranges, widened to whole pages.  These overlap [off, old_end): */
	struct span first_run; /* its length is 0 if there is none */
	uint64_t longest_run; /* with its parts outside that range */
	uint64_t written; /* bytes of runs inside that range */
};

enum boundary_reason {
	/* The contents decide. */
	BOUNDARY_SMALL_FILE,
	BOUNDARY_NEW_RANGE,
	BOUNDARY_LONG_RUN,
	BOUNDARY_MOSTLY_WRITTEN,
	/* The chunk ends where the old one did. */
	BOUNDARY_UNWRITTEN,
	BOUNDARY_HOT_FRAGMENT,
	BOUNDARY_WINDOW_FULL,
	BOUNDARY_LAST_PART,
	/* The chunk ends earlier. */
	BOUNDARY_RUN_EDGE,
	BOUNDARY_GRID,
};

struct boundary_choice {
	enum boundary_reason reason;
	uint64_t end; /* after off, and at most old_end; or 0 if the contents decide */
};

/* Decide where the chunk at facts->off ends.  The result depends on nothing else. */
struct boundary_choice boundary_choice_make(const struct boundary_facts *facts);

struct boundary_tail_facts { /* of an old chunk that is unchanged, in a file that was appended to */
	uint64_t page; /* bytes */
	uint64_t base_bytes, appended_bytes;
	bool is_last; /* of the earlier version */
	uint32_t short_chunks; /* from this one to the end; 0 unless all of them are short */
};

enum boundary_tail {
	BOUNDARY_TAIL_USUAL, /* the other rules decide */
	BOUNDARY_TAIL_KEEP, /* the last chunk stays, and the appended bytes follow it */
	BOUNDARY_TAIL_JOIN, /* from here on, the contents decide */
};

/* Decide what an append does to an old chunk.  The result depends on nothing else. */
enum boundary_tail boundary_choice_tail(const struct boundary_tail_facts *facts);

/* Return true if the contents never cut a chunk so early. */
bool boundary_choice_is_short(uint64_t page, uint64_t len);

/* Return the window that a split of the chunk at an offset counts against. */
struct span boundary_choice_window(uint64_t page, uint64_t off);

/* Return true if a chunk looks like the result of a split.  Do not pass a file's last chunk. */
bool boundary_choice_is_fragment(uint64_t page, struct span chunk);

#endif
