/* SPDX-License-Identifier: MIT */
/*
 * thin.h - which old versions expire early
 *
 * A version lives from its own record to the record that replaces it, either in place or by a
 * rename over its name.  A day after its end, it is kept only if it lived at a full hour.  After a
 * week, it is kept only if it lived at a UTC midnight.  These instants are the same for all files
 * and all devices, so the state of the whole tree at each of them remains complete.
 *
 * These versions are never thinned:
 *
 * - the THIN_LAST_VERSIONS versions before a file's current one, and its last readable version;
 * - the last version of a file that was deleted, and conflict copies;
 * - versions that were written concurrently with another change of the file, and their bases;
 * - versions that another device replaced, because it may not have read them.  If devices take
 *   very many turns at a file, this holds only for the last ones of each day (THIN_TURNS_MIN);
 * - versions that were replaced by one with an earlier modification time, as by a restore;
 * - versions that an undecided mass change replaced, or that a hold covers (holds.h);
 * - versions from before the store was first opened by a program that thins.
 *
 * A keeper that lacks space may thin a version ahead of this schedule, and then stores a mark for
 * it (thin_marks.h).
 *
 * This module only decides.  The history sweep deletes the rows, and node_thin.h keeps the state.
 * Failures are in v->bad, and a version is then kept.
 */
#ifndef THIN_H
#define THIN_H

#include "base/duration.h"
#include "replica/tree/history/history.h"

#define THIN_LAST_VERSIONS 10
/* A *turn* is a version that another device replaced.  Of a file's turns in one UTC day, the last
 * THIN_TURNS_MAX stay.  Fewer stay if they exceed THIN_TURNS_BYTES, but at least THIN_TURNS_MIN. */
#define THIN_TURNS_MIN 10
#define THIN_TURNS_MAX 100
#define THIN_TURNS_BYTES (UINT64_C(64) << 20)
#define THIN_HOURLY_AFTER_MS DAY_MS
#define THIN_DAILY_AFTER_MS (7 * DAY_MS)

/*
 * The row STATE_THIN, and the body of J_THIN.  A rebuilt index has rows for versions whose contents
 * are gone.  Queries recognize them by the horizon.
 */
struct thin_state {
	uint64_t first_t; /* versions up to this timestamp were stored before thinning began */
	int64_t horizon_ms; /* the full hour at which a version was last thinned; 0: none yet */
	uint64_t horizon_t; /* the latest timestamp at that time */
};

/* Read the state.  Returns false if the store has none, in which case nothing is thinned. */
bool thin_get_state(struct view *v, struct thin_state *ret);
void thin_encode_state(struct wr *w, const struct thin_state *s);
/* Store an encoded state.  Returns ERR_DAMAGED if it is invalid. */
enum err thin_put_state(struct view *v, struct bytes encoded) MUST_USE;

/* Round a time down to a multiple of HOUR_MS or DAY_MS. */
static inline int64_t thin_round_down(int64_t ms, int64_t period_ms)
{
	return ms - ms % period_ms;
}

/* Note conflicts and saves by rename.  Call it when a record has been put into its registers. */
void thin_note(struct view *v, const struct record *r);

/* Return true if the schedule drops a version at the time now_ms. */
bool thin_is_due(struct view *v, const struct history_version *h, int64_t now_ms);
/* Return true if a version counts as thinned, although its row exists. */
bool thin_is_thinned(struct view *v, const struct history_version *h);

enum thin_outlook {
	THIN_STAYS, /* until it expires */
	THIN_GOES, /* within a week */
	THIN_GOES_HOURLY /* the same, but it is the last version of one of the past 24 hours */
};
/* Say what the schedule is going to do with a version.  Unless it stays, *ret_end_t gets the
 * timestamp of its end. */
enum thin_outlook thin_outlook(struct view *v, const struct history_version *h, int64_t now_ms,
			       uint64_t *ret_end_t);
/* Return true if a version was thinned ahead of the schedule. */
bool thin_was_early(struct view *v, const struct history_version *h);

/* Find the file that was renamed over this one.  Returns false if no save has replaced it. */
bool thin_successor(struct view *v, struct inode_id inode, struct inode_id *ret);
/* Return true if a newer file was renamed over this one. */
bool thin_was_saved_over(struct view *v, struct inode_id inode);
/* Find the record that did so, and its time.  Otherwise, the results are unchanged. */
void thin_find_save(struct view *v, struct inode_id inode, struct stamp *record, int64_t *time_ms);
/* Return false if no version that lived at this time can have been thinned. */
bool thin_may_affect(struct view *v, int64_t time_ms);

#endif
