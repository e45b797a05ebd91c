/* SPDX-License-Identifier: MIT */
/*
 * thin_marks.h - what a device stores about thinning ahead of the schedule
 *
 * A *mark* says that this keeper has given up a version, and that no member can build on it.  A
 * *notice* says that some keeper may have done so with versions in a log, without waiting for the
 * members that were away (replica/parts/gc/node_notices.h).
 *
 * Both are bodies of J_THIN, with the length of a struct thin_state.  The second number of a state
 * is a full hour, and theirs is odd.  Release 0.11.0 takes each of them for a state, so the true
 * state follows them in the same frame, and the store stays readable for it.
 *
 * Rows: STATE_THIN 'v' dot -> the mark       STATE_THIN 'n' incarnation -> the notice
 *       STATE_THIN 'e' -> the latest end of a marked version
 *
 * Functions that return no error leave it in v->bad.
 */
#ifndef PEERFS_THIN_MARKS_H
#define PEERFS_THIN_MARKS_H

#include "replica/tree/view_impl.h"

constexpr size_t THIN_MARKS_BODY_LEN = 24;

struct thin_mark {
	struct dot version;
	uint64_t end_t; /* if a rejection brings the version back, its next end is not covered */
};

struct thin_notice {
	struct where until; /* the bundle that ends the last of those versions */
	uint64_t since; /* this device had applied so many bundles of the log when it was told */
};

void thin_marks_encode(struct wr *w, const struct thin_mark *mark);
void thin_marks_encode_notice(struct wr *w, const struct thin_notice *notice);

/* Return true if a body of J_THIN is a mark or a notice. */
bool thin_marks_matches(struct bytes body);
/* Store such a body.  Returns ERR_NOMEM or ERR_IO. */
enum err thin_marks_put(struct view *v, struct bytes body) MUST_USE;
/* Return false if such a body has been replaced or deleted. */
bool thin_marks_is_current(struct view *v, struct bytes body);

/* Return the timestamp up to which the end of a version is marked, or 0. */
uint64_t thin_marks_find(struct view *v, struct dot version);
/* Return the time at which the last marked version has ended, or 0. */
int64_t thin_marks_latest_ms(struct view *v);
/* Look at some marks after *cursor, and delete those of versions that ended before a time.  The
 * cursor starts as zeros, and returns to that after the last mark. */
enum err thin_marks_expire(struct view *v, struct dot *cursor, int64_t cutoff_ms) MUST_USE;

/* Read up to max notices, and return their number. */
uint32_t thin_marks_list_notices(struct view *v, struct thin_notice *ret, uint32_t max);
enum err thin_marks_delete_notice(struct view *v, uint64_t log) MUST_USE;

#endif
