/* SPDX-License-Identifier: MIT */
/*
 * early.h - ingest a large draft while a program is still appending to it
 *
 * An early ingestion stores a draft's bytes as chunks, and makes their manifest the draft's base.
 * The draft shows the same bytes as before and stays uncommitted, but it no longer needs the data
 * log.  The log can then be removed before it has reached the disk (folder/hostearly.c).
 *
 * After early_begin(), the sealer reads the draft under the number that this returns, flushes the
 * new blocks, and reports with EV_SEALED.  If the draft has changed meanwhile, the blocks are kept
 * for its commit and the manifest is refused.  The journal gets the same entries as for a
 * truncation that is followed by a copy, so a replay needs no rule of its own.
 *
 * A follower is an early ingestion that starts at the beginning of a window, and reads the bytes
 * while they are appended (store/early_thread.h).  It may give up at any time, at no cost to the
 * draft.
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
	/* The others do not end by waiting for the sealer.  early_judge() explains them. */
	EARLY_STOPPED,
	EARLY_IGNORED,
	EARLY_BUCKET,
	EARLY_HELPER,
	EARLY_LAST_SPACE,
	EARLY_PAUSED,
	EARLY_NO_WRITER,
	EARLY_DATABASE,
	EARLY_CONFLICT,
	EARLY_UNNAMED,
	EARLY_GIVEN_UP,
	EARLY_RUNNING,
	EARLY_TOO_SMALL,
	EARLY_TOO_MUCH_LOGGED,
	EARLY_REPLACES,
	EARLY_OUT_OF_ORDER,
};

/* The facts that the content layer does not have.  Zeros allow an early ingestion. */
struct early_folder {
	bool has_stopped;
	bool is_ignored; /* it is the store of ignored files */
	bool has_bucket; /* or is about to get one */
	bool has_helper;
	uint64_t disk_size, disk_free; /* in bytes; the size is 0 if it is unknown */
};

struct early_draft {
	bool is_paused; /* commits are */
	bool has_writer;
	bool is_database; /* it is a SQLite database or journal */
	bool is_in_conflict;
	bool is_unnamed;
	bool was_given_up; /* by an earlier ingestion, which has failed or found stored chunks */
	bool is_being_ingested;
	bool replaces_contents;
	bool is_out_of_order; /* the data log has other bytes than exactly those after its base */
	bool shares_log;
	uint64_t size, logged; /* its bytes, and those of them in the data log */
};

/* Decide whether a draft can be ingested now, so that its bytes are written once. */
enum early_verdict early_judge(const struct early_folder *folder, const struct early_draft *draft);

struct early_offer {
	enum early_verdict verdict;
	uint64_t size, logged; /* as in struct early_draft */
	bool has_stored_window; /* an earlier part of this draft has been ingested */
	uint64_t follower; /* the number of the file's running follower, or 0 */
};

/* Call early_judge() for the draft of an open file.  A follower does not change the verdict. */
struct early_offer early_offer(struct content *c, uint64_t file, const struct early_folder *folder);

struct early_job {
	uint64_t no; /* stands for the draft in content_work_map() and EV_SEALED */
	uint64_t draft; /* the number under which the draft will be ingested after its commit */
	uint64_t size;
	bool is_first; /* no earlier part of the file is in chunks */
	struct manifest base; /* unless is_first; the draft only adds bytes after it */
};

/* Begin an early ingestion.  Return false unless early_offer() says that it is possible, and that
 * the file has no follower. */
bool early_begin(struct content *c, uint64_t file, const struct early_folder *folder, uint64_t now,
		 struct early_job *ret);
/* Do the same for a follower.  The folder's previous follower must have made its last report. */
bool early_follow(struct content *c, uint64_t file, const struct early_folder *folder, uint64_t now,
		  struct early_job *ret);

/* Handle EV_SEALED.  Returns ERR_NOENT if it is not of an early ingestion, and ERR_STALE if that
 * was cancelled.  An empty manifest gives it up.  The draft then gets no further one, unless it
 * was a follower that gave up. */
enum err early_sealed(struct content *c, struct step *s, const struct event *ev) MUST_USE;

/* Return true if keepers may get the chunks that the running early ingestion with this number
 * reports.  Those of a file that may yet turn out to be ignored must stay here. */
bool early_may_leave(struct content *c, uint64_t work);
/* Return true if an uncommitted draft may have stored blocks. */
bool early_has_drafts(struct content *c);

/* Return how often such a draft was discarded or truncated since the start.  Its blocks are garbage
 * that no version has had, and may be those of a file that is ignored now. */
uint64_t early_abandoned(const struct content *c);

#endif
