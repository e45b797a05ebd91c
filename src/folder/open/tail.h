/* SPDX-License-Identifier: MIT */
/* tail.h - decide where a journal ends after a power cut */
#ifndef PEERFS_TAIL_H
#define PEERFS_TAIL_H

#include "folder/host.h"
#include "folder/plain_journal.h"
#include "store/index.h"

/* Return what an index knows about the tail.  A new or half-built index knows nothing. */
struct host_tail tail_of_index(struct index *index);
/* Return the tail of a journal without an index.  snapshot is the offset of the payload that the
 * last compaction has flushed, or 0. */
struct host_tail tail_unknown(uint64_t snapshot);

struct tail_check { /* one replay of a journal; the fields are private */
	struct files *files;
	struct host_tail tail;
	struct plain_recovery plain;
};

/* Prepare to check the frames from offset from on.  Call tail_check_end() even if this fails. */
enum err tail_check_begin(struct tail_check *check, const struct host *h, struct host_tail tail,
			  uint64_t from) MUST_USE;
/* Look at a frame before it is replayed.  Returns ERR_NODATA if the journal ends before it. */
enum err tail_check_frame(const struct tail_check *check, uint64_t at,
			  struct bytes payload) MUST_USE;
void tail_check_end(struct tail_check *check);

/*
 * Search a replayed journal whose tail is unknown for a write that a power cut has taken (T3).
 * changed_ms is the time of the journal's last change.  Returns the offset of the payload before
 * whose frame the journal must end, or 0 if there is none.
 */
uint64_t tail_find_lost_write(struct host *h, struct host_tail tail, int64_t changed_ms);

/* Verify the writes that the replica still needs, and make the damaged ones unreadable (T4).
 * Returns ERR_DAMAGED if the journal is damaged. */
enum err tail_condemn_damaged_writes(struct host *h) MUST_USE;

#endif
