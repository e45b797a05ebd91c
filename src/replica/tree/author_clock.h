/* SPDX-License-Identifier: MIT */
/*
 * author_clock.h - measure the time between the records of one device, whose clock may be wrong
 *
 * The mass-change guard counts files per period.  It cannot use arrival times, because a device
 * that was offline receives a month of changes in a second.  It cannot use the ordering timestamp,
 * because one wrong clock pushes that ahead for the whole folder.  It therefore follows the wall
 * time in the records, but only while that is plausible.  Otherwise it follows the local clock, so
 * a wrong clock can make the guard stricter but cannot turn it off.
 */
#ifndef AUTHOR_CLOCK_H
#define AUTHOR_CLOCK_H

#include <stdint.h>

#define AUTHOR_CLOCK_SLACK_MS (INT64_C(2) * 60 * 1000) /* that two correct clocks may differ by */

struct author_clock { /* zeroed at first */
	uint64_t elapsed_ms; /* the result; it never decreases */
	int64_t author_ms; /* the latest plausible wall time of the author */
	int64_t local_ms; /* the local time at the previous record; 0: there was none */
};

/*
 * Advance the clock for a record that was written at wall_ms and is applied at local_ms.  The wall
 * time is plausible unless it is in the future, before the author's previous record, or before
 * changed_ms, when the file was last changed.  A changed_ms in the future is ignored.
 */
void author_clock_advance(struct author_clock *c, int64_t wall_ms, int64_t changed_ms,
			  int64_t local_ms);

/* Return true if later_ms is at most span_ms after earlier_ms, and not before it. */
static inline bool author_clock_within(int64_t earlier_ms, int64_t later_ms, uint64_t span_ms)
{
	return later_ms >= earlier_ms && (uint64_t)later_ms - (uint64_t)earlier_ms <= span_ms;
}

#endif
