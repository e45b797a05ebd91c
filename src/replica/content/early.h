/* SPDX-License-Identifier: MIT */
/*
 * early.h - ingest a large draft while a program is still appending to it
 *
 * An early ingestion stores a draft's bytes as chunks, and makes their manifest the draft's base.
 * The draft shows the same bytes as before and stays uncommitted, but it no longer needs the data
 * log.  The log can then be removed before it has reached the disk (folder/hostearly.c).
 *
 * The sealer calls early_begin(), reads the draft under the number that this returns, flushes the
 * new blocks, and reports with EV_SEALED.  If the draft has changed meanwhile, the blocks are kept
 * for its commit and the manifest is refused.  The journal gets the same entries as for a
 * truncation that is followed by a copy, so a replay needs no rule of its own.
 */
#ifndef PEERFS_EARLY_H
#define PEERFS_EARLY_H

#include "replica/content/content.h"

/* An early ingestion delays one write.  A draft that has more in the data log waits for its commit.
 */
#define EARLY_BYTES_MAX (UINT64_C(64) << 20)

enum early_verdict {
	EARLY_POSSIBLE,
	EARLY_LOG_IS_SHARED, /* other drafts need the data log, or the last version is not stored */
	EARLY_UNSUITABLE,
};

struct early_offer {
	enum early_verdict verdict;
	uint64_t size, logged; /* bytes of the draft, and those of them in the data log */
};

/* Decide whether the draft of an open file can be ingested now. */
struct early_offer early_offer(struct content *c, uint64_t file);

struct early_job {
	uint64_t no; /* stands for the draft in content_work_map() and EV_SEALED */
	uint64_t size;
	bool is_first; /* no earlier part of the file is in chunks */
	struct manifest base; /* unless is_first; the draft only adds bytes after it */
};

/* Begin an early ingestion.  Return false unless early_offer() says that it is possible. */
bool early_begin(struct content *c, uint64_t file, uint64_t now, struct early_job *ret);

/* Handle EV_SEALED.  Returns ERR_NOENT if it is not of an early ingestion, and ERR_STALE if that
 * was cancelled.  An empty manifest gives it up, and the draft then gets no further one. */
enum err early_sealed(struct content *c, struct step *s, const struct event *ev) MUST_USE;

/* Return true if an uncommitted draft may have stored blocks. */
bool early_has_drafts(struct content *c);

/* Return how often such a draft was discarded or truncated since the start.  Its blocks are garbage
 * that no version has had, and may be those of a file that is ignored now. */
uint64_t early_abandoned(const struct content *c);

#endif
