/* SPDX-License-Identifier: MIT */
/*
 * expiry.h - the time that expiry may trust
 *
 * Deleting old data cannot be undone when a wrong clock is corrected.  Expiry therefore has a clock
 * of its own, which follows the wall clock only as far as measured time supports it.  The module
 * has no dependencies but the numbers that it is given.  All times are milliseconds.
 */
#ifndef EXPIRY_H
#define EXPIRY_H

#include "base/duration.h"
#include "base/rd.h"
#include "base/wr.h"

#define EXPIRY_PAUSE_MAX_MS (10 * DAY_MS) /* a longer pause needs a peer's confirmation */
#define EXPIRY_TRIAL_MS DAY_MS /* running time before a pause counts */
#define EXPIRY_DATE_UNKNOWN (INT64_C(1) << 47) /* later than any date */

struct expiry {
	int64_t wall_ms; /* at the last call */
	int64_t trusted_ms;
	int64_t pauses_ms, long_pauses_ms; /* that trusted_ms does not include yet */
	int64_t trial_ms, trial_left_ms; /* the part of pauses_ms on trial, and for how long */
	int64_t lead_ms, lead_since_ms; /* wall_ms has differed so much since that trusted time */
	int64_t high_ms, high_since_ms; /* the latest wall time seen, and the trusted time then */
};

struct expiry_news {
	int64_t wall_ms;
	int64_t ran_ms; /* since the last call, by the monotonic clock */
	int64_t paused_ms; /* suspended or switched off since then, by the wall clock */
	int64_t keep_ms; /* the retention time; positive */
	bool confirmed; /* another device's clock agrees */
};

/* Start from a wall time that is taken on trust. */
void expiry_init(struct expiry *e, int64_t wall_ms);
void expiry_advance(struct expiry *e, const struct expiry_news *news);

/* Return a time that has certainly been reached.  It is never later than the wall clock. */
int64_t expiry_trusted_ms(const struct expiry *e);
/* Return true if the wall clock has gone back and may be behind.  Data that ends now must then get
 * EXPIRY_DATE_UNKNOWN, and its real date later. */
bool expiry_is_behind(const struct expiry *e);

void expiry_encode(struct wr *w, const struct expiry *e);
/* Return false if the bytes are not the result of expiry_encode(). */
bool expiry_decode(struct bytes from, struct expiry *ret);

#endif
