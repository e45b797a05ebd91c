/* SPDX-License-Identifier: MIT */
/*
 * holds.h - history that must not expire, because its replacement has not arrived
 *
 * A hold covers the history rows that one device has written since some point.  A device can have
 * one hold of each kind.
 *
 * The collector finds the holds (retention/hold_survey.h), and stores them before it deletes
 * anything.  Expiry, thinning and the export of history read them.  They are not journaled: each
 * round finds them again.  Failures are in v->bad, and a row then counts as covered.
 */
#ifndef PEERFS_HOLDS_H
#define PEERFS_HOLDS_H

#include "base/duration.h"
#include "replica/tree/row_types.h"

#define HOLDS_LAST_DAYS_MS (3 * DAY_MS)

enum hold_kind { /* the stronger one is later */
		 HOLD_NONE,
		 HOLD_LAST_DAYS, /* since three days before the last contact with an absent device
				  */
		 HOLD_UNDELIVERED /* since the device began its oldest undelivered version */
};

struct hold {
	struct device_id author;
	struct dot from; /* the first of its records that is covered; zeros for HOLD_LAST_DAYS */
	int64_t from_ms; /* the time of that record, or of the beginning of those days */
	int64_t until_ms; /* rows with a later date are not covered; usually INT64_MAX */
	int64_t given_up_ms; /* the user has given up the rows with an earlier date */
};

enum hold_kind holds_kind(const struct hold *hold);
/* Return true if a hold covers a row with this date, which a record of its author has written. */
bool holds_includes(const struct hold *hold, struct dot writer, int64_t since_ms);

/* Return the strongest stored hold that covers a row.  A version's row is written by its "ender".
 */
enum hold_kind holds_cover_stored(struct view *v, struct dot writer, int64_t since_ms);
/* Return true if a HOLD_UNDELIVERED covers all that a record's author ended in one millisecond. */
bool holds_cover_time(struct view *v, struct dot writer, int64_t time_ms);
/* Return true if a stored hold begins between two times. */
bool holds_begin_between(struct view *v, int64_t first_ms, int64_t last_ms);
/* Return true if held files may have been in a directory that existed between two times. */
bool holds_need_directory(struct view *v, int64_t made_ms, int64_t ended_ms);
/* Read the stored hold of a device.  Returns false if there is none. */
bool holds_get(struct view *v, const struct device_id *author, enum hold_kind kind,
	       struct hold *ret);

/* Append a hold to a list. */
void holds_encode(struct wr *list, const struct hold *hold);
/* Replace the stored holds by a list.  An unchanged list causes no write. */
void holds_store(struct view *v, struct bytes list);

#endif
